/* GetKeyRotationStatus: whether the key is rotated by itself, and when next. The service's own are
 * rotated each year. */
#include "api/kms/op_kms.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"

#define IN(X)                                                                                      \
    X(STR, key_id, "KeyId", F_REQ | F_KEY | F_NO_ALIAS | F_ACROSS, 1, LIMIT_KMS_KEY_ID, NULL)

#define OUT(X)                                                                                     \
    OP_PLAIN(X, BOOL, enabled, "KeyRotationEnabled")                                               \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, INT, days, "RotationPeriodInDays")                                                 \
    OP_PLAIN(X, TIME, next, "NextRotationDate")                                                    \
    OP_PLAIN(X, TIME, started, "OnDemandRotationStartDate")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_get_key_rotation_status = {
    READS(kms, "GetKeyRotationStatus", in, out),
    .summary = "Whether and when a key is rotated",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Key *key = NULL;
    int64_t next_ms = 0;
    enum errc code = kms_find_key(context, in, &key);

    if (code != OK) {
        return code;
    }
    out->key_id = kms_named_arn(context, in, key->id);
    out->enabled = (struct opt_bool){.present = true, .value = kms_next_rotation(key, &next_ms)};
    if (out->enabled.value) {
        out->days = (struct opt_int){
            .present = true, .value = key->is_customers ? key->rotation_days : KMS_ROTATION_DAYS};
        out->next = op_time(true, next_ms);
    }
    const Redoubt__KeyVersion *pending = kms_pending_version(key);

    /* An automatic rotation that still waits for a region is shown as overdue. */
    if (pending != NULL) {
        *(pending->on_demand ? &out->started : &out->next) =
            op_time(pending->on_demand || out->enabled.value, pending->started_ms);
    }
    return op_done(context);
}
