/* The action redoubt:BrowseSecrets, which lets a caller list some secrets
 * (docs/reference/browse.md).
 *
 * A policy that was written before the action existed must not come to grant it. So only a policy
 * of the caller's identity grants it, and only by writing out its name (policy_explicit.h).
 * Wildcards still count in a Deny, in a permissions boundary and in a session policy. Pure, any
 * thread. */
#ifndef MODEL_POLICY_BROWSE_H
#define MODEL_POLICY_BROWSE_H

#include "model/policy_request.h"

#define POLICY_BROWSE_ACTION "redoubt:BrowseSecrets"

bool policy_is_browse_action(const char *action);

/* Finds the literal prefix that the names of all secrets matching the ARN `pattern` share. Points
 * *ret into `pattern`, and returns the prefix's length, which may be 0. */
size_t policy_pattern_name_prefix(const char *pattern, const char **ret);

#endif
