/* Removes and renews things when their time has come. The job removes secrets at the end of their
 * recovery window, overwritten secrets that have expired, and old versions. It rotates KMS keys,
 * and removes those whose waiting period is over. It also renews the keys of session tokens.
 *
 * At each interval, the leader finds what is due by the region's time
 * (cluster/raft/region_clock.h), and proposes up to LIMIT_JOBS_BATCH commands at once. Each command
 * carries its preconditions, so an outdated view or a second leader does no harm.
 *
 * The job removes nothing while a leap of the region's time is doubted (clock_guard.h). It also
 * repairs the schedules that a wrong clock has moved into the future (future_dates.h). */
#ifndef JOBS_EXPIRY_H
#define JOBS_EXPIRY_H

#include "audit/trail.h"
#include "base/quotas.h"
#include "cluster/raft/region_clock.h"
#include "cluster/scheduler/job.h"

/* All pointers are borrowed. */
struct expiry_options {
    struct region_clock *clock;
    bool makes_session_keys;
    const char *identity_home; /* the setting [identity] home, or NULL */
    const struct quotas *quotas;
    struct trail *trail; /* gets an event for each removal and rotation; may be NULL */
    unsigned interval_ms;
    const char *data; /* the folder that remembers the region's time; NULL: any time is believed */
};

/* The job EXPIRY. Its argument is a struct expiry_options. A hurried job also checks the KMS keys,
 * and repeats commands that fail. */
job_fn expiry_job;

#endif
