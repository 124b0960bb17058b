/* `redoubt failover-group`: creates, changes and deletes failover groups. */
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "server/cli/group_plan.h"
#include "server/cli/group_show.h"
#include "server/command/command.h"
#include "server/command/progress.h"
#include "storage/groups/groups.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum {
    POLL_MS = 50,
    STALL_MS = 30 * 1000, /* the wait for a first copy ends if nothing has moved for this long */
    IDENTITIES_MS = 1500,
    MAPPINGS_TEXT = 64 * 1024,
};

/* --- create and update --- */

/* Returns the number of members that the first copy still has to reach. Under steady writes a
 * member is rarely in sync. It therefore also counts as reached if its lag is at most `waited_ms`,
 * the time since the change. */
static size_t count_waiting(const struct cli *cli, const json_t *group, int64_t waited_ms,
                            int64_t *ret_left, bool *ret_has_failed) {
    const char *newcomer =
        arg_text(cli, arg_given(cli, "add-witness") ? "add-witness" : "add-region");
    const json_t *member;
    size_t i, n = 0;

    json_array_foreach(member_get(group, "members"), i, member) {
        const bool is_ready =
            member_is(member, "state", "primary") || member_is(member, "state", "in-sync") ||
            (member_is(member, "state", "catching-up") && member_get(member, "lag_ms") != NULL &&
             member_int(member, "lag_ms") <= waited_ms);

        if (!is_ready && (newcomer == NULL || member_is(member, "region", newcomer))) {
            *ret_left += member_int(member, "behind") + member_int(member, "pending");
            *ret_has_failed |= member_int(member, "failed") > 0;
            n++;
        }
    }
    return n;
}

static bool is_adopting(const json_t *group) {
    const json_t *member;
    size_t i;

    json_array_foreach(member_get(group, "members"), i, member) {
        if (member_is(member, "state", "adopting")) {
            return true;
        }
    }
    return false;
}

static enum errc await_first_copy(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *group = NULL;
    uint64_t moved_ms = world_mono_ms(world_system()), adopted_ms = moved_ms;

    for (int64_t before = -1;; (void)poll(NULL, 0, POLL_MS)) {
        const int64_t waited_ms = (int64_t)(world_mono_ms(world_system()) - adopted_ms);
        const enum errc code = group_describe(cli, false, &group, err);
        const uint64_t now_ms = world_mono_ms(world_system());
        bool has_failed = false;
        int64_t left = 0;

        if (code != OK || count_waiting(cli, group, waited_ms, &left, &has_failed) == 0) {
            progress_clear();
            return code;
        }
        adopted_ms = is_adopting(group) ? now_ms : adopted_ms;
        moved_ms = left != before ? now_ms : moved_ms;
        before = left;
        progress_show("secrets left to copy", (uint64_t)left, 0);
        if (has_failed || now_ms - moved_ms > STALL_MS) {
            progress_clear();
            if (!cli->is_json) {
                group_print(cli, group);
            }
            return err_set(err, ERR_UNAVAILABLE,
                           "the change is saved, but the first copy %s. The regions keep trying. "
                           "To follow them: redoubt failover-group show %s",
                           has_failed ? "has failures" : "makes no progress",
                           SHELL(arg_text(cli, "name")));
        }
    }
}

static bool has_witness(const struct cli *cli) {
    return arg_given(cli, "witness") || arg_given(cli, "add-witness") ||
           arg_given(cli, "remove-witness");
}

static bool changes_members(const struct cli *cli) {
    return arg_given(cli, "add-region") || arg_given(cli, "remove-region") || has_witness(cli);
}

static bool identities_follow(const struct cli *cli, const json_t *identities,
                              const json_t *group) {
    return member_bool(identities, "is_settled") &&
           (member_bool(identities, "automatic") || !member_bool(group, "automatic")) &&
           (!changes_members(cli) || json_array_size(member_get(identities, "members")) ==
                                         json_array_size(member_get(group, "members")));
}

/* The identities follow a change of the group within a moment, if their home is a member. The wait
 * is short and cannot fail, because `redoubt status` reports identities that stay unprotected. */
static void await_identities(struct cli *cli) {
    AUTO(json_text_release) json_t *request = MEMBERS("group", IDENTITY_GROUP);
    AUTO(json_text_release) json_t *group = NULL;
    AUTO(json_text_release) json_t *identities = NULL;
    const uint64_t until_ms = world_mono_ms(world_system()) + IDENTITIES_MS;
    struct err ignored = {.code = OK};

    if (group_describe(cli, false, &group, &ignored) != OK || !member_bool(group, "is_settled") ||
        !member_bool(group, "trusts_restarts")) {
        return;
    }
    while (!(server_call(&cli->server, "DescribeFailoverGroup", request, &identities, &ignored) ==
                 OK &&
             identities_follow(cli, identities, group)) &&
           world_mono_ms(world_system()) < until_ms) {
        (void)poll(NULL, 0, POLL_MS);
    }
}

static void set_list(struct cli *cli, const char *member, const char *option,
                     const char *separator) {
    AUTO(buf_fini) struct buf text;
    size_t n = 0;
    char *const *words = arg_words(cli, option, &n);

    buf_init(&text, MAPPINGS_TEXT);
    for (size_t i = 0; i < n; i++) {
        buf_printf(&text, "%s%s", i > 0 ? separator : "", words[i]);
    }
    buf_append_u8(&text, '\0');
    member_set_text(cli->request, member, text.failed ? "(too long)" : (const char *)text.data);
}

static void print_obstacles(const json_t *answer) {
    const json_t *obstacle;
    size_t i;

    json_array_foreach(member_get(answer, "obstacles"), i, obstacle) {
        print(stdout, "%s: %s\n", member_text(obstacle, "region"), member_text(obstacle, "reason"));
    }
    if (member_bool(answer, "is_partial")) {
        print(stdout, "The secrets use too many keys or functions to check them all. A missing key "
                      "shows as a failure of the first copy, and a missing function as a failed "
                      "rotation.\n");
    }
    if (member_int(answer, "obstacle_count") > (int64_t)i) {
        print(stdout, "%" PRId64 " more obstacles are not listed.\n",
              member_int(answer, "obstacle_count") - (int64_t)i);
    }
}

static bool has_options(const struct cli *cli) {
    return arg_given(cli, "acks") || arg_given(cli, "automatic") ||
           arg_given(cli, "no-automatic") || arg_given(cli, "prefer") || arg_given(cli, "reads");
}

static bool has_names(const struct cli *cli) {
    return arg_given(cli, "keep-name") || arg_given(cli, "drop-name");
}

static bool has_keys(const struct cli *cli) {
    return arg_given(cli, "take-keys") || arg_given(cli, "no-take-keys") ||
           arg_given(cli, "add-key");
}

static bool is_widening(const struct cli *cli, const char *operation) {
    return strcmp(operation, "UpdateFailoverGroup") == 0 &&
           (arg_given(cli, "prefix") || arg_given(cli, "whole-account"));
}

static void complete_request(struct cli *cli) {
    set_list(cli, "keys", "map-key", " ");
    set_list(cli, "functions", "map-function", " ");
    if (!arg_on(cli, "add-all-keys")) {
        set_list(cli, "add_keys", "add-key", ",");
    }
    if (arg_on(cli, "no-automatic")) {
        member_set(cli->request, "automatic", json_false());
    }
    if (arg_on(cli, "no-trust-restarts")) {
        member_set(cli->request, "trusts_restarts", json_false());
    }
    if (arg_on(cli, "no-gather")) {
        member_set(cli->request, "gathers", json_false());
    }
    if (arg_on(cli, "no-take-keys")) {
        member_set(cli->request, "takes_keys", json_false());
    }
}

/* A failure of this check does not fail the command, which may be replacing a lost site. */
static void report_name_readers(struct cli *cli, json_t *answer) {
    const char *name = arg_text(cli, arg_given(cli, "keep-name") ? "keep-name" : "remove-region");
    AUTO(json_text_release) json_t *request = NULL;
    AUTO(json_text_release) json_t *found = NULL;
    struct err err = {.code = OK};
    const json_t *row;
    size_t i;

    if (name == NULL || !texts_have(member_get(answer, "kept_names"), name)) {
        return;
    }
    request = MEMBERS("group", arg_text(cli, "name"), "name", name);
    if (server_call(&cli->server, "ListNameReaders", request, &found, &err) != OK) {
        print(stderr, "The command could not check who keeps access through the name %s: %s\n",
              name, err.message);
        return;
    }
    if (cli->is_json) {
        member_set(answer, "name_readers", json_incref(found));
        return;
    }
    json_array_foreach(member_get(found, "readers"), i, row) {
        print(stdout, "%s keeps access through the name %s, for example to %s.\n",
              member_text(row, "arn"), name, member_text(row, "secret"));
    }
    json_array_foreach(member_get(found, "policies"), i, row) {
        print(stdout, "The policy of the secret %s names %s, and goes on applying.\n",
              json_string_value(row), name);
    }
    if (member_bool(found, "is_partial")) {
        print(stdout, "The check was not complete, so others may keep access too.\n");
    } else if (i == 0 && json_array_size(member_get(found, "readers")) == 0) {
        print(stdout, "No user or role can read a secret only through the name %s.\n", name);
        return;
    }
    print(stdout, "To end that access: redoubt failover-group update %s --drop-name %s\n",
          SHELL(arg_text(cli, "name")), SHELL(name));
}

/* The dry run comes first in any case, because only its answer lists all obstacles. */
static enum errc change_group(struct cli *cli, const char *operation, json_t **ret,
                              struct err *err) {
    char many[COUNT_TEXT];

    complete_request(cli);
    member_set_text(cli->request, "how", "dry-run");
    enum errc code = server_retry(&cli->server, operation, cli->request, ret, err);
    const uint64_t obstacles = (uint64_t)member_int(*ret, "obstacle_count");

    /* An older server ignores the members of a request that it does not know. */
    if (code == OK && ((has_options(cli) && member_get(*ret, "acks") == NULL) ||
                       ((has_keys(cli) || is_widening(cli, operation)) &&
                        member_get(*ret, "takes_keys") == NULL) ||
                       ((arg_on(cli, "fixed-regions") || arg_on(cli, "add-all-keys")) &&
                        member_get(*ret, "fixed_regions") == NULL) ||
                       (has_witness(cli) && member_get(*ret, "witnesses") == NULL) ||
                       (has_names(cli) && member_get(*ret, "kept_names") == NULL))) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "nothing was changed, because the server's release does not know these "
                       "options. Upgrade the region first");
    }
    if (code == OK && obstacles == 0 && !arg_on(cli, "dry-run")) {
        member_set_text(cli->request, "how", NULL);
        code = server_call(&cli->server, operation, cli->request, ret, err);
    }
    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        report_name_readers(cli, *ret);
        out_json(cli, *ret);
    } else {
        print_obstacles(*ret);
    }
    if (!cli->is_json && arg_on(cli, "dry-run")) {
        report_name_readers(cli, *ret);
    }
    if (obstacles > 0 && !arg_on(cli, "dry-run")) {
        const char *low = member_text(*ret, "low_region");

        code = err_set(err, ERR_INVALID_REQUEST, "nothing was changed, because of %s",
                       count_text(many, obstacles, "obstacle", "obstacles"));
        return low[0] != '\0' ? err_advise(err, ADVICE_LEVEL_TOO_LOW, low, "node raise-level")
                              : code;
    }
    cli->status = obstacles > 0 ? EXIT_FINDINGS : cli->status;
    if (arg_on(cli, "dry-run") && !cli->is_json) {
        print(stdout, "Found %s. Nothing was changed.\n",
              count_text(many, obstacles, "obstacle", "obstacles"));
    }
    return OK;
}

static enum errc run_create(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    enum errc code = change_group(cli, "CreateFailoverGroup", &answer, err);
    char many[COUNT_TEXT];

    if (code != OK || arg_on(cli, "dry-run")) {
        return code;
    }
    code = await_first_copy(cli, err);
    if (code == OK) {
        await_identities(cli);
    }
    if (code == OK && !cli->is_json) {
        print(stdout,
              member_bool(answer, "is_changed")
                  ? "Created the failover group %s with %s. Its primary is %s.\n"
                  : "The failover group %s exists already, with %s. Its primary is %s.\n",
              arg_text(cli, "name"),
              count_text(many, (uint64_t)member_int(answer, "secrets"), "secret", "secrets"),
              member_text(answer, "primary"));
        group_print_keys(answer);
    }
    return code;
}

static void print_update(struct cli *cli, json_t *answer) {
    const json_t *option;
    size_t i;

    if (arg_given(cli, "add-region")) {
        cli_sentence(cli, "{add_region} is a member of the group {group}, and has its copy.",
                     answer);
    } else if (arg_given(cli, "remove-region")) {
        cli_sentence(cli,
                     "Removed {remove_region} from the group {group}. Its copies stay there, and "
                     "are no longer updated.",
                     answer);
    } else if (arg_given(cli, "add-witness")) {
        cli_sentence(cli,
                     "{add_witness} is a witness of the group {group}, and has its sealed copy.",
                     answer);
    } else if (arg_given(cli, "remove-witness")) {
        cli_sentence(cli, "Removed the witness {remove_witness} from the group {group}.", answer);
    } else if (arg_given(cli, "map-key") || arg_given(cli, "map-function")) {
        cli_sentence(cli, "Changed the mappings of the group {group}.", answer);
    }
    if (is_widening(cli, "UpdateFailoverGroup")) {
        print(stdout, "The group %s now has the secrets %s*, and every member has its copy.\n",
              member_text(answer, "group"), member_text(cli->request, "prefix"));
    }
    if (arg_given(cli, "add-key")) {
        cli_sentence(cli,
                     "Added the KMS keys of {primary} to the group {group}, with their aliases and "
                     "grants.",
                     answer);
    } else if (has_keys(cli)) {
        print(stdout, "New KMS keys of the account %s.\n",
              member_bool(answer, "takes_keys") ? "belong to the group" : "are regional");
    }
    if (arg_on(cli, "fixed-regions")) {
        cli_sentence(cli, "The regions of the group {group} are fixed.", answer);
    }
    if (arg_on(cli, "gather") || arg_on(cli, "no-gather")) {
        cli_sentence(cli,
                     arg_on(cli, "gather") ? "The members of {group} may have secrets of their own."
                                           : "No member of {group} has secrets of its own.",
                     answer);
    }
    if (arg_on(cli, "former-keys")) {
        cli_sentence(cli,
                     "Every member of {group} now has each version under its own KMS key. Others "
                     "may have read those versions before, so replace any that are still in use.",
                     answer);
    }
    if (arg_given(cli, "drop-name")) {
        print(stdout, "The group no longer answers under the name %s.\n",
              arg_text(cli, "drop-name"));
    }
    if (has_names(cli) || arg_given(cli, "remove-region")) {
        group_print_kept_names(answer);
        report_name_readers(cli, answer);
    }
    if (arg_given(cli, "remove-region") && !has_names(cli) &&
        json_is_false(member_get(answer, "keeps_names"))) {
        cli_sentence(cli,
                     "Clients can no longer sign for {remove_region}. To allow that again: redoubt "
                     "failover-group update {$group} --keep-name {$remove_region}",
                     answer);
    }
    if (has_options(cli)) {
        print(stdout, "Changed the group %s. ", member_text(answer, "group"));
        group_print_options(answer);
    }
    if (member_get(cli->request, "trusts_restarts") != NULL) {
        group_print_restarts(cli->request);
    }
    json_array_foreach(member_get(answer, "turned_off"), i, option) {
        print(stdout, strcmp(json_string_value(option), "automatic") == 0
                          ? "Automatic failover is now off, because it needs a majority.\n"
                          : "Reads are now local, because linearizable reads need a majority.\n");
    }
    if (member_is(cli->request, "acks", "majority")) {
        print(stdout, "A majority of the members has this change and all earlier writes.\n");
    } else if (member_is(cli->request, "acks", "1")) {
        cli_sentence(cli,
                     "{primary} acknowledges writes alone, so a failover can lose the latest ones.",
                     answer);
    }
}

/* Adds a page of keys in as few updates as the limits of one command allow. */
static enum errc add_key_page(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    const json_t *keys = member_get(page, "keys"), *grants = member_get(page, "grants");
    enum errc code = OK;

    for (size_t at = 0; code == OK && at < json_array_size(keys);) {
        AUTO(json_text_release) json_t *batch = json_array();
        AUTO(json_text_release) json_t *answer = NULL;

        for (unsigned long sum = 0; at < json_array_size(keys); at++) {
            const char *count = json_string_value(json_array_get(grants, at));

            sum += count != NULL ? strtoul(count, NULL, 10) : 0;
            if (json_array_size(batch) == LIMIT_GROUP_NEW_KEYS ||
                (json_array_size(batch) > 0 && sum > LIMIT_GRANTS_AT_ONCE)) {
                break;
            }
            CHECK(json_array_append(batch, json_array_get(keys, at)) == 0);
        }
        member_set(cli->request, "add_keys", texts_join(batch, ","));
        code = change_group(cli, "UpdateFailoverGroup", &answer, err);
        *(uint64_t *)pager->arg += json_array_size(batch);
    }
    return code;
}

static enum errc add_all_keys(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *group = NULL;
    enum errc code = group_describe(cli, false, &group, err);
    AUTO(json_text_release)
    json_t *request =
        MEMBERS("account", member_text(group, "account"), "region", member_text(group, "primary"));
    uint64_t n = 0;
    struct pager pager = {.operation = "ListRegionalKeys",
                          .request = request,
                          .is_silent = true,
                          .on_page = add_key_page,
                          .arg = &n};
    char many[COUNT_TEXT];

    member_set(request, "all", json_true());
    code = code == OK ? pager_run(cli, &pager, err) : code;
    if (code != OK || arg_on(cli, "dry-run")) {
        return code;
    }
    code = await_first_copy(cli, err);
    if (code == OK) {
        print(stdout, "Added %s of %s to the group %s.\n",
              count_text(many, n, "KMS key", "KMS keys"), member_text(group, "primary"),
              arg_text(cli, "name"));
    }
    return code;
}

static enum errc run_update(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    const bool is_wider = is_widening(cli, "UpdateFailoverGroup");

    if (arg_on(cli, "add-all-keys")) {
        return json_object_size(cli->request) == 1 && !is_wider && !cli->is_json && !has_keys(cli)
                   ? add_all_keys(cli, err)
                   : cli_usage(cli, err,
                               "--add-all-keys goes with no other change, and not with --json");
    }
    if (is_wider && member_text(cli->request, "prefix")[0] == '\0') {
        member_set(cli->request, "whole_account", json_true());
    }
    enum errc code = change_group(cli, "UpdateFailoverGroup", &answer, err);

    if (code != OK || arg_on(cli, "dry-run")) {
        return code;
    }
    code = arg_given(cli, "add-region") || arg_given(cli, "add-witness") ||
                   arg_given(cli, "add-key") || arg_on(cli, "former-keys") ||
                   arg_on(cli, "no-gather") || is_wider
               ? await_first_copy(cli, err)
               : OK;
    if (code == OK && (changes_members(cli) || arg_on(cli, "automatic"))) {
        await_identities(cli);
    }
    if (code == OK && !cli->is_json) {
        print_update(cli, answer);
    }
    return code;
}

/* --- delete --- */

static enum errc run_delete(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    const enum errc code =
        server_call(&cli->server, "DeleteFailoverGroup", cli->request, &answer, err);

    if (code == OK && cli->is_json) {
        out_json(cli, answer);
    } else if (code == OK) {
        cli_sentence(cli,
                     member_bool(answer, "is_deleted")
                         ? "Deleted the group {group}. Its secrets become ordinary primaries in "
                           "{primary}, with replicas in the other members."
                         : "{here} has left the group {group}. Its copies become ordinary secrets "
                           "whose primary region is {primary}.",
                     answer);
    }
    return code;
}

#define OPERAND_NAME OPERAND(ARG_TEXT, "name", "NAME", "The name of the group", .member = "group")
#define OPT_MAPPINGS                                                                               \
    OPT(ARG_TEXT, "map-key", "REGION=KEY,...",                                                     \
        "KMS keys that stand for each other; may be repeated", IS_REPEATED),                       \
        OPT(ARG_TEXT, "map-function", "REGION=NAME,...",                                           \
            "Rotation functions that stand for each other; may be repeated", IS_REPEATED)
#define OPT_KEYS                                                                                   \
    OPT_SWITCH("take-keys", "Make the account's new KMS keys part of the group",                   \
               .member = "takes_keys", .group = 5),                                                \
        OPT_SWITCH("no-take-keys", "Keep each new KMS key in its region", .group = 5),             \
        OPT(ARG_TEXT, "add-key", "KEY",                                                            \
            "Make an existing KMS key of the primary part of the group; may be repeated",          \
            IS_REPEATED),                                                                          \
        OPT_SWITCH("fixed-regions", "Let no failover change what a caller may do; this is final",  \
                   .member = "fixed_regions")
#define OPT_GATHER                                                                                 \
    OPT_SWITCH("gather",                                                                           \
               "Let members keep secrets and keys of their own, as `protect` does meanwhile",      \
               .member = "gathers", .group = 7)
#define OPT_OPTIONS                                                                                \
    OPT(ARG_CHOICE, "acks", "1|majority",                                                          \
        "Answer a write when the primary has it, or when a majority has it", .member = "acks"),    \
        OPT_SWITCH("automatic",                                                                    \
                   "Fail over without a command; needs three members and --acks majority",         \
                   .member = "automatic", .group = 2),                                             \
        OPT_SWITCH("no-automatic", "Fail over only on command", .group = 2),                       \
        OPT(ARG_TEXT, "prefer", "A,B,...",                                                         \
            "The members that an automatic failover tries first, or \"none\"",                     \
            .member = "preferred"),                                                                \
        OPT(ARG_CHOICE, "reads", "local|linearizable",                                             \
            "The consistency of reads without a header; linearizable needs a majority",            \
            .member = "reads")

const struct command failover_group_commands[] = {
    {.words = "failover-group create",
     .works_anywhere = true,
     .summary = "Keep all secrets with a prefix in several regions, with a movable primary",
     .description = "The command checks every member first, and then waits for the first copy. "
                    "Existing replicas are adopted. A key that a secret names by an alias needs no "
                    "mapping if every member has that alias. Neither does a function with the same "
                    "name. A dry run that finds obstacles exits with "
                    "3.\nThe defaults are --acks 1, --no-automatic and --reads local. A group of a "
                    "whole account also has --take-keys.",
     .args =
         ARGS(OPERAND_NAME, OPT_SERVER,
              OPT(ARG_TEXT, "regions", "A,B,...", "The members; the first becomes the primary",
                  IS_REQUIRED, .member = "regions"),
              OPT(ARG_TEXT, "prefix", "PREFIX",
                  "The beginning of the secrets' names; without it, the whole account",
                  .member = "prefix"),
              OPT_ACCOUNT, OPT_OPTIONS, OPT_KEYS, OPT_GATHER, OPT_MAPPINGS, OPT_DRY_RUN, OPT_JSON,
              OPT(ARG_REGION, "witness", "REGION",
                  "A member that votes, but cannot read the secrets; needs --acks majority",
                  .member = "witness")),
     .example = "apps --prefix app/ --regions us-east-1,us-west-2,eu-west-1\nall --regions "
                "us-east-1,eu-west-1 --acks majority",
     .run = run_create},
    {.words = "failover-group list",
     .works_anywhere = true,
     .summary = "List the failover groups of which this region is a member",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "",
     .run = group_run_list},
    {.words = "failover-group show",
     .works_anywhere = true,
     .summary = "Show a group's primary, and the state and lag of each member",
     .args = ARGS(OPERAND_NAME, OPT_SERVER, OPT_JSON),
     .example = "apps",
     .run = group_run_show},
    {.words = "failover-group update",
     .works_anywhere = true,
     .summary = "Add or remove a member, widen the prefix, add KMS keys, or change the options",
     .description =
         "Options that are not named stay as they are. --acks majority returns when a majority has "
         "the change and all earlier writes. --acks 1 also turns off --automatic and --reads "
         "linearizable, and works at a primary that reaches no other member.\nA mapping replaces "
         "every mapping with which it shares a REGION=NAME pair. A "
         "single pair removes those mappings.",
     .args = ARGS(
         OPERAND_NAME, OPT_SERVER,
         OPT(ARG_REGION, "add-region", "REGION", "Add a member, and wait for its copy",
             .member = "add_region", .group = 1),
         OPT(ARG_REGION, "remove-region", "REGION", "Remove a member", .member = "remove_region",
             .group = 1, .keeps_abbreviations = true),
         OPT(ARG_REGION, "add-witness", "REGION", "Add a witness, and wait for its sealed copy",
             .member = "add_witness", .group = 1),
         OPT(ARG_REGION, "remove-witness", "REGION", "Remove a witness", .member = "remove_witness",
             .group = 1),
         OPT(ARG_REGION, "drop-name", "REGION",
             "Stop answering for a former member's signatures and ARNs", .member = "drop_name",
             .group = 4),
         OPT(ARG_REGION, "keep-name", "REGION",
             "Answer for the signatures and ARNs of a former member, or of the one being removed",
             .member = "keep_name", .group = 4),
         OPT(ARG_TEXT, "prefix", "PREFIX", "Widen the group to a shorter prefix",
             .member = "prefix", .group = 6),
         OPT_SWITCH("whole-account", "Widen the group to all secrets of its account", .group = 6),
         OPT_SWITCH("add-all-keys", "Make all existing KMS keys of the primary part of the group"),
         OPT_GATHER,
         OPT_SWITCH("no-gather", "Check that no member has secrets of its own any more",
                    .group = 7),
         OPT_SWITCH("former-keys", "Put old versions under their own KMS keys in every member",
                    .member = "former_keys"),
         OPT_SWITCH("trust-restarts", "Count a restarted member when a majority has answered it",
                    .member = "trusts_restarts", .group = 3),
         OPT_SWITCH("no-trust-restarts", "Count it only when all other members have answered it",
                    .group = 3),
         OPT_OPTIONS, OPT_KEYS, OPT_MAPPINGS, OPT_DRY_RUN, OPT_JSON),
     .example = "apps --acks majority --automatic\napps --add-region ap-south-1\napps --map-key "
                "us-east-1=alias/a,eu-west-1=alias/b",
     .run = run_update},
    {.words = "failover-group delete",
     .works_anywhere = true,
     .summary = "Delete a group, and keep its secrets as ordinary primaries and replicas",
     .args = ARGS(OPERAND_NAME, OPT_SERVER,
                  OPT_SWITCH("force", "If the primary does not answer, let this region leave",
                             .member = "force"),
                  OPT_JSON),
     .example = "apps",
     .run = run_delete},
    {0}};
