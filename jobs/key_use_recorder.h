/* Stores when access keys were used. The argument of both jobs is the struct service. */
#ifndef JOBS_KEY_USE_RECORDER_H
#define JOBS_KEY_USE_RECORDER_H

#include "api/request.h"
#include "cluster/scheduler/job.h"

/* The job OWN_KEY_USES stores the node's own table (api/access/used_keys.h) through the leader. */
job_fn own_key_uses_job;
/* The job PEER_KEY_USES copies the uses that a peer knows, and records when that peer cannot be
 * heard (replication/key_use_page.h). */
job_fn peer_key_uses_job;
/* Tries once to store all of the node's uses, and waits for the outcome. A node that is about to
 * stop calls this function. */
void key_use_recorder_flush(const struct service *service);

#endif
