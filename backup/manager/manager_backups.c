/* The backup thread takes scheduled backups and deletes expired backups. */
#include "backup/manager/manager_internal.h"
#include "backup/retention.h"
#include "base/log.h"
#include "base/priority.h"

#include <stdio.h>
#include <string.h>

enum {
    REST_MS = 1000,
    IDLE_MS = 60 * 1000, /* used when the region has no target; a new job wakes the thread */
    /* A date that is further in the future than this came from a wrong clock. */
    AHEAD_MS = 10 * 60 * 1000,
    GONE_PART = 4,
};

static const char shared[] =
    "another copy of this region is writing backups to the same target. If the region was restored "
    "while its old nodes still run, stop the old nodes, then run `redoubt backup create`";

int64_t manager_date_now(const struct backup_manager *manager) {
    return manager->options.clock != NULL ? region_clock_date_ms(manager->options.clock)
                                          : world_wall_ms(manager->options.world);
}

bool manager_is_due(const struct backup_manager *manager, int64_t last_ms, uint64_t interval_ms) {
    const int64_t age_ms = manager_date_now(manager) - last_ms;

    return age_ms >= (int64_t)interval_ms || age_ms < -AHEAD_MS;
}

static enum errc open_own(struct backup_manager *manager, struct err *err) {
    struct manager_backups *backups = &manager->backups;

    return backups->repository != NULL
               ? OK
               : manager_open(manager, manager->options.target, &manager->backups_ticker,
                              &backups->repository, err);
}

/* Records `name` as the newest backup. `backup` is NULL if the manifest is unreadable. */
static void rest_on(struct manager_backups *backups, const char *name,
                    const Redoubt__Backup *backup) {
    (void)snprintf(backups->newest, sizeof(backups->newest), "%s", name);
    backups->series[0] = '\0';
    backups->bytes = backups->segments = 0;
    backups->checks.next_ms = 0;
    backups->checks.inventory.has_changed = true;
    if (backup != NULL) {
        (void)snprintf(backups->series, sizeof(backups->series), "%s",
                       backup->series != NULL ? backup->series : "");
        backups->bytes = backup_bytes(backup);
    }
}

/* Returns whether another running copy of the region wrote `backup`. This is assumed if the log
 * series that this node writes already has a backup, and `backup` belongs to a different series. */
static bool is_strange(struct backup_manager *manager, const Redoubt__Backup *backup) {
    const struct manager_backups *backups = &manager->backups;
    char series[NUMBERED_NAME];

    manager_lock(manager);
    memcpy(series, manager->status.series, sizeof(series));
    manager_unlock(manager);
    return series[0] != '\0' && strcmp(backups->series, series) == 0 && backup != NULL &&
           backup->series != NULL && strcmp(backup->series, series) != 0;
}

static enum errc read_newest(struct backup_manager *manager, const char *name, struct err *err) {
    struct manager_backups *backups = &manager->backups;
    Redoubt__Backup *backup = NULL;
    uint8_t root[KEYRING_ROOT_ID] = {0};
    char object[TARGET_NAME];
    enum errc code = backup_read(backups->repository, name, &backup, err);

    if (code == OK) {
        backup_object(object, name);
        code = repository_root(backups->repository, object, root, err);
    }
    /* A missing or unreadable manifest is not an error. Its series is recorded as "", which makes
     * is_due ask for a new backup. */
    if (object_is_unreadable(code)) {
        code = OK;
    }
    if (code == OK && is_strange(manager, backup)) {
        (void)snprintf(backups->stranger, sizeof(backups->stranger), "%s", name);
    } else if (code == OK) {
        rest_on(backups, name, backup);
        memcpy(backups->root, root, sizeof(root));
    }
    redoubt__backup__free_unpacked(backup, NULL);
    return code;
}

/* Detects a second copy of the region that writes to the same target, which happens if a region is
 * restored while its old nodes still run. Neither copy reacts by taking extra backups. The error is
 * logged only after a delay, because a deposed leader briefly mistakes the new leader's backups for
 * those of a second copy. */
static void look_at_strangers(struct backup_manager *manager, const char *newest) {
    struct manager_backups *backups = &manager->backups;
    const uint64_t now_ms = world_mono_ms(manager->options.world);
    const bool is_there = newest[0] != '\0' && strcmp(backups->stranger, newest) == 0;
    const bool was_shared = backups->is_shared;

    backups->strange_ms = !is_there ? 0 : backups->strange_ms == 0 ? now_ms : backups->strange_ms;
    backups->is_shared = is_there && now_ms >= backups->strange_ms + LIMIT_BACKUP_LOOK_MS;
    if (backups->is_shared && !was_shared) {
        LOG_ERROR("backup.shared", F_STR("target", manager->options.target),
                  F_STR("backup", newest), F_STR("detail", shared));
    }
}

void manager_note_base(struct backup_manager *manager) {
    const struct manager_backups *backups = &manager->backups;

    (void)snprintf(manager->base, sizeof(manager->base), "%s",
                   manager->status.backups > 0 && !backups->checks.has_hole ? backups->series : "");
    if (backups->checks.has_hole) { /* writes that were already sent may not be restorable */
        manager->safe_ms = 0;
    }
}

static void note_backups(struct backup_manager *manager, const struct name_list *list) {
    struct backup_status *status = &manager->status;
    const char *newest = list->n > 0 ? list->names[list->n - 1] : "";

    manager_lock(manager);
    status->is_known = true;
    status->backups = list->n;
    (void)snprintf(status->newest, sizeof(status->newest), "%s", newest);
    status->newest_ms = numbered_name_ms(newest);
    status->oldest_ms = list->n > 0 ? numbered_name_ms(list->names[0]) : 0;
    manager_note_base(manager);
    manager_unlock(manager);
}

/* Reports that the newest backup has disappeared, and requests a new log series. */
static void tell_lost(struct backup_manager *manager, const char *what) {
    LOG_ERROR("backup.lost", F_STR("target", manager->options.target), F_STR("lost", what),
              F_STR("detail", "the newest backup was deleted from the target. The server starts a "
                              "new log series and takes a new backup"));
    manager_lock(manager);
    manager->is_broken = true;
    manager_unlock(manager);
}

/* Returns a date such that only the oldest quarter of the backups in `list` is older. The next
 * retention pass may delete only those backups, so that a clock that is far ahead cannot expire all
 * backups at once. */
static int64_t find_horizon(const struct name_list *list) {
    const size_t gone = (list->n + GONE_PART - 1) / GONE_PART;

    return list->n == 0 ? 0 : numbered_name_ms(list->names[gone < list->n ? gone : list->n - 1]);
}

static enum errc look(struct backup_manager *manager, struct err *err) {
    struct manager_backups *backups = &manager->backups;
    struct name_list list;
    enum errc code = name_list_read(backups->repository, BACKUPS_FOLDER, &list, err);
    const char *newest = code == OK && list.n > 0 ? list.names[list.n - 1] : "";

    if (code == OK && backups->newest[0] != '\0' &&
        name_list_find(&list, backups->newest) == list.n) {
        tell_lost(manager, backups->newest);
        rest_on(backups, "", NULL);
    }
    if (code == OK && newest[0] != '\0' && strcmp(backups->newest, newest) != 0) {
        code = read_newest(manager, newest, err);
    }
    if (code == OK) {
        look_at_strangers(manager, newest);
        note_backups(manager, &list);
        backups->horizon_ms = find_horizon(&list);
        backups->looked_ms = world_mono_ms(manager->options.world);
    }
    name_list_free(&list);
    return code;
}

/* Returns whether to take a scheduled backup now. A root key change is one of the reasons, because
 * a restore should need only the new key. */
static bool is_due(const struct backup_manager *manager, const char *series) {
    const struct manager_backups *backups = &manager->backups;

    return backups->newest[0] == '\0' || backups->is_bad || strcmp(backups->series, series) != 0 ||
           repository_root_has_changed(backups->repository, backups->root) ||
           backups->segments >= LIMIT_BACKUP_SEGMENTS ||
           manager_is_due(manager, numbered_name_ms(backups->newest), manager->options.interval_ms);
}

/* A restore finds a backup by its date, so no backup is taken until the region's time is known.
 * Just after a start, the node has only its own clock, which may be wrong. */
static bool knows_time(const struct backup_manager *manager) {
    return manager->options.clock == NULL || region_clock_reaches(manager->options.clock, 0);
}

/* Returns false while no log series is being written. A backup must wait for a series, because a
 * restore replays that series on top of the backup. */
static bool read_series(struct backup_manager *manager, char ret[NUMBERED_NAME]) {
    bool is_known;

    manager_lock(manager);
    memcpy(ret, manager->status.series, NUMBERED_NAME);
    is_known = ret[0] != '\0' && !manager->is_broken;
    manager_unlock(manager);
    return is_known;
}

/* Deletes expired backups, except those taken at or after `horizon_ms` (see find_horizon). Deletes
 * nothing while this node's clock is ahead of the region's clock, or while that clock is doubted,
 * because backups would then expire too early. */
static enum errc remove_old(struct backup_manager *manager, struct err *err) {
    const int64_t now_ms = manager_date_now(manager);
    int64_t from_ms = now_ms - (int64_t)manager->options.keep_ms;
    struct retained retained;
    enum errc code;

    if (manager->options.clock != NULL &&
        !region_clock_may_remove(manager->options.clock, now_ms)) {
        return OK;
    }
    from_ms = from_ms < manager->backups.horizon_ms ? from_ms : manager->backups.horizon_ms;
    code = retention_apply(manager->backups.repository, from_ms, now_ms, &retained, err);
    if (code == OK && retained.removed > 0) {
        LOG_INFO("backup.removed", F_U64("backups", retained.removed),
                 F_U64("kept", retained.backups));
    }
    return code;
}

/* Takes a scheduled backup through the same queue as an administrator's request. */
static enum errc take_own(struct backup_manager *manager, struct err *err) {
    struct backup_job job = {.code = OK};

    manager_lock(manager);
    (void)manager_add_job(manager, manager->options.target);
    manager_unlock(manager);
    if (!manager_run_job(manager, &job)) {
        return OK;
    }
    if (job.code != OK) {
        return err_set(err, job.code, "%s", job.error);
    }
    return remove_old(manager, err);
}

static enum errc look_after(struct backup_manager *manager, struct err *err) {
    struct manager_backups *backups = &manager->backups;
    const uint64_t now_ms = world_mono_ms(manager->options.world);
    char series[NUMBERED_NAME];
    enum errc code = open_own(manager, err);

    if (code == OK &&
        (backups->looked_ms == 0 || now_ms >= backups->looked_ms + LIMIT_BACKUP_LOOK_MS)) {
        code = look(manager, err);
    }
    if (code != OK || !read_series(manager, series)) {
        return code;
    }
    manager_check(manager);
    if (!read_series(manager, series)) { /* manager_check may have requested a new series */
        return OK;
    }
    if (is_due(manager, series)) {
        return knows_time(manager) ? take_own(manager, err) : OK;
    }
    manager_prove(manager);
    if (backups->is_bad) { /* verification found damage, so read all objects again to locate it */
        backups->checks.stale_ms = manager_date_now(manager);
        backups->checks.next_ms = 0;
    }
    return OK;
}

static void settle(struct backup_manager *manager, enum errc code, const struct err *err) {
    struct manager_backups *backups = &manager->backups;

    manager_lock(manager);
    manager->status.error[0] = '\0';
    if (code != OK) {
        manager_note(manager->status.error, err);
    } else if (backups->is_shared) {
        (void)snprintf(manager->status.error, sizeof(manager->status.error), "%s", shared);
    }
    manager_unlock(manager);
    if (code == OK) {
        backups->pause_ms = 0;
        return;
    }
    repository_close(backups->repository);
    backups->repository = NULL;
    backups->looked_ms = 0;
    backups->next_ms = world_mono_ms(manager->options.world) +
                       manager_pause(&backups->pause_ms, TARGET_PAUSE_MS, LIMIT_BACKUP_AGAIN_MS);
}

/* Discards what this node knows about the target, which will be stale when the node leads again. */
static void rest(struct backup_manager *manager) {
    struct manager_backups *backups = &manager->backups;
    struct err ignored;

    (void)!manager_remove_proof(manager, &ignored);
    repository_close(backups->repository);
    inventory_fini(&backups->checks.inventory);
    *backups = (struct manager_backups){.repository = NULL};
    manager_lock(manager);
    manager->status.is_known = manager->status.is_unrepaired = false;
    manager->status.checked_ms = manager->status.complete_ms = manager->status.fault_ms = 0;
    manager->status.unread = manager->status.locked = manager->status.faults = 0;
    manager->status.check_error[0] = manager->status.fault[0] = '\0';
    manager_unlock(manager);
}

uint64_t manager_keep_backups(void *arg) {
    struct backup_manager *manager = arg;
    const struct backup_manager_options *options = &manager->options;
    struct backup_job job;
    struct err err;

    priority_lower();
    if (manager_run_job(manager, &job)) {
        return 0;
    }
    if (options->target == NULL || !node_is_current_leader(options->node)) {
        rest(manager);
    } else if (options->is_held_cb != NULL && options->is_held_cb(options->is_held_arg)) {
        return REST_MS / 10;
    } else if (!keyring_is_sealed(options->keyring) &&
               world_mono_ms(options->world) >= manager->backups.next_ms) {
        settle(manager, look_after(manager, &err), &err);
    }
    return options->target != NULL ? REST_MS : IDLE_MS;
}
