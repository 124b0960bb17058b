/* Makes the AWSCURRENT value of a conflict the current value of its secret, at the group's primary.
 */
#ifndef API_ADMIN_GROUPS_GROUP_RESTORE_H
#define API_ADMIN_GROUPS_GROUP_RESTORE_H

#include "api/admin/groups/group_survey.h"

/* Decrypts the value in this region, which keeps `conflict`, and stores it at the primary as a new
 * version. If the primary has no such secret, the secret is created with the conflict's metadata.
 * `conflict` and `caller` must live as long as the request. The function uses task->work. */
MUSTCHECK enum errc group_restore(struct task *task, const Redoubt__Overwritten *conflict,
                                  const char *caller, task_fn *then);

#endif
