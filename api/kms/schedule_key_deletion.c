/* ScheduleKeyDeletion: the key cannot be used any more, and is destroyed at the end of the waiting
 * period, with everything that only it opens. Until then CancelKeyDeletion takes it back. The
 * waiting period of a multi-Region primary key begins when its last replica key is gone. */
#include "api/kms/op_kms_regions.h"

enum { WINDOW_MIN = 7, WINDOW_MAX = 30 };

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    X(INT, days, "PendingWindowInDays", F_NONE, 1, 365, NULL)

#define OUT(X)                                                                                     \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, TIME, deletion, "DeletionDate")                                                    \
    OP_PLAIN(X, STR, state, "KeyState")                                                            \
    OP_PLAIN(X, INT, days, "PendingWindowInDays")

OP_IN(IN)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_kms_schedule_key_deletion = {
    WRITES(kms, "ScheduleKeyDeletion", in),
    .summary = "Destroy a key at the end of a waiting period",
    .resource = RESOURCE_KEY,
    .out = &out_shape,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_STATE),
    .reply = reply,
};

static int64_t window(const struct in *in) {
    return in->days.present ? in->days.value : WINDOW_MAX;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;
    enum errc code;

    if (window(in) < WINDOW_MIN || window(in) > WINDOW_MAX) {
        return err_set(context->err, ERR_VALIDATION,
                       "PendingWindowInDays must be between %d and %d (inclusive).", WINDOW_MIN,
                       WINDOW_MAX);
    }
    code = kms_find_changeable(context, in, &key);
    code = code == OK ? kms_make_changeable(context, &key) : code;
    if (code != OK) {
        return code;
    }
    const struct kms_site site = kms_site_of(context);

    /* CancelKeyDeletion and EnableKey must not enable a key that its primary does not list. */
    if (kms_awaits_primary(&site, key)) {
        return kms_refuse(context, ERR_KMS_INVALID_STATE, key, "is creating.");
    }
    key->state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    key->has_deletion_ms = true;
    key->deletion_ms = context->now_ms + window(in) * OP_DAY_MS;
    if (key->multi_region != NULL) {
        key->has_pending_window_days = true;
        key->pending_window_days = window(in);
        kms_regions_settle(&site, key);
    }
    return kms_put(context, key, false, ret);
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out_any) {
    struct out *out = out_any;

    out->key_id = kms_named_arn(context, in, result->key->id);
    out->deletion = op_time(result->key->has_deletion_ms, result->key->deletion_ms);
    out->state = result->key->has_deletion_ms ? "PendingDeletion" : "PendingReplicaDeletion";
    out->days = (struct opt_int){.present = true, .value = window(in)};
    return op_done(context);
}
