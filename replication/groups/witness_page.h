/* Reads the sealed items that a witness hands to a candidate. Any thread may call these functions.
 */
#ifndef REPLICATION_GROUPS_WITNESS_PAGE_H
#define REPLICATION_GROUPS_WITNESS_PAGE_H

#include "replication/batch.pb-c.h"
#include "replication/groups/group_page.h"

/* The memory that one item borrows. It must be zeroed at first. */
struct stored_item {
    Redoubt__SealedItem *sealed; /* owned */
    Redoubt__IdentityPart part;
    Redoubt__DirectoryPlace from, to;
};

/* Completes `item`, which has its name, with the stored state. An item of the identities gets the
 * next part of the chain that the candidate needs. */
MUSTCHECK enum errc witness_page_fill(const struct group_message *message,
                                      struct stored_item *stored, Redoubt__WireItem *item);
void stored_item_fini(struct stored_item *stored);

#endif
