/* Decrypts the secrets of access keys and machines, and the material of KMS keys, in a state that
 * was rebuilt from a backup. One thread. */
#ifndef API_RESTORE_UNDO_ITEM_PLAINTEXTS_H
#define API_RESTORE_UNDO_ITEM_PLAINTEXTS_H

#include "api/restore/past_secrets.h"
#include "api/restore/undo/items.h"

/* Works like items_encode, but fills in the plaintexts of each item that has a placeholder for
 * them. `out` then holds plaintext. `batch` is unchanged afterwards. */
MUSTCHECK enum errc items_encode_with_plaintexts(const struct past_source *source,
                                                 const Redoubt__RestoreItems *batch,
                                                 struct buf *out, struct err *err);

#endif
