/* Stops a copy of a node while the original runs (api/peer/duplicate_endpoint.h). If a copy in a
 * region of several nodes escapes this check, the other nodes notice it
 * (cluster/raft/node_standing.c). */
#ifndef SERVER_DUPLICATES_H
#define SERVER_DUPLICATES_H

#include "cluster/scheduler/job.h"

#define DUPLICATE_REFUSAL                                                                          \
    "this machine is a clone: another running server answers at this node's address, with its "    \
    "id. To move the node to this machine, stop that server first, and copy its data folder again"

struct parts;

/* Looks for the original before the node starts, if the machine's addresses have changed. Fails for
 * a copy. If no peer can be reached, other calls to the peers fail until the job has reached one.
 * The store must be open, and the peer port closed. Main thread. */
MUSTCHECK enum errc duplicates_check_start(struct parts *parts, struct err *err);
/* The job DUPLICATES, which finds the copies that the start has missed. Its argument is the struct
 * parts. It sets parts->is_copy in a copy, and restarts an original that a copy has outranked. */
job_fn duplicates_job;

#endif
