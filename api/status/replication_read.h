/* Reads the state of replication on the leader (api/status/replication_report.h). Any thread may
 * call these functions. */
#ifndef API_STATUS_REPLICATION_READ_H
#define API_STATUS_REPLICATION_READ_H

#include "api/request.h"
#include "api/status/replication_report.h"

struct replication_query {
    const char *region;  /* "" selects all regions */
    bool wants_unsynced; /* list the links that are not InSync, the worst first */
    bool skips_groups;   /* leave the secrets of failover groups out of the counts */
    const char *account;
    const Redoubt__Secret *secret; /* list all links of this secret; may be NULL */
};

/* Fills the empty region and link lists of *ret with the peers and the links matching `query`. */
MUSTCHECK enum errc replication_read(const struct service *service, const struct view *view,
                                     const struct replication_query *query,
                                     struct replication_report *ret);

#endif
