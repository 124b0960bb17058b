/* CreateAlias: another name for a key, which secrets and requests can use in its place. */
#include "api/kms/op_kms.h"
#include "model/partition.h"

#include <stdlib.h>

#define IN(X)                                                                                      \
    KMS_ALIAS(X, F_NONE)                                                                           \
    KMS_ALIAS_TARGET(X)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_create_alias = {
    WRITES(kms, "CreateAlias", in),
    .summary = "Create an alias for a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_ALREADY_EXISTS, ERR_KMS_NOT_FOUND, ERR_KMS_LIMIT_EXCEEDED,
                   ERR_KMS_INVALID_STATE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    char *present = NULL;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code != OK) {
        return code;
    }
    code = view_alias(context->view, context->account, in->alias, &present);
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (present != NULL) {
        free(present);
        return err_set(context->err, ERR_KMS_ALREADY_EXISTS,
                       "An alias with the name arn:%s:kms:%s:%s:%s already exists",
                       partition_of_region(context->region), context->region, context->account,
                       in->alias);
    }
    return kms_put_alias(context, in, in->alias, true, ret);
}
