/* Checks whether the principals that a policy names exist. Worker threads. */
#ifndef API_ACCESS_PRINCIPALS_H
#define API_ACCESS_PRINCIPALS_H

#include "api/operations/op.h"
#include "model/policy.h"

/* Finds the first user or role that the policy names and that does not exist. A session counts as
 * its role. *ret borrows the name from the policy, or is NULL. Only the caller's account is
 * searched, because the caller must not learn which identities other accounts have. Accounts,
 * federated users, services and identity providers are not looked up. */
MUSTCHECK enum errc principals_find_unknown(struct op_context *context, const struct policy *policy,
                                            const char **ret);

/* Looks up a principal's user or role in any account. The result for another account must not reach
 * the client. *ret_id is the unique id. It is NULL for accounts and federated users, which always
 * count as existing. */
MUSTCHECK enum errc principals_find(struct op_context *context,
                                    const struct policy_principal *principal, bool *ret_is_there,
                                    const char **ret_id);

#endif
