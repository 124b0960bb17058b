/* Blocking requests to the Raft node. Any thread except the Raft thread and the HTTP workers may
 * make them. */
#ifndef CLUSTER_RAFT_DECIDE_H
#define CLUSTER_RAFT_DECIDE_H

#include "cluster/raft/node.h"

/* Proposes the commands together, and waits for their outcomes. If the node refuses to take one,
 * its `code` has the reason, and those after it are not tried. Returns how many were tried. The
 * caller still owns the proposals. Their `done_cb` and `arg` are overwritten. */
size_t node_decide_all(struct node *node, struct proposal *const *proposals, size_t n);
/* Does the same for one proposal, and returns its `code`. With OK, the proposal has a result. */
MUSTCHECK enum errc node_decide(struct node *node, struct proposal *proposal);

#endif
