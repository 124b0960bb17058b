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

/* Checks whether a principal's user or role exists, in any account. The client must not learn the
 * result for another account. *ret_id receives the unique id. Accounts and federated users are
 * always reported as existing, with a NULL id. */
MUSTCHECK enum errc principals_find(struct op_context *context,
                                    const struct policy_principal *principal, bool *ret_is_there,
                                    const char **ret_id);

#endif
