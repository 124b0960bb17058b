/* Merges two policies that apply to the same resource. Any thread may call these functions. */
#ifndef API_ACCESS_POLICY_JOIN_H
#define API_ACCESS_POLICY_JOIN_H

#include "base/arena.h"

/* Returns `policy` with the statements of `more` appended, or NULL if memory runs out. The result
 * lives in the arena. If `policy` cannot be parsed, it is returned unchanged: an invalid policy
 * denies every request, and appending statements must not change that. */
const char *policy_join(struct arena *arena, const char *policy, const char *more);

#endif
