/* `redoubt failover-group conflicts`: the changes that failovers have lost. */
#include "base/limits.h"
#include "base/print.h"
#include "server/command/command.h"

#include <string.h>
#include <strings.h>

#define CONFLICT_COLUMNS                                                                           \
    COLUMNS(COL("ID", "id"), COL("KEPT IN", "region"), COL("GROUP", "group"),                      \
            COL("SECRET", "name"), COL("KIND", "kind"),                                            \
            COL_AS("CHANGED", "changed_ms", COLUMN_TIME),                                          \
            COL_AS("VALUES", "values", COLUMN_COUNT), COL_AS("MISSING", "missing", COLUMN_COUNT))

/* Sets the keys of `regions` to this region and the members of its groups, or to --region. */
static enum errc find_regions(struct cli *cli, json_t *regions, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    const char *chosen = arg_text(cli, "region"), *name = arg_text(cli, "name");
    const enum errc code =
        chosen == NULL ? server_retry(&cli->server, "ListFailoverGroups", NULL, &list, err) : OK;
    const json_t *group;
    bool is_found = name == NULL || chosen != NULL;
    size_t i;

    member_set(regions, chosen != NULL ? chosen : cli->server.region, json_true());
    json_array_foreach(member_get(list, "groups"), i, group) {
        const bool is_wanted = name == NULL || member_is(group, "name", name);

        is_found |= is_wanted;
        for (const char *at = is_wanted ? member_text(group, "regions") : ""; *at != '\0';) {
            const size_t len = strcspn(at, ",");
            char region[LIMIT_REGION_NAME + 1];

            (void)snprintf(region, sizeof(region), "%.*s", (int)len, at);
            member_set(regions, region, json_true());
            at += len + (at[len] != '\0' ? 1 : 0);
        }
    }
    if (code == OK && !is_found) {
        print(stderr, "%s is not a member of a group named %s, so no other region is searched.\n",
              cli->server.region, name);
    }
    return code;
}

/* Calls `each` for the conflicts of one region. A region that does not answer is not retried. */
static enum errc each_conflict(struct cli *cli, const char *region,
                               void (*each)(struct cli *cli, void *arg, const json_t *row),
                               void *arg, struct err *err) {
    AUTO(json_text_release)
    json_t *request = MEMBERS("region", region, "group", arg_text(cli, "name"));
    AUTO(json_text_release) json_t *page = NULL;
    enum errc code = OK;

    do {
        const json_t *row;
        size_t i;

        member_set_text(request, "after", member_text(page, "next"));
        code = server_call(&cli->server, "ListGroupConflicts", request, &page, err);
        json_array_foreach(member_get(page, "conflicts"), i, row) {
            each(cli, arg, row);
        }
    } while (code == OK && member_get(page, "next") != NULL);
    return code;
}

/* Visits the conflicts of all members. The keys of `silent` become the regions that failed. */
static enum errc search(struct cli *cli,
                        void (*each)(struct cli *cli, void *arg, const json_t *row), void *arg,
                        json_t *silent, struct err *err) {
    AUTO(json_text_release) json_t *regions = members_copy(NULL);
    const enum errc code = find_regions(cli, regions, err);
    const char *region;
    const json_t *unused;

    if (code != OK) {
        return code;
    }
    json_object_foreach(regions, region, unused) {
        struct err failure = {.code = OK};

        if (each_conflict(cli, region, each, arg, &failure) != OK) {
            member_set_text(silent, region, failure.message);
        }
    }
    return OK;
}

static void print_row(struct cli *cli, void *pager, const json_t *row) {
    pager_add(cli, pager, row);
}

static enum errc list_conflicts(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *silent = members_copy(NULL);
    struct pager pager = {.list = "conflicts", .columns = CONFLICT_COLUMNS};
    const char *region;
    const json_t *reason;

    out_list(cli, "conflicts");
    const enum errc code = search(cli, print_row, &pager, silent, err);
    pager_end(cli, &pager);
    out_member(cli, "unreachable", json_incref(silent));
    out_member(cli, "done", json_boolean(code == OK && json_object_size(silent) == 0));
    json_object_foreach(silent, region, reason) {
        print(stderr, "The list is incomplete, because it lacks %s. %s\n", region,
              json_string_value(reason));
        cli->status = EXIT_FINDINGS;
    }
    if (code == OK && !cli->is_json) {
        cli_sentence(cli,
                     pager.n_rows > 0
                         ? "\nMISSING counts the kept values that the secret lacks now.\nTo make a "
                           "kept value current: redoubt failover-group conflicts --restore ID"
                     : json_object_size(silent) > 0 ? "The other regions keep no conflict."
                                                    : "No conflict was found.",
                     NULL);
    }
    return code;
}

static const char *chosen_id(const struct cli *cli) {
    return arg_given(cli, "restore") ? arg_text(cli, "restore") : arg_text(cli, "discard");
}

static void note_holder(struct cli *cli, void *holders, const json_t *row) {
    if (strcasecmp(member_text(row, "id"), chosen_id(cli)) == 0) {
        member_set(holders, member_text(row, "region"), json_true());
    }
}

/* An id is unique only within its region, so the command looks for the region first. */
static enum errc find_holder(struct cli *cli, json_t *request, struct err *err) {
    AUTO(json_text_release) json_t *holders = members_copy(NULL);
    AUTO(json_text_release) json_t *silent = members_copy(NULL);
    const enum errc code = search(cli, note_holder, holders, silent, err);

    if (code != OK) {
        return code;
    }
    if (json_object_size(holders) != 1) {
        return err_set(
            err, ERR_INVALID_REQUEST, "%s a conflict with the id %s. %s",
            json_object_size(holders) > 1 ? "several regions keep" : "no member that answers keeps",
            chosen_id(cli),
            json_object_size(holders) > 1 ? "Choose one with --region"
                                          : "To see the ids: redoubt failover-group conflicts");
    }
    member_set_text(request, "region", json_object_iter_key(json_object_iter(holders)));
    return OK;
}

static enum errc check_conflicts(struct cli *cli, struct err *err) {
    return arg_on(cli, "force") && !arg_given(cli, "discard")
               ? cli_usage(cli, err, "--force needs --discard")
               : OK;
}

static enum errc run_conflicts(struct cli *cli, struct err *err) {
    if (chosen_id(cli) == NULL) {
        return list_conflicts(cli, err);
    }
    const bool is_restore = arg_given(cli, "restore");
    AUTO(json_text_release)
    json_t *request = MEMBERS("id", chosen_id(cli), "region", arg_text(cli, "region"));
    AUTO(json_text_release) json_t *row = NULL;
    enum errc code = arg_given(cli, "region") ? OK : find_holder(cli, request, err);

    if (arg_on(cli, "force")) {
        member_set(request, "force", json_true());
    }
    if (code == OK) {
        code =
            server_call(&cli->server, is_restore ? "RestoreGroupConflict" : "DiscardGroupConflict",
                        request, &row, err);
    }
    if (code == OK && cli->is_json) {
        out_json(cli, row);
    } else if (code == OK) {
        cli_sentence(cli,
                     is_restore ? "The kept value of {name} is now its AWSCURRENT value. {region} "
                                  "keeps the conflict until you run: redoubt failover-group "
                                  "conflicts --discard {$id}"
                                : "Discarded the conflict of {name} in {region}.",
                     row);
    }
    return code;
}

const struct command group_conflict_commands[] = {
    {.words = "failover-group conflicts",
     .works_anywhere = true,
     .summary = "List, restore or discard the changes that a failover has lost",
     .description = "A region that returns after a failover keeps the changes that only it had. "
                    "They are never served, and never expire. The list covers all members, and "
                    "the command exits with 3 if one of them does not answer.",
     .args = ARGS(
         OPERAND(ARG_TEXT, "name", "NAME", "List only this group", IS_OPTIONAL), OPT_SERVER,
         OPT(ARG_REGION, "region", "REGION", "Search only this region"),
         OPT(ARG_ID, "restore", "ID", "Make the kept AWSCURRENT value the current one", .group = 1),
         OPT(ARG_ID, "discard", "ID", "Delete the conflict for good", .group = 1),
         OPT_SWITCH("force", "With --config: discard even values that the secret lacks"), OPT_JSON),
     .example = "apps\n--restore 400665f1c2d3e4a1",
     .check = check_conflicts,
     .run = run_conflicts},
    {0}};
