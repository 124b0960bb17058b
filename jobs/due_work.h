/* A job that brings the leader up to date after `redoubt dev --test` has advanced the clock.
 *
 * The job works in rounds. A round first waits until the failover groups have fresh contacts,
 * because rotations depend on them. It then makes the other jobs do everything that is due,
 * and starts the rotations whose windows have opened. RunDueWork requests a round. A round also
 * runs without a request when a node becomes the leader or wakes up under an advanced clock. */
#ifndef JOBS_DUE_WORK_H
#define JOBS_DUE_WORK_H

#include "api/due_board.h"
#include "api/request.h"
#include "rotation/runner.h"

struct due_work_options {
    const struct service *service; /* has a due_board */
    struct runner *runner;
};

void due_board_init(struct due_board *board, const struct world *world, bool rotates);
void due_board_fini(struct due_board *board);
/* The job DUE_WORK. Its argument is a struct due_work_options. */
job_fn due_work_job;

#endif
