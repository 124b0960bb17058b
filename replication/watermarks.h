/* Reports to a peer how many of this region's changes it has, so that the peer knows what it lacks
 * if this region is lost. The report is a batch without items. It is sent once a second while
 * secrets change, and otherwise every ten seconds.
 *
 * "Complete as of T" means that the peer has acknowledged every change that this region had
 * acknowledged by T. A majority must therefore confirm the leader before it reads the outbox.
 *
 * The batch also lists the addresses of this region's nodes, so that the peer still finds them
 * after they have moved one by one. A peer that does not accept the batch has an outage, even if no
 * change waits for it. */
#ifndef REPLICATION_WATERMARKS_H
#define REPLICATION_WATERMARKS_H

#include "cluster/scheduler/job.h"

/* The job WATERMARKS. `board` is a struct ship_board, or NULL. Wake the job when a change is due to
 * its peer. Hurry it to end its retry delays, and after a test has moved the clock. */
job_fn watermarks_job;
/* The peer addresses of the group's members, separated by commas; "": none is known, as in a group
 * of one that was made without. `out` has room for LIMIT_PEER_ADDRESSES + 1. Pure. */
void watermarks_addresses(const struct node_status *status, char *out);

#endif
