/* Seals the items that a primary sends to a witness, and opens those that a candidate gets back.
 * The rules of witness_seal.h apply. */
#ifndef REPLICATION_GROUPS_WITNESS_ITEMS_H
#define REPLICATION_GROUPS_WITNESS_ITEMS_H

#include "replication/batch.pb-c.h"
#include "replication/groups/witness_seal.h"

/* Returns the sealed form of an item from the primary's page. `item` has its `origin`, and `epoch`
 * is the primary's present one. */
Redoubt__WireItem *witness_item_seal(struct witness_seal *seal, const Redoubt__GroupEpoch *epoch,
                                     const Redoubt__WireItem *item);
/* Returns the item as the primary has sent it, with all values. */
Redoubt__WireItem *witness_item_open(struct witness_seal *seal, const Redoubt__WireItem *item);

#endif
