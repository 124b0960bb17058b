/* Replaces a node's store while the server's subsystems are stopped, without ending the process. */
#ifndef SERVER_NODE_NODE_REBUILD_H
#define SERVER_NODE_NODE_REBUILD_H

#include "cluster/raft/installer.h"
#include "server/config/config.h"

#include <stdbool.h>

/* Moves the store aside and rejoins the region with an empty one, as `redoubt node rebuild` does.
 * The server calls this if its store lacks writes that it had acknowledged (node_is_outdated), or
 * to finish an interrupted rebuild. The caller must have blocked SIGTERM and SIGINT.
 *
 * Returns whether the server should start again, which is true after a successful rebuild. It is
 * also true after a failure that left the old store in place. After a failure that left no store,
 * the function keeps retrying, and returns false if SIGTERM or SIGINT arrives. */
bool node_rebuild(const struct config *config);
/* Rebuilds the node if its store has fatal damage and the region has other nodes. It waits until
 * those have a leader. Returns false if SIGTERM or SIGINT arrives. */
bool node_rebuild_if_unusable(const struct config *config);
/* Records fatal damage if a start has failed because of a damaged table. Returns true if the next
 * start would rebuild the node. */
bool node_note_failed_start(const struct config *config, const struct err *cause);
/* Returns true if an interrupted rebuild has left the node without a store. */
bool node_rebuild_is_pending(const struct config *config);
/* Replaces the node's store with the downloaded snapshot, and copies the Raft term and vote from
 * the old store. Raft must be stopped, so that the vote cannot change. After a failure the server
 * reopens the old store, and the leader offers its snapshot again. */
void node_install(const struct config *config, const struct installer *installer);

#endif
