/* Starts, wakes and stops the background jobs of jobs.def. The scheduler's own thread gives a job
 * a thread when the job's conditions hold, and ends it when they no longer do. */
#ifndef CLUSTER_SCHEDULER_SCHEDULER_H
#define CLUSTER_SCHEDULER_SCHEDULER_H

#include "cluster/scheduler/job.h"

struct scheduler;

enum job_id {
#define JOB(symbol, name, conditions, level) JOB_##symbol,
#include "cluster/scheduler/jobs.def"
#undef JOB
    JOB_KINDS
};

/* A job without a function does not run on this node. `arg` is borrowed until scheduler_join. */
struct job_binding {
    job_fn *run;
    void *arg;
};

/* The caller owns the result, which is NULL if memory runs out. */
struct scheduler *scheduler_new(void);
/* Copies `host` and `bindings`. */
void scheduler_start(struct scheduler *scheduler, const struct job_host *host,
                     const struct job_binding bindings[JOB_KINDS]);
/* Tells all jobs to return, and does not wait. This and all functions below accept NULL. */
void scheduler_stop(struct scheduler *scheduler);
/* Stops the jobs and waits for them. Close the peer client and stop the node first, so that the
 * calls and proposals of the jobs end. */
void scheduler_join(struct scheduler *scheduler);
/* No thread may use the scheduler any more. */
void scheduler_free(struct scheduler *scheduler);

/* Any thread may call the remaining functions, also before the start and after the join. They do
 * not block. */

/* Reports that the node has begun to lead, or that its peers have changed. The scheduler also
 * notices this by itself within a second. */
void scheduler_review(struct scheduler *scheduler);
/* Reports new work to a job. `peer` selects one thread of a job with FOR_PEERS; NULL means all. */
void scheduler_wake(struct scheduler *scheduler, enum job_id id, const char *peer);
/* Asks a job to do everything that is due now, and to skip its delays. Returns a ticket. */
uint64_t scheduler_hurry(struct scheduler *scheduler, enum job_id id);
/* Returns true when a job without FOR_PEERS has caught up with the request that has this ticket, or
 * cannot run on this node. */
bool scheduler_has_served(struct scheduler *scheduler, enum job_id id, uint64_t ticket);

#endif
