/* The state of the whole deployment (api/status/overview.h), from any node.
 *
 *   GET /v1/overview          asks all other regions and the own leader at once
 *   GET /v1/overview/region   asked by those: the leader asks all nodes of its region at once
 *   GET /v1/overview/node     asked by the leader: the node's own disk, certificates and release
 *
 * A region or node that does not answer in time is reported with what others know of it. Worker's
 * thread. */
#ifndef API_ADMIN_OVERVIEW_ENDPOINT_H
#define API_ADMIN_OVERVIEW_ENDPOINT_H

#include "api/admin/admin_request.h"
#include "api/status/overview.h"

#define OVERVIEW_PATH        "/v1/overview"
#define OVERVIEW_REGION_PATH "/v1/overview/region"
#define OVERVIEW_NODE_PATH   "/v1/overview/node"
#define OVERVIEW_HERE        "here" /* how: of the own region alone */

admin_fn overview_read, overview_region_read, overview_node_read;

/* The peer listener: another region asks. */
void overview_region_handle(struct exchange *exchange, const struct service *service);

#endif
