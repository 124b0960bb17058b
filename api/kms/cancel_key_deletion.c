/* CancelKeyDeletion: cancels the scheduled deletion of a key and leaves the key disabled. */
#include "api/kms/op_kms.h"
#include "storage/kms.h"

#define OUT(X) OP_PLAIN(X, STR, key_id, "KeyId")

OP_IN(KMS_KEY_ITSELF)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_kms_cancel_key_deletion = {
    WRITES(kms, "CancelKeyDeletion", in),
    .summary = "Cancel the scheduled deletion of a key",
    .resource = RESOURCE_KEY,
    .out = &out_shape,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_STATE),
    .reply = reply,
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_check_customers(context, key);
    }
    if (code != OK) {
        return code;
    }
    if (!kms_is_scheduled(key)) {
        return kms_refuse(context, ERR_KMS_INVALID_STATE, key, "is not pending deletion.");
    }
    /* At the end of the waiting period, the key's grants may already be deleted. */
    if (key->has_deletion_ms && key->deletion_ms <= context->now_ms) {
        return kms_refuse(context, ERR_KMS_INVALID_STATE, key, "is being deleted.");
    }
    key->state = REDOUBT__KEY_STATE__KEY_DISABLED;
    key->has_deletion_ms = key->has_pending_window_days = false;
    return kms_put(context, key, false, ret);
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out_any) {
    struct out *out = out_any;

    out->key_id = kms_named_arn(context, in, result->key->id);
    return out->key_id != NULL ? OK : op_no_memory(context);
}
