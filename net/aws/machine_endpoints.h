/* Lets an enrolled machine follow the deployment's URLs, authorities and nodes
 * (docs/reference/endpoint.md).
 *
 * The machine tests each change before it drops anything. It leaves a URL only after the new one
 * has answered, and drops an authority only after an endpoint has answered without it. The caller
 * must have the machine's key. `enrolment` keeps its former endpoints. Calls block. */
#ifndef NET_AWS_MACHINE_ENDPOINTS_H
#define NET_AWS_MACHINE_ENDPOINTS_H

#include "net/aws/machine_call.h"

/* Fetches the lists from the current endpoint, rewrites the machine's files, and reports the result
 * to the deployment. With `asks_nodes`, a machine that has "follow_nodes" also updates the nodes'
 * URLs. The caller must have the folder's lock. ERR_BUSY means that only the report has failed. */
MUSTCHECK enum errc machine_endpoints_update(const struct enrolment *enrolment,
                                             const struct machine_route *route, bool asks_nodes,
                                             struct err *err);

/* Asks up to `n_attempts` endpoints whether the URLs or the authorities have changed, with a
 * request that is neither signed nor audited. If so, it takes the lock and updates the files. It
 * does nothing if this process may not write to the folder. It logs a failure, except for
 * ERR_ACCESS_DENIED: a region may not know yet of a machine that has just enrolled. */
enum errc machine_endpoints_follow(const struct enrolment *enrolment,
                                   const struct machine_route *route, size_t n_attempts);

#endif
