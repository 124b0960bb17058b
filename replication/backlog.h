/* Counts what waits for each region, again and again, at the leader: for the metrics and for the
 * board.
 *
 * Counting reads every entry of the outbox, so the job rests at least
 * fifty times as long as it worked: after an outage of a day it takes no more of the machine than
 * before, the numbers are only older. */
#ifndef REPLICATION_BACKLOG_H
#define REPLICATION_BACKLOG_H

#include "cluster/scheduler/job.h"

/* The job BACKLOG. Its argument is a struct ship_board. */
job_fn backlog_job;

#endif
