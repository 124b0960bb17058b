/* What the files of `redoubt node` share. */
#ifndef SERVER_CLI_NODE_CLI_INTERNAL_H
#define SERVER_CLI_NODE_CLI_INTERNAL_H

#include "api/admin/admin_wire.h"
#include "server/node/join.h"

#include <limits.h>
#include <stdio.h>

/* One call of the program. */
struct node_cli {
    const char *verb;
    const char *member; /* the word behind the verb; NULL: none */
    /* Options; NULL: not given. */
    const char *config_path, *json, *lifetime, *members, *address, *token_file, *ca_sha256;
    const char *learner, *force_single;

    struct config *config; /* owned */
    struct local_node node;
};

/* --- with a server that runs --- */
int node_cli_list(struct node_cli *cli);
int node_cli_status(struct node_cli *cli);
int node_cli_change(struct node_cli *cli); /* promote, remove, transfer, raise-level */
int node_cli_token(struct node_cli *cli);

/* --- without --- */
int node_cli_id(struct node_cli *cli);
int node_cli_bootstrap(struct node_cli *cli);
int node_cli_recover(struct node_cli *cli);
int node_cli_join(struct node_cli *cli);
int node_cli_rebuild(struct node_cli *cli);

/* The table of members, for people. */
void node_cli_print_members(FILE *out, const struct admin_status *status);

#endif
