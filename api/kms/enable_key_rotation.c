/* EnableKeyRotation: the key gets new material each so many days, counted from now. What the former
 * material sealed opens as before. */
#include "api/kms/op_kms_regions.h"
#include "storage/kms.h"

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    X(INT, days, "RotationPeriodInDays", F_NONE, 90, 2560, NULL)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_enable_key_rotation = {
    WRITES(kms, "EnableKeyRotation", in),
    .summary = "Turn on automatic rotation of a key",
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
    /* The same again changes nothing: a client that repeats itself must not put off the rotation.
     */
    if (!key->has_next_rotation_ms || (in->days.present && in->days.value != key->rotation_days)) {
        if (in->days.present || !key->has_rotation_days) {
            key->has_rotation_days = true;
            key->rotation_days = in->days.present ? in->days.value : KMS_ROTATION_DAYS;
        }
        key->has_next_rotation_ms = true;
        key->next_rotation_ms = context->now_ms + key->rotation_days * OP_DAY_MS;
    }
    return kms_put_rotation(context, key, ret);
}
