/* Gives each background job of cluster/scheduler/jobs.def its function. Main thread. */
#ifndef SERVER_JOBS_H
#define SERVER_JOBS_H

#include "jobs/due_work.h"
#include "jobs/expiry.h"
#include "replication/anti_entropy.h"

struct parts;

/* The arguments of the jobs, which must live until the jobs are joined. */
struct job_options {
    struct expiry_options expiry;
    struct anti_entropy_options comparisons;
    struct due_work_options due_work;
};

/* Starts the scheduler. All other subsystems must exist. */
void jobs_start(struct parts *parts);

#endif
