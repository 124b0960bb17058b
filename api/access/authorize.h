/* May this caller do that? The one place where every request of every service is decided, by all
 * policies that have a say (model/access.h), in the view that the operation works on.
 *
 * A refusal is ERR_ACCESS_DENIED with the service's sentence (docs/reference/aws.md 1.7) in
 * context->err, and comes before anything is said of whether the thing exists. A caller
 * from another account gets the same refusal for a thing that exists and for one that does not.
 * Worker threads. */
#ifndef API_ACCESS_AUTHORIZE_H
#define API_ACCESS_AUTHORIZE_H

#include "api/operations/op.h"
#include "base/errc.h"
#include "model/policy_request.h"

/* What KMS says to a caller, about an action, of keys in other accounts, whether they exist or not.
 */
#define KMS_NOT_ALLOWED_THERE                                                                      \
    "User: %s is not authorized to perform: %s on this resource because the resource does not "    \
    "exist in this Region, no resource-based policies allow access, or a resource-based policy "   \
    "explicitly denies access"

/* Borrowed. */
struct access_question {
    const char *action; /* "secretsmanager:GetSecretValue" */
    struct op_target target;
    const struct shape *shape; /* of `in`; NULL: no condition key comes from the request */
    const void *in;
    const struct policy_key *more; /* condition keys that only the asker knows */
    size_t n_more;
    const struct op *op; /* the administrative operation that has this action; NULL: none has */
};

/* The caller as policies name them. False: none can. */
MUSTCHECK bool authorize_principal(const struct caller *caller, struct policy_principal *ret);

MUSTCHECK enum errc authorize(struct op_context *context, const struct access_question *question);

/* Like authorize(), but only an explicit Deny refuses. */
MUSTCHECK enum errc authorize_unless_denied(struct op_context *context,
                                            const struct access_question *question);

/* All that the operation needs, for the thing that the request is about. From then on
 * context->account is the account of that thing, and context->secret the secret that it is. */
MUSTCHECK enum errc authorize_operation(struct op_context *context, const struct op *op,
                                        const void *in);
/* The same for one action on the secret that `secret_id` names; NULL: on none. */
MUSTCHECK enum errc authorize_secret(struct op_context *context, const char *action,
                                     const char *secret_id);

/* The answer without a sentence: what would be if... */
MUSTCHECK enum errc authorize_would_allow(struct op_context *context,
                                          const struct access_question *question, bool *ret);

#endif
