/* Replaces a node's store between two runs of the server in one process. */
#ifndef SERVER_NODE_NODE_REBUILD_H
#define SERVER_NODE_NODE_REBUILD_H

#include "cluster/raft/installer.h"
#include "server/config/config.h"

#include <stdbool.h>

/* Does the work of `redoubt node rebuild` for an outdated node (node_is_outdated in
 * cluster/raft/node.h). The caller has blocked SIGTERM and SIGINT, and the result is false if one
 * of them arrived. Otherwise the node is now a spare with an empty store, or still has its old
 * store and may try again later. The next call finishes an interrupted rebuild, even after a
 * restart. */
bool node_rebuild(const struct config *config);
/* Returns true if an interrupted rebuild has left the node without a store. */
bool node_rebuild_is_pending(const struct config *config);
/* Turns the downloaded snapshot into the node's store. Raft has stopped, so the vote that is copied
 * from the old store is final. After a failure the server reopens the old store, and the leader
 * offers its snapshot again. */
void node_install(const struct config *config, const struct installer *installer);

#endif
