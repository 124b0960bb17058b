/* PutKeyPolicy: another policy in the place of the key's. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    KMS_POLICY_NAME(X)                                                                             \
    KMS_POLICY(X, F_REQ)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_put_key_policy = {
    WRITES(kms, "PutKeyPolicy", in),
    .summary = "Replace the policy of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_MALFORMED_POLICY,
                   ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_INVALID_STATE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;
    Redoubt__Key changed;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_check_policy_name(context, in->policy_name);
    }
    if (code == OK) {
        code = kms_check_changeable(context, key);
    }
    if (code == OK) {
        code = kms_check_policy(context, key, in->policy, in->bypass.value);
    }
    if (code != OK) {
        return code;
    }
    changed = *key;
    changed.policy = op_lend(in->policy);
    return kms_put(context, &changed, false, ret);
}
