/* What the service does by itself when its time has come: it removes secrets at the end of their
 * recovery window, overwritten secrets that have expired, and versions that grew old; it rotates
 * KMS keys, and removes those whose waiting period is over; and it changes the keys of session
 * tokens.
 *
 * The job looks every interval for what is due by the region's time (cluster/raft/region_clock.h),
 * in the leader only, and proposes a command for each, LIMIT_JOBS_BATCH at a time. The commands
 * carry their preconditions: what the job saw may be old, and two leaders do no harm. What
 * cannot be done (yet) waits for the next look. Nothing is kept that matters.
 *
 * If the region's time is more than a day ahead of what this node knew before it started, the
 * leader says so in the log and removes nothing for ten minutes: wrong clocks can be set right. */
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
