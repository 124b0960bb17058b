/* Questions of load balancers and supervisors. They need no credentials; on the API listener they
 * are answered without a reason, since anybody may ask.
 *
 *   GET /livez    200: no thread is stuck, so a restart would not help; else 503 and why
 *   GET /readyz   200: the node is ready (health_service_reason); else 503 and why
 *   GET /health   the same as JSON, with region and role
 *
 * With the query "current", the last two also fail while the region is not current
 * (api/serving/currency.h). HEAD and OPTIONS get the same status without a body. */
#ifndef API_SERVING_HEALTH_H
#define API_SERVING_HEALTH_H

#include "api/request.h"

#include <stdbool.h>

enum { HEALTH_REASON = 256 };

/* GET, HEAD or OPTIONS of this path, whatever query follows it. */
bool health_path_is(const struct http_request *request, const char *path);
/* Answers the exchange if it asks one of these; false: it does not. Worker's thread. */
MUSTCHECK bool health_handle(struct exchange *exchange, const struct service *service,
                             bool is_detailed);
/* Why linearizable requests are not served; NULL: they are. Static. `is_sealed`: the node has no
 * root key. */
const char *health_reason(const struct node_status *status, bool is_sealed);
/* Returns NULL if every thread makes progress, and otherwise the reason, which is static. A lost
 * quorum is no such reason. */
const char *health_stuck_reason(const struct service *service, const struct node_status *status);
/* Defines "ready" for every probe, metric and report: the node serves linearizable requests, its
 * audit trail takes records, no check of its vitals has failed, and its region has the identities.
 * Returns NULL if the node is ready, and otherwise the reason, which is static and shorter than
 * HEALTH_REASON. */
const char *health_service_reason(const struct service *service, const struct node_status *status);
/* The body of /health alone; appended. */
void health_write(struct buf *out, bool is_ready, const char *region, const char *role);

#endif
