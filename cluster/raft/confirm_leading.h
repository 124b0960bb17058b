/* A blocking check that this node is still the leader. */
#ifndef CLUSTER_RAFT_CONFIRM_LEADING_H
#define CLUSTER_RAFT_CONFIRM_LEADING_H

#include "base/world.h"
#include "cluster/raft/node.h"

/* Returns OK if a majority confirms that this node is the leader. A node that was paused considers
 * itself the leader until it hears of a newer term, so call this before work that only the leader
 * may do. Errors: ERR_NOT_LEADER, ERR_UNAVAILABLE. Any thread except the Raft thread. */
MUSTCHECK enum errc node_confirm_leading(struct node *node, const struct world *world);

#endif
