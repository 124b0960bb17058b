/* Merges two policies that apply to the same resource. Any thread. */
#ifndef API_ACCESS_POLICY_JOIN_H
#define API_ACCESS_POLICY_JOIN_H

#include "base/arena.h"

/* Returns `policy` with the statements of `more` appended, in the arena, or NULL if memory runs
 * out. An unparsable `policy` is returned unchanged, so that it still denies everything. */
const char *policy_join(struct arena *arena, const char *policy, const char *more);

#endif
