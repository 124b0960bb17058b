/* The leader regularly checks its target and reports missing or damaged objects. If the latest
 * state can no longer be restored, the leader takes a new backup or rewrites the sealed root keys.
 * Earlier points in time that depended on a lost object cannot be recovered. */
#include "backup/coverage.h"
#include "backup/manager/manager_internal.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/metrics.h"

#include <stdio.h>
#include <string.h>

enum {
    RETRY_MS = 60 * 1000,
    /* The log thread rewrites the sealed root keys within this time. */
    KEYS_MS = 3 * LIMIT_TARGET_REWRITE_MS,
    /* The pause between repairs doubles, in case the target damages every replacement. */
    FIRST_HEAL_PAUSE_MS = 60 * 1000,
    LAST_HEAL_PAUSE_MS = 6 * 60 * 60 * 1000,
};

void manager_share_keys(struct backup_manager *manager) {
    struct recovery *recovery = &manager->log.recovery;

    manager_lock(manager);
    if (manager->has_bad_keys) {
        manager->has_bad_keys = false;
        recovery->n_kept = recovery->written.n = 0;
    }
    manager->keys = *recovery;
    manager_unlock(manager);
}

static bool was_reported(const struct inventory *inventory, uint32_t checksum) {
    for (size_t i = 0; i < inventory->n_reported; i++) {
        if (inventory->reported[i] == checksum) {
            return true;
        }
    }
    return false;
}

static void log_finding(const struct backup_manager *manager, const struct finding *finding) {
    const char *detail =
        !finding->is_current ? "run `redoubt backup list` to see what can still be restored"
        : finding->kind == FINDING_KEY ? "the server writes the sealed root key again"
                                       : "the server takes a new backup";

    if (finding->is_missing) {
        LOG_ERROR("backup.lost", F_STR("target", manager->options.target),
                  F_STR("lost", finding->object), F_STR("detail", detail));
    } else {
        LOG_ERROR("backup.damaged", F_STR("target", manager->options.target),
                  F_STR("error", finding->text), F_STR("detail", detail));
    }
    metric_add(METRIC_BACKUP_FINDINGS, 1);
}

/* Logs the findings that have not been logged yet. The inventory, which is saved in the target,
 * remembers them, so that a new leader does not log them again. */
static void report(struct backup_manager *manager, const struct coverage *coverage) {
    struct manager_checks *checks = &manager->backups.checks;
    struct inventory *inventory = &checks->inventory;
    uint32_t checksums[LIMIT_BACKUP_FINDINGS];

    for (size_t i = 0; i < coverage->n_findings; i++) {
        const struct finding *finding = &coverage->findings[i];
        checksums[i] = crc32c(0, finding->object, strlen(finding->object));
        if (!was_reported(inventory, checksums[i])) {
            log_finding(manager, finding);
            inventory->found_ms = manager_date_now(manager);
            inventory->has_changed = true;
        }
    }
    inventory->has_changed =
        inventory->has_changed || inventory->n_reported != coverage->n_findings;
    inventory->n_reported = coverage->n_findings;
    memcpy(inventory->reported, checksums, coverage->n_findings * sizeof(checksums[0]));
}

static bool has_current(const struct coverage *coverage, enum finding_kind kind) {
    for (size_t i = 0; i < coverage->n_findings; i++) {
        if (coverage->findings[i].is_current && coverage->findings[i].kind == kind) {
            return true;
        }
    }
    return false;
}

static void publish(struct backup_manager *manager, const struct coverage *coverage) {
    const struct coverage_span *last =
        coverage->n_spans > 0 ? &coverage->spans[coverage->n_spans - 1] : NULL;
    struct manager_backups *backups = &manager->backups;
    struct backup_status *status = &manager->status;

    backups->segments = coverage->survey.segments;
    backups->checks.has_hole =
        has_current(coverage, FINDING_BACKUP) || has_current(coverage, FINDING_LOG);
    manager_lock(manager);
    manager_note_base(manager);
    if (coverage->survey.backlog == 0) {
        status->checked_ms = manager_date_now(manager);
    }
    status->unread = coverage->survey.backlog;
    status->locked = coverage->locked;
    status->complete_ms =
        last != NULL && last->why[0] == '\0' && last->series[0] != '\0' ? last->from_ms : 0;
    status->faults = coverage->n_findings;
    status->is_unrepaired = coverage_current(coverage) != NULL;
    status->fault_ms = backups->checks.inventory.found_ms;
    (void)snprintf(status->fault, sizeof(status->fault), "%s",
                   coverage->n_findings > 0 ? coverage->findings[0].text : "");
    manager_unlock(manager);
}

static void heal(struct backup_manager *manager, const struct coverage *coverage,
                 const char *series) {
    struct manager_backups *backups = &manager->backups;
    struct manager_checks *checks = &backups->checks;
    const uint64_t now_ms = world_mono_ms(manager->options.world);

    if (coverage_current(coverage) == NULL) {
        checks->heal_pause_ms = checks->heal_ms = 0;
        return;
    }
    if (now_ms >= checks->heal_ms) {
        checks->heal_ms =
            now_ms + manager_pause(&checks->heal_pause_ms, FIRST_HEAL_PAUSE_MS, LAST_HEAL_PAUSE_MS);
        backups->is_bad = backups->is_bad || has_current(coverage, FINDING_BACKUP);
        manager_lock(manager);
        /* Begin a new log series even if the log is intact and only the backup is damaged.
         * Otherwise verifying the next backup would fail, because it replays the log on top of the
         * previous backup of the same series. No new series is needed if the current one has no
         * backup yet. */
        if (checks->has_hole && strcmp(backups->series, series) == 0) {
            manager->is_broken = true;
        }
        if (has_current(coverage, FINDING_KEY)) {
            manager->has_bad_keys = true;
            checks->next_ms = now_ms + KEYS_MS + 2 * manager->options.log_interval_ms;
        }
        manager_unlock(manager);
    }
    checks->next_ms = checks->heal_ms < checks->next_ms ? checks->heal_ms : checks->next_ms;
}

/* Returns whether the log thread rewrote a sealed root key during the check, which makes the
 * check's result invalid. Comparing `manager->keys` with its earlier value is enough, because the
 * log thread removes a key from that list before it rewrites the key. */
static bool have_keys_changed(struct backup_manager *manager,
                              const struct recovery_written *before) {
    bool has_changed;

    manager_lock(manager);
    has_changed = memcmp(&manager->keys.written, before, sizeof(*before)) != 0;
    manager_unlock(manager);
    return has_changed;
}

/* A target that takes many requests to list is checked less often, which bounds the cost. */
static uint64_t pause_after(const struct backup_manager *manager, const struct survey *survey) {
    const uint64_t interval_ms = manager->options.check_interval_ms;

    if (survey->backlog > 0) {
        return 0;
    }
    return survey->listings > LIMIT_BACKUP_CHECK_LISTINGS
               ? interval_ms * survey->listings / LIMIT_BACKUP_CHECK_LISTINGS
               : interval_ms;
}

static enum errc check(struct backup_manager *manager, struct err *err) {
    struct manager_backups *backups = &manager->backups;
    struct manager_checks *checks = &backups->checks;
    struct recovery_written written;
    char series[NUMBERED_NAME];
    struct survey_options options = {
        .repository = backups->repository,
        .inventory = &checks->inventory,
        .now_ms = manager_date_now(manager),
        .keep_ms = manager->options.keep_ms,
        .required = {LIMIT_BACKUP_CATCH_UP_OBJECTS, LIMIT_BACKUP_CATCH_UP_BYTES},
        .stale_ms = checks->stale_ms,
        .scrub = {LIMIT_BACKUP_SCRUB_OBJECTS, LIMIT_BACKUP_SCRUB_BYTES},
        .has_recovery_key = manager->options.recovery_key != NULL,
        .written = &written,
        .series = series,
        .current = backups->strange_ms != 0 ? backups->newest : NULL,
        .is_cancelled = &manager->backups_ticker.is_stopping,
    };
    struct coverage coverage = {.spans = NULL};
    enum errc code = inventory_load(&checks->inventory, backups->repository, err);

    manager_lock(manager);
    memcpy(series, manager->status.series, sizeof(series));
    options.sent = manager->status.sent;
    options.awaits_key = !recovery_is_kept(&manager->keys, manager->options.keyring);
    memcpy(&written, &manager->keys.written, sizeof(written));
    manager_unlock(manager);
    code = code == OK ? coverage_read(&options, &coverage, err) : code;
    if (code == OK && !have_keys_changed(manager, &written)) {
        checks->next_ms =
            world_mono_ms(manager->options.world) + pause_after(manager, &coverage.survey);
        checks->stale_ms = coverage.survey.backlog > 0 ? checks->stale_ms : 0;
        report(manager, &coverage);
        publish(manager, &coverage);
        heal(manager, &coverage, series);
        checks->is_unsaved = checks->inventory.n > 0;
    }
    coverage_fini(&coverage);
    return code;
}

/* The inventory is saved promptly after a new finding or a new backup. Otherwise it is saved
 * rarely, because a versioned bucket keeps every copy. */
static bool is_save_due(const struct manager_checks *checks, uint64_t now_ms) {
    return checks->is_unsaved &&
           now_ms >= checks->saved_ms + (checks->inventory.has_changed ? LIMIT_TARGET_REWRITE_MS
                                                                       : LIMIT_BACKUP_SAVE_MS);
}

static void note_result(struct backup_manager *manager, enum errc code, const struct err *err) {
    bool is_new;

    manager_lock(manager);
    is_new = code != OK && manager->status.check_error[0] == '\0';
    manager->status.check_error[0] = '\0';
    if (code != OK) {
        manager_note(manager->status.check_error, err);
    }
    manager_unlock(manager);
    if (is_new && !atomic_load(&manager->backups_ticker.is_stopping)) {
        LOG_WARN("backup.check_failed", F_STR("target", manager->options.target),
                 F_STR("error", err->message));
    }
}

void manager_check(struct backup_manager *manager) {
    struct manager_checks *checks = &manager->backups.checks;
    const struct world *world = manager->options.world;
    const bool is_due = world_mono_ms(world) >= checks->next_ms;
    struct err err;
    enum errc code = OK;

    if (checks->saved_ms == 0) { /* delay the first save: the former leader may have just saved */
        checks->saved_ms = world_mono_ms(world);
    }
    if (is_due) {
        code = check(manager, &err);
    } else if (!is_save_due(checks, world_mono_ms(world))) {
        return;
    }
    if (code == OK && is_save_due(checks, world_mono_ms(world))) {
        code = inventory_save(&checks->inventory, manager->backups.repository, &err);
        checks->saved_ms = world_mono_ms(world);
        checks->is_unsaved = false;
    }
    if (code == OK) {
        checks->pause_ms = 0;
    } else {
        checks->is_unsaved = false;
        checks->next_ms =
            world_mono_ms(world) + manager_pause(&checks->pause_ms, TARGET_PAUSE_MS, RETRY_MS);
    }
    note_result(manager, code, &err);
}
