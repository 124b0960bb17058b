/* `redoubt node`: the commands that ask a running server about the region's members. */
#include "api/status/node_report.h"
#include "base/node_id.h"
#include "base/print.h"
#include "cluster/raft/transport/member.h"
#include "server/cli/node_options.h"
#include "server/node/local_node.h"

/* --- list --- */

static const char *state_of(const struct node_member *member) {
    if (member->has_twin) {
        return "runs twice";
    }
    if (member->is_installing) {
        return "installing";
    }
    if (!member->is_live && !member->is_self) {
        return "silent";
    }
    if (member->is_outdated) {
        return "outdated";
    }
    if (member->is_sealed) {
        return "sealed";
    }
    return member->is_disk_full ? "disk full" : "live";
}

static void add_member(struct text_table *table, const struct node_member *member) {
    const uint64_t ms = member->heard_ago_ms;

    text_table_add(table, "%016" PRIx64, member->id);
    text_table_add(table, "%s",
                   member->is_leader  ? "leader"
                   : member->is_voter ? "voter"
                                      : "spare");
    text_table_add(table, "%s", state_of(member));
    if (member->is_self || ms == UINT64_MAX) {
        text_table_add(table, "%s", member->is_self ? "-" : "never");
    } else {
        text_table_add(table, "%" PRIu64 " %s", ms < 10000 ? ms : ms / 1000,
                       ms < 10000 ? "ms" : "s");
    }
    text_table_add(table, "%" PRIu64, member->match);
    text_table_add(table, member->level_max != 0 ? "%u" : "?", (unsigned)member->level_max);
    text_table_add(table, "%s", member->address);
}

/* The script packaging/restart parses this output: keep the first line and the leading columns. */
static enum errc run_list(struct cli *cli, struct err *err) {
    static struct admin_status report;
    const struct node_status *status = &report.status;
    struct text_table table;
    const enum errc code = cli->is_json ? cli_plain(cli, err)
                                        : server_fetch(&cli->server, "ListNodes", NULL,
                                                       &admin_status_json, &report, err);

    if (code != OK || cli->is_json) {
        return code;
    }
    print(stdout, "region %s, level %u, %s\n", report.region, (unsigned)status->level,
          status->leader == 0            ? "as this node sees it: the region has no leader"
          : status->leader == status->id ? "as its leader sees it"
                                         : "as this node sees it: the leader does not answer");
    text_table_init(&table, "NODE,ROLE,STATE,HEARD,MATCH,LEVEL,ADDRESS");
    for (size_t i = 0; i < status->n_members; i++) {
        add_member(&table, &status->members[i]);
    }
    text_table_end(&table, stdout);
    return OK;
}

/* --- status --- */

static void print_node(const char *title, const struct node_status *status, uint64_t id) {
    char text[NODE_ID_TEXT + 1], host[LIMIT_ADDRESS + 1], port[6];
    struct member_address address;

    print(stdout, "%-14s %s", title, node_id_text(id, text));
    for (size_t i = 0; i < status->n_members; i++) {
        if (status->members[i].id == id &&
            member_address_parse(status->members[i].address, &address) == OK &&
            member_address_split(address.peer, host, port)) {
            print(stdout, " (%s)", host);
        }
    }
    print(stdout, "\n");
}

static void print_text(const char *title, const char *text) {
    print(stdout, "%-14s %s\n", title, text);
}

static void print_number(const char *title, uint64_t value) {
    if (value == UINT64_MAX) {
        print_text(title, "not known");
    } else {
        print(stdout, "%-14s %" PRIu64 "\n", title, value);
    }
}

static enum errc run_status(struct cli *cli, struct err *err) {
    static struct admin_status report;
    const struct node_status *status = &report.status;
    const enum errc code = cli->is_json ? cli_plain(cli, err)
                                        : server_fetch(&cli->server, "ReadNode", NULL,
                                                       &admin_status_json, &report, err);

    if (code != OK || cli->is_json) {
        return code;
    }
    print_text("region", report.region);
    print_node("node", status, status->id);
    print_text("role", status->role);
    print_node("leader", status, status->leader);
    print_text("votes", status->is_voter ? "yes" : "no");
    print_text("ready", status->ready ? "yes" : "no");
    if (report.not_ready[0] != '\0') {
        print_text("reason", report.not_ready);
    }
    print_text("sealed", status->is_sealed ? "yes: the node does not have the root key" : "no");
    if (status->is_outdated) {
        print_text("outdated", "yes: the store lacks writes that the node acknowledged, or another "
                               "process uses the node's id. The node is waiting to be rebuilt");
    }
    print_text("disk full", status->is_disk_full
                                ? "yes: the node accepts no writes until space is freed"
                                : "no");
    print_number("level", status->level);
    print_number("term", status->term);
    print_number("commit", status->commit);
    print_number("applied", status->applied);
    print_number("log first", status->first);
    print_number("log last", status->last);
    print_number("log bytes", status->log_bytes);
    print_number("snapshot", status->snapshot);
    print_number("age ms", status->age_ms);
    print_number("disk free", status->disk_free);
    return OK;
}

/* --- token --- */

/* Returns the peer address of any member, which a new node can contact to join the region. */
static const char *join_address(struct server *server, struct member_address *storage) {
    const struct local_node node = {.config = server->config};
    AUTO(json_text_release) json_t *response = NULL;
    char own[LIMIT_ADDRESS + 1];
    const char *address = "";
    struct err ignored;

    if (server->config != NULL && local_node_address(&node, false, own, &ignored) == OK) {
        address = own;
    } else if (server->config == NULL &&
               server_call(server, "ListNodes", NULL, &response, &ignored) == OK) {
        address = member_text(json_array_get(member_get(response, "members"), 0), "address");
    }
    if (member_address_parse(address, storage) == OK) {
        return storage->peer;
    }
    return server->config != NULL ? server->config->peer_listen : "HOST:PEERPORT";
}

/* The suggested join command reads the token from standard input, because a token in the arguments
 * would be visible to every user of the machine. */
static enum errc run_token(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct member_address storage;
    const enum errc code =
        server_call(&cli->server, "CreateJoinToken", cli->request, &response, err);

    if (code != OK) {
        return code;
    }
    member_set_text(response, "address", join_address(&cli->server, &storage));
    if (cli->is_json) {
        out_json(cli, response);
        return OK;
    }
    cli_sentence(
        cli,
        "token        {token}\n"
        "authority    {ca_sha256} (sha256)\n\n"
        "On the new node, with the token in a file or on standard input:\n"
        "redoubt node join --config FILE --token-file - --ca-sha256 {$ca_sha256} --address "
        "{$address}",
        response);
    return OK;
}

#define NODE(...) OPERAND(ARG_ID, "id", "ID", __VA_ARGS__, .member = "id")

const struct command node_commands[] = {
    {.words = "node list",
     .summary = "List the nodes of the region",
     .args = ARGS(OPT_SERVER, OPT_JSON, NODE_IGNORED),
     .example = "--json",
     .run = run_list,
     .operation = "ListNodes"},
    {.words = "node status",
     .summary = "Show the role, log position and health of one node",
     .args = ARGS(OPT_SERVER, OPT_JSON, NODE_IGNORED),
     .example = "--endpoint https://node2.example.org:7400",
     .run = run_status,
     .operation = "ReadNode"},
    {.words = "node token",
     .summary = "Create a token with which one new node can join",
     .args =
         ARGS(OPT_SERVER,
              OPT(ARG_DURATION, "lifetime", "DURATION", "How long the token is valid (default: 1h)",
                  .member = "lifetime", .min = 1, .max = LIMIT_JOIN_TOKEN_S, .exits_1 = true),
              OPT_JSON, NODE_IGNORED),
     .example = "--lifetime 7d",
     .run = run_token},
    {.words = "node promote",
     .summary = "Make a node that joined as a learner a voter",
     .args = ARGS(NODE("The node"), OPT_SERVER, OPT_JSON, NODE_IGNORED),
     .example = "5f3a9c0e7b1d2468",
     .operation = "PromoteNode",
     .success = "Node {id} is now a voter."},
    {.words = "node remove",
     .summary = "Remove a node from the region",
     .args = ARGS(NODE("The node"), OPT_SERVER, OPT_JSON, NODE_IGNORED),
     .example = "5f3a9c0e7b1d2468",
     .operation = "RemoveNode",
     .success = "Node {id} is no longer a member. Stop its server, and never start it again with "
                "its present data. If it is in other hands: redoubt rekey stolen {$id}"},
    {.words = "node transfer",
     .summary = "Transfer the leadership to another node",
     .args = ARGS(NODE("The new leader (default: the leader chooses)", IS_OPTIONAL), OPT_SERVER,
                  OPT_JSON, NODE_IGNORED),
     .example = "5f3a9c0e7b1d2468",
     .operation = "TransferLeadership",
     .success = "The leadership was transferred."},
    {.words = "node raise-level",
     .summary = "Turn on this release's new features in the region",
     .description =
         "All nodes must run this release. Earlier releases cannot run in the region afterwards.",
     .args = ARGS(OPT_SERVER, OPT_JSON, NODE_IGNORED),
     .example = "",
     .operation = "RaiseLevel",
     .success = "The level is raised."},
    {0}};
