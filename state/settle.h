/* Adjusts a state that was restored from a backup, before a server runs on it.
 *
 * The changes bypass the log and leave the applied index unchanged. That is safe because the node's
 * log starts after that index, and other nodes receive the state as a snapshot. */
#ifndef STATE_SETTLE_H
#define STATE_SETTLE_H

#include "base/errc.h"
#include "storage/engine/engine.h"

#include <stdint.h>

struct settled {
    /* The number of join tokens deleted, so that tokens used after the backup cannot be reused. */
    uint64_t join_tokens;
    /* The numbers of secrets and KMS keys whose recovery window has ended since the backup. Their
     * deletion is postponed to SETTLE_WINDOW_DAYS from now. Otherwise the server would purge them
     * as soon as it starts. */
    uint64_t secrets, keys;
};

enum { SETTLE_WINDOW_DAYS = 7 };

/* `now_ms` is wall-clock time. */
MUSTCHECK enum errc state_settle(struct engine *engine, int64_t now_ms, struct settled *ret,
                                 struct err *err);

#endif
