/* Passes the requests of a restore or a repair on to the primary of a failover group, so that the
 * backups of any member can serve. The request's `group` names the group, and is empty for the
 * secrets and keys that only this region has. */
#ifndef API_ADMIN_RESTORE_ROUTE_H
#define API_ADMIN_RESTORE_ROUTE_H

#include "api/admin/groups/group_survey.h"

#define IN_ROUTE(X) IN_GROUP(X, F_NONE) IN_CALLER(X)

/* Call this from the operation's `check`. The audit record of a peer's request names that region
 * and the user of its socket. */
task_fn restore_admit;
/* Returns the result of `run` if this region is responsible, and otherwise the primary's answer. */
MUSTCHECK enum errc restore_route(struct task *task, task_fn *run);

#endif
