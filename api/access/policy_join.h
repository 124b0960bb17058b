/* Merges two policies that apply to the same resource. Any thread. */
#ifndef API_ACCESS_POLICY_JOIN_H
#define API_ACCESS_POLICY_JOIN_H

#include "base/arena.h"

/* Returns `policy` with the statements of `more` appended, in the arena. Returns NULL without
 * memory, never a partial policy. An unparsable `policy` is returned unchanged and denies
 * everything. */
const char *policy_join(struct arena *arena, const char *policy, const char *more);

#endif
