/* The check behind `{"until": "in-sync"}` of the verb `wait` (docs/reference/test-mode.md), for
 * other verbs that have to wait for replication. */
#ifndef SERVER_DEV_TEST_WAIT_H
#define SERVER_DEV_TEST_WAIT_H

#include "server/dev/test/survey.h"

/* A zeroed scope covers everything. */
struct sync_scope {
    char secret[LIMIT_NAME + 1];     /* only secrets of this name count; "" for all changes */
    const struct dev_region *region; /* only the changes that this region has to receive count */
    bool is_running_only;            /* regions that cannot have a leader do not count */
    /* In addition, nothing counts that only another call can end: cut, paused and failed links,
     * held secrets, and Failed replicas. */
    bool skips_faults;
    const char *preamble; /* a static text with which the error of a timeout begins, or NULL */
};

/* Continues with `next` when the changes that were acknowledged before now have been replicated.
 * After `deadline_ms` (see dev_now_ms), it fails the call with ERR_OUTCOME_UNKNOWN and a message
 * that names what is pending. Copies the scope, and preserves call->work. */
enum errc wait_for_sync(struct control_call *call, const struct sync_scope *scope,
                        uint64_t deadline_ms, control_step_fn *next);
/* Works like wait_for_sync, but waits until no rotation is due or under way. */
enum errc wait_for_rotations(struct control_call *call, const struct sync_scope *scope,
                             uint64_t deadline_ms, control_step_fn *next);
/* Validates a body of the verb `wait`. */
MUSTCHECK enum errc wait_check(struct dev *dev, json_t *body, struct err *err);

#endif
