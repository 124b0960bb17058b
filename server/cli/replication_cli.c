#include "server/cli/replication_cli.h"

#include "api/status/replication_report.h"
#include "base/print.h"
#include "base/world.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"
#include "server/cli/options.h"
#include "server/cli/server_place.h"
#include "server/cli/text_table.h"
#include "server/cli/watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WHY = LINK_MESSAGE + 64 };

struct replication_cli {
    const char *config_path, *secret, *account, *region, *watch, *json; /* NULL: not given */
    const char *path;
    void (*print)(const struct replication_report *report, FILE *out);
};

/* --- words --- */

/* Nothing waits: no lag. */
static const char *write_lag(char out[AGE_TEXT], int64_t ms) {
    return age_text(out, ms > 0 ? ms : -1);
}

static void write_state(char out[WHY], const struct replication_region *region) {
    char age[AGE_TEXT];

    if (!region->is_peer) {
        (void)snprintf(out, WHY, "no peer");
    } else if (region->is_paused) {
        (void)snprintf(out, WHY, "paused");
    } else if (region->outage[0] != '\0') {
        (void)snprintf(out, WHY, "%s for %s", region->outage, age_text(age, region->outage_ms));
    } else if (region->is_unconfirmed) {
        (void)snprintf(out, WHY, "what it has is checked");
    } else {
        (void)snprintf(out, WHY, "%s",
                       region->waiting > 0  ? "is sent"
                       : region->failed > 0 ? "has all but what failed"
                                            : "has all");
    }
}

static const struct replication_region *find_region(const struct replication_report *report,
                                                    const char *name) {
    for (size_t i = 0; i < report->n_regions; i++) {
        if (strcmp(report->regions[i].region, name) == 0) {
            return &report->regions[i];
        }
    }
    return NULL;
}

/* What the API says, and of what it says nothing about, how it goes with the region. */
static void write_why(char out[WHY], const struct replication_link *link,
                      const struct replication_region *region) {
    char state[WHY];

    if (link->message[0] != '\0' || region == NULL) {
        (void)snprintf(out, WHY, "%s", link->message);
        return;
    }
    write_state(state, region);
    if (region->outage[0] != '\0' && region->error[0] != '\0') {
        (void)snprintf(out, WHY, "%.64s: %s", state, region->error);
    } else {
        (void)snprintf(out, WHY, "%s", state);
    }
}

/* --- tables --- */

/* What the region itself would lose with all its disks. */
static void print_backup(const struct backup_brief *backup, FILE *out) {
    char lag[AGE_TEXT], age[AGE_TEXT];

    if (!backup->is_there) {
        return;
    }
    print(out, "backup: log %s%s, last backup %s%s%s\n",
          backup->lag_ms == UINT64_MAX ? "safe after the next backup"
          : backup->lag_ms == 0        ? "all safe"
                                       : age_text(lag, (int64_t)backup->lag_ms),
          backup->lag_ms > 0 && backup->lag_ms < UINT64_MAX ? " behind" : "",
          backup->newest_ms == 0 ? "none"
                                 : age_text(age, world_wall_ms(world_system()) - backup->newest_ms),
          backup->newest_ms == 0 ? "" : " ago",
          backup->is_failing   ? "; it fails: see redoubt backup status"
          : backup->is_damaged ? "; objects were missing or damaged: see redoubt backup status"
                               : "");
}

/* AWS's price of a call, in dollars. */
static const double CALL_COSTS = 0.05 / 10000;

/* Those that are AWS Secrets Manager itself. */
static void print_services(const struct replication_report *report, FILE *out) {
    char age[AGE_TEXT], seen[WHY];

    for (size_t i = 0; i < report->n_regions; i++) {
        const struct replication_region *region = &report->regions[i];
        if (region->calls_today < 0) {
            continue;
        }
        (void)snprintf(seen, sizeof(seen),
                       region->seen_ms < 0 ? "nothing of it was seen yet"
                                           : "its secrets here are as it had them %s ago",
                       age_text(age, region->seen_ms));
        print(out,
              "%s is AWS Secrets Manager: %s; %" PRId64 " calls today, which cost about $%.4f\n",
              region->region, seen, region->calls_today, (double)region->calls_today * CALL_COSTS);
    }
}

static void print_unreadable(const struct replication_report *report, FILE *out) {
    struct text_table table;
    uint64_t n = 0;

    for (size_t i = 0; i < report->n_regions; i++) {
        n += report->regions[i].unreadable;
    }
    if (n == 0) {
        return;
    }
    print(out, "%" PRIu64 " %s of AWS cannot be read, and %s tried again:\n", n,
          n == 1 ? "secret" : "secrets", n == 1 ? "is" : "are");
    text_table_init(&table, "REGION,SECRET,REASON");
    for (size_t i = 0; i < report->n_unreadable; i++) {
        const struct replication_unreadable *secret = &report->unreadable[i];
        TEXT_ROW(&table, secret->region, secret->name, secret->reason);
    }
    text_table_end(&table, out);
    if (n > report->n_unreadable) {
        print(out, "The leader's log names the others (cloud.unreadable).\n");
    }
}

static void print_regions(const struct replication_report *report, FILE *out) {
    struct text_table table;

    text_table_init(&table, "REGION,STATE,WAITING,FAILED,LAG,NEXT TRY,LAST ERROR");
    for (size_t i = 0; i < report->n_regions; i++) {
        const struct replication_region *region = &report->regions[i];
        char state[WHY], age[AGE_TEXT];
        write_state(state, region);
        text_table_add(&table, "%s", region->region);
        text_table_add(&table, "%s", state);
        text_table_add(&table, "%" PRIu64, region->waiting);
        text_table_add(&table, "%" PRIu64, region->failed);
        text_table_add(&table, "%s", write_lag(age, region->lag_ms));
        text_table_add(&table, "%s", age_text(age, region->retry_ms));
        if (region->error[0] != '\0') {
            text_table_add(&table, "%s ago: %s", age_text(age, region->error_ms), region->error);
        } else {
            text_table_add(&table, "-");
        }
    }
    print(out, "from %s to\n", report->region);
    text_table_end(&table, out);
    print_services(report, out);
    print_unreadable(report, out);
    print_backup(&report->backup, out);
}

static void add_link(struct text_table *table, const struct replication_report *report,
                     const struct replication_link *link) {
    char why[WHY], has[48], lag[AGE_TEXT], retry[AGE_TEXT];

    write_why(why, link, find_region(report, link->region));
    (void)snprintf(has, sizeof(has), "%" PRIu64 " of %" PRIu64, link->acked, link->revision);
    TEXT_ROW(table, link->account, link->name, link->region, link_status_name(link->status), has,
             write_lag(lag, link->lag_ms), age_text(retry, link->retry_ms), why);
}

static void print_copies(const struct replication_report *report, FILE *out) {
    struct text_table table;
    char lag[AGE_TEXT], to[LIMIT_ACCOUNT + LIMIT_NAME + 2];

    if (report->n_copies == 0) {
        return;
    }
    print(out, "to other accounts: %" PRIu64 " wait, %" PRIu64 " failed\n", report->copies_waiting,
          report->copies_failed);
    text_table_init(&table, "ACCOUNT,SECRET,TO,STATUS,LAG,WHY");
    for (size_t i = 0; i < report->n_copies; i++) {
        const struct replication_copy *copy = &report->copies[i];
        (void)snprintf(to, sizeof(to), "%s %s", copy->to_account, copy->to_name);
        TEXT_ROW(&table, copy->account, copy->name, to, account_status_name(copy->status),
                 write_lag(lag, copy->lag_ms), copy->message);
    }
    text_table_end(&table, out);
}

static void print_links(const struct replication_report *report, FILE *out) {
    uint64_t waiting = 0, failed = 0;
    struct text_table table;

    for (size_t i = 0; i < report->n_regions; i++) {
        waiting += report->regions[i].waiting;
        failed += report->regions[i].failed;
    }
    print(out, "from %s: %" PRIu64 " wait, %" PRIu64 " failed\n", report->region, waiting, failed);
    print_unreadable(report, out);
    if (report->n_links == 0) {
        print_copies(report, out);
        return;
    }
    text_table_init(&table, "ACCOUNT,SECRET,TO,STATUS,HAS,LAG,NEXT TRY,WHY");
    for (size_t i = 0; i < report->n_links; i++) {
        add_link(&table, report, &report->links[i]);
    }
    text_table_end(&table, out);
    print_copies(report, out);
    if (report->has_more) {
        print(out, "and more: these are the worst\n");
    }
}

/* --- once, or again and again --- */

static enum errc show(const struct replication_cli *cli, const struct config *config, FILE *out,
                      struct err *err) {
    static struct replication_report report;
    static struct admin_ask ask; /* no secret value is ever in here */
    enum errc code;

    (void)snprintf(ask.secret, sizeof(ask.secret), "%s", cli->secret ? cli->secret : "");
    (void)snprintf(ask.account, sizeof(ask.account), "%s", cli->account ? cli->account : "");
    (void)snprintf(ask.region, sizeof(ask.region), "%s", cli->region ? cli->region : "");
    if (cli->json != NULL) {
        return admin_client_print(config->data, cli->path, &ask, NULL, out, err);
    }
    code = admin_client_fetch(config->data, cli->path, &ask, NULL, &replication_json, &report, err);
    if (code == OK) {
        cli->print(&report, out);
    }
    return code;
}

struct watched {
    const struct replication_cli *cli;
    const struct config *config;
};

static enum errc write_page(void *arg, FILE *out, struct err *err) {
    const struct watched *watched = arg;

    return show(watched->cli, watched->config, out, err);
}

static int run(const struct replication_cli *cli) {
    struct config *config = NULL;
    struct err err;
    int status = EXIT_SUCCESS;

    if (server_place_open(cli->config_path, &config, &err) != OK) {
        return cli_fail(&err);
    }
    if (cli->watch != NULL) {
        status = watch_page(write_page, &(struct watched){cli, config});
    } else if (show(cli, config, stdout, &err) != OK) {
        status = cli_fail(&err);
    }
    config_free(config);
    return status;
}

int replication_cli_status(const char *name, int argc, char **argv) {
    struct replication_cli cli = {.path = "/v1/replication/links", .print = print_links};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, OPTION_SERVER}, {"secret", &cli.secret, OPTION_FREE},
        {"account", &cli.account, OPTION_FREE},      {"region", &cli.region, OPTION_FREE},
        {"watch", &cli.watch, OPTION_FLAG},          {"json", &cli.json, OPTION_FLAG},
    };

    return read_options(argc, argv, slots, ARRAY_LEN(slots)) ? run(&cli) : CLI_USAGE;
}

int replication_cli_regions(const char *name, int argc, char **argv) {
    struct replication_cli cli = {.path = "/v1/replication/regions", .print = print_regions};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, OPTION_SERVER},
        {"region", &cli.region, OPTION_FREE},
        {"watch", &cli.watch, OPTION_FLAG},
        {"json", &cli.json, OPTION_FLAG},
    };

    return read_options(argc, argv, slots, ARRAY_LEN(slots)) ? run(&cli) : CLI_USAGE;
}
