/* The log thread sends the region's log to the target. */
#include "backup/manager/manager_internal.h"
#include "backup/manifest.h"
#include "backup/target/target.h"
#include "base/log.h"
#include "base/metrics.h"
#include "storage/view.h"

#include <stdio.h>
#include <string.h>

enum {
    ROOT_POLL_MS = 50,
    TRY_FIRST_MS = 3000, /* a node that becomes the leader sooner tries the target by using it */
    TRY_AGAIN_MS = 10 * 1000, /* after a failure */
    TRY_MS = 60 * 60 * 1000,  /* a try writes an object, which a versioned bucket keeps */
};

void manager_forget_log(struct backup_manager *manager) {
    struct manager_log *log = &manager->log;

    archive_free(log->archive);
    repository_close(log->repository);
    log->archive = NULL;
    log->repository = NULL;
}

static enum errc open_archive(struct backup_manager *manager, bool is_broken, struct err *err) {
    struct manager_log *log = &manager->log;
    enum errc code = OK;

    if (log->archive == NULL) {
        code = manager_open(manager, manager->options.target, &manager->log_ticker,
                            &log->repository, err);
        if (code == OK) {
            log->archive = archive_new(log->repository, manager->options.engine);
            code = log->archive != NULL ? OK : err_default(err, ERR_NO_MEMORY);
        }
    }
    if (code == OK && is_broken) {
        archive_begin_anew(log->archive);
    }
    return code;
}

/* Records that all entries applied before `began_ms` are in the target. `safe_ms`, the time before
 * which all writes can be restored, advances only if the current log series has a backup, because a
 * log alone cannot be restored. A series that has just begun has no backup yet. */
static void note_sent(struct backup_manager *manager, uint64_t began_ms, bool was_broken) {
    const struct archive *archive = manager->log.archive;
    struct backup_status *status = &manager->status;
    bool is_new;

    manager_lock(manager);
    is_new = strcmp(status->series, archive_series(archive)) != 0;
    (void)snprintf(status->series, sizeof(status->series), "%s", archive_series(archive));
    status->sent = archive_sent(archive);
    status->log_error[0] = '\0';
    if (strcmp(status->series, manager->base) == 0) {
        manager->safe_ms = manager->log.known_ms = began_ms;
    }
    manager->is_broken = manager->is_broken && !was_broken;
    manager_unlock(manager);
    node_hold_log(manager->options.node, archive_sent(archive));
    if (is_new) {
        atomic_store(&manager->is_interrupted, true);
        ticker_wake(&manager->backups_ticker); /* a new series needs a backup */
    }
    if (manager->log.pause_ms > 0) {
        LOG_INFO("backup.log_resumed", F_STR("target", manager->options.target),
                 F_U64("index", archive_sent(archive)));
        manager->log.pause_ms = 0;
    }
}

static uint64_t fail(struct backup_manager *manager, const struct err *err) {
    const bool is_first = manager->log.pause_ms == 0;

    manager_forget_log(manager);
    manager_lock(manager);
    if (manager->safe_ms == 0) { /* the outage may have begun before this node became the leader */
        manager->safe_ms = manager->log.known_ms;
    }
    manager_note(manager->status.log_error, err);
    manager_unlock(manager);
    metric_add(METRIC_BACKUP_LOG_FAILURES, 1);
    if (is_first) {
        LOG_WARN("backup.log_failed", F_STR("target", manager->options.target),
                 F_STR("error", err->message));
    }
    return manager_pause(&manager->log.pause_ms, TARGET_PAUSE_MS, LIMIT_BACKUP_RETRY_MS);
}

/* Stops a follower from compacting its log past the first entry of the target's last segment. The
 * node needs these entries to continue the series if it becomes the leader. If the target cannot be
 * listed, the previous limit remains. */
static void hold_log(struct backup_manager *manager) {
    struct repository *repository = NULL;
    uint64_t last = 0;
    struct name_list list = {.n = 0};
    struct err err;
    enum errc code =
        manager_open(manager, manager->options.target, &manager->log_ticker, &repository, &err);

    if (code == OK) {
        code = name_list_read(repository, SERIES_FOLDER, &list, &err);
    }
    if (code == OK && list.n > 0) {
        code = series_look(repository, list.names[list.n - 1], &last, &err);
    }
    if (code == OK && last > 0) {
        node_hold_log(manager->options.node, last);
        manager->log.known_ms = world_mono_ms(manager->options.world);
    }
    if (code != OK) {
        manager->log.try_ms = manager->log.look_ms;
    }
    name_list_free(&list);
    repository_close(repository);
}

/* Finds out on a follower whether backups would go on if this node became the leader. */
static void try_target(struct backup_manager *manager) {
    const struct target_options options = {.place = manager->options.target,
                                           .credentials = manager->options.credentials,
                                           .is_keys_only = manager->options.is_keys_only,
                                           .is_cancelled = &manager->log_ticker.is_stopping,
                                           .uses_worker = manager->options.uses_worker};
    char folder[LIMIT_REGION_NAME + 2];
    struct target *target = NULL;
    struct err err;
    enum errc code = target_open(&options, &target, &err);

    (void)snprintf(folder, sizeof(folder), "%s/", manager->options.region);
    code = code == OK ? target_check(target, folder, &err) : code;
    target_close(target);
    manager->log.try_ms =
        world_mono_ms(manager->options.world) + (code == OK ? TRY_MS : TRY_AGAIN_MS);
    manager_lock(manager);
    const bool is_news = code != OK && !manager->status.is_unusable && !manager->is_stopping;

    manager->status.is_unusable = code != OK;
    manager_unlock(manager);
    if (is_news) {
        LOG_WARN("backup.target_unusable", F_STR("target", manager->options.target),
                 F_STR("error", err.message));
    }
}

/* Runs on a follower. Discards what this node knew about the target while it was the leader. */
static void rest(struct backup_manager *manager) {
    const uint64_t now_ms = world_mono_ms(manager->options.world);

    manager_forget_log(manager);
    if (manager->log.leads || manager->log.look_ms == 0) {
        /* Delay the first poll, because this node may become the leader soon. */
        manager->log.look_ms = now_ms + LIMIT_BACKUP_LOOK_MS;
        manager->log.try_ms = now_ms + TRY_FIRST_MS;
    } else if (now_ms >= manager->log.try_ms) {
        try_target(manager);
    } else if (now_ms >= manager->log.look_ms) {
        hold_log(manager);
        manager->log.look_ms = now_ms + LIMIT_BACKUP_LOG_LOOK_MS;
    }
    manager->log.leads = false;
    manager->log.pause_ms = 0;
    manager->log.recovery.n_kept = 0;
    manager->log.recovery.renew_ms = 0;
    manager_lock(manager);
    manager->status.leads = false;
    manager->status.series[0] = '\0';
    manager->safe_ms = manager->quiet = 0;
    manager_unlock(manager);
}

/* Marks this node as the leader before a send. Returns whether a new log series must begin. */
static bool begin(struct backup_manager *manager, uint64_t now_ms) {
    bool is_broken;

    manager_lock(manager);
    is_broken = manager->is_broken;
    manager->status.leads = true;
    manager->status.is_unusable = false;
    if (!manager->log.leads) {
        manager->safe_ms = 0; /* the previous leader's progress is not known yet */
    }
    manager_unlock(manager);
    manager->log.leads = true;
    manager->log.known_ms = manager->log.known_ms != 0 ? manager->log.known_ms : now_ms;
    return is_broken;
}

/* Writes the sealed root keys to the target before any data that they encrypt. A failure, such as
 * an unusable recovery key, does not stop the log. */
static void keep_roots(struct backup_manager *manager) {
    const struct backup_manager_options *options = &manager->options;
    struct manager_log *log = &manager->log;
    const uint64_t now_ms = world_mono_ms(options->world);
    struct err err = {.message = ""};
    bool is_told;

    if (now_ms < log->recovery_ms) {
        return;
    }
    log->recovery.repository = log->repository;
    log->recovery.manager = options->root_keys;
    log->recovery.keyring = options->keyring;
    log->recovery.key_path = options->recovery_key;
    if (recovery_keep(&log->recovery, &err) != OK) {
        log->recovery_ms = now_ms + LIMIT_BACKUP_RETRY_MS;
    } else {
        err.message[0] = '\0';
    }
    manager_lock(manager);
    is_told = strcmp(manager->status.recovery_error, err.message) == 0;
    manager_note(manager->status.recovery_error, &err);
    manager_unlock(manager);
    if (!is_told && err.message[0] != '\0') {
        LOG_WARN("backup.recovery_failed", F_STR("error", err.message));
    }
}

/* Returns whether the replicated state has switched to a new root key, but the keyring has not yet.
 * This lasts for a second at most. No log entries are sent meanwhile, because they would be
 * encrypted with the former key, and a restore from the next backup would then need both keys. */
static bool is_keyring_behind(const struct backup_manager *manager) {
    struct view *view = view_new(manager->options.engine);
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    Redoubt__Root *root = NULL;
    size_t in_force;
    const bool is_behind = view != NULL && view_root(view, &root) == OK && root != NULL &&
                           keyring_roots(manager->options.keyring, ids, &in_force) > 0 &&
                           memcmp(root->id.data, ids[in_force], KEYRING_ROOT_ID) != 0;

    redoubt__root__free_unpacked(root, NULL);
    view_free(view);
    return is_behind;
}

/* Returns true if the unsent entries are only heartbeats, and no backup needs them. */
static bool may_skip_upload(struct backup_manager *manager) {
    uint64_t quiet = 0;

    manager_lock(manager);
    const bool is_urgent = manager->haste != LOG_MAY_WAIT;

    manager->haste = manager->haste == LOG_BACKUP_ENDED ? LOG_MAY_WAIT : manager->haste;
    manager_unlock(manager);
    const bool waits = !is_urgent && archive_may_wait(manager->log.archive, &quiet);

    manager_lock(manager);
    /* A backup may have begun while the lock was released, and it needs the heartbeats. */
    manager->quiet = waits && manager->haste == LOG_MAY_WAIT ? quiet : 0;
    manager_unlock(manager);
    return waits;
}

static enum errc send(struct backup_manager *manager, bool is_broken, struct err *err) {
    enum errc code;

    if (keyring_is_sealed(manager->options.keyring)) {
        return err_set(err, ERR_SEALED, "this node is sealed, and backups need the root key");
    }
    code = open_archive(manager, is_broken, err);
    if (code == OK) {
        keep_roots(manager);
        manager_share_keys(manager);
    }
    return code == OK && !may_skip_upload(manager) ? archive_send(manager->log.archive, err) : code;
}

uint64_t manager_send_log(void *arg) {
    struct backup_manager *manager = arg;
    const uint64_t now_ms = world_mono_ms(manager->options.world);
    uint64_t wait_ms;
    bool is_broken;
    struct err err;

    if (!node_is_current_leader(manager->options.node)) {
        rest(manager);
        return manager->options.log_interval_ms;
    }
    if (manager->options.is_held_cb != NULL &&
        manager->options.is_held_cb(manager->options.is_held_arg)) {
        return ROOT_POLL_MS;
    }
    manager_watch_proof(manager);
    is_broken = begin(manager, now_ms);
    if (is_keyring_behind(manager)) {
        return ROOT_POLL_MS;
    }
    wait_ms = manager->log.archive != NULL ? archive_wait_ms(manager->log.archive) : 0;
    if (wait_ms > 0) {
        return wait_ms;
    }
    if (send(manager, is_broken, &err) != OK) {
        return fail(manager, &err);
    }
    note_sent(manager, now_ms, is_broken);
    return manager->options.log_interval_ms;
}
