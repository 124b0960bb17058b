/* Finds the times at which an advancing test clock must stop, and starts rotations at those times.
 *
 * Normally a scheduled rotation begins at an arbitrary time within its window. A test could then
 * not predict whether an advance into the window rotates the secret. So an advance starts each
 * rotation when its window opens. */
#ifndef JOBS_DUE_TIMES_H
#define JOBS_DUE_TIMES_H

#include "api/request.h"

/* Finds the earliest time after `now_ms` at which a rotation window opens, a rotation is retried,
 * or a KMS key is rotated or deleted in this region. *ret_ms is 0 if there is no such time. Other
 * work, such as deleting secrets, has the same result if it is done late. */
MUSTCHECK enum errc due_times_next(const struct service *service, int64_t now_ms, int64_t *ret_ms);

/* Starts the rotations whose windows are open at `now_ms`, but which the runner would begin later.
 * Waits for the commands, and adds the number of started rotations to *n_started. */
MUSTCHECK enum errc due_times_start_rotations(const struct service *service, int64_t now_ms,
                                              unsigned *n_started);

#endif
