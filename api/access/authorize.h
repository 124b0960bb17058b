/* Authorizes the requests of all services. Every applicable policy is evaluated (model/access.h),
 * in the view that the operation works on.
 *
 * A refusal is ERR_ACCESS_DENIED, with AWS's message (docs/reference/aws.md 1.7) in context->err.
 * It takes precedence over a "not found" error, so a caller from another account cannot learn
 * whether a resource exists. Worker threads. */
#ifndef API_ACCESS_AUTHORIZE_H
#define API_ACCESS_AUTHORIZE_H

#include "api/operations/op.h"
#include "base/errc.h"
#include "model/policy_request.h"

/* The message with which KMS denies access to a key in another account, whether or not the key
 * exists. The format arguments are the caller's ARN and the action. */
#define KMS_NOT_ALLOWED_THERE                                                                      \
    "User: %s is not authorized to perform: %s on this resource because the resource does not "    \
    "exist in this Region, no resource-based policies allow access, or a resource-based policy "   \
    "explicitly denies access"

/* Says how much of a request is known. With an open part, a question is answered with yes if some
 * completion of the request might be allowed (api/access/policy_relax.h). */
enum access_scope {
    ACCESS_EXACT,          /* a real request */
    ACCESS_ANY_PARAMETERS, /* the members that `in` lacks are open */
    ACCESS_ANY_RESOURCE,   /* the resource is open too */
};

/* All pointers are borrowed. */
struct access_question {
    const char *action; /* "secretsmanager:GetSecretValue" */
    struct op_target target;
    const struct shape *shape; /* describes `in`; NULL: the request supplies no condition keys */
    const void *in;
    const struct policy_key *more; /* additional condition keys */
    size_t n_more;
    const struct op *op;     /* the administrative operation that has this action, or NULL */
    enum access_scope scope; /* only authorize_would_allow() accepts an open scope */
};

/* Converts the caller to a policy principal. Returns false if no policy can name the caller. */
MUSTCHECK bool authorize_principal(const struct caller *caller, struct policy_principal *ret);

MUSTCHECK enum errc authorize(struct op_context *context, const struct access_question *question);

/* Like authorize(), but only an explicit Deny refuses. */
MUSTCHECK enum errc authorize_unless_denied(struct op_context *context,
                                            const struct access_question *question);

/* Refuses a change of Roles Anywhere with credentials that cannot use IAM. */
MUSTCHECK enum errc authorize_credentials(struct op_context *context, const struct op *op);

/* Authorizes every action that the operation needs. On success, context->account is the account
 * that owns the resource, and context->secret is the secret, if the resource is one. */
MUSTCHECK enum errc authorize_operation(struct op_context *context, const struct op *op,
                                        const void *in);
/* Refuses a prepared write for another member of a failover group if a Deny would have refused it
 * had it been signed for this region. The secret keeps its signed ARN, so a Deny with NotResource
 * need not list the ARN in every member. With fixed regions, this holds only for a write that
 * names a regional key. `secret_name` is NULL for a request of KMS. */
MUSTCHECK enum errc authorize_as_primary(struct op_context *context, const struct op *op,
                                         const void *in, const char *secret_name);
/* Works like authorize_operation(), for one action on one secret. Policies see `selector` as the id
 * of one of the secret's versions, or else as a staging label. Both texts may be NULL. */
MUSTCHECK enum errc authorize_secret(struct op_context *context, const char *action,
                                     const char *secret_id, const char *selector);

/* Sets *ret to whether the request would be allowed. A refusal is not an error. */
MUSTCHECK enum errc authorize_would_allow(struct op_context *context,
                                          const struct access_question *question, bool *ret);

#endif
