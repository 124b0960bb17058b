/* Converts a struct moved_secret into a replication item (replication/PROTOCOL.md). One thread. */
#ifndef TRANSFER_MOVED_ITEM_H
#define TRANSFER_MOVED_ITEM_H

#include "replication/batch.pb-c.h"
#include "transfer/moved_secret.h"

struct moved_item {
    Redoubt__WireItem item;     /* an UPSERT that points into the secret and `ptrs` */
    Redoubt__WireValue *values; /* owned */
    Redoubt__WireValue **ptrs;  /* owned */
};

/* Borrows the secret. The caller sets the item's account, generation and revision. Returns false
 * if memory runs out. Call moved_item_fini even after a failure. */
MUSTCHECK bool moved_item_init(struct moved_item *ret, const struct moved_secret *secret);
void moved_item_fini(struct moved_item *moved);

#endif
