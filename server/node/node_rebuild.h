/* Replaces a node's store while the server's subsystems are stopped, without ending the process. */
#ifndef SERVER_NODE_NODE_REBUILD_H
#define SERVER_NODE_NODE_REBUILD_H

#include "cluster/raft/installer.h"
#include "server/config/config.h"

#include <stdbool.h>

/* Does the work of `redoubt node rebuild` for an outdated node (node_is_outdated in
 * cluster/raft/node.h). The caller must have blocked SIGTERM and SIGINT; the result is false if one
 * of them arrived. A true result means that the node has rejoined with an empty store, or that the
 * rebuild failed and the old store is still in place. The next call finishes an interrupted
 * rebuild, even after a restart. */
bool node_rebuild(const struct config *config);
/* Returns true if an interrupted rebuild has left the node without a store. */
bool node_rebuild_is_pending(const struct config *config);
/* Replaces the node's store with the downloaded snapshot, and copies the Raft term and vote from
 * the old store. Raft must be stopped, so that the vote cannot change. After a failure the server
 * reopens the old store, and the leader offers its snapshot again. */
void node_install(const struct config *config, const struct installer *installer);

#endif
