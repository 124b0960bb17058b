/* Creates the group of the identities, and keeps its members and options in step with a failover
 * group of the home, its model (replication/GROUPS.md, "The identities"). In every member, the job
 * also follows the setting [identity] home. */
#ifndef JOBS_IDENTITY_KEEPER_H
#define JOBS_IDENTITY_KEEPER_H

#include "cluster/scheduler/job.h"

/* The argument is the struct service. */
job_fn identity_keeper_job;

#endif
