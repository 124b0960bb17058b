/* Connects the operation RunDueWork with the job that does the work (jobs/due_work.h).
 * Only the nodes of `redoubt dev --test` have a board. */
#ifndef API_DUE_BOARD_H
#define API_DUE_BOARD_H

#include "base/limits.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    DUE_REGIONS_TEXT = LIMIT_PEERS * (LIMIT_REGION_NAME + 1),
    DUE_PENDING_TEXT = LIMIT_NAME + 128,
};

struct due_progress {
    int64_t round;       /* the latest round that has finished */
    int64_t next_due_ms; /* at the end of that round, the next time with work; 0 if there is none */
    int64_t key_changes; /* `key_changes` of the board at the end of that round */
    char pending[DUE_PENDING_TEXT]; /* a clause that names what the current round waits for */
};

struct due_board {
    bool rotates; /* false if [rotation] parallel is 0 */
    /* The number of changes of multi-Region keys that this node has stored. */
    _Atomic int64_t key_changes;
    /* The value of test_controls.n_deleted_keys after which all related keys were last compared. */
    _Atomic int64_t n_compared_deletions;
    /* No rotation begins until this value equals the world's shift. */
    _Atomic int64_t accepted_shift_ms;

    pthread_mutex_t lock; /* guards the remaining members */
    int64_t requested_round;
    char unreachable[DUE_REGIONS_TEXT + 1]; /* regions not to wait for, separated by commas */
    struct due_progress progress;
};

#endif
