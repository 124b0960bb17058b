/* Converts between struct moved_secret and import documents (api/restore/past_secrets.proto). One
 * thread. */
#ifndef TRANSFER_MOVED_PACK_H
#define TRANSFER_MOVED_PACK_H

#include "base/buf.h"
#include "base/errc.h"
#include "transfer/moved_secret.h"

/* Tracks how much of one secret has been written. It starts zeroed. */
struct moved_place {
    size_t values;
    bool is_done;
};

/* Appends the secret to `out`, with as many values as fit, newest first. If place->is_done is still
 * false, call again with an empty buffer for the remaining values. If `is_bare` is set, only the
 * metadata is written. Returns false if memory runs out. */
MUSTCHECK bool moved_pack(const struct moved_secret *secret, const char *account, bool is_bare,
                          struct moved_place *place, struct buf *out);

/* Decodes a document that holds complete secrets. Returns an owned array (free) of owned secrets
 * (moved_secret_free). Errors: ERR_MALFORMED, ERR_NO_MEMORY. */
MUSTCHECK enum errc moved_unpack(const uint8_t *data, size_t len, struct moved_secret ***ret,
                                 size_t *ret_n);

#endif
