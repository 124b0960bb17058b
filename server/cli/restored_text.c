#include "server/cli/restored_text.h"

#include "base/iso_time.h"
#include "base/print.h"
#include "base/world.h"
#include "model/json_struct.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"

#include <inttypes.h>

static void print_moment(const struct restored *restored, const char *region) {
    const struct rebuilt *rebuilt = &restored->rebuilt;
    char moment[ISO_TIME], at[ISO_TIME], later[ISO_TIME];

    iso_time_ms(rebuilt->moment_ms, moment);
    iso_time_ms(restored->at_ms, at);
    iso_time_ms(restored->gap_ms, later);
    if (rebuilt->is_exact) {
        print(stdout, "Region %s is back exactly as it was at %s.\n", region, at);
        print(stdout, "The log in the target goes on behind that: later changes are undone.\n");
    } else if (restored->at_ms == REBUILD_LATEST) {
        print(stdout, "Region %s is back as it was at %s, with all that the target has.\n", region,
              moment);
    } else {
        print(stdout,
              "Region %s is back as it was at %s: the target has no later change from before %s.\n",
              region, moment, at);
    }
    if (restored->gap_ms != 0) {
        print(stdout, "The log has a gap there. The next moment that can come back is %s.\n",
              later);
    }
}

static void print_since(const struct since *since) {
    static const char *const titles[SINCE_KINDS] = {
        [SINCE_DELETED] = "Deleted since then, and valid again. Delete them again:",
        [SINCE_DISABLED] = "Disabled since then, and valid again. Disable them again:",
        [SINCE_CHANGED] = "Permissions were changed since then, and are the former ones again:",
        [SINCE_SESSIONS] =
            "Temporary credentials were ended since then. Those under these keys are valid "
            "again, until redoubt key end-sessions:",
        [SINCE_KEY_DELETED] = "KMS keys that were deleted since then are back:",
        [SINCE_KEY_MADE] = "KMS keys that were made since then are gone, with all that was "
                           "encrypted under them:",
        [SINCE_ROTATED] = "Rotated since then: what these secrets open has newer passwords:",
    };

    for (size_t i = 0; i < since->n; i++) {
        if (i == 0 || since->items[i].kind != since->items[i - 1].kind) {
            print(stdout, "\n%s\n", titles[since->items[i].kind]);
        }
        print(stdout, "  %s\n", since->items[i].name);
    }
}

static void print_settled(const struct settled *settled) {
    char secrets[COUNT_TEXT], keys[COUNT_TEXT], tokens[COUNT_TEXT];

    count_text(secrets, settled->secrets, "secret", "secrets");
    count_text(keys, settled->keys, "KMS key", "KMS keys");
    count_text(tokens, settled->join_tokens, "join token", "join tokens");
    if (settled->secrets + settled->keys > 0) {
        print(
            stdout,
            "\nRecovery windows have ended meanwhile. What would be removed for good now stays for "
            "%d days more: %s, %s.\n",
            SETTLE_WINDOW_DAYS, secrets, keys);
    }
    if (settled->join_tokens > 0) {
        print(stdout, "\nNo join token of that time is valid any more: %s.\n", tokens);
    }
}

static void print_next(const struct restored *restored, const struct config *config,
                       const char *config_path, uint64_t node) {
    const int64_t age_ms = world_wall_ms(world_system()) - restored->last_ms;
    char age[AGE_TEXT];

    age_text(age, age_ms > 0 ? age_ms : 0);
    print(
        stdout,
        "\nNext, make sure that the region runs nowhere else: the last change in the target is %s "
        "old.\nTwo regions of one name would both write to the target and to other regions, and "
        "both rotate secrets.\n",
        age);
    print(
        stdout,
        "Then start the server of this node, %016" PRIx64 ": it leads the region alone.\n"
        "Delete the stores that the other nodes had, and let these nodes join as new ones "
        "(redoubt node token).\n"
        "Started with their old stores, a majority of them would take the region back to those.\n",
        node);
    print(
        stdout,
        "Then look at what other regions have of later changes: redoubt region rejoin --config "
        "%s\n"
        "For secrets of which only replicas are left there: redoubt region diff %s OTHER --config "
        "%s\n",
        config_path, config->region, config_path);
}

void restored_print(const struct restored *restored, const struct config *config,
                    const char *config_path, uint64_t node) {
    char lost[COUNT_TEXT];

    print_moment(restored, config->region);
    if (restored->detour.damaged[0] != '\0') {
        print(
            stdout,
            "\nBackup %s is damaged: %s. The one before it and the log led to the same state. Take "
            "a new backup when the server runs (redoubt backup create).\n",
            restored->detour.damaged, restored->detour.why);
    }
    print_since(&restored->since);
    if (restored->since_why[0] != '\0' || restored->since.is_cut) {
        print(stdout, "\nThis list is not complete: %s.\n",
              restored->since.is_cut ? "there is too much" : restored->since_why);
    }
    print_settled(&restored->settled);
    if (restored->lost > 0) {
        print(stdout,
              "\nUnder a root key that is not here: %s. Let [keys] root_key give that key, too.\n",
              count_text(lost, restored->lost, "KMS key or secret of the server",
                         "KMS keys and secrets of the server"));
    }
    print_next(restored, config, config_path, node);
}

/* --- as JSON --- */

static const char *kind_name(unsigned kind) {
    static const char *const names[SINCE_KINDS] = {
        [SINCE_DELETED] = "deleted",         [SINCE_DISABLED] = "disabled",
        [SINCE_CHANGED] = "changed",         [SINCE_SESSIONS] = "sessions-ended",
        [SINCE_KEY_DELETED] = "key-deleted", [SINCE_KEY_MADE] = "key-made",
        [SINCE_ROTATED] = "rotated",
    };

    return kind < SINCE_KINDS ? names[kind] : NULL;
}

#define SELF struct since_item
static const struct json_member item_members[] = {
    {"kind", MEMBER_WORD, AT(kind), .word = kind_name},
    {"name", MEMBER_LONG, AT(name)},
};
static const struct json_struct item_json = JSON_STRUCT(item_members);
#undef SELF

#define SELF struct restored
static const struct json_member restored_members[] = {
    {"exact", MEMBER_BOOL, AT(rebuilt.is_exact)},
    {"next_ms", MEMBER_POSITIVE, AT(gap_ms)},
    {"last_ms", MEMBER_COUNT, AT(last_ms)},
    {"backup", MEMBER_TEXT, AT(rebuilt.backup)},
    {"damaged", MEMBER_TEXT, AT(detour.damaged)},
    {"settled_secrets", MEMBER_COUNT, AT(settled.secrets)},
    {"settled_keys", MEMBER_COUNT, AT(settled.keys)},
    {"join_tokens", MEMBER_COUNT, AT(settled.join_tokens)},
    {"without_root_key", MEMBER_COUNT, AT(lost)},
    {"since_cut", MEMBER_FLAG, AT(since.is_cut)},
    {"since_error", MEMBER_TEXT, AT(since_why)},
};
static const struct json_struct restored_json = JSON_STRUCT(restored_members);

void restored_print_json(const struct restored *restored, const struct config *config,
                         uint64_t node) {
    const struct rebuilt *rebuilt = &restored->rebuilt;
    struct buf members;

    buf_init(&members, ADMIN_ANSWER_MAX);
    json_struct_write_members(&members, &restored_json, restored);
    print(stdout,
          "{\"region\":\"%s\",\"node\":\"%016" PRIx64 "\",\"moment_ms\":%" PRId64
          ",%.*s,\"since\":[",
          config->region, node, rebuilt->is_exact ? restored->at_ms : rebuilt->moment_ms,
          (int)members.len, (const char *)members.data);
    buf_fini(&members);
    for (size_t i = 0; i < restored->since.n; i++) {
        print_json_row(i > 0 ? "," : "", &item_json, &restored->since.items[i]);
    }
    print(stdout, "]}\n");
}
