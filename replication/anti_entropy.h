/* The leader regularly compares all replicas in each peer region with what it believes them to be
 * (replication/compare.h), and sends again those that differ.
 *
 * One question is under way at a time, and a few are sent in a second, for all regions together. A
 * region has to wait while it is unreachable or paused, or has a backlog. A new leader starts over.
 */
#ifndef REPLICATION_ANTI_ENTROPY_H
#define REPLICATION_ANTI_ENTROPY_H

#include "cluster/scheduler/job.h"
#include "replication/shipper.h"

struct anti_entropy_options {
    struct shipper *shipper;
    /* The time between the starts of two rounds with a region. With 0, only a restore starts one.
     */
    uint64_t interval_ms;
};

/* The job COMPARISONS. Its argument is a struct anti_entropy_options. Hurry the job to compare soon
 * with each region for which it has no result, or a result with differences. */
job_fn anti_entropy_job;

#endif
