/* A promise is the state that a member is known to have persisted: its newest term, and the last
 * log index that it acknowledged in that term.
 *
 * A member whose store was replaced by an older copy has broken its promises, and cannot detect
 * that by itself. So the other members remember the promises and send them in the hello frame of
 * every stream (transport_frame.h). Promises are kept per run, which is one lifetime of the
 * member's process. If a run starts with a lower term or index than an earlier run promised, its
 * store is an older copy.
 *
 * Promises are kept only in memory. After a restart of all nodes, core_past.c protects the
 * committed entries instead. The functions have no side effects. */
#ifndef CLUSTER_RAFT_TRANSPORT_PROMISES_H
#define CLUSTER_RAFT_TRANSPORT_PROMISES_H

#include "base/check.h"
#include "cluster/raft/core/core.h"

#include <stdbool.h>
#include <stdint.h>

struct promise {
    uint64_t term;
    uint64_t index;
};

/* Promises are tracked separately for this many of a member's latest runs (process lifetimes).
 * Those of earlier runs are merged into `older` in struct promises. */
enum { PROMISE_RUNS = 2 };

struct promises {
    struct {
        uint64_t run; /* random id; 0: unused, or the member's release sends no run id */
        struct promise made;
    } runs[PROMISE_RUNS]; /* newest first */
    struct promise older;
};

/* Compares by term, then by index. */
bool promise_exceeds(const struct promise *promise, const struct promise *other);
void promises_add(struct promises *promises, uint64_t run, const struct promise *made);
/* Returns the highest promise (term and index) from the member's runs other than `run`. */
struct promise promises_before(const struct promises *promises, uint64_t run);

/* Extracts the promise that a message implies, or returns false if it implies none. The message
 * must have been validated by core_receive. */
bool promise_of_message(struct core_bytes message, struct promise *ret);

#endif
