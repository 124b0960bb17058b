#include "backup/manager/manager_internal.h"

#include "base/check.h"
#include "base/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void manager_lock(struct backup_manager *manager) {
    CHECK(pthread_mutex_lock(&manager->lock) == 0);
}

void manager_unlock(struct backup_manager *manager) {
    CHECK(pthread_mutex_unlock(&manager->lock) == 0);
}

void manager_note(char out[BACKUP_ERROR], const struct err *err) {
    (void)snprintf(out, BACKUP_ERROR, "%.*s", BACKUP_ERROR - 1, err->message);
}

uint64_t manager_pause(uint64_t *pause_ms, uint64_t first_ms, uint64_t most_ms) {
    *pause_ms = *pause_ms == 0 ? first_ms : *pause_ms * 2;
    *pause_ms = *pause_ms < most_ms ? *pause_ms : most_ms;
    return *pause_ms;
}

enum errc manager_open(struct backup_manager *manager, const char *target, struct ticker *ticker,
                       struct repository **ret, struct err *err) {
    const struct repository_options options = {
        .target = {.place = target,
                   .credentials = manager->options.credentials,
                   .is_keys_only = manager->options.is_keys_only,
                   .is_cancelled = &ticker->is_stopping,
                   .uses_worker = manager->options.uses_worker},
        .region = manager->options.region,
        .keyring = manager->options.keyring,
        .world = manager->options.world,
    };

    return repository_open(&options, ret, err);
}

/* Validates the target's syntax and credentials without writing to the target. */
static enum errc check_target(struct backup_manager *manager, const char *target, struct err *err) {
    struct repository *repository = NULL;
    const enum errc code =
        manager_open(manager, target, &manager->backups_ticker, &repository, err);

    repository_close(repository);
    return code;
}

enum errc backup_manager_new(const struct backup_manager_options *options,
                             struct backup_manager **ret, struct err *err) {
    struct backup_manager *manager = calloc(1, sizeof(*manager));
    enum errc code = OK;

    if (manager == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    manager->options = *options;
    CHECK(pthread_mutex_init(&manager->lock, NULL) == 0);
    if (options->target != NULL) {
        code = check_target(manager, options->target, err);
    }
    if (code != OK) {
        backup_manager_free(manager);
        return code;
    }
    *ret = manager;
    return OK;
}

static void unset_leader_metrics(void) {
    static const enum metric gauges[] = {METRIC_BACKUP_LAST,    METRIC_BACKUP_PROVEN,
                                         METRIC_BACKUP_COUNT,   METRIC_BACKUP_CHECKED,
                                         METRIC_BACKUP_DAMAGED, METRIC_BACKUP_FAULTS,
                                         METRIC_BACKUP_LOG_LAG, METRIC_BACKUP_LOG_ENTRIES};

    for (size_t i = 0; i < ARRAY_LEN(gauges); i++) {
        metric_unset(gauges[i]);
    }
}

static void collect(void *arg) {
    struct backup_status status;

    backup_manager_status(arg, &status);
    unset_leader_metrics();
    metric_set(METRIC_BACKUP_UNUSABLE, status.is_unusable);
    if (!status.leads) {
        return;
    }
    metric_set(METRIC_BACKUP_LOG_ENTRIES, (int64_t)status.entries);
    if (status.lag_ms != UINT64_MAX) {
        metric_set(METRIC_BACKUP_LOG_LAG, (int64_t)status.lag_ms);
    }
    metric_set(METRIC_BACKUP_CHECKED, status.checked_ms);
    if (status.checked_ms != 0 || status.faults > 0) {
        metric_set(METRIC_BACKUP_DAMAGED, status.is_damaged);
        metric_set(METRIC_BACKUP_FAULTS, (int64_t)status.faults);
    }
    if (status.is_known) {
        metric_set(METRIC_BACKUP_LAST, status.newest_ms);
        metric_set(METRIC_BACKUP_PROVEN, status.proven_ms);
        metric_set(METRIC_BACKUP_COUNT, (int64_t)status.backups);
    }
}

void backup_manager_start(struct backup_manager *manager) {
    if (manager->options.target != NULL) { /* lock order: the metrics lock before manager->lock */
        metric_set(METRIC_BACKUP_INTERVAL, (int64_t)manager->options.interval_ms);
        metric_set(METRIC_BACKUP_VERIFY_INTERVAL, (int64_t)manager->options.verify_interval_ms);
        manager->is_shown = metrics_register_collector(collect, manager) == OK;
    }
    manager_lock(manager);
    /* The backup thread runs even if no target is configured, because `backup create --to` can name
     * one. */
    ticker_start(&manager->backups_ticker, "backups", 0, manager_keep_backups, manager);
    if (manager->options.target != NULL) {
        ticker_start(&manager->log_ticker, "backup-log", 0, manager_send_log, manager);
    }
    manager_unlock(manager);
}

void backup_manager_stop(struct backup_manager *manager) {
    if (manager != NULL) {
        manager_lock(manager);
        manager->is_stopping = true;
        atomic_store(&manager->is_interrupted, true);
        ticker_stop(&manager->log_ticker);
        ticker_stop(&manager->backups_ticker);
        ticker_stop(&manager->changes_ticker);
        manager_unlock(manager);
    }
}

static void release_target(struct backup_manager *manager) {
    manager_forget_log(manager);
    repository_close(manager->backups.repository);
    inventory_fini(&manager->backups.checks.inventory);
    manager->backups = (struct manager_backups){.repository = NULL};
}

void backup_manager_join(struct backup_manager *manager) {
    if (manager != NULL) {
        if (manager->is_shown) {
            metrics_unregister_collector(collect, manager);
            manager->is_shown = false;
            unset_leader_metrics();
            metric_unset(METRIC_BACKUP_UNUSABLE);
            metric_unset(METRIC_BACKUP_INTERVAL);
            metric_unset(METRIC_BACKUP_VERIFY_INTERVAL);
        }
        backup_manager_stop(manager);
        ticker_join(&manager->log_ticker);
        ticker_join(&manager->backups_ticker);
        ticker_join(&manager->changes_ticker);
        release_target(manager);
    }
}

void backup_manager_free(struct backup_manager *manager) {
    if (manager == NULL) {
        return;
    }
    release_target(manager);
    secret_fini(&manager->changes.output);
    CHECK(pthread_mutex_destroy(&manager->lock) == 0);
    free(manager);
}

/* Returns a free slot, or else the slot of the oldest finished job, or NULL. */
static struct manager_job *find_room(struct backup_manager *manager) {
    struct manager_job *room = NULL;

    for (size_t i = 0; i < ARRAY_LEN(manager->jobs); i++) {
        struct manager_job *other = &manager->jobs[i];
        if ((other->job.id == 0 || other->job.is_done) &&
            (room == NULL || other->number < room->number)) {
            room = other;
        }
    }
    return room;
}

uint64_t manager_add_job(struct backup_manager *manager, const char *target) {
    struct manager_job *added = find_room(manager);

    if (added == NULL) {
        return 0;
    }
    *added = (struct manager_job){.number = ++manager->last_job};
    /* Ids are random, so that a client cannot mistake another job for its own after a restart. */
    do {
        world_random(manager->options.world, &added->job.id, sizeof(added->job.id));
    } while (added->job.id == 0);
    (void)snprintf(added->job.target, sizeof(added->job.target), "%s", target);
    return added->job.id;
}

enum errc backup_manager_create(struct backup_manager *manager, const char *target,
                                uint64_t *ret_id, struct err *err) {
    enum errc code = OK;

    target = target != NULL ? target : manager->options.target;
    if (target == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the server has no [backup] target. Use --to to name a folder or a bucket");
    }
    if (strlen(target) >= LIMIT_BACKUP_TARGET) {
        return err_set(err, ERR_INVALID_PARAMETER, "the target's path or URL is too long");
    }
    code = check_target(manager, target, err);
    if (code != OK) {
        return code;
    }
    manager_lock(manager);
    if (manager->is_stopping) {
        code = err_set(err, ERR_UNAVAILABLE, "the server is shutting down");
    } else {
        *ret_id = manager_add_job(manager, target);
        code = *ret_id != 0
                   ? OK
                   : err_set(err, ERR_BUSY,
                             "too many backups are queued. Try again when one has finished");
    }
    if (code == OK) {
        atomic_store(&manager->is_interrupted, true);
        ticker_wake(&manager->backups_ticker);
    }
    manager_unlock(manager);
    return code;
}

static bool is_running(const struct manager_job *kept) {
    return kept->job.begun_ms != 0 && !kept->job.is_done;
}

/* The caller holds the lock. */
static void show_job(const struct backup_manager *manager, const struct manager_job *kept,
                     struct backup_job *ret) {
    *ret = kept->job;
    if (is_running(kept)) {
        ret->rows = atomic_load_explicit(&manager->rows, memory_order_relaxed);
        ret->took_ms = world_mono_ms(manager->options.world) - kept->began_ms;
    }
}

bool backup_manager_job(struct backup_manager *manager, uint64_t id, struct backup_job *ret) {
    bool is_known = false;

    manager_lock(manager);
    for (size_t i = 0; i < ARRAY_LEN(manager->jobs) && !is_known; i++) {
        is_known = id != 0 && manager->jobs[i].job.id == id;
        if (is_known) {
            show_job(manager, &manager->jobs[i], ret);
        }
    }
    manager_unlock(manager);
    return is_known;
}

static void read_log_status(struct backup_manager *manager, struct backup_status *ret) {
    struct node_status node = {.applied = 0};

    node_status(manager->options.node, &node);
    ret->entries =
        node.applied > ret->sent && node.applied > manager->quiet ? node.applied - ret->sent : 0;
    ret->lag_ms = UINT64_MAX;
    if (ret->entries == 0 && ret->series[0] != '\0' && strcmp(ret->series, manager->base) == 0) {
        ret->lag_ms = 0;
    } else if (manager->safe_ms != 0) {
        ret->lag_ms = world_mono_ms(manager->options.world) - manager->safe_ms;
    }
}

void backup_manager_status(struct backup_manager *manager, struct backup_status *ret) {
    manager_lock(manager);
    *ret = manager->status;
    if (manager->options.target != NULL) {
        (void)snprintf(ret->target, sizeof(ret->target), "%s", manager->options.target);
    }
    ret->entries = 0;
    ret->lag_ms = UINT64_MAX;
    if (ret->leads) {
        read_log_status(manager, ret);
        ret->is_damaged =
            ret->is_unrepaired ||
            (ret->fault_ms != 0 && !manager_is_due(manager, ret->fault_ms, LIMIT_BACKUP_ALARM_MS));
    }
    for (size_t i = 0; i < ARRAY_LEN(manager->jobs); i++) {
        if (is_running(&manager->jobs[i])) {
            show_job(manager, &manager->jobs[i], &ret->running);
        }
    }
    manager_unlock(manager);
}
