/* Applies the items of a failover group's page. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_ITEMS_H
#define STATE_COMMANDS_GROUPS_GROUP_ITEMS_H

#include "state/commands/groups/group_work.h"

#include <stdbool.h>
#include <stddef.h>

/* Applies each item, or makes its name pending. Only the primary's items end a pending name,
 * because another member may have an older state than the one that is missing. Returns false
 * if this region has applied only some of the items, and needs the page again. A candidate that
 * needs a majority, or has restarted, also needs the page again if an item has failed. */
MUSTCHECK bool group_apply_items(struct group_work *work, Redoubt__InboundItem *const *items,
                                 size_t n, const Redoubt__GroupPeer *sender);

#endif
