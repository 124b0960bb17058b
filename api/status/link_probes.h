/* Finds out whether this region reaches its peers, also while it has nothing to replicate.
 *
 * The leader sends each peer a request (api/peer/ping_endpoint.h) every five seconds. A status
 * request makes it probe sooner, but the rate has a bound that does not depend on the number of
 * callers. Every node notes when a peer's probe last arrived. A probe that follows a failed one
 * uses a path of its own, so its receiver learns that requests arrive although their responses are
 * lost.
 *
 * A former release sends no probes. It answers them with 404, which also shows that it is
 * reachable. The results are in the table of peers (net/peer_regions.h). */
#ifndef API_STATUS_LINK_PROBES_H
#define API_STATUS_LINK_PROBES_H

#include "api/status/overview.h"
#include "cluster/scheduler/job.h"

struct service;

/* The job LINK_PROBES. Its argument is the service. */
job_fn link_probes_job;

/* Any thread may call the remaining functions. */

/* Sends probes for a status request that arrived at the monotonic time `since_ms`. Returns false
 * while the request should wait for their results, which is for less than half a second. */
bool link_probes_refresh(const struct service *service, uint64_t since_ms);

/* Reports what this node knows about each peer. The caller frees *ret, also after an error. */
MUSTCHECK enum errc link_probes_read(const struct service *service, struct overview_probe **ret,
                                     size_t *ret_n);

#endif
