/* DisableKeyRotation: turns off automatic rotation. Rotation on demand still works. */
#include "api/kms/op_kms_regions.h"

OP_IN(KMS_KEY_ITSELF)
OP_WRITES(in)

const struct op op_kms_disable_key_rotation = {
    WRITES(kms, "DisableKeyRotation", in),
    .summary = "Turn off automatic rotation of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_STATE,
                   ERR_KMS_UNSUPPORTED),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_rotatable(context, in, &key);

    if (code != OK) {
        return code;
    }
    key->has_next_rotation_ms = false;
    return kms_put_rotation(context, key, ret);
}
