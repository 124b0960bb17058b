#include "server/cli/status_cli.h"

#include "api/admin/overview_endpoint.h"
#include "base/node_id.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/age_text.h"
#include "server/cli/server_place.h"
#include "server/cli/text_table.h"
#include "server/cli/watch.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { EXIT_PROBLEMS = 3 };

/* --- tables --- */

static const char *state_of(const struct overview_node *node) {
    return !node->answers                      ? "does not answer"
           : node->is_sealed                   ? "sealed"
           : node->has_twin                    ? "runs twice"
           : node->is_outdated                 ? "outdated"
           : node->is_disk_full                ? "disk full"
           : node->is_installing               ? "gets the data"
           : node->checks.not_ready[0] != '\0' ? "not ready"
           : node->version[0] == '\0'          ? "not checked"
                                               : "serves";
}

static void print_nodes(const struct overview *overview, FILE *out) {
    struct text_table table;

    text_table_init(&table, "REGION,NODE,ROLE,STATE,DISK FREE,CERTIFICATE,RELEASE");
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];
        if (!region->answers) {
            TEXT_ROW(&table, region->region, "-", "-",
                     region->is_running ? "not checked" : "does not answer", "-", "-", "-");
        }
        for (size_t k = 0; k < region->n_nodes; k++) {
            const struct overview_node *node = &region->nodes[k];
            char id[NODE_ID_TEXT + 1], disk[SIZE_TEXT], ends[AGE_TEXT];
            TEXT_ROW(
                &table, region->region, node_id_text(node->id, id),
                node->is_leader  ? "leader"
                : node->is_voter ? "follower"
                                 : "learner",
                state_of(node),
                node->disk_free == UINT64_MAX ? "-" : size_text(disk, node->disk_free),
                age_text(ends, node->ends_s != 0 ? node->ends_s * 1000 - overview->now_ms : -1),
                node->version[0] != '\0' ? node->version : "-");
        }
    }
    text_table_end(&table, out);
}

static void print_links(const struct overview *overview, FILE *out) {
    struct text_table table;
    size_t n = 0;

    text_table_init(&table, "FROM,TO,STATE,WAITING,FAILED,LAG");
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];
        for (size_t k = 0; k < region->n_others; k++, n++) {
            const struct replication_region *to = &region->others[k];
            char lag[AGE_TEXT];
            text_table_add(&table, "%s", region->region);
            text_table_add(&table, "%s", to->region);
            text_table_add(&table, "%s",
                           !to->is_peer            ? "no peer"
                           : to->is_paused         ? "paused"
                           : to->outage[0] != '\0' ? to->outage
                           : to->waiting > 0       ? "is sent"
                           : to->is_unconfirmed    ? "unconfirmed"
                           : to->failed > 0        ? "incomplete"
                                                   : "has all");
            text_table_add(&table, "%" PRIu64, to->waiting);
            text_table_add(&table, "%" PRIu64, to->failed);
            text_table_add(&table, "%s", age_text(lag, to->lag_ms > 0 ? to->lag_ms : -1));
        }
    }
    if (n > 0) {
        print(out, "\n");
    }
    text_table_end(&table, n > 0 ? out : NULL);
}

static void print_finding(const char *mark, const struct overview_problem *finding, FILE *out) {
    char id[NODE_ID_TEXT + 1];

    print(out, "%s %s%s%s: %s\n", mark, finding->region, finding->node != 0 ? " " : "",
          finding->node != 0 ? node_id_text(finding->node, id) : "", finding->what);
    print(out, "     %s\n", finding->fix);
}

/* The problems come last, where a terminal shows them. */
static void print_problems(const struct overview *overview, FILE *out) {
    char count[COUNT_TEXT];

    if (overview->n_notices > 0) {
        print(out, "\n%s\n", count_text(count, overview->n_notices, "notice:", "notices:"));
    }
    for (size_t i = 0; i < overview->n_notices; i++) {
        print_finding(" -", &overview->notices[i], out);
    }
    if (overview->n_problems > 0) {
        print(
            out, "\n%s\n",
            count_text(count, overview->n_problems + overview->n_omitted, "problem:", "problems:"));
    } else if (overview->has_notices) {
        print(out, "\nNo problems.\n");
    }
    for (size_t i = 0; i < overview->n_problems; i++) {
        print_finding(overview->problems[i].is_urgent ? "!!" : " !", &overview->problems[i], out);
    }
    if (overview->n_omitted > 0) {
        print(out, "The list has no room for %" PRIu64 " of them.\n", overview->n_omitted);
    }
}

/* --- once, or again and again --- */

struct status {
    const char *place;
    bool is_json;
    bool has_problems;
};

static enum errc write_page(void *arg, FILE *out, struct err *err) {
    struct status *status = arg;
    struct overview overview = {.region = ""};
    struct buf answer;
    enum errc code = admin_client_ask(status->place, OVERVIEW_PATH, NULL, NULL, &answer, err);

    if (code == OK &&
        json_struct_read(&overview_json, answer.data, answer.len, &overview, NULL) != OK) {
        code = err_set(err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    if (code == OK && status->is_json) {
        print_json(out, answer.data, answer.len);
    } else if (code == OK) {
        print_nodes(&overview, out);
        print_links(&overview, out);
        print_problems(&overview, out);
    }
    if (code == OK && !overview.has_notices) {
        print(status->is_json ? stderr : out,
              "\nThe deployment was only partly checked, because the node that answered runs a "
              "former release. Upgrade and restart that node.\n");
    }
    status->has_problems = overview.n_problems > 0 || !overview.has_notices;
    overview_fini(&overview);
    buf_fini(&answer);
    return code;
}

int status_cli(const char *name, int argc, char **argv) {
    const char *path = NULL, *json = NULL, *watch = NULL;
    const struct option_slot slots[] = {{"config", &path, OPTION_SERVER},
                                        {"json", &json, OPTION_FLAG},
                                        {"watch", &watch, OPTION_FLAG}};
    struct status status = {.is_json = false};
    struct config *config = NULL;
    struct err err;
    int ret;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (server_place_open(path, &config, &err) != OK) {
        return cli_fail(&err);
    }
    status.place = config->data;
    status.is_json = json != NULL;
    if (watch != NULL) {
        ret = watch_page(write_page, &status);
    } else if (write_page(&status, stdout, &err) != OK) {
        ret = cli_fail(&err);
    } else {
        ret = status.has_problems ? EXIT_PROBLEMS : EXIT_SUCCESS;
    }
    config_free(config);
    return ret;
}
