/* Rows of the administrator's listener (api/listeners/admin_listener.h): how replication stands, as
 * the leader sees it. */
#ifndef API_ADMIN_REPLICATION_ENDPOINT_H
#define API_ADMIN_REPLICATION_ENDPOINT_H

#include "api/admin/admin_request.h"
#include "api/status/replication_report.h"

/* Every other region: what waits for it, and what keeps it. */
void replication_regions_run(struct admin_request *admin);
/* The same, and links: all of one secret ({"secret", "account"}), or of all secrets those that are
 * not InSync, the worst first, as many as fit. {"region"} narrows both down. */
void replication_links_run(struct admin_request *admin);

#endif
