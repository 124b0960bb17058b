/* The data folder of the node on this machine: the node's id, its store and its address. The
 * functions that open the store require that no server runs on the folder. One thread. */
#ifndef SERVER_NODE_LOCAL_NODE_H
#define SERVER_NODE_LOCAL_NODE_H

#include "server/config/config.h"
#include "storage/engine/engine.h"

#include <limits.h>

struct local_node {
    const struct config *config; /* borrowed */
    uint64_t id;
};

/* Selects where the node's id comes from if the data folder has no id yet. */
enum node_id_source {
    NODE_ID_RANDOM,
    NODE_ID_CERTIFICATE,
    NODE_ID_CERTIFICATE_OR_RANDOM, /* random if the node has no certificate yet */
};

/* Reads the node's id. Creates the data folder and the id if they are missing. */
MUSTCHECK enum errc local_node_open(const struct config *config, enum node_id_source source,
                                    struct local_node *ret, struct err *err);
/* Returns ERR_INVALID_REQUEST if a server runs on the data folder. */
MUSTCHECK enum errc local_node_check_stopped(const struct local_node *node, struct err *err);
MUSTCHECK enum errc local_node_store_path(const struct local_node *node, char out[PATH_MAX],
                                          struct err *err);
/* The caller closes *ret with engine_close. */
MUSTCHECK enum errc local_node_open_store(const struct local_node *node, struct engine **ret,
                                          struct err *err);
/* Formats the node's address for the Raft configuration (cluster/raft/transport/member.h). The
 * address is "self" if the node has no Raft listener. */
MUSTCHECK enum errc local_node_address(const struct local_node *node, bool is_learner,
                                       char out[LIMIT_ADDRESS + 1], struct err *err);

/* Initializes an empty store for a new region. `members` lists the region's first members as in
 * server/config/member_list.h, or is NULL if this node is the only member. */
MUSTCHECK enum errc local_node_bootstrap(const struct local_node *node, const char *members,
                                         struct err *err);
/* Makes this node the only voter. Writes that only other nodes have stored are lost. */
MUSTCHECK enum errc local_node_recover(const struct local_node *node, struct err *err);

#endif
