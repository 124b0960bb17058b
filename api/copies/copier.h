/* Copies secrets to other accounts of the region. On the leader, a job finds stale copies
 * (view_each_copying), re-encrypts the missing values under each copy's key, and proposes COPY_PUT.
 *
 * The list of stale copies is part of the replicated state, so a new leader continues the work. If
 * an API call changed the primary, that call has checked the permissions for the copy
 * (api/access/copy_access.h). Otherwise the copier checks them (copy_right.h). */
#ifndef API_COPIES_COPIER_H
#define API_COPIES_COPIER_H

#include "cluster/scheduler/job.h"

/* The job COPIES. Its argument is the struct service. Wake the job when a copy has become stale. */
job_fn copier_job;

#endif
