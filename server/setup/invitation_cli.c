/* `redoubt invitation list` and `revoke`. An invitation waits at the node that created it, so both
 * commands ask every node of the region, and name the nodes that did not answer. */
#include "server/setup/setup_cli.h"

#include "api/admin/invitation_endpoint.h"
#include "api/admin/invitations.h"
#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/text_table.h"
#include "server/config/config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { NODES_MAX = ARRAY_LEN(((struct node_status *)NULL)->members) };

/* The invitations of the region. */
struct survey {
    struct invitation_row rows[NODES_MAX * LIMIT_INVITATIONS];
    size_t n;
    uint64_t missing[NODES_MAX]; /* nodes that did not answer */
    size_t n_missing;
};

static enum errc survey_region(const struct config *config, struct survey *survey,
                               struct err *err) {
    static struct admin_status group;
    static struct invitation_rows rows;
    const enum errc code =
        admin_client_fetch(config->data, "/v1/status", NULL, NULL, &admin_status_json, &group, err);
    /* A node that has not learnt its members yet can still answer for itself. */
    const size_t n = group.status.n_members > 0 ? group.status.n_members : 1;

    for (size_t i = 0; code == OK && i < n; i++) {
        const struct admin_ask ask = {.id = group.status.members[i].id};
        struct err why;
        if (admin_client_fetch(config->data, INVITATION_LIST_PATH, &ask, NULL,
                               &invitation_rows_json, &rows, &why) == OK) {
            memcpy(survey->rows + survey->n, rows.rows, rows.n * sizeof(rows.rows[0]));
            survey->n += rows.n;
        } else {
            print(stderr, "redoubt: the invitations at node %016" PRIx64 " are not known: %s\n",
                  ask.id, why.message);
            survey->missing[survey->n_missing++] = ask.id;
        }
    }
    return code;
}

static void print_table(const struct survey *survey) {
    struct text_table table;

    text_table_init(&table, "ID,FOR,REGION,ADDRESS,EXPIRES,AT NODE,CREATED BY");
    for (size_t i = 0; i < survey->n; i++) {
        const struct invitation_row *row = &survey->rows[i];
        char time[ISO_TIME];
        iso_time(row->expires_ms, time);
        text_table_add(&table, "%016" PRIx64, row->id);
        text_table_add(&table, "%s", invitation_kind_word(row->kind));
        text_table_add(&table, "%s", row->region);
        text_table_add(&table, "%s", row->address);
        text_table_add(&table, "%s", time);
        text_table_add(&table, "%016" PRIx64, row->node);
        text_table_add(&table, "%s", row->by);
    }
    text_table_end(&table, stdout);
}

static void print_as_json(const struct survey *survey) {
    print(stdout, "{\"invitations\":[");
    for (size_t i = 0; i < survey->n; i++) {
        print_json_row(i > 0 ? "," : "", &invitation_row_json, &survey->rows[i]);
    }
    print(stdout, "],\"missing_nodes\":[");
    for (size_t i = 0; i < survey->n_missing; i++) {
        print(stdout, "%s\"%016" PRIx64 "\"", i > 0 ? "," : "", survey->missing[i]);
    }
    print(stdout, "]}\n");
}

static enum errc list(const struct survey *survey, bool is_json, struct err *err) {
    if (is_json) {
        print_as_json(survey);
    } else {
        print_table(survey);
    }
    return survey->n_missing == 0 ? OK : err_set(err, ERR_UNAVAILABLE, "the list is incomplete");
}

static enum errc revoke_one(const struct config *config, const struct survey *survey, uint64_t id,
                            struct err *err) {
    struct admin_ask ask = {.id = 0};
    struct invitation_row row;
    enum errc code;

    (void)snprintf(ask.how, sizeof(ask.how), "%016" PRIx64, id);
    for (size_t i = 0; i < survey->n; i++) {
        ask.id = survey->rows[i].id == id ? survey->rows[i].node : ask.id;
    }
    if (ask.id == 0) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND, "the invitation %s was not revoked: %s",
                       ask.how,
                       survey->n_missing > 0
                           ? "it may wait at a node that did not answer. Try again when that node "
                             "is back"
                           : "it does not wait at any node. `redoubt audit search --event "
                             "FetchInvitation` shows whether it was used");
    }
    code = admin_client_fetch(config->data, INVITATION_REVOKE_PATH, &ask, NULL,
                              &invitation_row_json, &row, err);
    if (code == OK) {
        print(stdout, "The invitation %s for %s is revoked.\n", ask.how, row.address);
    }
    if (code == OK && row.kind != INVITATION_NODE) {
        print(stdout,
              "%s is still a peer. To remove it, in each region: redoubt region remove %s\n",
              row.region, row.region);
    }
    return code;
}

int invitation_cli(const char *name, int argc, char **argv) {
    static struct survey survey;
    const bool is_list = strcmp(name, "list") == 0;
    const char *word = is_list ? NULL : take_word(&argc, &argv), *config_path = NULL, *json = NULL;
    const struct option_slot slots[] = {{"config", &config_path, OPTION_NEEDED},
                                        {"json", &json, OPTION_FLAG}};
    struct config *config = NULL;
    uint8_t id[sizeof(uint64_t)] = {0};
    struct err err;
    enum errc code;

    if ((!is_list && word == NULL) || !read_options(argc, argv, slots, is_list ? 2 : 1)) {
        return CLI_USAGE;
    }
    /* The word is not repeated: it may be the secret line of an invitation. */
    if (!is_list && !hex_decode(word, strlen(word), id, sizeof(id))) {
        return cli_end(
            err_set(&err, ERR_INVALID_PARAMETER,
                    "name the invitation by the ID that `redoubt invitation list` shows"),
            &err);
    }
    code = config_load(config_path, &config, &err);
    code = code == OK ? survey_region(config, &survey, &err) : code;
    if (code == OK) {
        code = is_list ? list(&survey, json != NULL, &err)
                       : revoke_one(config, &survey, get_be64(id), &err);
    }
    config_free(config);
    return cli_end(code, &err);
}
