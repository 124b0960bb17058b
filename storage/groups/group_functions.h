/* Finds the rotation function that a member of a failover group calls. Any thread may call these
 * functions. */
#ifndef STORAGE_GROUPS_GROUP_FUNCTIONS_H
#define STORAGE_GROUPS_GROUP_FUNCTIONS_H

#include "model/function_arn.h"
#include "storage/groups/group_role.h"

/* Returns the function that `region` calls for a secret whose RotationLambdaARN is `function`. The
 * group's mappings come first. Otherwise the function of a present or former member stands for
 * the function with the same name in `region`. The result is `function` or `room`. */
const char *group_function_in(const Redoubt__GroupConfig *config, const char *function,
                              const char *region, char room[FUNCTION_ARN_ROOM]);
/* Replaces *function with the result of group_function_in if the secret belongs to a group. */
MUSTCHECK enum errc group_function_map(const struct view *view, const char *account,
                                       const char *name, const char **function,
                                       char room[FUNCTION_ARN_ROOM]);

#endif
