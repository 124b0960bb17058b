/* Changes the mappings of KMS keys and rotation functions in a failover group's configuration. The
 * configuration's arrays must have room for LIMIT_GROUP_MAPPINGS. New memory comes from the task's
 * arena. */
#ifndef API_ADMIN_GROUPS_GROUP_MAPPINGS_H
#define API_ADMIN_GROUPS_GROUP_MAPPINGS_H

#include "api/admin/admin.h"
#include "storage/groups/groups.h"

/* Each text has mappings of the form "REGION=NAME,REGION=NAME", separated by spaces. A mapping
 * replaces those with which it shares a pair. A single pair only removes. */
MUSTCHECK enum errc group_mappings_merge(struct task *task, Redoubt__GroupConfig *config,
                                         const char *keys, const char *functions);

/* Removes a region from the mappings of keys, and drops those that then have a single name. The
 * mappings of functions stay, because secrets may still name that region's functions. */
void group_mappings_forget(struct task *task, Redoubt__GroupConfig *config, const char *region);

#endif
