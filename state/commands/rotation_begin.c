/* ROTATION_BEGIN: the service begins a rotation that is due. docs/reference/aws.md 3.14.5. */
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/rotation.h"

static bool begin_is_valid(const Redoubt__RotationBegin *begin) {
    return ref_is_valid(begin->ref) && begin->ref->suffix != NULL &&
           text_is_within(begin->token, 1, LIMIT_TOKEN) &&
           time_is_valid(begin->has_now_ms, begin->now_ms) &&
           time_is_valid(begin->has_retry_ms, begin->retry_ms);
}

/* No new revision: the service alone wants to know. */
static void postpone(struct txn *txn, const struct apply_context *context, const char *account,
                     Redoubt__Secret *secret, int64_t due_ms) {
    Redoubt__RotationWork *work = rotation_work_of(secret);

    work->has_due_ms = true;
    work->due_ms = due_ms;
    secret_store(txn, context, account, secret);
}

static void refused(struct txn *txn, const struct apply_context *context,
                    const Redoubt__RotationBegin *begin) {
    AUTO(secret_release) Redoubt__Secret *secret = secret_find(txn, begin->ref);

    postpone(txn, context, begin->ref->account, secret, begin->retry_ms);
}

static void begin_new(struct txn *txn, const struct apply_context *context,
                      const Redoubt__RotationBegin *begin, Redoubt__Secret *secret,
                      Redoubt__Result *result) {
    const struct rotation_version version = {.account = begin->ref->account,
                                             .token = begin->token,
                                             .quotas = begin->quotas,
                                             .now_ms = begin->now_ms};
    const Redoubt__Version *unfinished = rotation_unfinished(secret);
    const char *token = unfinished != NULL ? unfinished->id : begin->token;

    if (version_find(secret, token) == NULL &&
        !rotation_add_version(txn, &version, secret, result)) {
        refused(txn, context, begin);
        return;
    }
    rotation_work_begin(secret, token, false, begin->now_ms);
    secret_put_changed(txn, context, begin->ref->account, secret, begin->now_ms);
    result_set_secret(result, secret);
    text_set(&result->version_id, token);
}

void rotation_begin_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__RotationBegin *begin, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    int64_t due_ms = 0;

    if (!begin_is_valid(begin)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, begin->ref);
    if (secret == NULL || !rotation_due(secret, &due_ms) || due_ms > begin->now_ms) {
        return;
    }
    if (rotation_run(secret) != NULL) {
        result_set_secret(result, secret);
        text_set(&result->version_id, rotation_run(secret)->token);
        return;
    }
    due_ms = rotation_due_really(secret, begin->now_ms);
    if (due_ms > begin->now_ms) {
        postpone(txn, context, begin->ref->account, secret, due_ms);
        return;
    }
    begin_new(txn, context, begin, secret, result);
}
