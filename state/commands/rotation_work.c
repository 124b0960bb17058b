#include "state/commands/rotation_work.h"

#include "base/limits.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/rotation.h"

#include <string.h>

bool rotation_add_version(struct txn *txn, const struct rotation_version *new,
                          Redoubt__Secret *secret, Redoubt__Result *result) {
    Redoubt__Version *version = version_add(secret, new->token, new->now_ms);
    struct stages stages;
    struct quotas quotas;

    if (new->value != NULL) {
        version_set_value(version, new->value, secret->revision + 1);
    }
    quotas_read(new->quotas, &quotas);
    labels_load(secret, &stages);
    if (stages_find(&stages, STAGE_PENDING) == NULL && stages.n >= (size_t)quotas.labels) {
        refuse(result, ERR_INVALID_REQUEST,
               "You can't rotate this secret because it has the quota of %d staging labels "
               "attached to its versions. Remove one of them.",
               (int)quotas.labels);
        return false;
    }
    stages_attach(&stages, STAGE_PENDING, new->token);
    labels_store(secret, &stages);
    if (!versions_prune(txn, new->account, secret, new->now_ms, (size_t)quotas.versions_kept)) {
        refuse(result, ERR_INVALID_REQUEST,
               "You can't create more than %d versions of a secret within 24 hours.",
               LIMIT_VERSIONS);
        return false;
    }
    if (new->value != NULL) {
        txn_put_value(txn, new->account, secret->name, new->token, new->value->sealed);
    }
    return true;
}

void rotation_work_begin(Redoubt__Secret *secret, const char *token, bool is_test, int64_t now_ms) {
    Redoubt__RotationWork *work = rotation_work_of(secret);
    Redoubt__RotationRun *run = message_new(&redoubt__rotation_run__descriptor);

    CHECK(work->run == NULL);
    text_set(&run->token, token);
    run->has_is_test = is_test;
    run->is_test = is_test;
    run->has_began_ms = true;
    run->began_ms = now_ms;
    work->run = run;
    work->has_due_ms = true;
    work->due_ms = now_ms;
}

/* Unless somebody made something else of it. */
static void drop_test(struct txn *txn, const char *account, Redoubt__Secret *secret,
                      const char *token) {
    const Redoubt__Version *version = version_find(secret, token);

    if (version != NULL && (version->n_stages == 0 ||
                            (version->n_stages == 1 && version_carries(version, STAGE_PENDING)))) {
        version_drop(txn, account, secret, token);
    }
}

/* The latest first. Takes `run`. */
static void remember(Redoubt__RotationWork *work, Redoubt__RotationRun *run) {
    if (work->n_past == LIMIT_ROTATIONS_PAST) {
        redoubt__rotation_run__free_unpacked(work->past[--work->n_past], NULL);
    }
    work->past = must_realloc(work->past, work->n_past + 1, sizeof(*work->past));
    memmove(work->past + 1, work->past, work->n_past * sizeof(*work->past));
    work->past[0] = run;
    work->n_past++;
}

/* Its version has become the current one, and nobody has told so yet. */
static bool is_done(const Redoubt__Secret *secret, const Redoubt__RotationRun *run) {
    const Redoubt__Version *version = version_find(secret, run->token);

    return !run->is_test && !run->has_steps_left && version != NULL &&
           (version_carries(version, STAGE_CURRENT) ||
            (version_carries(version, STAGE_PREVIOUS) && !version_carries(version, STAGE_PENDING)));
}

void rotation_work_end(struct txn *txn, const char *account, Redoubt__Secret *secret,
                       Redoubt__RotationOutcome outcome, const char *reason, int64_t now_ms,
                       Redoubt__Result *result) {
    Redoubt__RotationWork *work = secret->rotation_work;
    Redoubt__RotationRun *run = work != NULL ? work->run : NULL;

    if (run == NULL) {
        return;
    }
    if (is_done(secret, run)) {
        outcome = REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED;
        reason = NULL;
    }
    work->run = NULL;
    run->has_outcome = true;
    run->outcome = outcome;
    run->has_ended_ms = true;
    run->ended_ms = now_ms;
    text_set(&run->reason, reason);
    if (run->is_test) {
        drop_test(txn, account, secret, run->token);
    }
    CHECK(result->ended_rotation == NULL);
    result->ended_rotation = message_copy(&run->base);
    remember(work, run);
    rotation_set_due(secret, now_ms);
}

void rotation_review(struct txn *txn, const char *account, Redoubt__Secret *secret,
                     const char *reason, int64_t now_ms, Redoubt__Result *result) {
    const Redoubt__RotationRun *run = rotation_run(secret);
    const Redoubt__Version *version;

    if (secret->rotation == NULL) {
        return;
    }
    if (run == NULL) {
        if (secret->rotation->enabled) {
            rotation_set_due(secret, now_ms);
        }
        return;
    }
    version = version_find(secret, run->token);
    if (version == NULL ||
        (!version_carries(version, STAGE_PENDING) && !version_carries(version, STAGE_CURRENT))) {
        rotation_work_end(txn, account, secret, REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
                          reason, now_ms, result);
    }
}

void rotation_note_steps_left(const struct apply_context *context, Redoubt__Secret *secret) {
    Redoubt__RotationRun *run = secret->rotation_work != NULL ? secret->rotation_work->run : NULL;
    const Redoubt__Version *version = run != NULL ? version_find(secret, run->token) : NULL;

    if (context->level >= LEVEL_OF_STEPS && version != NULL &&
        version_carries(version, STAGE_CURRENT)) {
        run->has_has_steps_left = true;
        run->has_steps_left = true;
    }
}

void rotation_review_value(struct txn *txn, const struct apply_context *context,
                           const char *account, Redoubt__Secret *secret, const char *version_id,
                           int64_t now_ms, Redoubt__Result *result) {
    const Redoubt__RotationRun *run = rotation_run(secret);

    if (run != NULL && strcmp(run->token, version_id) == 0) {
        rotation_note_steps_left(context, secret); /* createSecret is the first of them */
    }
    rotation_review(txn, account, secret, "a new version was created", now_ms, result);
}

Redoubt__RotationRun *rotation_tell_promoted(const Redoubt__Secret *secret, int64_t now_ms) {
    const Redoubt__Version *unfinished = rotation_unfinished(secret);
    Redoubt__RotationRun run = REDOUBT__ROTATION_RUN__INIT;
    char reason[] = "the replica was promoted";

    if (secret->rotation == NULL || !secret->rotation->enabled || unfinished == NULL) {
        return NULL;
    }
    run.token = unfinished->id;
    run.has_outcome = true;
    run.outcome = REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED;
    run.has_ended_ms = true;
    run.ended_ms = now_ms;
    run.reason = reason;
    return message_copy(&run.base);
}

void rotation_add_ended(Redoubt__Result *result, const char *account, const Redoubt__Secret *secret,
                        Redoubt__RotationRun *run) {
    Redoubt__EndedRotation *ended;

    if (run == NULL) {
        return;
    }
    ended = message_new(&redoubt__ended_rotation__descriptor);
    text_set(&ended->account, account);
    text_set(&ended->name, secret->name);
    text_set(&ended->suffix, secret->suffix);
    ended->run = run;
    result->ended_rotations = must_realloc(result->ended_rotations, result->n_ended_rotations + 1,
                                           sizeof(*result->ended_rotations));
    result->ended_rotations[result->n_ended_rotations++] = ended;
}
