/* Reads and writes the sealed items that a witness stores for a failover group
 * (replication/GROUPS.md, "Witnesses"). The rules of view.h and txn.h apply. */
#ifndef STORAGE_GROUPS_SEALED_ITEMS_H
#define STORAGE_GROUPS_SEALED_ITEMS_H

#include "storage/groups/groups.h"

enum { SEALED_TAG = 16 };

/* The tag of a part of the identities, which is its position in the chain. */
struct chain_tag {
    uint8_t bytes[SEALED_TAG];
};
struct chain_tag chain_tag_at(uint64_t position);

void sealed_item_release(Redoubt__SealedItem **item);

/* The item's parts have only their tags. Sets *ret to NULL if there is no such item. */
MUSTCHECK enum errc view_sealed_item(const struct view *view, uint64_t id, const char *name,
                                     Redoubt__SealedItem **ret);
/* Returns ERR_CORRUPT if the part is missing. */
MUSTCHECK enum errc view_sealed_part(const struct view *view, uint64_t id,
                                     const uint8_t tag[SEALED_TAG], Redoubt__SealedPart **ret);

/* An `item` or a `part` of NULL deletes the row. */
void txn_put_sealed_item(struct txn *txn, uint64_t id, const char *name,
                         const Redoubt__SealedItem *item);
void txn_put_sealed_part(struct txn *txn, uint64_t id, const uint8_t tag[SEALED_TAG],
                         const Redoubt__SealedPart *part);

#endif
