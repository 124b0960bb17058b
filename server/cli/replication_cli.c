/* `redoubt region status` and `redoubt replication status`: how far replication is behind. */
#include "base/print.h"
#include "base/world.h"
#include "server/command/age_text.h"
#include "server/command/command.h"

#include <inttypes.h>
#include <string.h>

enum { STATE_TEXT = 64 };

static const double AWS_CALL_DOLLARS = 0.05 / 10000;

static const char *state_text(char out[STATE_TEXT], const json_t *region) {
    char age[AGE_TEXT];

    (void)snprintf(out, STATE_TEXT, "%.16s for %s", member_text(region, "outage"),
                   age_text(age, member_int(region, "outage_ms")));
    return !member_bool(region, "peer")           ? "no peer"
           : member_bool(region, "paused")        ? "paused"
           : member_get(region, "outage") != NULL ? out
           : member_bool(region, "unconfirmed")   ? "verifying replicas"
           : member_int(region, "waiting") > 0    ? "catching up"
           : member_int(region, "failed") > 0     ? "in sync except for failures"
                                                  : "in sync";
}

static uint64_t sum_of_regions(const json_t *report, const char *member) {
    const json_t *region;
    uint64_t sum = 0;
    size_t i;

    json_array_foreach(member_get(report, "regions"), i, region) {
        sum += (uint64_t)member_int(region, member);
    }
    return sum;
}

static void lag_cell(struct text_table *table, const json_t *row) {
    const int64_t ms = member_int(row, "lag_ms");
    char age[AGE_TEXT];

    text_table_add(table, "%s", age_text(age, ms > 0 ? ms : -1));
}

static void print_unreadable(struct cli *cli, const json_t *report) {
    const uint64_t n = sum_of_regions(report, "unreadable");
    const json_t *named = member_get(report, "unreadable");
    char many[COUNT_TEXT];

    if (n == 0) {
        return;
    }
    print(cli->out, "%s in AWS cannot be read. The server keeps trying:\n",
          count_text(many, n, "secret", "secrets"));
    out_table(cli, COLUMNS(COL("REGION", "region"), COL("SECRET", "name"), COL("REASON", "reason")),
              named);
    if (n > json_array_size(named)) {
        print(cli->out, "The leader's log names the others (cloud.unreadable).\n");
    }
}

/* --- region status --- */

static void state_cell(struct text_table *table, const json_t *region) {
    char state[STATE_TEXT];

    text_table_add(table, "%s", state_text(state, region));
}

static void error_cell(struct text_table *table, const json_t *region) {
    char age[AGE_TEXT];

    text_table_add(table, member_get(region, "error") != NULL ? "%s ago: %s" : "-",
                   age_text(age, member_int(region, "error_ms")), member_text(region, "error"));
}

static void print_aws_region(const json_t *region, FILE *out) {
    const int64_t calls = member_int(region, "calls_today");
    char age[AGE_TEXT];

    print(out, "%s is AWS Secrets Manager: ", member_text(region, "region"));
    if (member_get(region, "seen_ms") == NULL) {
        print(out, "it has not been read yet");
    } else {
        print(out, "its replicas are complete as of %s ago",
              age_text(age, member_int(region, "seen_ms")));
    }
    print(out, "; %" PRId64 " calls today, which cost about $%.4f\n", calls,
          (double)calls * AWS_CALL_DOLLARS);
}

/* Prints the backup lag, which is what the region would lose if all of its disks failed. */
static void print_backup(const json_t *backup, FILE *out) {
    const int64_t lag_ms = member_int(backup, "log_lag_ms"),
                  newest_ms = member_int(backup, "newest_ms");
    char lag[AGE_TEXT], age[AGE_TEXT];

    print(out, "backup: log %s%s, last backup %s%s%s\n",
          member_get(backup, "log_lag_ms") == NULL ? "not saved until the next backup"
          : lag_ms == 0                            ? "up to date"
                                                   : age_text(lag, lag_ms),
          lag_ms > 0 ? " behind" : "",
          newest_ms == 0 ? "none" : age_text(age, world_wall_ms(world_system()) - newest_ms),
          newest_ms == 0 ? "" : " ago",
          member_bool(backup, "failing") ? "; backups are failing: see redoubt backup status"
          : member_bool(backup, "damaged")
              ? "; objects were missing or damaged: see redoubt backup status"
              : "");
}

static void print_regions(struct cli *cli, const json_t *report) {
    const json_t *region;
    size_t i;

    cli_sentence(cli, "Replication from {region}:", report);
    out_table(cli,
              COLUMNS(COL("REGION", "region"), COL_BY("STATE", state_cell),
                      COL_AS("WAITING", "waiting", COLUMN_COUNT),
                      COL_AS("FAILED", "failed", COLUMN_COUNT), COL_BY("LAG", lag_cell),
                      COL_AS("NEXT TRY", "retry_ms", COLUMN_AGE), COL_BY("LAST ERROR", error_cell)),
              member_get(report, "regions"));
    json_array_foreach(member_get(report, "regions"), i, region) {
        if (member_get(region, "calls_today") != NULL) {
            print_aws_region(region, cli->out);
        }
    }
    print_unreadable(cli, report);
    if (member_get(report, "backup") != NULL) {
        print_backup(member_get(report, "backup"), cli->out);
    }
}

/* --- replication status --- */

static void revisions_cell(struct text_table *table, const json_t *link) {
    text_table_add(table, "%" PRId64 " of %" PRId64, member_int(link, "acknowledged"),
                   member_int(link, "revision"));
}

/* If a replica has no status message, shows the state of the replica's region instead. print_links
 * has stored that region's report in the member "to". */
static void why_cell(struct text_table *table, const json_t *link) {
    const json_t *region = member_get(link, "to");
    const bool has_error =
        member_get(region, "outage") != NULL && member_get(region, "error") != NULL;
    char state[STATE_TEXT];

    if (member_get(link, "message") != NULL || region == NULL) {
        text_table_add(table, "%s", member_text(link, "message"));
    } else {
        text_table_add(table, has_error ? "%s: %s" : "%s", state_text(state, region),
                       member_text(region, "error"));
    }
}

static void copy_cell(struct text_table *table, const json_t *copy) {
    text_table_add(table, "%s %s", member_text(copy, "to_account"), member_text(copy, "to_name"));
}

static void print_links(struct cli *cli, const json_t *report) {
    json_t *links = member_get(report, "links"), *link, *region;
    size_t i, k;

    json_array_foreach(links, i, link) {
        json_array_foreach(member_get(report, "regions"), k, region) {
            if (member_is(region, "region", member_text(link, "region"))) {
                member_set(link, "to", json_incref(region));
            }
        }
    }
    print(cli->out, "Replicas from %s: %" PRIu64 " waiting, %" PRIu64 " failed\n",
          member_text(report, "region"), sum_of_regions(report, "waiting"),
          sum_of_regions(report, "failed"));
    print_unreadable(cli, report);
    if (json_array_size(links) > 0) {
        out_table(cli,
                  COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"), COL("TO", "region"),
                          COL("STATUS", "status"), COL_BY("HAS", revisions_cell),
                          COL_BY("LAG", lag_cell), COL_AS("NEXT TRY", "retry_ms", COLUMN_AGE),
                          COL_BY("WHY", why_cell)),
                  links);
    }
    if (json_array_size(member_get(report, "copies")) > 0) {
        cli_sentence(cli,
                     "Copies to other accounts: {copies_waiting} waiting, {copies_failed} failed",
                     report);
        out_table(cli,
                  COLUMNS(COL("ACCOUNT", "account"), COL("SECRET", "name"), COL_BY("TO", copy_cell),
                          COL("STATUS", "status"), COL_BY("LAG", lag_cell), COL("WHY", "message")),
                  member_get(report, "copies"));
    }
    if (member_bool(report, "more")) {
        print(cli->out, "The list is too long, so only the worst cases are shown.\n");
    }
}

static enum errc run_report(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *report = NULL;
    const enum errc code =
        server_call(&cli->server, cli->command->operation, cli->request, &report, err);

    if (code == OK && cli->is_json) {
        out_json(cli, report);
    } else if (code == OK) {
        (strcmp(cli->command->operation, "ListReplicas") == 0 ? print_links
                                                              : print_regions)(cli, report);
    }
    return code;
}

#define OPT_PEER                                                                                   \
    OPT(ARG_TEXT, "region", "NAME", "Show only replication to this region", .member = "region")

const struct command replication_commands[] = {
    {.words = "region status",
     .summary = "Show the replication lag to each peer, and its cause",
     .args = ARGS(OPT_SERVER, OPT_PEER, OPT_WATCH, OPT_JSON),
     .example = "--region eu-west-1 --watch",
     .operation = "ReadReplication",
     .run = run_report},
    {.words = "replication status",
     .summary = "List the replicas that are not in sync, the worst first",
     .description = "The HAS column shows the replica's revision, followed by its primary's.",
     .args = ARGS(OPT_SERVER,
                  OPT(ARG_SECRET, "secret", "NAME|ARN", "Show all replicas of this secret",
                      .member = "secret"),
                  OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The account, as twelve digits",
                      .member = "account", .exits_1 = true),
                  OPT_PEER, OPT_WATCH, OPT_JSON),
     .example = "--secret app/db",
     .operation = "ListReplicas",
     .run = run_report},
    {0}};
