/* The commands that add, list, pause and remove the peers of a region. */
#include "server/cli/region_cli.h"

#include "api/listeners/peer_listener.h"
#include "base/print.h"
#include "base/shell.h"
#include "cluster/raft/join_client.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "net/cloud_address.h"
#include "net/peer_regions.h"
#include "server/command/command.h"
#include "server/command/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { CALL_MS = 5000, PROBE_MS = 2000 };

/* Copies the next address of the comma-separated *list, and advances. Returns false at the end. */
static bool take_address(const char **list, char out[LIMIT_ADDRESS + 1]) {
    const char *address = *list;
    const size_t len = strcspn(address, ",");

    (void)snprintf(out, LIMIT_ADDRESS + 1, "%.*s", (int)len, address);
    *list += len + (address[len] == ',');
    return address[0] != '\0';
}

/* Calls a peer listener with this node's certificate. The response's body is discarded. */
static enum errc call_region(const struct config *config, struct join_call *call, struct err *err) {
    call->ca_path = config->peer_ca;
    call->cert_path = config->peer_cert;
    call->key_path = config->peer_key;
    call->method = "GET";
    call->path = PEER_REGION_PATH;
    const enum errc code = join_call_run(call, err);
    buf_fini(&call->answer);
    return code;
}

/* --- add --- */

/* Downloads the peer's CA certificate and compares it with --ca-sha256. The connection is not
 * authenticated, so the response is not used for anything else. */
static enum errc check_their_authority(const struct cli *cli, const char *address,
                                       struct err *err) {
    const char *fingerprint = arg_text(cli, "ca-sha256");
    struct join_call call = {.address = address,
                             .region = arg_text(cli, "region"),
                             .method = "GET",
                             .path = "/v1/ca",
                             .timeout_ms = CALL_MS};
    enum errc code = join_call_run(&call, err);

    if (code != OK) {
        code = err_set(err, ERR_UNAVAILABLE, "%s cannot be reached: %.160s", address,
                       strstr(err->message, ": ") ? strstr(err->message, ": ") + 2 : err->message);
    } else if (call.status != 200) {
        code =
            err_set(err, ERR_ACCESS_DENIED, "%s is not the peer port of a region (HTTP status %d)",
                    address, call.status);
    } else if (tls_authority_find(call.answer.data, call.answer.len, fingerprint, err) != OK) {
        code = err_set(err, ERR_ACCESS_DENIED, "%s does not use the CA with the fingerprint %s",
                       address, fingerprint);
    }
    buf_fini(&call.answer);
    return code;
}

static enum errc check_our_authority(const struct cli *cli, struct err *err) {
    const char *path = cli->server.config->peer_ca;
    AUTO(buf_fini) struct buf pem;
    char ours[65];

    buf_init(&pem, JOIN_ANSWER_MAX);
    enum errc code = tls_file_read(path, &pem, err);
    if (code != OK) {
        return code;
    }
    code = tls_authority_find(pem.data, pem.len, arg_text(cli, "ca-sha256"), err);
    if (code != ERR_ACCESS_DENIED) {
        return code;
    }
    return err_set(err, code,
                   "--ca-sha256 does not match the CA of the local region %s, whose CA "
                   "fingerprint is %s. All regions of a deployment must use the same CA",
                   cli->server.region,
                   tls_fingerprint(path, ours, err) == OK ? ours : "(unreadable)");
}

/* Checks that `address` is a node of the region being added. Sets *ret_knows_us if that region
 * already has our region as a peer. */
static enum errc check_address(const struct cli *cli, const char *address, bool *ret_knows_us,
                               struct err *err) {
    const struct tls_label label =
        tls_region_label(arg_text(cli, "region"), arg_on(cli, "witness"));
    struct join_call call = {.address = address, .region = label.text, .timeout_ms = CALL_MS};
    enum errc code = check_their_authority(cli, address, err);

    if (code != OK) {
        return code;
    }
    code = call_region(cli->server.config, &call, err);
    if (code == ERR_ACCESS_DENIED && call.distrust == TLS_DISTRUST_NONE) {
        return err_set(err, code, "%s is not a node of %s: its certificate names another region%s",
                       address, arg_text(cli, "region"),
                       arg_on(cli, "witness") ? ", or is no witness's" : "");
    }
    /* Only 403 means that we are not its peer. An older release answers 404 to its peers. */
    *ret_knows_us = code == OK && call.status != 403;
    return code;
}

/* One node that answers is enough, but no address may belong to another region or deployment. */
static enum errc check_region(const struct cli *cli, bool *ret_knows_us, struct err *err) {
    const char *list = arg_text(cli, "address");
    struct err unreachable = {.code = OK};
    char address[LIMIT_ADDRESS + 1];
    size_t n_good = 0;
    enum errc code = peer_addresses_check(arg_text(cli, "region"), list, err);

    code = code == OK ? check_our_authority(cli, err) : code;
    while (code == OK && take_address(&list, address)) {
        code = check_address(cli, address, ret_knows_us, err);
        if (code == OK) {
            n_good++;
        } else if (code != ERR_ACCESS_DENIED) {
            unreachable = *err;
            code = OK;
        }
    }
    if (code == OK && n_good == 0) {
        *err = unreachable;
        return unreachable.code;
    }
    if (code == OK && unreachable.code != OK) {
        print(stderr, "redoubt: an address was not checked: %s\n", unreachable.message);
    }
    return code;
}

/* Prints the `region add` command that the operator must run in the other region. */
static void print_reverse_command(struct cli *cli) {
    AUTO(json_text_release) json_t *status = NULL;
    const struct config *config = cli->server.config;
    const char *comma = "";
    const json_t *node;
    struct err ignored;
    size_t i;

    cli_sentence(cli, "{region} does not know {here} yet. Run on one of its nodes:", NULL);
    print(cli_notes(cli), "redoubt region add %s --config FILE --address ", SHELL(config->region));
    const bool is_known = server_call(&cli->server, "ListNodes", NULL, &status, &ignored) == OK;
    json_array_foreach(is_known ? member_get(status, "members") : NULL, i, node) {
        struct member_address address;
        if (member_address_parse(member_text(node, "address"), &address) == OK) {
            print(cli_notes(cli), "%s%s", comma, SHELL(address.peer));
            comma = ",";
        }
    }
    if (comma[0] == '\0') { /* a single node may have no address in the Raft configuration */
        print(cli_notes(cli), "%s",
              SHELL(config->peer_address[0] != '\0' ? config->peer_address : config->peer_listen));
    }
    print(cli_notes(cli), " --ca-sha256 %s%s\n", SHELL(arg_text(cli, "ca-sha256")),
          config->is_witness ? " --witness" : "");
}

const json_t *region_row_find(const json_t *reply, const char *region) {
    const json_t *row;
    size_t i;

    json_array_foreach(member_get(reply, "regions"), i, row) {
        if (member_is(row, "name", region)) {
            return row;
        }
    }
    return NULL;
}

bool region_row_is_trusted(const json_t *row) {
    const char *addresses = member_text(row, "addresses");

    return !member_bool(row, "removed") && !member_bool(row, "isolated") && addresses[0] != '\0' &&
           !cloud_address_is(addresses);
}

enum errc region_check_isolation(struct server *server, struct err *err) {
    AUTO(json_text_release) json_t *status = NULL;
    const enum errc code = server_call(server, "ReadNode", NULL, &status, err);

    if (code == OK && member_int(status, "level") < LEVEL_OF_PEER_MARKS) {
        return err_set(err, ERR_LEVEL,
                       "%s is at level %" PRId64
                       ", and an isolated peer needs level %d. When all of its "
                       "nodes run this release: redoubt node raise-level",
                       server->region, member_int(status, "level"), LEVEL_OF_PEER_MARKS);
    }
    return code;
}

static enum errc check_add(struct cli *cli, struct err *err) {
    if (peer_addresses_are_of_witness(arg_text(cli, "address"))) {
        return cli_usage(cli, err,
                         "give the address without " WITNESS_PREFIX ", and add --witness");
    }
    return arg_given(cli, "ca-sha256") || cloud_address_is(arg_text(cli, "address"))
               ? OK
               : cli_usage(cli, err, "--ca-sha256 is missing");
}

static enum errc run_add(struct cli *cli, struct err *err) {
    /* AWS has no certificate from our CA and no list of peers, so those checks are skipped. */
    const bool is_aws = cloud_address_is(arg_text(cli, "address"));
    bool knows_us = false;
    enum errc code = OK;

    if (arg_given(cli, "isolated")) {
        member_set_text(cli->request, "how", arg_on(cli, "isolated") ? "isolated" : "trusted");
    }
    if (arg_on(cli, "witness")) {
        member_set(cli->request, "addresses",
                   json_sprintf(WITNESS_PREFIX "%s", arg_text(cli, "address")));
    }
    if (!is_aws) {
        if (strcmp(arg_text(cli, "region"), cli->server.region) == 0) {
            return err_set(err, ERR_INVALID_PARAMETER, "%s is this region itself",
                           cli->server.region);
        }
        code = arg_on(cli, "isolated") ? region_check_isolation(&cli->server, err) : OK;
        code = code == OK ? check_region(cli, &knows_us, err) : code;
    }
    code = code == OK ? server_call(&cli->server, "AddRegion", cli->request, NULL, err) : code;
    if (code != OK) {
        return code;
    }
    cli_sentence(cli,
                 is_aws ? "{region} is AWS Secrets Manager, and a peer of {here}. To see the "
                          "progress and the cost: redoubt region status"
                 : arg_on(cli, "witness") ? "{region} is a witness of {here}."
                                          : "{region} is a peer of {here}.",
                 NULL);
    out_text(cli, "region", arg_text(cli, "region"));
    out_member(cli, "is_mutual", json_boolean(is_aws || knows_us));
    if (!is_aws && !knows_us) {
        print_reverse_command(cli);
    }
    return OK;
}

/* --- remove --- */

struct ties {
    uint64_t links;    /* local secrets that replicate to the region */
    uint64_t replicas; /* local replicas of the region's secrets */
    uint64_t notices;  /* removals and promotions that the region has not received */
    bool is_home;      /* the region is the home of the identities */
};

static enum errc add_ties(struct cli *cli, struct pager *pager, json_t *page, struct err *err) {
    struct ties *ties = pager->arg;

    ties->links += (uint64_t)member_int(page, "links");
    ties->replicas += (uint64_t)member_int(page, "replicas");
    ties->notices += (uint64_t)member_int(page, "notices");
    ties->is_home = member_bool(page, "is_home");
    progress_show("secrets and replicas", ties->links + ties->replicas, 0);
    return OK;
}

static enum errc count_ties(struct cli *cli, const char *operation, struct ties *ret,
                            struct err *err) {
    struct pager pager = {
        .operation = operation, .is_silent = true, .on_page = add_ties, .arg = ret};

    *ret = (struct ties){.links = 0};
    const enum errc code = pager_run(cli, &pager, err);
    progress_clear();
    return code;
}

static void print_ties(const char *region, const struct ties *ties) {
    char many[COUNT_TEXT];

    print(stderr, "redoubt: %s cannot be removed yet:\n", region);
    if (ties->links > 0) {
        print(stderr,
              "  %s replicated to %s. Stop the replication with RemoveRegionsFromReplication.\n",
              count_text(many, ties->links, "secret is", "secrets are"), region);
    }
    if (ties->replicas > 0) {
        print(stderr,
              "  %s from %s. Promote them with `redoubt region promote` or "
              "StopReplicationToReplica, or end the replication in %s.\n",
              count_text(many, ties->replicas, "secret is a replica", "secrets are replicas"),
              region, region);
    }
    if (ties->notices > 0) {
        print(stderr, "  %s not reached %s yet. Delivery resumes when that region is reachable.\n",
              count_text(many, ties->notices, "removal or promotion has",
                         "removals or promotions have"),
              region);
    }
    print(stderr, "To remove the region anyway, add --force.\n");
}

/* Returns true if the peer is a region of AWS. Returns false if the caller may not list regions. */
static bool is_aws_peer(struct cli *cli, const char *region) {
    AUTO(json_text_release) json_t *regions = NULL;
    struct err ignored;

    return server_call(&cli->server, "ListRegions", NULL, &regions, &ignored) == OK &&
           cloud_address_is(member_text(region_row_find(regions, region), "addresses"));
}

static enum errc run_remove(struct cli *cli, struct err *err) {
    const char *region = arg_text(cli, "region");
    struct ties ties, ignored;
    char many[COUNT_TEXT];
    const bool may_be_stolen = !arg_on(cli, "json") && !is_aws_peer(cli, region);
    enum errc code = count_ties(cli, "ReadRegionTies", &ties, err);

    if (code == OK && ties.links + ties.replicas + ties.notices > 0 && !arg_on(cli, "force")) {
        print_ties(region, &ties);
        cli->status = EXIT_FAILURE;
        return OK;
    }
    code = code == OK ? count_ties(cli, "RemoveRegion", &ignored, err) : code;
    if (code != OK) {
        return code;
    }
    out_text(cli, "region", region);
    out_member(cli, "failed_replications", json_integer((json_int_t)ties.links));
    out_member(cli, "read_only_replicas", json_integer((json_int_t)ties.replicas));
    cli_sentence(cli, "{region} is no longer a peer of {here}.", NULL);
    if (may_be_stolen) {
        print(stderr, "If its machines are in other hands: redoubt rekey stolen %s\n",
              SHELL(region));
    }
    if (ties.links > 0) {
        print(cli_notes(cli), "The replication of %s to %s now has the status Failed.\n",
              count_text(many, ties.links, "secret", "secrets"), region);
    }
    if (ties.replicas > 0) {
        print(cli_notes(cli), "%s from %s will stay read-only until promoted.\n",
              count_text(many, ties.replicas, "replica", "replicas"), region);
    }
    if (ties.is_home) {
        print(stderr,
              "redoubt: %s is the home of users, keys and policies, so %s no longer gets their "
              "changes. To move the home: redoubt region move-home %s --force\n",
              region, cli->server.region, SHELL(cli->server.region));
    }
    return OK;
}

/* --- list --- */

/* Contacts the peer from this node and returns its state. Scripts depend on these strings. */
static const char *probe(const struct config *config, const json_t *row) {
    static const char *const distrusts[] = {[TLS_DISTRUST_NONE] = "is another region",
                                            [TLS_DISTRUST_AUTHORITY] = "has another authority",
                                            [TLS_DISTRUST_TIME] = "has an expired certificate"};
    const char *list = member_text(row, "addresses"), *state = "does not answer";
    char address[LIMIT_ADDRESS + 1];

    while (take_address(&list, address)) {
        struct join_call call = {
            .address = address, .region = member_text(row, "name"), .timeout_ms = PROBE_MS};
        struct err ignored;
        const enum errc code = call_region(config, &call, &ignored);
        if (code == OK) {
            return call.status == 403 ? "does not know us" : "answers";
        }
        state = code == ERR_ACCESS_DENIED ? distrusts[call.distrust] : state;
    }
    return state;
}

/* Probes the peer directly if possible. With --endpoint there is no node certificate to probe with,
 * and AWS cannot be probed. In those cases the state comes from the leader's `replication`
 * report. */
static const char *state_of(const struct cli *cli, const json_t *row, const json_t *replication) {
    const json_t *region;
    size_t i;

    if (member_bool(row, "removed")) {
        return "removed";
    }
    if (cli->server.config != NULL && !cloud_address_is(member_text(row, "addresses"))) {
        return probe(cli->server.config, row);
    }
    json_array_foreach(member_get(replication, "regions"), i, region) {
        if (member_is(region, "region", member_text(row, "name"))) {
            return member_get(region, "outage") != NULL ? member_text(region, "outage") : "answers";
        }
    }
    return "not known";
}

static void origin_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s",
                   member_bool(row, "isolated") ? "region add, isolated"
                   : member_bool(row, "added")  ? "region add"
                                                : "configuration");
}

static void shipping_cell(struct text_table *table, const json_t *row) {
    text_table_add(table, "%s",
                   member_bool(row, "removed")   ? "-"
                   : member_bool(row, "paused")  ? "paused"
                   : member_bool(row, "witness") ? "witness"
                                                 : "on");
}

static enum errc run_list(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    AUTO(json_text_release) json_t *replication = NULL;
    const enum errc code = server_call(&cli->server, "ListRegions", NULL, &list, err);
    json_t *row;
    size_t i;

    if (code != OK) {
        return code;
    }
    const bool is_known =
        server_call(&cli->server, "ReadReplication", cli->request, &replication, err) == OK;
    json_array_foreach(member_get(list, "regions"), i, row) {
        member_set_text(row, "state", state_of(cli, row, is_known ? replication : NULL));
    }
    if (cli->is_json) {
        out_json(cli, list);
    } else {
        out_table(cli,
                  COLUMNS(COL("REGION", "name"), COL("STATE", "state"),
                          COL_BY("KNOWN BY", origin_cell), COL_BY("SHIPPING", shipping_cell),
                          COL("ADDRESSES", "addresses")),
                  member_get(list, "regions"));
    }
    return OK;
}

#define OPERAND_PEER OPERAND(ARG_REGION, "region", "REGION", "The other region", .member = "region")

const struct command region_commands[] = {
    {.words = "region add",
     .summary = "Add another region as a peer, or change its addresses",
     .description =
         "Run this in both regions. Nothing changes unless a node of REGION answers with the "
         "right certificate. An address that starts with aws: makes AWS Secrets Manager the "
         "peer, and needs no --ca-sha256.",
     .args = ARGS(
         OPERAND_PEER, OPT_NODE,
         OPT(ARG_TEXT, "address", "HOST:PORT,...", "The peer ports of the region's nodes",
             IS_REQUIRED, .member = "addresses"),
         OPT(ARG_TEXT, "ca-sha256", "HEX",
             "The fingerprint of the deployment's certificate authority"),
         OPT_SWITCH("isolated",
                    "Share no users or access keys with REGION; `--isolated no` undoes this",
                    .group = 1),
         OPT_SWITCH("witness", "REGION is a witness of failover groups", .group = 1), OPT_JSON),
     .example = "eu-west-1 --address west1.example.org:7500 --ca-sha256 $FINGERPRINT",
     .check = check_add,
     .run = run_add},
    {.words = "region remove",
     .summary = "Remove a region from this region's peers",
     .args =
         ARGS(OPERAND_PEER, OPT_SERVER,
              OPT_SWITCH("force", "Remove it even if secrets replicate between the two regions"),
              OPT_JSON),
     .example = "eu-west-1",
     .run = run_remove},
    {.words = "region list",
     .summary = "List this region's peers, and whether they answer",
     .args = ARGS(OPT_SERVER, OPT_JSON),
     .example = "--json",
     .run = run_list},
    {.words = "region pause",
     .summary = "Pause replication to a region; changes wait until it is resumed",
     .args = ARGS(OPERAND_PEER, OPT_SERVER, OPT_JSON),
     .example = "eu-west-1",
     .operation = "PauseRegion",
     .success = "Paused replication to {region}. To resume it: redoubt region resume {$region}"},
    {.words = "region resume",
     .summary = "Resume replication to a paused region",
     .args = ARGS(OPERAND_PEER, OPT_SERVER, OPT_JSON),
     .example = "eu-west-1",
     .operation = "ResumeRegion",
     .success = "Resumed replication to {region}."},
    {.words = "region accept-state",
     .summary = "Serve this region's state as it is, without waiting for its peers",
     .description = "A region that may have lost a failover group waits for its peers, and a new "
                    "region waits to become a member. Run this on one of its nodes if the peers "
                    "are lost for good, or if the region is meant to stay outside the group.",
     .args = ARGS(OPT_NODE,
                  OPT_SWITCH("accept-data-loss",
                             "Accept that the region may serve older values and rights",
                             .member = "accept_data_loss"),
                  OPT_JSON),
     .example = "--accept-data-loss",
     .operation = "AcceptRegionState",
     .success = "{region} does not wait for its peers."},
    {0}};
