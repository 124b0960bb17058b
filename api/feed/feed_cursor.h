/* Encrypts and decrypts the cursors of the change feed.
 *
 * A cursor holds a log position, which would tell its holder how busy the region is. So every
 * cursor has the same length and a new salt, and two cursors cannot be compared. All nodes of a
 * region have the key. Any thread may call these functions. */
#ifndef API_FEED_FEED_CURSOR_H
#define API_FEED_FEED_CURSOR_H

#include "base/errc.h"
#include "base/world.h"
#include "crypto/keyring.h"

enum {
    FEED_CURSOR_TEXT = 93, /* including the NUL */
    FEED_CURSOR_MAX = 1024 /* leaves room for the cursors of later releases */
};

struct feed_cursor {
    uint64_t life;   /* the region's incarnation (storage/lives.h) */
    uint64_t index;  /* the client knows of all changes up to this log entry */
    uint64_t rights; /* a digest of the caller's policies, or 0 */
};

/* A cursor is valid only in the scope for which it was issued. The members are borrowed. */
struct feed_scope {
    const char *region;
    const char *account;
    const char *selection; /* identifies the watched secrets */
};

/* Returns ERR_SEALED if the node has no root key. */
MUSTCHECK enum errc feed_cursor_seal(struct keyring *keyring, const struct world *world,
                                     const struct feed_scope *scope,
                                     const struct feed_cursor *cursor, char out[FEED_CURSOR_TEXT]);
/* Returns ERR_INVALID_NEXT_TOKEN for any text that feed_cursor_seal did not produce for this scope.
 */
MUSTCHECK enum errc feed_cursor_open(struct keyring *keyring, const struct feed_scope *scope,
                                     const char *text, struct feed_cursor *ret);

#endif
