/* The rules for rotating a secret of a failover group (replication/GROUPS.md): which region
 * rotates, when a new password may be set, and which function is called. Any thread may call these
 * functions. */
#ifndef ROTATION_GROUP_RULES_H
#define ROTATION_GROUP_RULES_H

#include "model/function_arn.h"
#include "storage/group_role.h"

#include <stdbool.h>
#include <stdint.h>

/* Returns true if this region may run the next step of an attempt. */
bool group_lets_step(const struct group_lookup *lookup);
/* Returns true if this region may begin an attempt. A switchover waits for the running attempts, so
 * no further attempt begins once it has been ordered. */
bool group_lets_begin(const struct group_lookup *lookup);

enum second_region {
    SECOND_REGION_HAS_IT,  /* or the group has no other member */
    SECOND_REGION_AWAITED, /* a member may confirm the version soon */
    SECOND_REGION_SILENT,  /* no other member has answered for LIMIT_GROUP_SILENCE_MS */
};

/* Finds out whether a member other than the primary `self` answers and has the version
 * `version_id`. */
enum second_region group_second_region(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                       const char *self, const Redoubt__Secret *secret,
                                       const char *version_id, int64_t now_ms);

/* Returns the function that `region` calls for a secret whose RotationLambdaARN is `function`. The
 * group's mappings come first. Otherwise the function of another member stands for the function
 * with the same name in `region`. The result is `function` or `room`. */
const char *group_function_in(const Redoubt__GroupConfig *config, const char *function,
                              const char *region, char room[FUNCTION_ARN_ROOM]);
/* Replaces *function with the result of group_function_in if the secret belongs to a group. */
MUSTCHECK enum errc group_function_map(const struct view *view, const char *account,
                                       const char *name, const char **function,
                                       char room[FUNCTION_ARN_ROOM]);

#endif
