/* Adds the secrets of failover groups to a replication report. They have no links to the members,
 * so the rows are derived from the change log and from the members' reports. */
#ifndef API_STATUS_REPLICATION_GROUPS_H
#define API_STATUS_REPLICATION_GROUPS_H

#include "api/status/replication_read.h"

/* Covers the groups whose primary is this region, and the regions that `report` already has. The
 * scan is bounded. */
MUSTCHECK enum errc replication_groups_fill(const struct view *view, int64_t now_ms,
                                            const struct replication_query *query,
                                            struct replication_report *report);

#endif
