/* ROTATION_SET: the configuration of a secret's rotation, and the beginning of one: an empty
 * version under AWSPENDING, which the rotation function fills; or, not immediately, of a test with
 * a copy of the current value. docs/reference/aws.md 3.14.1, 3.14.4. */
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/groups.h"
#include "storage/rotation.h"
#include "storage/successors.h"

#include <string.h>

static bool is_immediate(const Redoubt__RotationSet *set) {
    return !set->has_immediately || set->immediately;
}

static bool test_is_valid(const Redoubt__RotationSet *set) {
    return set->test == NULL ||
           (new_value_is_valid(set->test) && strcmp(set->test->version_id, set->token) == 0 &&
            text_is_within(set->test_of, 1, LIMIT_TOKEN));
}

static bool set_is_valid(const Redoubt__RotationSet *set) {
    return ref_is_valid(set->ref) && text_is_within(set->token, 1, LIMIT_TOKEN) &&
           (set->function_arn == NULL ||
            text_is_within(set->function_arn, 1, LIMIT_FUNCTION_ARN)) &&
           (set->external_role_arn == NULL ||
            text_is_within(set->external_role_arn, 1, LIMIT_ROLE_ARN)) &&
           external_metadata_is_valid(set->external_metadata, set->n_external_metadata) &&
           (set->rules == NULL || rotation_rules_are_valid(set->rules)) && test_is_valid(set) &&
           time_is_valid(set->has_now_ms, set->now_ms);
}

static bool runner_is_missing(const Redoubt__RotationSet *set, const Redoubt__Secret *secret,
                              Redoubt__Result *result) {
    const Redoubt__Rotation *rotation = secret->rotation;

    if (secret->type != NULL) {
        if (set->external_role_arn == NULL &&
            (rotation == NULL || rotation->external_role_arn == NULL)) {
            refuse(result, ERR_INVALID_REQUEST,
                   "No rotation role ARN is associated with this secret.");
            return true;
        }
        return false;
    }
    if (set->function_arn == NULL && (rotation == NULL || rotation->function_arn == NULL)) {
        refuse(result, ERR_INVALID_REQUEST,
               "No Lambda rotation function ARN is associated with this secret.");
        return true;
    }
    return false;
}

/* This call, or the same one before, has begun what is unfinished. */
static bool has_begun(const Redoubt__RotationSet *set, const Redoubt__Secret *secret,
                      const Redoubt__Version *unfinished) {
    const Redoubt__RotationRun *run = rotation_run(secret);

    return is_immediate(set) == (run == NULL || !run->is_test) && secret->rotation != NULL &&
           secret->rotation->enabled && strcmp(unfinished->id, set->token) == 0;
}

/* A rotation has begun and is not complete. The repetition of the call that began it finds what it
 * asked for. True with the answer in `result`. */
static bool answer_unfinished(const Redoubt__RotationSet *set, const Redoubt__Secret *secret,
                              Redoubt__Result *result) {
    const Redoubt__Version *unfinished = rotation_unfinished(secret);

    if (unfinished == NULL) {
        return false;
    }
    if (has_begun(set, secret, unfinished)) {
        result_set_secret(result, secret);
        text_set(&result->version_id, is_immediate(set) ? set->token : NULL);
    } else {
        refuse(result, ERR_INVALID_REQUEST,
               "A previous rotation isn't complete. That rotation will be reattempted.");
    }
    return true;
}

/* The token is an older version's. That of the current one is fine: nothing is left to rotate. */
static bool token_is_taken(const struct apply_context *context, const Redoubt__RotationSet *set,
                           const Redoubt__Secret *secret, Redoubt__Result *result) {
    const Redoubt__Version *version = version_find(secret, set->token);

    if (version == NULL || version_carries(version, STAGE_CURRENT)) {
        return false;
    }
    /* ResourceExistsException, which other operations give, is none of this operation's errors. */
    refuse_token_in_use(result, context->region, set->ref->account, secret, set->token);
    result->code = ERR_INVALID_REQUEST;
    return true;
}

static void take_metadata(Redoubt__Rotation *rotation, const Redoubt__RotationSet *set) {
    rotation_clear_metadata(rotation);
    rotation->external_metadata =
        must_calloc(set->n_external_metadata, sizeof(*rotation->external_metadata));
    for (size_t i = 0; i < set->n_external_metadata; i++) {
        rotation->external_metadata[i] = message_copy(&set->external_metadata[i]->base);
    }
    rotation->n_external_metadata = set->n_external_metadata;
}

static void take_rules(Redoubt__Rotation *rotation, const Redoubt__Rotation *rules) {
    rotation->has_automatically_after_days = rules->has_automatically_after_days;
    rotation->automatically_after_days = rules->automatically_after_days;
    text_set(&rotation->schedule_expression, rules->schedule_expression);
    text_set(&rotation->duration, rules->duration);
}

/* What the call says; what it does not say stays. */
static void configure(const Redoubt__RotationSet *set, Redoubt__Secret *secret) {
    Redoubt__Rotation *rotation = secret->rotation;

    if (rotation == NULL) {
        rotation = message_new(&redoubt__rotation__descriptor);
        secret->rotation = rotation;
    }
    if (set->function_arn != NULL) {
        text_set(&rotation->function_arn, set->function_arn);
    }
    if (set->external_role_arn != NULL) {
        text_set(&rotation->external_role_arn, set->external_role_arn);
    }
    if (set->n_external_metadata > 0) {
        take_metadata(rotation, set);
    }
    if (set->rules != NULL) {
        take_rules(rotation, set->rules);
    }
    if (set->rules != NULL || !rotation->enabled) {
        rotation_start_counting(secret, set->now_ms);
    }
}

/* ---- The rotation that it begins ---- */

/* A test looks at a copy of the current value, which was made from what was current then. */
static bool copy_is_outdated(const Redoubt__RotationSet *set, const Redoubt__Secret *secret) {
    const Redoubt__Version *current = version_labelled(secret, STAGE_CURRENT);

    return !texts_are_equal(current != NULL ? current->id : NULL, set->test_of);
}

/* Not immediately, the function is tested. What partners rotate themselves has none. */
static bool has_test(const Redoubt__RotationSet *set, const Redoubt__Secret *secret) {
    return !is_immediate(set) && secret->type == NULL;
}

static bool begin(struct txn *txn, const Redoubt__RotationSet *set, Redoubt__Secret *secret,
                  Redoubt__Result *result) {
    const struct rotation_version version = {.account = set->ref->account,
                                             .token = set->token,
                                             .value = is_immediate(set) ? NULL : set->test,
                                             .quotas = set->quotas,
                                             .now_ms = set->now_ms};
    const Redoubt__RotationRun *run;
    bool has_left;

    if (!rotation_add_version(txn, &version, secret, result)) {
        return false;
    }
    /* The version of one before is current, and mostly only its end was not told yet. */
    run = rotation_run(secret);
    has_left = run != NULL && run->has_steps_left;
    rotation_work_end(txn, set->ref->account, secret,
                      has_left ? REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED
                               : REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED,
                      has_left ? "another rotation began before its last step" : NULL, set->now_ms,
                      result);
    rotation_work_begin(secret, set->token, !is_immediate(set), set->now_ms);
    return true;
}

/* A caller who asks for a rotation gets it, even if a promotion has paused the schedule. Returns
 * true if the secret has changed. */
static bool override_pause(const struct apply_context *context, Redoubt__Secret *secret) {
    Redoubt__RotationRun *run = secret->rotation_work != NULL ? secret->rotation_work->run : NULL;

    if (context->level < LEVEL_OF_PLAIN_PROMOTIONS || run == NULL || !rotation_is_paused(secret)) {
        return false;
    }
    FIELD_SET(run, overrides_pause, true);
    return true;
}

/* The pause has stopped a rotation halfway. The call continues that rotation, and names its
 * version. */
static bool resume_paused(struct txn *txn, const struct apply_context *context,
                          const Redoubt__RotationSet *set, Redoubt__Secret *secret,
                          Redoubt__Result *result) {
    if (rotation_unfinished(secret) == NULL || !override_pause(context, secret)) {
        return false;
    }
    configure(set, secret);
    secret_put_changed(txn, context, set->ref->account, secret, set->now_ms);
    result_set_secret(result, secret);
    text_set(&result->version_id, is_immediate(set) ? rotation_run(secret)->token : NULL);
    return true;
}

/* Only the schedule of the attempts changes, so the secret gets no new revision. */
static void retry_now(struct txn *txn, const struct apply_context *context,
                      const Redoubt__RotationSet *set, Redoubt__Secret *secret,
                      Redoubt__Result *result) {
    const Redoubt__RotationRun *run = rotation_run(secret);

    if (run == NULL || run->failures == 0) {
        refuse(result, ERR_INVALID_REQUEST, "The secret has no failing rotation.");
        return;
    }
    FIELD_SET(secret->rotation_work, due_ms, set->now_ms);
    secret_store(txn, context, set->ref->account, secret);
    result_set_secret(result, secret);
    text_set(&result->version_id, run->token);
}

void rotation_set_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__RotationSet *set, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    bool begins;

    if (!set_is_valid(set)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_writable(txn, set->ref, result);
    if (secret != NULL && set->retries && context->level >= LEVEL_OF_ROTATION_RETRIES) {
        retry_now(txn, context, set, secret, result);
        return;
    }
    if (secret == NULL || runner_is_missing(set, secret, result) ||
        resume_paused(txn, context, set, secret, result) ||
        answer_unfinished(set, secret, result)) {
        return;
    }
    begins = is_immediate(set) || has_test(set, secret);
    if (begins && token_is_taken(context, set, secret, result)) {
        return;
    }
    if (has_test(set, secret) && copy_is_outdated(set, secret)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    configure(set, secret);
    /* The token of the current version: nothing is left to rotate. */
    if (begins && version_find(secret, set->token) == NULL && !begin(txn, set, secret, result)) {
        return;
    }
    (void)override_pause(context, secret);
    secret_put_changed(txn, context, set->ref->account, secret, set->now_ms);
    result_set_secret(result, secret);
    if (is_immediate(set)) {
        text_set(&result->version_id, set->token);
    }
}
