#include "server/cli/region_cli.h"

#include "api/admin/region_wire.h"
#include "api/listeners/peer_listener.h"
#include "api/status/replication_report.h"
#include "base/print.h"
#include "cluster/raft/join_client.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "net/cloud_address.h"
#include "server/cli/admin_client.h"
#include "server/cli/options.h"
#include "server/cli/server_place.h"
#include "server/cli/signed_client.h"
#include "server/cli/text_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CALL_MS = 5000, PROBE_MS = 2000 };

struct region_cli {
    const char *verb;
    const char *region; /* the word behind the verb; NULL: none */
    const char *config_path, *address, *ca_sha256, *force, *json, *isolated;
    const char *how;       /* of an addition; NULL: the region stays what it was */
    struct config *config; /* owned */
};

/* --- the server of this node --- */

/* One of the requests that name the region and are answered with no more than yes. */
static enum errc tell_server(const struct region_cli *cli, const char *path, struct err *err) {
    struct admin_ask ask = {.id = 0};

    (void)snprintf(ask.region, sizeof(ask.region), "%s", cli->region);
    (void)snprintf(ask.how, sizeof(ask.how), "%s", cli->how != NULL ? cli->how : "");
    ask.addresses = (char *)(uintptr_t)cli->address;
    return admin_client_print(cli->config->data, path, &ask, NULL, NULL, err);
}

/* --- the other region --- */

struct region_answer {
    int status; /* of HTTP */
    enum tls_distrust distrust;
};

static enum errc call_region(const struct region_cli *cli, const char *region, const char *address,
                             unsigned timeout_ms, struct region_answer *ret, struct err *err) {
    const struct config *config = cli->config;
    struct join_call call = {.address = address,
                             .region = region,
                             .ca_path = config->peer_ca,
                             .cert_path = config->peer_cert,
                             .key_path = config->peer_key,
                             .method = "GET",
                             .path = PEER_REGION_PATH,
                             .timeout_ms = timeout_ms};
    enum errc code = join_call_run(&call, err);

    *ret = (struct region_answer){.status = call.status, .distrust = call.distrust};
    buf_fini(&call.answer);
    return code;
}

/* Does the other side show the authority that the operator means? What else it says is believed
 * only behind a handshake. */
static enum errc check_their_authority(const struct region_cli *cli, const char *address,
                                       struct err *err) {
    struct join_call call = {.address = address,
                             .region = cli->region,
                             .method = "GET",
                             .path = "/v1/ca",
                             .timeout_ms = CALL_MS};
    enum errc code = join_call_run(&call, err);

    if (code != OK) {
        code = err_set(err, ERR_UNAVAILABLE, "%s cannot be reached: %.160s", address,
                       strstr(err->message, ": ") ? strstr(err->message, ": ") + 2 : err->message);
    } else if (call.status != 200) {
        code = err_set(err, ERR_ACCESS_DENIED,
                       "%s is no peer listener of a region (HTTP status %d)", address, call.status);
    } else if (tls_authority_find(call.answer.data, call.answer.len, cli->ca_sha256, err) != OK) {
        code = err_set(err, ERR_ACCESS_DENIED,
                       "%s does not have the authority with the fingerprint %s", address,
                       cli->ca_sha256);
    }
    buf_fini(&call.answer);
    return code;
}

static enum errc check_our_authority(const struct region_cli *cli, struct err *err) {
    struct buf pem;
    enum errc code;

    buf_init(&pem, JOIN_ANSWER_MAX);
    code = tls_file_read(cli->config->peer_ca, &pem, err);
    if (code == OK) {
        code = tls_authority_find(pem.data, pem.len, cli->ca_sha256, err);
        if (code == ERR_ACCESS_DENIED) {
            char ours[65];
            struct err ignored;
            if (tls_fingerprint(cli->config->peer_ca, ours, &ignored) != OK) {
                (void)snprintf(ours, sizeof(ours), "that cannot be read");
            }
            code = err_set(err, code,
                           "this region has another authority, with the fingerprint %s: regions "
                           "of one deployment share theirs",
                           ours);
        }
    }
    buf_fini(&pem);
    return code;
}

/* Is that the region, and are we its peer? A node that is down must not keep a region out, one that
 * is somebody else does. */
static enum errc check_address(const struct region_cli *cli, const char *address,
                               bool *ret_knows_us, struct err *err) {
    struct region_answer answer = {.status = 0};
    enum errc code = check_their_authority(cli, address, err);

    if (code != OK) {
        return code;
    }
    code = call_region(cli, cli->region, address, CALL_MS, &answer, err);
    if (code == ERR_ACCESS_DENIED && answer.distrust == TLS_DISTRUST_NONE) {
        return err_set(err, code, "%s is not of region %s: its certificate names another", address,
                       cli->region);
    }
    /* A release that does not have the path yet says so to its peers alone. */
    *ret_knows_us = code == OK && answer.status != 403;
    return code;
}

static enum errc check_region(const struct region_cli *cli, bool *ret_knows_us, struct err *err) {
    struct err unreachable = {.code = OK};
    const char *at = cli->address;
    size_t n_good = 0;
    enum errc code = peer_addresses_check(cli->region, cli->address, err);

    if (code == OK) {
        code = check_our_authority(cli, err);
    }
    for (size_t len = 0; code == OK; at += len + 1) {
        char address[LIMIT_ADDRESS + 1];
        len = strcspn(at, ",");
        (void)snprintf(address, sizeof(address), "%.*s", (int)len, at);
        code = check_address(cli, address, ret_knows_us, err);
        if (code == OK) {
            n_good++;
        } else if (code != ERR_ACCESS_DENIED) {
            unreachable = *err;
            code = OK;
        }
        if (at[len] == '\0') {
            break;
        }
    }
    if (code == OK && n_good == 0) {
        *err = unreachable;
        return unreachable.code;
    }
    if (code == OK && unreachable.code != OK) {
        print(stderr, "redoubt: not looked at: %s\n", unreachable.message);
    }
    return code;
}

/* --- add --- */

/* The peer listeners of our own nodes, as the other region would call them. */
static void print_own_addresses(const struct region_cli *cli) {
    static struct admin_status report;
    const struct config *config = cli->config;
    struct err err;
    const char *comma = "";

    if (admin_client_fetch(config->data, "/v1/members", NULL, NULL, &admin_status_json, &report,
                           &err) == OK) {
        for (size_t i = 0; i < report.status.n_members; i++) {
            struct member_address address;
            if (member_address_parse(report.status.members[i].address, &address) == OK) {
                print(stdout, "%s%s", comma, address.peer);
                comma = ",";
            }
        }
    }
    if (comma[0] == '\0') { /* a region of one node that tells nobody where it is */
        print(stdout, "%s",
              config->peer_address[0] != '\0' ? config->peer_address : config->peer_listen);
    }
}

enum errc region_check_isolation(const struct config *config, struct err *err) {
    static struct admin_status report;
    const enum errc code = admin_client_fetch(config->data, "/v1/status", NULL, NULL,
                                              &admin_status_json, &report, err);

    if (code == OK && report.status.level < LEVEL_OF_PEER_MARKS) {
        return err_set(err, ERR_LEVEL,
                       "%s is at level %u, and an isolated peer needs level %d. When all of its "
                       "nodes run this release: redoubt node raise-level",
                       config->region, report.status.level, LEVEL_OF_PEER_MARKS);
    }
    return code;
}

/* AWS Secrets Manager itself: it has no certificate of ours, and knows nobody. */
static int run_add_cloud(const struct region_cli *cli) {
    struct err err;

    if (tell_server(cli, "/v1/regions/add", &err) != OK) {
        return cli_fail(&err);
    }
    print(stdout,
          "%s is AWS Secrets Manager, and a peer of %s. How it goes, and what its calls cost: "
          "redoubt region status\n",
          cli->region, cli->config->region);
    return EXIT_SUCCESS;
}

static int run_add(struct region_cli *cli) {
    bool knows_us = false, is_isolated = false;
    struct err err;
    enum errc code = OK;

    if (!read_yes_or_no("isolated", cli->isolated, false, &is_isolated)) {
        return CLI_USAGE;
    }
    if (cli->isolated != NULL) {
        cli->how = is_isolated ? REGION_ISOLATED : REGION_TRUSTED;
    }
    if (cli->address != NULL && cloud_address_is(cli->address)) {
        return run_add_cloud(cli);
    }
    if (cli->address == NULL || cli->ca_sha256 == NULL) {
        return CLI_USAGE;
    }
    if (strcmp(cli->region, cli->config->region) == 0) {
        code = err_set(&err, ERR_INVALID_PARAMETER, "%s is this region itself", cli->region);
    }
    if (code == OK && is_isolated) {
        code = region_check_isolation(cli->config, &err);
    }
    if (code == OK) {
        code = check_region(cli, &knows_us, &err);
    }
    if (code == OK) {
        code = tell_server(cli, "/v1/regions/add", &err);
    }
    if (code != OK) {
        return cli_fail(&err);
    }
    print(stdout, "%s is a peer of %s.\n", cli->region, cli->config->region);
    if (!knows_us) {
        print(stdout,
              "It does not know %s yet. On one of its nodes:\nredoubt region add %s --config "
              "FILE --address ",
              cli->config->region, cli->config->region);
        print_own_addresses(cli);
        print(stdout, " --ca-sha256 %s\n", cli->ca_sha256);
    }
    return EXIT_SUCCESS;
}

/* --- pause, resume --- */

static int run_pause(struct region_cli *cli) {
    bool is_pause = strcmp(cli->verb, "pause") == 0;
    struct err err;

    if (tell_server(cli, is_pause ? "/v1/regions/pause" : "/v1/regions/resume", &err) != OK) {
        return cli_fail(&err);
    }
    print(stdout,
          is_pause ? "Nothing is shipped to %s until it is resumed.\n"
                   : "What waited for %s is on its way.\n",
          cli->region);
    return EXIT_SUCCESS;
}

/* --- remove --- */

/* One page after another, until the last; sums up what they say. */
static enum errc walk(const struct region_cli *cli, const char *path, struct region_ties *sum,
                      struct err *err) {
    struct admin_ask ask = {.id = 0};
    bool is_unclear = false; /* it is done twice without harm */
    enum errc code = OK;

    (void)snprintf(ask.region, sizeof(ask.region), "%s", cli->region);
    do {
        struct region_ties page = {.links = 0};
        code = admin_client_fetch(cli->config->data, path, &ask,
                                  ask.after[0] != '\0' ? &is_unclear : NULL, &region_ties_json,
                                  &page, err);
        sum->links += page.links;
        sum->replicas += page.replicas;
        sum->notices += page.notices;
        (void)snprintf(ask.after, sizeof(ask.after), "%s", page.next);
    } while (code == OK && ask.after[0] != '\0');
    return code;
}

static bool has_ties(const struct region_ties *ties) {
    return ties->links + ties->replicas + ties->notices > 0;
}

static int refuse_ties(const struct region_cli *cli, const struct region_ties *ties) {
    const char *region = cli->region;

    print(stderr, "redoubt: %s cannot be removed yet:\n", region);
    if (ties->links > 0) {
        print(stderr,
              "  %" PRIu64 " secrets are replicated there: end that "
              "(RemoveRegionsFromReplication)\n",
              ties->links);
    }
    if (ties->replicas > 0) {
        print(stderr,
              "  %" PRIu64 " secrets here are replicas of its own: promote them "
              "(StopReplicationToReplica, or redoubt region promote for all), or end the "
              "replication there\n",
              ties->replicas);
    }
    if (ties->notices > 0) {
        print(stderr,
              "  %" PRIu64 " removals and promotions it has not heard of: they go as soon "
              "as it can be reached\n",
              ties->notices);
    }
    print(stderr, "Or leave all of it as it is: --force\n");
    return EXIT_FAILURE;
}

static int run_remove(struct region_cli *cli) {
    struct region_ties ties = {.links = 0}, ignored = {.links = 0};
    struct err err;
    enum errc code = walk(cli, "/v1/regions/ties", &ties, &err);

    if (code != OK) {
        return cli_fail(&err);
    }
    if (has_ties(&ties) && cli->force == NULL) {
        return refuse_ties(cli, &ties);
    }
    code = walk(cli, "/v1/regions/remove", &ignored, &err);
    if (code != OK) {
        return cli_fail(&err);
    }
    print(stdout, "%s is no peer of %s any more.\n", cli->region, cli->config->region);
    if (ties.links > 0) {
        print(stdout, "The replication of %" PRIu64 " secrets to it has failed, and says so.\n",
              ties.links);
    }
    if (ties.replicas > 0) {
        print(stdout,
              "%" PRIu64 " replicas of its secrets stay as they are, until they are "
              "promoted.\n",
              ties.replicas);
    }
    return EXIT_SUCCESS;
}

/* --- list --- */

/* Of one whose certificate is not what it must be. */
static const char *const strangers[] = {
    [TLS_DISTRUST_NONE] = "is another region",
    [TLS_DISTRUST_AUTHORITY] = "has another authority",
    [TLS_DISTRUST_TIME] = "has an expired certificate",
};

/* From elsewhere only the region itself can tell how it finds the others. */
static void ask_for_states(const struct region_cli *cli, struct region_rows *rows) {
    static struct replication_report report;
    const struct admin_ask ask = {.id = 0};
    struct err ignored;
    const bool is_told = admin_client_fetch(cli->config->data, "/v1/replication/regions", &ask,
                                            NULL, &replication_json, &report, &ignored) == OK;

    for (size_t i = 0; i < rows->n; i++) {
        struct region_row *row = &rows->rows[i];
        (void)snprintf(row->state, sizeof(row->state), "%s",
                       row->is_removed ? "removed" : "not known");
        for (size_t k = 0; is_told && !row->is_removed && k < report.n_regions; k++) {
            const struct replication_region *region = &report.regions[k];
            if (strcmp(region->region, row->name) == 0) {
                (void)snprintf(row->state, sizeof(row->state), "%s",
                               region->outage[0] != '\0' ? region->outage : "answers");
            }
        }
    }
}

/* Whether it answers now, asked from here. */
static void probe(const struct region_cli *cli, struct region_row *row) {
    const char *state = row->is_removed ? "removed" : "does not answer";
    enum errc code = ERR_UNAVAILABLE;

    for (const char *at = row->addresses; !row->is_removed && code != OK && *at != '\0';) {
        char address[LIMIT_ADDRESS + 1];
        size_t len = strcspn(at, ",");
        struct region_answer answer;
        struct err err;
        (void)snprintf(address, sizeof(address), "%.*s", (int)len, at);
        code = call_region(cli, row->name, address, PROBE_MS, &answer, &err);
        if (code == OK) {
            state = answer.status == 403 ? "does not know us" : "answers";
        } else if (code == ERR_ACCESS_DENIED) {
            state = strangers[answer.distrust];
        }
        at += len + (at[len] == ',');
    }
    (void)snprintf(row->state, sizeof(row->state), "%s", state);
}

static void print_table(const struct region_rows *rows) {
    struct text_table table;

    text_table_init(&table, "REGION,STATE,KNOWN BY,SHIPPING,ADDRESSES");
    for (size_t i = 0; i < rows->n; i++) {
        const struct region_row *row = &rows->rows[i];
        TEXT_ROW(&table, row->name, row->state,
                 row->is_isolated ? "region add, isolated"
                 : row->is_added  ? "region add"
                                  : "configuration",
                 row->is_removed  ? "-"
                 : row->is_paused ? "paused"
                                  : "on",
                 row->addresses[0] != '\0' ? row->addresses : "-");
    }
    text_table_end(&table, stdout);
}

static int run_list(struct region_cli *cli) {
    static struct region_rows rows;
    struct buf json;
    struct err err;
    enum errc code = admin_client_fetch(cli->config->data, "/v1/regions", NULL, NULL,
                                        &region_rows_json, &rows, &err);

    buf_init(&json, ADMIN_ANSWER_MAX);
    if (code == OK) {
        ask_for_states(cli, &rows);
    }
    for (size_t i = 0; code == OK && i < rows.n; i++) {
        if (!signed_client_is_for(cli->config->data) && !cloud_address_is(rows.rows[i].addresses)) {
            probe(cli, &rows.rows[i]);
        }
    }
    json_struct_write(&json, &region_rows_json, &rows);
    if (code == OK && cli->json == NULL) {
        print_table(&rows);
    } else if (code == OK && json.failed) {
        code = err_default(&err, ERR_NO_MEMORY);
    } else if (code == OK) {
        print_json(stdout, json.data, json.len);
    }
    buf_fini(&json);
    region_rows_fini(&rows);
    return cli_end(code, &err);
}

/* --- the table --- */

static const struct verb {
    const char *name;
    bool has_region;
    int (*run)(struct region_cli *cli);
} verbs[] = {
    {"add", true, run_add},     {"remove", true, run_remove}, {"list", false, run_list},
    {"pause", true, run_pause}, {"resume", true, run_pause},
};

static const struct verb *find_verb(const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        if (strcmp(verbs[i].name, name) == 0) {
            return &verbs[i];
        }
    }
    CHECK(false);
    return NULL;
}

/* An option that a verb would pass over is none of its own. */
static bool words_are_known(const struct verb *verb, const struct region_cli *cli) {
    if ((cli->json != NULL && verb->run != run_list) ||
        (cli->force != NULL && verb->run != run_remove) ||
        ((cli->address != NULL || cli->ca_sha256 != NULL || cli->isolated != NULL) &&
         verb->run != run_add)) {
        return false;
    }
    if (cli->region != NULL && !region_name_is_valid(cli->region)) {
        print(stderr, "redoubt: a region has a name such as us-east-1\n");
        return false;
    }
    return true;
}

int region_cli(const char *verb_name, int argc, char **argv) {
    const struct verb *verb = find_verb(verb_name);
    struct region_cli cli = {.verb = verb_name,
                             .region = verb->has_region ? take_word(&argc, &argv) : NULL};
    const struct option_slot slots[] = {
        /* Whether it is the right region is looked at with this node's certificate. */
        {"config", &cli.config_path, verb->run == run_add ? OPTION_NEEDED : OPTION_SERVER},
        {"address", &cli.address, OPTION_FREE},
        {"ca-sha256", &cli.ca_sha256, OPTION_FREE},
        {"isolated", &cli.isolated, OPTION_FREE},
        {"force", &cli.force, OPTION_FLAG},
        {"json", &cli.json, OPTION_FLAG},
    };
    struct err err;
    int status;

    if (verb->has_region != (cli.region != NULL) ||
        !read_options(argc, argv, slots, ARRAY_LEN(slots)) || !words_are_known(verb, &cli)) {
        return CLI_USAGE;
    }
    status = server_place_open(cli.config_path, &cli.config, &err) == OK ? verb->run(&cli)
                                                                         : cli_fail(&err);
    config_free(cli.config);
    return status;
}
