#include "server/cli/node_cli.h"

#include "base/check.h"
#include "base/folder.h"
#include "base/node_id.h"
#include "base/print.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "server/cli/admin_client.h"
#include "server/cli/node_cli_internal.h"
#include "server/cli/options.h"
#include "server/cli/server_place.h"
#include "server/cli/signed_client.h"
#include "server/node/prepare.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- id --- */

int node_cli_id(struct node_cli *cli) {
    print(stdout, "%016" PRIx64 "\n", cli->node.id);
    return EXIT_SUCCESS;
}

/* --- bootstrap --- */

int node_cli_bootstrap(struct node_cli *cli) {
    struct err err;
    enum errc code = local_node_check_stopped(&cli->node, &err);

    if (code == OK) {
        code = local_node_bootstrap(&cli->node, cli->members, &err);
    }
    if (code != OK) {
        return cli_fail(&err);
    }
    print(stdout, "Node %016" PRIx64 " is a first member of region %s. Start its server.\n",
          cli->node.id, cli->config->region);
    return EXIT_SUCCESS;
}

/* --- recover --- */

static const char recover_word[] = "yes-i-lose-what-others-have";

static const char recover_warning[] =
    "\n*** This node is now the only member of its region.\n"
    "*** What other nodes acknowledged and this one did not have is LOST.\n"
    "*** The other nodes must NEVER start again with the data that they have: two regions of the\n"
    "*** same name would answer, each with its own truth. Delete their data folders' stores now, "
    "and\n"
    "*** let them join anew when this node runs.\n\n";

int node_cli_recover(struct node_cli *cli) {
    struct err err;
    enum errc code;

    if (cli->force_single == NULL || strcmp(cli->force_single, recover_word) != 0) {
        print(stderr,
              "redoubt: this is for a region whose majority is lost for good. What the "
              "others have and this node has not is lost with it. If that is what you "
              "want: --force-single %s\n",
              recover_word);
        return CLI_USAGE;
    }
    code = local_node_check_stopped(&cli->node, &err);
    code = code == OK ? local_node_recover(&cli->node, &err) : code;
    if (code != OK) {
        return cli_fail(&err);
    }
    (void)print_bytes(stderr, recover_warning, strlen(recover_warning));
    print(stdout, "Node %016" PRIx64 " goes on alone in region %s. Start its server.\n",
          cli->node.id, cli->config->region);
    return EXIT_SUCCESS;
}

/* --- join, rebuild, prepare --- */

int node_cli_join(struct node_cli *cli) {
    char token[JOIN_TOKEN_TEXT + 1];
    const struct join_options options = {cli->address, token, cli->ca_sha256, cli->learner != NULL};
    struct err err;
    enum errc code;

    if (cli->address == NULL || cli->token_file == NULL || cli->ca_sha256 == NULL) {
        print(stderr, "redoubt: --address, --token-file and --ca-sha256 are needed\n");
        return CLI_USAGE;
    }
    code = local_node_check_stopped(&cli->node, &err);
    code = code == OK ? join_token_read(cli->token_file, token, &err) : code;
    code = code == OK ? join_region(&cli->node, &options, &err) : code;
    wipe(token, sizeof(token));
    if (code != OK) {
        return cli_fail(&err);
    }
    print(stdout,
          "Node %016" PRIx64 " has joined region %s. Start its server: it gets the data, and "
          "becomes a voter when it has them%s.\n",
          cli->node.id, cli->config->region,
          cli->learner != NULL ? " and is promoted (redoubt node promote)" : "");
    return EXIT_SUCCESS;
}

static void print_moved(const char *place) {
    print(stdout, "The old store is %s; delete it when nobody needs it any more.\n", place);
}

int node_cli_rebuild(struct node_cli *cli) {
    struct err err;

    if (local_node_check_stopped(&cli->node, &err) != OK ||
        join_again(&cli->node, cli->address, print_moved, &err) != OK) {
        return cli_fail(&err);
    }
    print(stdout,
          "Node %016" PRIx64 " is a spare of region %s. Start its server: it gets the data, "
          "and becomes a voter when it has them.\n",
          cli->node.id, cli->config->region);
    return EXIT_SUCCESS;
}

int node_cli_prepare(const char *name, int argc, char **argv) {
    struct prepare_options options = {.nodes = NULL};
    const char *path = NULL;
    const struct option_slot slots[] = {
        {"config", &path, OPTION_NEEDED},
        {"nodes", &options.nodes, OPTION_NEEDED},
        {"record", &options.record, OPTION_FREE},
        {"hold", &options.hold, OPTION_FREE},
    };
    struct config *config = NULL;
    struct err err;
    int status;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    if (config_load(path, &config, &err) != OK) {
        return cli_fail(&err);
    }
    status = cli_hand_over(config->data, cli_end(node_prepare(config, &options, &err), &err));
    config_free(config);
    return status;
}

/* --- the table --- */

enum member_word { WITHOUT, MAY, MUST };

static const struct verb {
    const char *name;
    enum member_word member;
    int (*run)(struct node_cli *cli);
    bool asks_server; /* and nothing else: it may be anywhere */
} verbs[] = {
    {"id", WITHOUT, node_cli_id, false},
    {"bootstrap", WITHOUT, node_cli_bootstrap, false},
    {"token", WITHOUT, node_cli_token, true},
    {"join", WITHOUT, node_cli_join, false},
    {"list", WITHOUT, node_cli_list, true},
    {"status", WITHOUT, node_cli_status, true},
    {"promote", MUST, node_cli_change, true},
    {"remove", MUST, node_cli_change, true},
    {"transfer", MAY, node_cli_change, true},
    {"raise-level", WITHOUT, node_cli_change, true},
    {"recover", WITHOUT, node_cli_recover, false},
    {"rebuild", WITHOUT, node_cli_rebuild, false},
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

static int run_with_config(const struct verb *verb, struct node_cli *cli) {
    struct err err;
    const enum node_id_source source = verb->run == node_cli_rebuild ? NODE_ID_CERTIFICATE
                                       : verb->run == node_cli_join  ? NODE_ID_CERTIFICATE_OR_RANDOM
                                                                     : NODE_ID_RANDOM;
    const bool is_away = verb->asks_server && signed_client_is_for(cli->config_path);
    enum errc code = is_away ? server_place_open(cli->config_path, &cli->config, &err)
                             : config_load(cli->config_path, &cli->config, &err);
    int status;

    code = code == OK && !is_away ? local_node_open(cli->config, source, &cli->node, &err) : code;
    status = code == OK ? verb->run(cli) : cli_fail(&err);
    if (!verb->asks_server && cli->config != NULL) {
        status = cli_hand_over(cli->config->data, status);
    }
    config_free(cli->config);
    return status;
}

static bool words_are_known(const struct node_cli *cli) {
    uint64_t id = 0;

    if (cli->member != NULL && !node_id_read(cli->member, &id)) {
        print(stderr, "redoubt: a node's id has %d hexadecimal digits\n", NODE_ID_TEXT);
        return false;
    }
    return true;
}

int node_cli(const char *verb_name, int argc, char **argv) {
    const struct verb *verb = find_verb(verb_name);
    struct node_cli cli = {.verb = verb_name,
                           .member = verb->member != WITHOUT ? take_word(&argc, &argv) : NULL};
    const struct option_slot slots[] = {
        {"config", &cli.config_path, verb->asks_server ? OPTION_SERVER : OPTION_NEEDED},
        {"json", &cli.json, OPTION_FLAG},
        {"lifetime", &cli.lifetime, OPTION_FREE},
        {"members", &cli.members, OPTION_FREE},
        {"address", &cli.address, OPTION_FREE},
        {"token-file", &cli.token_file, OPTION_FREE},
        {"ca-sha256", &cli.ca_sha256, OPTION_FREE},
        {"learner", &cli.learner, OPTION_FLAG},
        {"force-single", &cli.force_single, OPTION_FREE},
    };

    if ((verb->member == MUST && cli.member == NULL) ||
        !read_options(argc, argv, slots, ARRAY_LEN(slots)) || !words_are_known(&cli)) {
        return CLI_USAGE;
    }
    return run_with_config(verb, &cli);
}
