/* `redoubt node`: the commands that work on the data folder while the server is stopped. */
#include "base/node_id.h"
#include "base/print.h"
#include "base/wipe.h"
#include "server/cli/node_options.h"
#include "server/node/join.h"
#include "server/node/prepare.h"

#include <stdlib.h>

#define RECOVER_WORD "yes-i-lose-what-others-have"

/* A command that uses run_stopped points its `data` member at one of these structs. */
struct store_change {
    enum node_id_source id_source;
    enum errc (*change)(struct cli *cli, const struct local_node *node, struct err *err);
};

/* Changes the store of a stopped node, and prints the command's `success` text. */
static enum errc run_stopped(struct cli *cli, struct err *err) {
    const struct store_change *store = cli->command->data;
    char id[NODE_ID_TEXT + 1];
    struct local_node node;
    enum errc code = local_node_open(cli->server.config, store->id_source, &node, err);

    code = code == OK ? local_node_check_stopped(&node, err) : code;
    code = code == OK ? store->change(cli, &node, err) : code;
    if (code == OK) {
        member_set_text(cli->request, "id", node_id_text(node.id, id));
        cli_sentence(cli, cli->command->success, NULL);
        out_text(cli, "node", id);
        out_text(cli, "region", cli->server.config->region);
    }
    data_hand_over(cli->server.config->data);
    return code;
}

static enum errc run_id(struct cli *cli, struct err *err) {
    char id[NODE_ID_TEXT + 1];
    struct local_node node;
    const enum errc code = local_node_open(cli->server.config, NODE_ID_RANDOM, &node, err);

    if (code == OK && cli->is_json) {
        out_text(cli, "node", node_id_text(node.id, id));
    } else if (code == OK) {
        print(stdout, "%s\n", node_id_text(node.id, id));
    }
    data_hand_over(cli->server.config->data);
    return code;
}

static enum errc run_prepare(struct cli *cli, struct err *err) {
    const struct prepare_options options = {.nodes = arg_text(cli, "nodes"),
                                            .record = arg_text(cli, "record"),
                                            .hold = arg_text(cli, "hold"),
                                            .claim = getenv("REDOUBT_CLAIM"),
                                            .generation = (uint64_t)arg_number(cli, "generation")};
    const enum errc code = node_prepare(cli->server.config, &options, err);

    data_hand_over(cli->server.config->data);
    return code;
}

static enum errc bootstrap(struct cli *cli, const struct local_node *node, struct err *err) {
    return local_node_bootstrap(node, arg_text(cli, "members"), err);
}

static enum errc join(struct cli *cli, const struct local_node *node, struct err *err) {
    char token[JOIN_TOKEN_TEXT + 1];
    const struct join_options options = {.address = arg_text(cli, "address"),
                                         .token = token,
                                         .ca_sha256 = arg_text(cli, "ca-sha256"),
                                         .is_learner = arg_on(cli, "learner")};
    enum errc code = join_token_read(arg_text(cli, "token-file"), token, err);

    code = code == OK ? join_region(node, &options, err) : code;
    wipe(token, sizeof(token));
    member_set_text(cli->request, "then",
                    options.is_learner ? "`redoubt node promote` then makes it a voter"
                                       : "it then becomes a voter");
    return code;
}

#define MOVED_STORE "The old store was moved to %s. Delete it when you no longer need it.\n"

static void print_moved(const char *path) {
    print(stdout, MOVED_STORE, path);
}

static void note_moved(const char *path) {
    print(stderr, MOVED_STORE, path);
}

static enum errc rebuild(struct cli *cli, const struct local_node *node, struct err *err) {
    const char *address = arg_text(cli, "address");
    const enum errc code = join_check_majority(node, address, err);

    return code == OK ? join_again(node, address, cli->is_json ? note_moved : print_moved, err)
                      : code;
}

static enum errc check_recover(struct cli *cli, struct err *err) {
    const char *word = arg_text(cli, "force-single");

    return word != NULL && strcmp(word, RECOVER_WORD) == 0
               ? OK
               : cli_usage(cli, err,
                           "use this command only if a majority of the region's nodes is lost for "
                           "good. Writes that this node has not received will be lost. To confirm, "
                           "add --force-single " RECOVER_WORD);
}

static enum errc recover(struct cli *cli, const struct local_node *node, struct err *err) {
    const enum errc code = local_node_recover(node, err);

    if (code == OK) {
        print(stderr,
              "\n*** This node is now the only member of its region.\n"
              "*** Writes that only the other nodes had stored are LOST.\n"
              "*** The other nodes stop as soon as they reach this one. If they start while it\n"
              "*** is down, they can form a second region with the same name. Delete the `store`\n"
              "*** folder in their data folders, and let them join again when this node runs.\n\n");
    }
    return code;
}

const struct command node_store_commands[] = {
    {.words = "node id",
     .summary = "Print this node's id, and create it if there is none",
     .args = ARGS(OPT_NODE, OPT_JSON, NODE_IGNORED),
     .example = "--config redoubt.conf",
     .run = run_id},
    {.words = "node bootstrap",
     .summary = "Create a new region on a node that was configured by hand",
     .args = ARGS(OPT_NODE,
                  OPT(ARG_TEXT, "members", "ID=RAFT,PEER;...",
                      "The founding nodes; run the same command on each (default: only this node)"),
                  OPT_JSON, NODE_IGNORED),
     .example = "--config redoubt.conf",
     .run = run_stopped,
     .data = &(const struct store_change){NODE_ID_RANDOM, bootstrap},
     .success = "Node {id} is a founding member of region {here}. Start its server."},
    {.words = "node join",
     .summary = "Add a node that was configured by hand to its region",
     .args = ARGS(
         OPT_NODE,
         OPT(ARG_TEXT, "address", "HOST:PEERPORT", "The peer listener of any member", IS_REQUIRED),
         OPT(ARG_FILE, "token-file", "FILE|-", "The token from `node token`", IS_REQUIRED),
         OPT(ARG_TEXT, "ca-sha256", "HEX", "The CA's fingerprint from `node token`", IS_REQUIRED),
         OPT_SWITCH("learner", "Do not vote until `node promote`"), OPT_JSON, NODE_IGNORED),
     .example = "--address node1:7500 --token-file token.txt --ca-sha256 \"$CA_SHA256\"",
     .run = run_stopped,
     .data = &(const struct store_change){NODE_ID_CERTIFICATE_OR_RANDOM, join},
     .success = "Node {id} has joined region {here}. Start its server. The node copies the "
                "region's data, and {then}."},
    {.words = "node prepare",
     .summary = "Prepare a node's store before each start under an orchestrator",
     .description = "An existing store is kept. A node without a store joins the region, or founds "
                    "the region if --record shows that this has not happened yet. In a pod, "
                    "REDOUBT_CLAIM=NAME=SIZE first enlarges that claim of a volume.",
     .args = ARGS(OPT_NODE,
                  OPT(ARG_TEXT, "nodes", "HOST:PEERPORT,...",
                      "The peer listeners of all nodes; only the first may found the region",
                      IS_REQUIRED),
                  OPT(ARG_FILE, "record", "FILE|configmap:NAME",
                      "Where to record that the region was founded; required to found it"),
                  OPT(ARG_FILE, "hold", "FILE", "Wait while this file exists"),
                  OPT(ARG_NUMBER, "generation", "N",
                      "The region replaces a lost site; `redoubt region retire` prints N",
                      .max = TLS_GENERATION_MAX)),
     .example = "--nodes node0:7500,node1:7500,node2:7500 --record configmap:founded",
     .run = run_prepare},
    {.words = "node rebuild",
     .summary = "Replace this node's damaged store with a copy from its region",
     .args = ARGS(OPT_NODE,
                  OPT(ARG_TEXT, "address", "HOST:PEERPORT",
                      "A member's peer listener (default: the last known members)"),
                  OPT_JSON, NODE_IGNORED),
     .example = "--address node1:7500",
     .run = run_stopped,
     .data = &(const struct store_change){NODE_ID_CERTIFICATE, rebuild},
     .success = "Node {id} is now a non-voting spare in region {here}. Start its server. The node "
                "copies the region's data, and then becomes a voter."},
    {.words = "node recover",
     .summary = "Continue with this node alone after a majority is lost for good",
     .args = ARGS(OPT_NODE,
                  OPT(ARG_TEXT, "force-single", RECOVER_WORD,
                      "Accept the loss of writes that this node has not received"),
                  OPT_JSON, NODE_IGNORED),
     .example = "--force-single " RECOVER_WORD,
     .check = check_recover,
     .run = run_stopped,
     .data = &(const struct store_change){NODE_ID_RANDOM, recover},
     .success = "Node {id} is now the only member of region {here}. Start its server."},
    {0}};
