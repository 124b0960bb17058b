#include "state/commands/rotation.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "model/schedule.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/rotation.h"

#include <stdlib.h>
#include <string.h>

/* False where there is no schedule, or one of a later release that came with a replica. */
static bool schedule_of(const Redoubt__Rotation *rotation, struct schedule *ret) {
    const struct schedule_rules rules = {
        /* Beside an expression the days are computed. */
        .days = rotation->schedule_expression == NULL && rotation->has_automatically_after_days
                    ? rotation->automatically_after_days
                    : 0,
        .expression = rotation->schedule_expression,
        .duration = rotation->duration,
    };
    struct err err;

    return schedule_parse(&rules, ret, &err) == OK;
}

bool rotation_rules_are_valid(const Redoubt__Rotation *rules) {
    struct schedule schedule;

    return rules != NULL &&
           (rules->schedule_expression == NULL || !rules->has_automatically_after_days) &&
           text_is_at_most(rules->schedule_expression, LIMIT_SCHEDULE) &&
           text_is_at_most(rules->duration, LIMIT_SCHEDULE) && schedule_of(rules, &schedule);
}

const Redoubt__Version *rotation_unfinished(const Redoubt__Secret *secret) {
    const Redoubt__Version *version = version_labelled(secret, STAGE_PENDING);

    return version != NULL && !version_carries(version, STAGE_CURRENT) ? version : NULL;
}

/* ---- Dates ---- */

/* What is computed from the schedule: after a rotation at `at_ms`, or what counts as one. */
static void compute_dates(Redoubt__Rotation *rotation, const struct schedule *schedule,
                          int64_t at_ms) {
    const int64_t origin = rotation->counts_from_ms;
    struct schedule_window window = schedule_next(schedule, origin, at_ms);
    int64_t deadline = schedule_deadline(&window);

    rotation->has_next_rotation_ms = time_is_valid(true, deadline);
    rotation->next_rotation_ms = deadline;
    rotation->has_automatically_after_days = true;
    rotation->automatically_after_days = schedule_days(schedule, origin, at_ms);
}

/* Spreads rotations over a window. A secret always gets the same time in a given window. */
static int64_t moment_in(const struct schedule_window *window, const Redoubt__Secret *secret) {
    uint64_t hash = FNV1A_START ^ (uint64_t)window->start_ms;

    hash = fnv1a(hash, secret->suffix, strlen(secret->suffix));
    hash = fnv1a(hash, secret->name, strlen(secret->name));
    return schedule_moment(window, hash ^ hash >> 32);
}

/* Finds the window of the next rotation. Returns false if none is scheduled. */
static bool next_window(const Redoubt__Secret *secret, int64_t now_ms,
                        struct schedule_window *ret) {
    const Redoubt__Rotation *rotation = secret->rotation;
    struct schedule schedule;
    int64_t origin;

    if (!rotation->enabled || !rotation->has_next_rotation_ms ||
        !schedule_of(rotation, &schedule)) {
        return false;
    }
    origin = rotation->counts_from_ms;
    if (rotation->next_rotation_ms >= now_ms) {
        *ret = schedule_window_at(&schedule, origin, rotation->next_rotation_ms);
    } else {
        *ret = schedule_overdue(&schedule, origin, now_ms);
    }
    return true;
}

/* When the next rotation begins, as the schedule stands; false: none does. */
static bool next_moment(const Redoubt__Secret *secret, int64_t now_ms, int64_t *ret) {
    struct schedule_window window;

    if (!next_window(secret, now_ms, &window)) {
        return false;
    }
    *ret = moment_in(&window, secret);
    return true;
}

bool rotation_window_start(const Redoubt__Secret *secret, int64_t now_ms, int64_t *ret_ms) {
    struct schedule_window window;

    if (secret->rotation == NULL || rotation_run(secret) != NULL ||
        !next_window(secret, now_ms, &window)) {
        return false;
    }
    *ret_ms = window.start_ms;
    return true;
}

Redoubt__RotationWork *rotation_work_of(Redoubt__Secret *secret) {
    if (secret->rotation_work == NULL) {
        secret->rotation_work = message_new(&redoubt__rotation_work__descriptor);
    }
    return secret->rotation_work;
}

void rotation_set_due(Redoubt__Secret *secret, int64_t now_ms) {
    Redoubt__RotationWork *work = rotation_work_of(secret);

    work->has_due_ms = next_moment(secret, now_ms, &work->due_ms);
}

void rotation_start_counting(Redoubt__Secret *secret, int64_t now_ms) {
    Redoubt__Rotation *rotation = secret->rotation;
    struct schedule schedule;

    rotation->has_enabled = true;
    rotation->enabled = true;
    rotation->has_counts_from_ms = true;
    rotation->counts_from_ms = now_ms;
    if (schedule_of(rotation, &schedule)) {
        compute_dates(rotation, &schedule, now_ms);
    } else {
        rotation->has_next_rotation_ms = false;
    }
    rotation_set_due(secret, now_ms);
}

void rotation_note_current(Redoubt__Secret *secret, const char *version_id, int64_t now_ms) {
    Redoubt__Rotation *rotation = secret->rotation;
    const Redoubt__Version *version = version_find(secret, version_id);
    struct schedule schedule;

    if (rotation == NULL || !rotation->enabled || version == NULL ||
        !version_carries(version, STAGE_CURRENT)) {
        return;
    }
    if (version_carries(version, STAGE_PENDING)) {
        rotation->has_last_rotated_ms = true;
        rotation->last_rotated_ms = now_ms;
    }
    if (schedule_of(rotation, &schedule)) {
        if (schedule.kind == SCHEDULE_DAYS) {
            rotation->has_counts_from_ms = true;
            rotation->counts_from_ms = now_ms;
        }
        compute_dates(rotation, &schedule, now_ms);
    }
}

/* No clock that was right can have scheduled anything after the window that follows two days from
 * now. The second day leaves room for the pause before a retry. */
bool rotation_is_misdated(const Redoubt__Secret *secret, int64_t now_ms) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const Redoubt__RotationRun *run = rotation_run(secret);
    const int64_t future_ms = now_ms + LIMIT_FUTURE_MS;
    struct schedule schedule;
    int64_t due_ms = 0;

    if (!rotation_due(secret, &due_ms) || !schedule_of(rotation, &schedule)) {
        return false;
    }
    const int64_t end_ms =
        schedule_next(&schedule, rotation->counts_from_ms, future_ms + LIMIT_FUTURE_MS).end_ms;

    return rotation->counts_from_ms > future_ms || rotation->last_rotated_ms > future_ms ||
           (run != NULL && run->began_ms > future_ms) || due_ms > end_ms ||
           (rotation->has_next_rotation_ms && rotation->next_rotation_ms > end_ms);
}

static void bring_back(int64_t *date_ms, int64_t now_ms) {
    *date_ms = *date_ms > now_ms ? now_ms : *date_ms;
}

void rotation_redate(Redoubt__Secret *secret, int64_t now_ms) {
    Redoubt__Rotation *rotation = secret->rotation;
    Redoubt__RotationWork *work = rotation_work_of(secret);
    const bool has_counted = rotation->counts_from_ms > now_ms;
    struct schedule schedule;

    CHECK(schedule_of(rotation, &schedule));
    bring_back(&rotation->counts_from_ms, now_ms);
    bring_back(&rotation->last_rotated_ms, now_ms);
    bring_back(&secret->changed_ms, now_ms);
    /* A rotation that was only postponed keeps its date. */
    if (has_counted || rotation->next_rotation_ms >
                           schedule_next(&schedule, rotation->counts_from_ms, now_ms).end_ms) {
        compute_dates(rotation, &schedule, now_ms);
    }
    if (work->run != NULL) {
        bring_back(&work->run->began_ms, now_ms);
        bring_back(&work->due_ms, now_ms);
    } else {
        rotation_set_due(secret, now_ms);
    }
}

/* ---- When to go on ---- */

int64_t rotation_due_really(const Redoubt__Secret *secret, int64_t now_ms) {
    int64_t moment_ms;

    return secret->rotation->next_rotation_ms < now_ms && next_moment(secret, now_ms, &moment_ms) &&
                   moment_ms > now_ms
               ? moment_ms
               : now_ms;
}

int64_t rotation_retry(const Redoubt__Secret *secret, int64_t first_ms, int64_t now_ms) {
    const Redoubt__RotationRun *run = rotation_run(secret);
    const unsigned failed = run != NULL ? run->failures % LIMIT_ROTATION_TRIES : 0;
    const int64_t soon_ms = now_ms + (first_ms << failed);
    struct schedule schedule;
    struct schedule_window began, window;
    int64_t origin;

    if (run == NULL || !schedule_of(secret->rotation, &schedule)) {
        return soon_ms;
    }
    origin = secret->rotation->counts_from_ms;
    began = schedule_overdue(&schedule, origin, run->began_ms);
    window = schedule_overdue(&schedule, origin, soon_ms);
    if (failed + 1 < LIMIT_ROTATION_TRIES &&
        (began.start_ms > run->began_ms || window.start_ms <= soon_ms)) {
        return soon_ms; /* who begins one by hand does not wait for a window either */
    }
    window = schedule_overdue(&schedule, origin, now_ms);
    if (window.start_ms <= now_ms) {
        window = schedule_overdue(&schedule, origin, window.end_ms);
    }
    return moment_in(&window, secret);
}

void rotation_clear_metadata(Redoubt__Rotation *rotation) {
    for (size_t i = 0; i < rotation->n_external_metadata; i++) {
        redoubt__tag__free_unpacked(rotation->external_metadata[i], NULL);
    }
    free(rotation->external_metadata);
    rotation->external_metadata = NULL;
    rotation->n_external_metadata = 0;
}

void rotation_leave_primary(Redoubt__Secret *secret) {
    Redoubt__Rotation *rotation = secret->rotation;

    if (rotation == NULL) {
        return;
    }
    if (rotation->enabled && rotation_unfinished(secret) != NULL) {
        struct stages stages;
        labels_load(secret, &stages);
        stages_detach(&stages, STAGE_PENDING);
        labels_store(secret, &stages);
    }
    rotation->has_enabled = true;
    rotation->enabled = false;
    text_set(&rotation->function_arn, NULL);
    text_set(&rotation->external_role_arn, NULL);
    rotation_clear_metadata(rotation);
}
