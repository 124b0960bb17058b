/* Applies KMS grants to an access decision (docs/keys.md).
 *
 * A grant that allows the request is added to the key's policy as an Allow statement, for this
 * decision only. An explicit Deny therefore still wins, and a caller from another account also
 * needs permission in its own account. Worker threads. */
#ifndef API_ACCESS_KEY_GRANTS_H
#define API_ACCESS_KEY_GRANTS_H

#include "api/access/authorize.h"
#include "api/operations/op.h"

/* Adds an Allow statement to target->policy if a grant of `key` allows the request. there->account
 * must be the key's owner. `encryption` is the request's encryption context, or NULL. */
MUSTCHECK enum errc key_grants_add(struct op_context *there, const Redoubt__Key *key,
                                   const struct access_question *question,
                                   const struct text_map *encryption, struct op_target *target);
/* Works like key_grants_add, for the copy of another region's key. */
MUSTCHECK enum errc key_grants_add_copied(struct op_context *there, const Redoubt__KeyCopy *copy,
                                          const struct access_question *question,
                                          const struct text_map *encryption,
                                          struct op_target *target);

/* Returns whether a grant's principal is the caller, the caller's role or account, or the user who
 * created the caller's session. `id` is the principal's unique id in the grant, or NULL. */
bool key_grant_means(const char *principal, const char *id, const struct caller *caller);
/* Returns a policy that allows `action` to `principal`, or NULL if memory runs out. The policy
 * lives in the arena. `principal` is not escaped, because principal names never need JSON
 * escaping. */
const char *key_grant_policy(struct arena *arena, const char *principal, const char *action);

#endif
