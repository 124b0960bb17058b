/* Questions of load balancers and supervisors. They need no credentials; on the API listener they
 * are answered without a reason, since anybody may ask.
 *
 *   GET /livez    200: no thread is stuck, so a restart would not help; else 503 and why
 *   GET /readyz   200: the node is ready; else 503 and why
 *   GET /health   the same as JSON, with region and role
 *
 * With the query "current", the last two also fail while the region is not current
 * (api/serving/verdict.h). HEAD and OPTIONS get the same status without a body. */
#ifndef API_SERVING_HEALTH_H
#define API_SERVING_HEALTH_H

#include "api/request.h"
#include "api/serving/verdict.h"

#include <stdbool.h>

/* GET, HEAD or OPTIONS of this path, whatever query follows it. */
bool health_path_is(const struct http_request *request, const char *path);
/* Answers the exchange if it asks one of these; false: it does not. Worker's thread. */
MUSTCHECK bool health_handle(struct exchange *exchange, const struct service *service,
                             bool is_detailed);
/* The body of /health alone; appended. */
void health_write(struct buf *out, bool is_ready, const char *region, const char *role);

#endif
