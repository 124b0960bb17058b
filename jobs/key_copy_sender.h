/* Sends the policies of this region's KMS keys to the other members of its failover groups. The
 * members need them when this region is lost (api/access/remote_keys.h). */
#ifndef JOBS_KEY_COPY_SENDER_H
#define JOBS_KEY_COPY_SENDER_H

#include "cluster/scheduler/job.h"

/* The job KEY_COPIES. Its argument is the struct service. Wake the job after a change of a key.
 * Also wake it after a change of a group unless service->has_key_receivers is set, so that a
 * region that is lost just after it has joined its first group has sent its copies. */
job_fn key_copies_job;

#endif
