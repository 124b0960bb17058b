/* Tells which secrets and KMS keys exist only in this region, so that its loss would destroy them.
 * `groups` may be NULL. Any thread may call these functions. */
#ifndef API_STATUS_AT_RISK_H
#define API_STATUS_AT_RISK_H

#include "storage/groups/groups.h"

enum secret_protection {
    SECRET_AT_RISK,    /* it has no replica, or none of its replicas has received it */
    SECRET_REPLICATED, /* a replica would survive, but would need a promotion */
    SECRET_GROUPED,
    /* It is a replica, is a copy of another account's secret, or is scheduled for deletion. */
    SECRET_DISPENSABLE,
};

enum secret_protection secret_protection(const Redoubt__Groups *groups, const char *account,
                                         const Redoubt__Secret *secret,
                                         const struct view_links *links);

/* The service's own key and a key that is pending deletion are never at risk. Nor is a
 * multi-Region key with a replica, unless a failover group ought to answer for its ARN. */
bool key_is_at_risk(const Redoubt__Groups *groups, const char *account, const Redoubt__Key *key);

#endif
