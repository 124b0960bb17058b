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

static enum errc check_owners(struct op_context *context, const struct in *in,
                              const Redoubt__Key *former) {
    Redoubt__Key *key = NULL;
    bool was_owned = false, is_owned = false;
    enum errc code = kms_find_key(context, in, &key);

    code = code == OK ? kms_is_owned(context, former, &was_owned) : code;
    code = code == OK ? kms_is_owned(context, key, &is_owned) : code;
    return code != OK || was_owned == is_owned
               ? code
               : err_set(context->err, ERR_VALIDATION,
                         "The alias %s cannot move between a regional key and a key of a failover "
                         "group. Delete the alias, and create it again for the new key.",
                         in->alias);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *former = NULL;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code == OK) { /* the key that loses it, too */
        code = kms_authorize(context, in, "kms:UpdateAlias", in->alias);
    }
    if (code == OK) {
        code = kms_find_named(context, in->alias, F_NONE, &former);
    }
    code = code == OK ? check_owners(context, in, former) : code;
    return code == OK ? kms_put_alias(context, in, in->alias, false, ret) : code;
}
