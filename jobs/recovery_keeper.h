/* Finds out what this region may lack after a start, and publishes that in service->doubts.
 *
 * The leader gets the peers' answers from the job WATERMARKS, and asks the witnesses itself. A
 * follower copies its leader's doubt. Every node keeps the files `doubt` and `peers` beside its
 * store, for the day on which that store is lost. */
#ifndef JOBS_RECOVERY_KEEPER_H
#define JOBS_RECOVERY_KEEPER_H

#include "cluster/scheduler/job.h"

struct service;

/* Publishes a first result. Call this after the node has started, and before anything is served. */
void recovery_keeper_begin(struct service *service);
/* The job RECOVERY. Its argument is the struct service. It has caught up after each round. */
job_fn recovery_keeper_job;

#endif
