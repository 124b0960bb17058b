/* RotateKeyOnDemand: the key gets new material now. Its schedule, if it has one, stays. A
 * multi-Region key encrypts with the new material only when all related keys have it, and a
 * failover group's key when a majority has it. */
#include "api/kms/op_kms_regions.h"
#include "model/partition.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#define OUT(X) OP_PLAIN(X, STR, key_id, "KeyId")

OP_IN(KMS_KEY_ITSELF)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;
static op_event_fn event;

const struct op op_kms_rotate_key_on_demand = {
    WRITES(kms, "RotateKeyOnDemand", in),
    .summary = "Rotate a key now",
    .resource = RESOURCE_KEY,
    .out = &out_shape,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_STATE,
                   ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_UNSUPPORTED, ERR_KMS_CONFLICT),
    .reply = reply,
    .event = event,
};

static enum errc check_count(struct op_context *context, const Redoubt__Key *key) {
    size_t n = 0;

    for (size_t i = 0; i < key->n_rotations; i++) {
        n += key->rotations[i]->on_demand ? 1 : 0;
    }
    if (n < LIMIT_KEY_ROTATIONS_ON_DEMAND) {
        return OK;
    }
    return err_set(context->err, ERR_KMS_LIMIT_EXCEEDED,
                   "The on-demand rotations limit has been reached for the given keyId. No more "
                   "on-demand rotations can be performed for this key: arn:%s:kms:%s:%s:key/%s",
                   partition_of_region(kms_region(context)), kms_region(context), context->account,
                   key->id);
}

static enum errc rotate(struct op_context *context, Redoubt__Key *key) {
    const struct kms_site site = kms_site_of(context);

    if (kms_pending_version(key) != NULL) {
        return kms_refuse(
            context, ERR_KMS_CONFLICT, key,
            !key_is_exchanged(key)
                ? "is being rotated. Try again when the members of its failover group have stored "
                  "the new material."
                : "is being rotated. Try again when all regions of its replica keys have "
                  "stored the new material.");
    }
    context->skips_event = key->multi_region != NULL || key->group != NULL;
    return key_is_exchanged(key) ? kms_regions_begin_rotation(&site, key, context->caller->arn)
                                 : kms_rotate(context->keyring, context->world, context->account,
                                              key, context->now_ms, true, context->err);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_rotatable(context, in, &key);

    if (code == OK) {
        code = check_count(context, key);
    }
    if (code == OK) {
        code = rotate(context, key);
    }
    return code == OK ? kms_put(context, key, false, ret) : code;
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out_any) {
    struct out *out = out_any;

    out->key_id = kms_named_arn(context, in, result->key->id);
    return out->key_id != NULL ? OK : op_no_memory(context);
}

static const char *event(const void *in) {
    return "RotateKey";
}
