/* Encrypts and decrypts the cursors of the change feed.
 *
 * A cursor holds a log position, which would tell its holder how busy the region is. So every
 * cursor has the same length and a new salt, and two cursors cannot be compared. All nodes of a
 * region have the key of an ordinary cursor. All members of a failover group have the key of a
 * group's cursor. Any thread may call the functions that take no `op_context`. */
#ifndef API_FEED_FEED_CURSOR_H
#define API_FEED_FEED_CURSOR_H

#include "api/feed/watch_pass.h"
#include "api/operations/op.h"
#include "base/errc.h"
#include "base/world.h"
#include "crypto/keyring.h"

enum {
    FEED_CURSOR_TEXT = 93, /* including the NUL */
    GROUP_CURSOR_TEXT = 153,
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

/* The cursor of a watch whose secrets all belong to one failover group. */
struct group_cursor {
    struct feed_cursor local; /* `life` and `index` count only in the region `issuer` */
    uint64_t issuer;          /* a hash of that region's name, or 0 if there is no such position */
    struct group_position position;
    bool is_roaming; /* the watcher's requests have reached several members */
};

/* These functions work like those above, but ignore scope->region. Sealing returns ERR_UNAVAILABLE
 * while the region has no session key. */
MUSTCHECK enum errc group_cursor_seal(struct op_context *context, const struct feed_scope *scope,
                                      const struct group_cursor *cursor,
                                      char out[GROUP_CURSOR_TEXT]);
MUSTCHECK enum errc group_cursor_open(struct op_context *context, const struct feed_scope *scope,
                                      const char *text, struct group_cursor *ret);

#endif
