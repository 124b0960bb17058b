/* Runs scheduled and requested backups, one at a time. */
#include "backup/manager/manager_internal.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/pause.h"

#include <string.h>

static bool begin_job(struct backup_manager *manager, struct backup_job *ret) {
    struct manager_job *next = NULL;

    manager_lock(manager);
    for (size_t i = 0; i < ARRAY_LEN(manager->jobs); i++) {
        struct manager_job *kept = &manager->jobs[i];
        if (kept->job.id != 0 && kept->job.begun_ms == 0 &&
            (next == NULL || kept->number < next->number)) {
            next = kept;
        }
    }
    if (next != NULL) {
        next->job.begun_ms = world_wall_ms(manager->options.world);
        next->began_ms = world_mono_ms(manager->options.world);
        *ret = next->job;
        atomic_store(&manager->rows, 0);
    }
    manager_unlock(manager);
    return next != NULL;
}

static void end_job(struct backup_manager *manager, struct backup_job *job) {
    manager_lock(manager);
    for (size_t i = 0; i < ARRAY_LEN(manager->jobs); i++) {
        struct manager_job *kept = &manager->jobs[i];
        if (kept->job.id == job->id) {
            job->took_ms = world_mono_ms(manager->options.world) - kept->began_ms;
            job->rows = atomic_load(&manager->rows);
            job->is_done = true;
            kept->job = *job;
        }
    }
    manager_unlock(manager);
}

static bool is_own(const struct backup_manager *manager, const struct backup_job *job) {
    return manager->options.target != NULL && strcmp(job->target, manager->options.target) == 0;
}

/* Takes a backup into `repository`. `into_own` means that this is the region's configured target.
 * If the newest backup in that target is damaged, the new backup is full instead of incremental. */
static enum errc take_into(struct backup_manager *manager, struct repository *repository,
                           bool into_own, struct taken *ret, struct err *err) {
    char series[NUMBERED_NAME] = "";
    struct take_options options = {.repository = repository,
                                   .engine = manager->options.engine,
                                   .clock = manager->options.clock,
                                   .is_full = into_own && manager->backups.is_bad,
                                   .is_cancelled = &manager->backups_ticker.is_stopping,
                                   .rows = &manager->rows};
    enum errc code = OK;

    if (into_own) { /* the current series will hold all entries after the backup */
        manager_lock(manager);
        memcpy(series, manager->status.series, sizeof(series));
        manager_unlock(manager);
    }
    if (into_own && series[0] == '\0') { /* this node is not sending the log */
        code = archive_find_series(repository, manager->options.engine, series, err);
    }
    options.series = series[0] != '\0' ? series : NULL;
    manager_lock(manager);
    manager->haste = LOG_BACKUP_RUNS;
    manager->quiet = 0;
    manager_unlock(manager);
    code = code == OK ? backup_take(&options, ret, err) : code;
    manager_lock(manager);
    manager->haste = LOG_BACKUP_ENDED;
    manager_unlock(manager);
    return code;
}

/* A target named with --to may hold damaged copies of the sealed root keys, so this function writes
 * the keys again. It waits until `renew_ms` first, because some buckets refuse two writes of one
 * object in quick succession. */
static enum errc renew_keys(struct backup_manager *manager, struct recovery *recovery,
                            struct err *err) {
    const uint64_t now_ms = world_mono_ms(manager->options.world);

    if (now_ms < recovery->renew_ms) {
        pause_for(recovery->renew_ms - now_ms, &manager->backups_ticker.is_stopping);
    }
    return recovery_keep(recovery, err);
}

static enum errc take(struct backup_manager *manager, struct backup_job *job, struct err *err) {
    struct recovery recovery = {.manager = manager->options.root_keys,
                                .keyring = manager->options.keyring,
                                .key_path = manager->options.recovery_key};
    const bool into_own = is_own(manager, job);
    enum errc code =
        manager_open(manager, job->target, &manager->backups_ticker, &recovery.repository, err);

    if (code != OK) {
        return code;
    }
    if (!into_own) { /* the log thread writes the keys to the region's own target */
        code = recovery_keep(&recovery, err);
    }
    if (code == OK) {
        code = take_into(manager, recovery.repository, into_own, &job->taken, err);
    }
    if (code == OK && !into_own) {
        code = renew_keys(manager, &recovery, err);
    }
    repository_close(recovery.repository);
    return code;
}

static void tell(const struct backup_job *job) {
    const struct taken *taken = &job->taken;

    LOG_INFO("backup.taken", F_STR("backup", taken->name), F_STR("target", job->target),
             F_STR("kind", taken->is_full ? "full" : "changes"), F_U64("index", taken->index),
             F_U64("rows", taken->rows), F_U64("sent_rows", taken->sent_rows),
             F_U64("sent_bytes", taken->sent_bytes), F_U64("ms", job->took_ms));
    metric_observe_us(METRIC_BACKUP_SECONDS, job->took_ms * 1000);
}

bool manager_run_job(struct backup_manager *manager, struct backup_job *ret) {
    struct err err;

    if (!begin_job(manager, ret)) {
        return false;
    }
    ret->code = take(manager, ret, &err);
    if (ret->code != OK) {
        manager_note(ret->error, &err);
    }
    end_job(manager, ret);
    if (ret->code == OK) {
        tell(ret);
        if (is_own(manager, ret)) {
            manager->backups.is_bad = false;
            manager->backups.looked_ms = 0;
        }
    } else if (!atomic_load(&manager->backups_ticker.is_stopping)) {
        LOG_WARN("backup.failed", F_STR("target", ret->target), F_STR("error", ret->error));
    }
    metric_add_at(METRIC_BACKUP_TAKEN, ret->code == OK ? METRIC_OUTCOME_OK : METRIC_OUTCOME_FAILED,
                  1);
    return true;
}
