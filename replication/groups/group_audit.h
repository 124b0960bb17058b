/* Reports a takeover of a failover group to the audit trail, the log and the metrics. */
#ifndef REPLICATION_GROUPS_GROUP_AUDIT_H
#define REPLICATION_GROUPS_GROUP_AUDIT_H

#include "replication/region_event.h"
#include "storage/group.pb-c.h"

/* Runs on the peer client's thread. */
void group_audit_takeover(const struct region_auditor *auditor, const Redoubt__Group *group,
                          const Redoubt__GroupTakeover *takeover);

#endif
