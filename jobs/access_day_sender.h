/* Sends the days on which a failover group's secrets were last read to one other member, which
 * keeps the later day (replication/GROUPS.md, "Days of access"). */
#ifndef JOBS_ACCESS_DAY_SENDER_H
#define JOBS_ACCESS_DAY_SENDER_H

#include "cluster/scheduler/job.h"

/* `service` is the node's struct service. */
void access_days_job(struct job *job, void *service);

#endif
