/* Starts the rotations that `redoubt rekey secrets` has asked for. Each region rotates the exposed
 * secrets whose primary it is. */
#ifndef JOBS_EXPOSED_SECRETS_H
#define JOBS_EXPOSED_SECRETS_H

#include "cluster/scheduler/job.h"

/* The job EXPOSED_SECRETS. Its argument is the service. */
job_fn exposed_secrets_job;

#endif
