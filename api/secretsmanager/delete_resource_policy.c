/* DeleteResourcePolicy: detaches a secret's resource policy. Succeeds if the secret has none. */
#include "api/secretsmanager/op_policy.h"

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    OP_POLICY_NAME(X)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_POLICY_NAME_OUT(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)

const struct op op_secretsmanager_delete_resource_policy = {
    WRITES(secretsmanager, "DeleteResourcePolicy", in),
    .summary = "Detach a secret's resource policy",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INTERNAL_SERVICE, ERR_INVALID_REQUEST,
                   ERR_INVALID_PARAMETER),
    .reply = op_changed_reply,
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    enum errc rc = op_find_secret(context, in->secret_id, &secret);

    if (rc == OK) {
        rc = op_policy_check_name(context, in->policy_name, ERR_INVALID_PARAMETER);
    }
    return rc == OK ? op_policy_set(context, secret, NULL, ret) : rc;
}
