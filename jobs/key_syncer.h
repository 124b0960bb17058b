/* Keeps the multi-Region keys of this region in step with their related keys ("Multi-Region keys"
 * in replication/PROTOCOL.md). The job also begins and completes their rotations, and starts a
 * primary key's waiting period when the last replica key is gone.
 *
 * The job derives its work from the stored keys, so a new leader continues after any crash. */
#ifndef JOBS_KEY_SYNCER_H
#define JOBS_KEY_SYNCER_H

#include "cluster/scheduler/job.h"

/* The job KEY_EXCHANGE. Its argument is the struct service. Hurrying the job ends the delays after
 * failed exchanges, and it has caught up after a turn that changes no key. */
job_fn key_syncer_job;

#endif
