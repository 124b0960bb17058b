/* `redoubt backup restore`: rebuilds a lost region from its backups on a new node. */
#include "backup/restored.h"
#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/locked.h"
#include "base/print.h"
#include "base/shell.h"
#include "cluster/raft/bootstrap.h"
#include "crypto/root_key/root_source.h"
#include "replication/groups/doubt.h"
#include "server/cli/backup_source.h"
#include "server/command/age_text.h"
#include "server/config/replacement_files.h"
#include "server/config/stored_settings.h"
#include "server/node/local_node.h"
#include "state/commands/state.h"
#include "state/settle.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/directory.h"
#include "storage/groups/groups.h"
#include "storage/open.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct restore {
    struct local_node node;
    char address[LIMIT_ADDRESS + 1];
    char place[PATH_MAX];   /* the folder in which the new store is built */
    struct engine *present; /* the node's empty store, kept open so that no server can start */
    struct backup_source source;
    struct root_source root; /* from [keys] root_key */
    struct restored result;
    struct settled settled;
    /* The other members or the home have the later changes of these, and send them again. */
    bool follows_identities, follows_groups;
    bool is_copy;  /* see stored_settings_restore */
    uint64_t lost; /* the number of KMS keys and secrets whose root key is not available */
};

/* Opens the node's store. Fails if the node has ever run, so that no live data is replaced. */
static enum errc open_present(struct restore *restore, struct err *err) {
    const char *data = restore->node.config->data;
    bool never_ran = false;
    enum errc code = local_node_open_store(&restore->node, &restore->present, err);

    if (code == OK) {
        code = node_never_ran(restore->present, &never_ran, err);
    }
    if (code == OK && !never_ran) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "%s/store already holds a region's data. A restore needs a new, empty node: "
                       "change [node] data, or move that folder away if the region is lost",
                       data);
    }
    /* Remove any files that an interrupted restore has left in the data folder. */
    return code == OK ? store_forget_fetched(data, err) : code;
}

static enum errc prepare(struct restore *restore, struct err *err) {
    const struct config *config = restore->source.config;
    char incoming[PATH_MAX];
    enum errc code = local_node_open(config, NODE_ID_CERTIFICATE_OR_RANDOM, &restore->node, err);

    root_source_read(config->root_key, config->passphrase, &restore->root);
    if (code == OK && restore->source.former_key != NULL) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "the restored node needs its root key at every start. Name the file in "
                       "[keys] root_key instead of --root-key");
    }
    if (code == OK && restore->source.recovery_key != NULL && restore->root.kind != ROOT_FILE) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "with --recovery-key, [keys] root_key must name a file, because the "
                       "recovered root key is written to that file. You can switch to another kind "
                       "of root key later with redoubt key rotate-root");
    }
    if (code == OK) {
        code = local_node_check_stopped(&restore->node, err);
    }
    if (code == OK) {
        code = local_node_address(&restore->node, false, restore->address, err);
    }
    if (code == OK) {
        code = open_present(restore, err);
    }
    if (code == OK) {
        code = folder_path(incoming, config->data, "incoming", NULL, err);
    }
    if (code == OK) {
        code = folder_make(incoming, err);
    }
    return code == OK ? folder_path(restore->place, incoming, "restored", NULL, err) : code;
}

/* Loads the root keys of the restored state. With --recovery-key they are also written to the file
 * that [keys] root_key names, because the original file may have been lost. */
static enum errc keep_roots(struct restore *restore, struct err *err) {
    struct root_keys *keys = locked_new(sizeof(*keys));
    enum errc code = keys != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK) {
        code = backup_source_roots(&restore->source, restore->result.rebuilt.engine, keys,
                                   &restore->lost, err);
    }
    if (code == OK && restore->source.recovery_key != NULL) {
        code = root_source_keep(restore->root.place, keys, err);
    }
    locked_free(keys, sizeof(*keys));
    return code;
}

/* Makes this node the only Raft member in the rebuilt state. The new Raft term must exceed every
 * term in the backups, including the terms of log entries after the restored point. */
static enum errc finish_store(struct restore *restore, struct err *err) {
    struct rebuilt *rebuilt = &restore->result.rebuilt;
    const struct restored_state state = {.index = rebuilt->index,
                                         .term = rebuilt->term,
                                         .new_term = restore->result.highest_term + 1};
    enum errc code =
        state_settle(rebuilt->engine, world_wall_ms(world_system()), &restore->settled, err);

    if (code == OK) {
        code =
            node_begin_restored(rebuilt->engine, restore->node.id, restore->address, &state, err);
    }
    engine_close(rebuilt->engine);
    rebuilt->engine = NULL;
    return code == OK ? folder_sync(restore->place, err) : code;
}

/* Replaces the node's empty store with the rebuilt store. A crash in between leaves the node
 * without a store, which is safe because the restore can be repeated. */
static enum errc put_in_place(struct restore *restore, struct err *err) {
    char store[PATH_MAX];
    enum errc code = local_node_store_path(&restore->node, store, err);

    engine_close(restore->present);
    restore->present = NULL;
    CRASHPOINT(RESTORE_BUILT);
    code =
        code == OK ? replacement_go_alone(restore->node.config->data, restore->node.id, err) : code;
    if (code == OK) {
        code = folder_remove(store, err);
    }
    CRASHPOINT(RESTORE_STORE_AWAY);
    if (code == OK && rename(restore->place, store) != 0) {
        code = err_set(err, ERR_IO, "cannot move %s to %s: %s", restore->place, store,
                       strerrordesc_np(errno));
    }
    CRASHPOINT(RESTORE_IN_PLACE);
    return code == OK ? folder_sync_of(store, err) : code;
}

static void note_followed(struct restore *restore) {
    struct view *view = view_new(restore->result.rebuilt.engine);
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    if (view != NULL && view_directory(view, &head) == OK && head != NULL) {
        restore->follows_identities =
            head->is_grouped || strcmp(head->home, restore->node.config->region) != 0;
    }
    restore->follows_groups =
        view != NULL && view_groups(view, &groups) == OK && groups != NULL && groups->n_items > 0;
    view_free(view);
}

static enum errc restore_region(struct restore *restore, struct err *err) {
    struct restored *result = &restore->result;
    const struct rebuild_options rebuild = {.path = restore->place, .at_ms = result->at_ms};
    enum errc code = prepare(restore, err);

    if (code == OK) {
        code = backup_source_open(&restore->source, err);
    }
    if (code == OK) {
        code = backup_source_rebuild(&restore->source, rebuild, &result->rebuilt, &result->detour,
                                     err);
    }
    if (code == OK) {
        code = keep_roots(restore, err);
    }
    if (code == OK) {
        CRASHPOINT(RESTORE_KEYS_KEPT);
        note_followed(restore);
        code = restored_review(result, restore->source.repository, err);
    }
    if (code == OK) {
        code = stored_settings_restore(restore->node.config, result->rebuilt.engine,
                                       &restore->is_copy, err);
    }
    if (code == OK) {
        code = finish_store(restore, err);
    }
    if (code == OK) {
        code = doubt_note_loss(restore->node.config->data, restore->node.config->region, NULL, err);
    }
    if (code == OK) {
        code = put_in_place(restore, err);
    }
    engine_close(result->rebuilt.engine);
    engine_close(restore->present);
    return backup_source_close(&restore->source, code, err);
}

/* --- the report --- */

static const struct {
    const char *name, *title;
} since_kinds[SINCE_KINDS] = {
    [SINCE_DELETED] =
        {"deleted",
         "These identities were deleted later, and are now valid again. Delete them again:"},
    [SINCE_DISABLED] =
        {"disabled",
         "These access keys were disabled later, and are now valid again, at least until this "
         "region reaches a peer that remembers the deactivation. Disable them again:"},
    [SINCE_CHANGED] =
        {"changed",
         "These identities were changed later, and now have their former permissions again:"},
    [SINCE_SESSIONS] = {"sessions-ended",
                        "Temporary credentials issued under these keys were revoked later, and are "
                        "now valid again. Run redoubt key end-sessions:"},
    [SINCE_SIGNED_OUT] = {"signed-out",
                          "Sessions of these identities were signed out later, and are now valid "
                          "again, at least until this region reaches a peer that remembers the "
                          "sign-outs. Run redoubt key end-sessions:"},
    [SINCE_KEY_DELETED] = {"key-deleted",
                           "These KMS keys were deleted later, and now exist again:"},
    [SINCE_KEY_MADE] =
        {"key-made",
         "These KMS keys were created later, and are now lost with all data encrypted under them:"},
    [SINCE_ROTATED] =
        {"rotated",
         "These secrets were rotated later, so their restored passwords are out of date:"},
    [SINCE_REKEYED] =
        {"rekeyed", "A theft was reported later, and the stolen keys are now in use again. Start "
                    "the server, and run redoubt rekey leaked:"},
};

static void print_moment(const struct restored *restored, const char *region) {
    char moment[ISO_TIME], at[ISO_TIME], later[ISO_TIME];

    iso_time_ms(restored->rebuilt.moment_ms, moment);
    iso_time_ms(restored->at_ms, at);
    iso_time_ms(restored->gap_ms, later);
    if (restored->rebuilt.is_exact) {
        print(stdout,
              "Restored region %s exactly as it was at %s.\nThe backed-up log continues after that "
              "time: later changes are undone.\n",
              region, at);
    } else if (restored->at_ms == REBUILD_LATEST) {
        print(stdout, "Restored region %s as it was at %s, the latest state in the backups.\n",
              region, moment);
    } else {
        print(stdout,
              "Restored region %s as it was at %s. The backups have no change between that time "
              "and %s.\n",
              region, moment, at);
    }
    if (restored->gap_ms != 0) {
        print(stdout, "The log has a gap at the requested time. The next restorable time is %s.\n",
              later);
    }
    if (restored->detour.damaged[0] != '\0') {
        print(stdout,
              "\nBackup %s is damaged: %s. The same state was rebuilt from an earlier backup and "
              "the log. When the server runs, take a new backup with redoubt backup create.\n",
              restored->detour.damaged, restored->detour.why);
    }
}

/* A region that follows the others takes the later changes of identities from them. */
static const char *title_of(const struct restore *restore, enum since_kind kind) {
    static const char *const followed[SINCE_KINDS] = {
        [SINCE_DELETED] = "These identities were deleted later. The other regions delete them "
                          "again, unless all are restored:",
        [SINCE_DISABLED] = "These access keys were disabled later. The other regions disable them "
                           "again, unless all are restored:",
        [SINCE_CHANGED] = "These identities were changed later. The other regions change them "
                          "again, unless all are restored:",
        [SINCE_REKEYED] = "A theft was reported later. The other regions send its record again. If "
                          "all are restored, run redoubt rekey leaked:",
    };

    return restore->follows_identities && followed[kind] != NULL ? followed[kind]
                                                                 : since_kinds[kind].title;
}

static void print_since(const struct restore *restore) {
    const struct restored *restored = &restore->result;
    const struct since *since = &restored->since;

    if (restored->at_ms != REBUILD_LATEST &&
        (restore->follows_identities || restore->follows_groups)) {
        print(stdout,
              "\nThis restore undoes no mistake in %s: the other regions send their later changes "
              "again. To undo a mistake, start the region and run redoubt backup undo. To take all "
              "regions back, see docs/disasters.md.\n",
              !restore->follows_groups      ? "the identities"
              : restore->follows_identities ? "the identities or in a failover group"
                                            : "a failover group");
    }
    for (size_t i = 0; i < since->n; i++) {
        if (i == 0 || since->items[i].kind != since->items[i - 1].kind) {
            print(stdout, "\n%s\n", title_of(restore, since->items[i].kind));
        }
        print(stdout, "  %s\n", since->items[i].name);
    }
    if (restored->since_why[0] != '\0' || since->is_cut) {
        print(stdout, "\nThe list of undone changes is incomplete: %s.\n",
              since->is_cut ? "there are too many to list" : restored->since_why);
    }
}

static void print_warnings(const struct restore *restore) {
    const struct settled *settled = &restore->settled;
    char count[COUNT_TEXT], keys[COUNT_TEXT];

    if (settled->secrets + settled->keys > 0) {
        print(stdout,
              "\nThe recovery windows of %s and %s have expired since the restored time. Their "
              "permanent deletion is postponed by %d days.\n",
              count_text(count, settled->secrets, "secret", "secrets"),
              count_text(keys, settled->keys, "KMS key", "KMS keys"), SETTLE_WINDOW_DAYS);
    }
    if (settled->join_tokens > 0) {
        print(stdout, "\nThe restore revoked %s.\n",
              count_text(count, settled->join_tokens, "join token", "join tokens"));
    }
    if (restore->is_copy) {
        print(
            stdout,
            "\nThe stored settings were written under another certificate authority, so this node "
            "counts as a copy and ignores them. If it is the real region, set [node] "
            "shared_settings = true in its file.\n");
    }
    if (restore->lost > 0) {
        print(stdout,
              "\n%s encrypted under a root key that is not available. Add that key to [keys] "
              "root_key.\n",
              count_text(count, restore->lost, "KMS key or internal secret is",
                         "KMS keys or internal secrets are"));
    }
}

static void print_next_steps(const struct restore *restore, const char *config_path) {
    const int64_t age_ms = world_wall_ms(world_system()) - restore->result.last_ms;
    char age[AGE_TEXT];

    print(
        stdout,
        "\nNext steps:\n"
        "1. Make sure that the region runs nowhere else. The last backed-up change is %s old.\n"
        "   Two copies of a region would both write backups, replicate and rotate secrets.\n"
        "2. Start the server on this node, %016" PRIx64 ". It is the region's only node.\n"
        "3. Delete the stores of the other nodes, and join them as new nodes (redoubt node "
        "token).\n"
        "   If a majority starts with its old stores, the region returns to their data.\n"
        "4. Check other regions for later changes: redoubt region rejoin --config %s\n"
        "5. Find secrets that survive only as replicas: redoubt region diff %s OTHER --config %s\n",
        age_text(age, age_ms > 0 ? age_ms : 0), restore->node.id, SHELL(config_path),
        SHELL(restore->node.config->region), SHELL(config_path));
}

#define SELF struct restore
static const struct json_member restore_members[] = {
    {"node", MEMBER_ID, AT(node.id)},
    {"exact", MEMBER_BOOL, AT(result.rebuilt.is_exact)},
    {"next_ms", MEMBER_POSITIVE, AT(result.gap_ms)},
    {"last_ms", MEMBER_COUNT, AT(result.last_ms)},
    {"backup", MEMBER_TEXT, AT(result.rebuilt.backup)},
    {"damaged", MEMBER_TEXT, AT(result.detour.damaged)},
    {"settled_secrets", MEMBER_COUNT, AT(settled.secrets)},
    {"settled_keys", MEMBER_COUNT, AT(settled.keys)},
    {"join_tokens", MEMBER_COUNT, AT(settled.join_tokens)},
    {"without_root_key", MEMBER_COUNT, AT(lost)},
    {"ignores_settings", MEMBER_FLAG, AT(is_copy)},
    {"follows_identities", MEMBER_FLAG, AT(follows_identities)},
    {"follows_groups", MEMBER_FLAG, AT(follows_groups)},
    {"since_cut", MEMBER_FLAG, AT(result.since.is_cut)},
    {"since_error", MEMBER_TEXT, AT(result.since_why)},
};
static const struct json_struct restore_json = JSON_STRUCT(restore_members);

static void print_as_json(struct cli *cli, const struct restore *restore) {
    const struct restored *result = &restore->result;
    AUTO(json_text_release) json_t *document = members_of(&restore_json, restore);
    json_t *since = json_array();

    member_set_text(document, "region", cli->server.region);
    member_set(document, "moment_ms",
               json_integer(result->rebuilt.is_exact ? result->at_ms : result->rebuilt.moment_ms));
    member_set(document, "since", since);
    for (size_t i = 0; i < result->since.n; i++) {
        const struct since_item *item = &result->since.items[i];
        CHECK(json_array_append_new(
                  since, MEMBERS("kind", since_kinds[item->kind].name, "name", item->name)) == 0);
    }
    out_json(cli, document);
}

static enum errc run_restore(struct cli *cli, struct err *err) {
    struct restore restore = {.source = BACKUP_SOURCE_OF(cli), .result.at_ms = backup_time(cli)};
    const enum errc code = restore_region(&restore, err);

    if (code == OK && cli->is_json) {
        print_as_json(cli, &restore);
    } else if (code == OK) {
        print_moment(&restore.result, cli->server.region);
        print_since(&restore);
        print_warnings(&restore);
        print_next_steps(&restore, arg_text(cli, "config"));
    }
    since_free(&restore.result.since);
    data_hand_over(cli->server.config->data);
    return code;
}

const struct command backup_restore_commands[] = {
    {.words = "backup restore",
     .summary = "Restore a lost region from its backups onto a new node",
     .description =
         "The node must never have run. It becomes the region's only node, and the command prints "
         "the next steps. To undo a mistake while the region runs, use 'backup undo'.",
     .args = ARGS(BACKUP_SOURCE_OPTIONS, BACKUP_AT, OPT_JSON),
     .example = "--at '2026-12-23 14:05' --recovery-key recovery.pem",
     .check = backup_check_time,
     .run = run_restore},
    {0},
};
