/* What must not come out of a backup as it went in: put right in a restored state before a server
 * runs on it.
 *
 * The state stays that of its applied index. No log has these changes, and none is needed: the
 * node's log begins behind them, and other nodes get the state as it is then. */
#ifndef STATE_SETTLE_H
#define STATE_SETTLE_H

#include "base/errc.h"
#include "storage/engine/engine.h"

#include <stdint.h>

struct settled {
    uint64_t join_tokens; /* that are no more: who has one could join with it again */
    /* What would be removed for good at the first start, because its time was over while the region
       was gone. It stays for SETTLE_WINDOW_DAYS from now on. */
    uint64_t secrets, keys;
};

enum { SETTLE_WINDOW_DAYS = 7 };

/* `now_ms`: the wall clock. */
MUSTCHECK enum errc state_settle(struct engine *engine, int64_t now_ms, struct settled *ret,
                                 struct err *err);

#endif
