/* ROTATION_END: an attempt of a rotation is over: the rotation with it, or it is tried again later.
 */
#include "base/limits.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/rotation.h"

#include <string.h>

static bool end_is_valid(const Redoubt__RotationEnd *end) {
    return ref_is_valid(end->ref) && end->ref->suffix != NULL &&
           text_is_within(end->token, 1, LIMIT_TOKEN) &&
           text_is_at_most(end->failure, LIMIT_ROTATION_REASON) &&
           time_is_valid(end->has_now_ms, end->now_ms) &&
           (end->failure == NULL || time_is_valid(end->has_retry_ms, end->retry_ms));
}

/* Its steps went well: it is the current version now, or was only to be tested. */
static bool is_done(const Redoubt__Secret *secret, const Redoubt__RotationRun *run) {
    const Redoubt__Version *version = version_find(secret, run->token);

    return run->is_test || (version != NULL && version_carries(version, STAGE_CURRENT));
}

/* It is tried again: nothing that anybody else sees has changed. */
static void note_failure(struct txn *txn, const struct apply_context *context,
                         const Redoubt__RotationEnd *end, Redoubt__Secret *secret) {
    Redoubt__RotationWork *work = secret->rotation_work;

    work->run->has_failures = true;
    work->run->failures++;
    text_set(&work->run->reason, end->failure);
    work->has_due_ms = true;
    work->due_ms = end->retry_ms;
    secret_store(txn, context, end->ref->account, secret);
}

void rotation_end_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__RotationEnd *end, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const Redoubt__RotationRun *run;
    const char *account;
    bool is_test;

    if (!end_is_valid(end)) {
        refuse_malformed(result);
        return;
    }
    account = end->ref->account;
    secret = secret_find(txn, end->ref);
    run = secret != NULL ? rotation_run(secret) : NULL;
    if (run == NULL || strcmp(run->token, end->token) != 0 ||
        (end->failure == NULL && !is_done(secret, run))) {
        return;
    }
    result_set_secret(result, secret);
    text_set(&result->version_id, end->token);
    is_test = run->is_test;
    if (end->failure != NULL && !is_test) {
        rotation_note_steps_left(context, secret);
        note_failure(txn, context, end, secret);
        return;
    }
    rotation_work_end(txn, account, secret,
                      end->failure != NULL ? REDOUBT__ROTATION_OUTCOME__ROTATION_FAILED
                                           : REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED,
                      end->failure, end->now_ms, result);
    if (is_test) {
        secret_put_changed(txn, context, account, secret, end->now_ms); /* its version is gone */
    } else {
        secret_store(txn, context, account, secret);
    }
}
