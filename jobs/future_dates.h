/* Repairs the schedules that a clock which was ahead has moved into the future: the rotations of
 * secrets and of KMS keys. They would otherwise stop until the wrong date.
 *
 * The present clock could be the wrong one. The repair therefore never touches a date that a
 * deletion depends on, so that the worst result is an early rotation. docs/reference/limits.md
 * lists the stored times. */
#ifndef JOBS_FUTURE_DATES_H
#define JOBS_FUTURE_DATES_H

#include "audit/trail.h"
#include "cluster/scheduler/job.h"

/* The caller zeroes the struct whenever this node does not lead. */
struct future_dates {
    int64_t scanned_ms; /* the region's time at the last scan */
    uint64_t next_ms;   /* monotonic; the time of the next scan */
    size_t n_left;      /* the schedules that the last scan could not repair */
};

/* Scans when a leadership begins, when the region's time has gone back, and once a day. The leader
 * calls this function often, but only with a time that it believes. `trail` may be NULL. */
void future_dates_repair(struct future_dates *dates, struct job *job, struct trail *trail,
                         int64_t now_ms);

#endif
