/* Calls the public URLs as a client would, and finds out whether they ever lead to this node.
 *
 * A URL fails after three failed calls in a row. A node counts as reached when a listed balancer
 * checks its health, or when any node's probe arrives. A current node that has not been reached
 * lately sends a burst of probes, until one of them comes back to it. */
#ifndef API_STATUS_URL_PROBES_H
#define API_STATUS_URL_PROBES_H

#include "cluster/scheduler/job.h"

/* The job URL_PROBES. Its argument is the service. */
job_fn url_probes_job;

#endif
