/* Gives a node another store, while no server runs on its data folder. */
#ifndef SERVER_NODE_NODE_REBUILD_H
#define SERVER_NODE_NODE_REBUILD_H

#include "cluster/raft/installer.h"
#include "server/config/config.h"

#include <stdbool.h>

/* Of a node whose store must not be used any more (node_is_outdated in cluster/raft/node.h), as
 * `redoubt node rebuild` does. The server's signals are blocked. When this returns true, the node
 * is a spare whose store is empty, or has the store that it had: then it may be tried again later.
 * An attempt that is cut short is finished by the next call, also of another process. False: a
 * signal has told the process to end. */
bool node_rebuild(const struct config *config);
/* The last attempt was cut short: there is no store. */
bool node_rebuild_is_pending(const struct config *config);
/* Makes the snapshot that was fetched the store. Nobody votes any more, so that the vote which the
 * new store is given is the last one. When it fails the old store is opened again, and the leader
 * offers its snapshot again. */
void node_install(const struct config *config, const struct installer *installer);

#endif
