/* GetResourcePolicy: returns a secret's resource policy exactly as it was submitted. It also works
 * on a replica (C-22 of docs/reference/aws.md). */
#include "api/secretsmanager/cross_account.h"
#include "api/secretsmanager/op_policy.h"

#include <string.h>

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    OP_POLICY_NAME(X)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_POLICY_NAME_OUT(X)                                                                          \
    OP_PLAIN(X, STR, policy, "ResourcePolicy")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_get_resource_policy = {
    READS(secretsmanager, "GetResourcePolicy", in, out),
    .summary = "A secret's resource policy",
    .resource = RESOURCE_SECRET,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INTERNAL_SERVICE, ERR_INVALID_REQUEST,
                   ERR_INVALID_PARAMETER),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const Redoubt__Secret *secret = NULL;
    enum errc rc = op_find_secret(context, in->secret_id, &secret);

    if (rc != OK) {
        return rc;
    }
    if (secret->has_deletion_ms) {
        return err_set(context->err, ERR_INVALID_REQUEST, OP_SENTENCE_MARKED);
    }
    out->policy_name = in->policy_name != NULL ? in->policy_name : OP_POLICY_DEFAULT;
    out->policy = secret->policy; /* the record lives as long as the request */
    if (strcmp(out->policy_name, COPY_POLICY) == 0 && secret->account_origin != NULL) {
        out->policy = copy_policy(context, secret);
    } else {
        rc = op_policy_check_name(context, in->policy_name, ERR_RESOURCE_NOT_FOUND);
    }
    if (rc != OK) {
        return rc;
    }
    out->arn = op_arn(context, secret->name, secret->suffix);
    out->name = arena_strdup(context->arena, secret->name);
    return op_done(context);
}
