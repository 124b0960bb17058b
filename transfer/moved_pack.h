/* Secrets on their way as the document that a region imports (api/restore/past_secrets.proto). One
 * thread. */
#ifndef TRANSFER_MOVED_PACK_H
#define TRANSFER_MOVED_PACK_H

#include "base/buf.h"
#include "base/errc.h"
#include "transfer/moved_secret.h"

/* How much of one secret has been written. All zero: nothing. */
struct moved_place {
    size_t values;
    bool is_done;
};

/* Appends the secret for this account, with as many of its values as there is room for below
 * out->cap: the current one first. The rest goes into another document. Nothing is written where
 * `out` is full already. `is_bare`: without values, as a list tells of it. False without memory. */
MUSTCHECK bool moved_pack(const struct moved_secret *secret, const char *account, bool is_bare,
                          struct moved_place *place, struct buf *out);

/* The other way round: the secrets of such a document, each whole. *ret is owned, as are its items
 * (moved_secret_free, free). ERR_MALFORMED, ERR_NO_MEMORY. */
MUSTCHECK enum errc moved_unpack(const uint8_t *data, size_t len, struct moved_secret ***ret,
                                 size_t *ret_n);

#endif
