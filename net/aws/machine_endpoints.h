/* Keeps the endpoints of an enrolled machine equal to those of the deployment's nodes. */
#ifndef NET_AWS_MACHINE_ENDPOINTS_H
#define NET_AWS_MACHINE_ENDPOINTS_H

#include "net/aws/machine_call.h"

/* Requests the nodes' URLs from the current endpoint, and rewrites machine.json if they have
 * changed. It does nothing unless that file has "follow_nodes". The caller must have the folder's
 * lock and the key. `enrolment` keeps its former endpoints. The call blocks. */
MUSTCHECK enum errc machine_endpoints_update(const struct enrolment *enrolment,
                                             const atomic_bool *is_cancelled, struct err *err);

#endif
