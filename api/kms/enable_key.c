/* EnableKey: makes a disabled key usable again. */
#include "api/kms/op_kms.h"

OP_IN(KMS_KEY_ITSELF)
OP_WRITES(in)

const struct op op_kms_enable_key = {
    WRITES(kms, "EnableKey", in),
    .summary = "Enable a key",
    .resource = RESOURCE_KEY,
    .errors =
        ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_INVALID_STATE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    return kms_put_state(context, in, REDOUBT__KEY_STATE__KEY_ENABLED, ret);
}
