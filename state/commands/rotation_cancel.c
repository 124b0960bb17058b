/* ROTATION_CANCEL: rotation is off; its configuration, and a version that it left under AWSPENDING,
 * stay. docs/reference/aws.md 3.14.1. */
#include "state/commands/apply.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

void rotation_cancel_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__RotationCancel *cancel, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const Redoubt__Version *unfinished;

    if (!ref_is_valid(cancel->ref) || !time_is_valid(cancel->has_now_ms, cancel->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_writable(txn, cancel->ref, result);
    if (secret == NULL) {
        return;
    }
    if (secret->rotation == NULL) {
        refuse(result, ERR_INVALID_REQUEST,
               "You tried to enable rotation on a secret that doesn't already have a Lambda "
               "function ARN configured and you didn't include such an ARN as a parameter in this "
               "call.");
        return;
    }
    unfinished = rotation_unfinished(secret);
    if (unfinished != NULL) {
        text_set(&result->version_id, unfinished->id);
    }
    if (secret->rotation->enabled) {
        secret->rotation->enabled = false;
        rotation_work_end(txn, cancel->ref->account, secret,
                          REDOUBT__ROTATION_OUTCOME__ROTATION_CANCELLED, "rotation was turned off",
                          cancel->now_ms, result);
        secret_put_changed(txn, context, cancel->ref->account, secret, cancel->now_ms);
    }
    result_set_secret(result, secret);
}
