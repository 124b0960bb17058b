/* UpdateAlias: an alias names another key. Secrets that use it get the new key with their next
 * value. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    KMS_ALIAS(X, F_NONE)                                                                           \
    KMS_ALIAS_TARGET(X)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_update_alias = {
    WRITES(kms, "UpdateAlias", in),
    .summary = "Point an alias to another key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_INVALID_STATE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *former = NULL;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code == OK) { /* the key that loses it, too */
        code = kms_authorize(context, in, "kms:UpdateAlias", in->alias);
    }
    if (code == OK) {
        code = kms_find_named(context, in->alias, F_NONE, &former);
    }
    return code == OK ? kms_put_alias(context, in, in->alias, false, ret) : code;
}
