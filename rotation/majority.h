/* Lets a rotation wait for a majority of a failover group's members (replication/GROUPS.md,
 * "Majority acknowledgements"). The functions block, so only rotation threads may call them. */
#ifndef ROTATION_MAJORITY_H
#define ROTATION_MAJORITY_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "storage/groups/group_quorum.h"

#include <stdatomic.h>

/* All members are borrowed. */
struct rotation_majority {
    struct engine *engine;
    struct node *node;
    const struct world *world;
    const atomic_bool *is_cancelled;
};

/* Returns true when a majority has stored the change to which the ticket belongs. Returns false
 * after `wait_ms`, or as soon as no majority can be expected. */
bool rotation_majority_await(const struct rotation_majority *majority,
                             const Redoubt__GroupTicket *ticket, unsigned wait_ms);
/* Returns true if a majority has the state of the secret `name`, and has accepted this region as
 * the primary after the call began. `group` was read together with that state. */
bool rotation_majority_confirm(const struct rotation_majority *majority,
                               const Redoubt__Group *group, const char *name, int64_t now_ms,
                               unsigned wait_ms);

#endif
