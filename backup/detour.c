#include "backup/detour.h"

#include "backup/series.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/shell.h"

#include <string.h>

/* One damaged layer can make up to LIMIT_BACKUP_LAYERS consecutive backups unusable. */
enum { TRIES = LIMIT_BACKUP_LAYERS + 1 };

struct way {
    const struct rebuild_options *options;
    struct name_list backups;
    size_t damaged; /* position of the damaged backup in `backups` */
    /* A state rebuilt from an earlier backup must reach `index`, the damaged backup's applied
     * index. If the damaged backup's manifest is unreadable, `index` is 0, and the earlier backup
     * must belong to `series` instead. */
    uint64_t index;
    char series[NUMBERED_NAME];
};

/* Finds the last series that had begun when the damaged backup was taken. */
static enum errc find_series(struct way *way, struct err *err) {
    struct name_list list;
    const enum errc code = name_list_read(way->options->repository, SERIES_FOLDER, &list, err);
    const size_t begun = name_list_until(&list, numbered_name_ms(way->backups.names[way->damaged]));

    if (begun > 0) {
        memcpy(way->series, list.names[begun - 1], NUMBERED_NAME);
    }
    name_list_free(&list);
    return code;
}

static enum errc look_at_damaged(struct way *way, const char *name, struct err *err) {
    Redoubt__Backup *backup = NULL;
    struct err ignored;
    enum errc code = name_list_read(way->options->repository, BACKUPS_FOLDER, &way->backups, err);

    way->damaged = name_list_find(&way->backups, name);
    if (code != OK || way->damaged == way->backups.n) {
        return code;
    }
    if (backup_read(way->options->repository, name, &backup, &ignored) == OK) {
        way->index = backup->index;
        redoubt__backup__free_unpacked(backup, NULL);
        return OK;
    }
    return find_series(way, err);
}

/* Returns whether the rebuilt state includes everything that the damaged backup held. */
static bool leads_there(const struct way *way, const struct rebuilt *rebuilt) {
    Redoubt__Backup *backup = NULL;
    struct err ignored;
    bool is_of_series;

    if (rebuilt->is_exact || (way->index > 0 && rebuilt->index >= way->index)) {
        return true;
    }
    if (way->index > 0 ||
        backup_read(way->options->repository, rebuilt->backup, &backup, &ignored) != OK) {
        return false;
    }
    is_of_series = backup->series != NULL && strcmp(backup->series, way->series) == 0;
    redoubt__backup__free_unpacked(backup, NULL);
    return is_of_series;
}

static enum errc refuse(struct rebuilt *rebuilt, const struct way *way, const struct err *why,
                        struct err *err) {
    char moment[ISO_TIME];
    struct err ignored;

    iso_time_ms(rebuilt->moment_ms, moment);
    engine_close(rebuilt->engine);
    rebuilt->engine = NULL;
    (void)!folder_remove(way->options->path, &ignored);
    return err_set(err, why->code,
                   "%s. Earlier backups can restore the region up to %s. To use them, add --at %s",
                   why->message, moment, SHELL(moment));
}

static enum errc go_around(struct way *way, struct rebuilt *ret, const struct err *why,
                           struct err *err) {
    struct rebuild_options options = *way->options;
    enum errc code = why->code;

    for (size_t i = 1; object_is_damaged(code) && i <= TRIES && i <= way->damaged; i++) {
        options.backup = way->backups.names[way->damaged - i];
        code = state_rebuild(&options, ret, err);
        if (code == OK && !leads_there(way, ret)) {
            return refuse(ret, way, why, err);
        }
    }
    if (object_is_damaged(code) && way->damaged > 0) {
        struct err last = *err;
        return err_set(err, why->code, "%s. Restoring from an earlier backup failed too: %s",
                       why->message, last.message);
    }
    return object_is_damaged(code) ? err_set(err, why->code, "%s", why->message) : code;
}

enum errc state_rebuild_around(const struct rebuild_options *options, struct rebuilt *ret,
                               struct detour *ret_detour, struct err *err) {
    struct way way = {.options = options};
    struct err why;
    enum errc code = state_rebuild(options, ret, err);

    *ret_detour = (struct detour){.damaged = ""};
    if (!object_is_damaged(code) || options->backup != NULL || ret->backup[0] == '\0') {
        return code;
    }
    why = *err;
    memcpy(ret_detour->damaged, ret->backup, sizeof(ret_detour->damaged));
    memcpy(ret_detour->why, why.message, sizeof(ret_detour->why));
    code = look_at_damaged(&way, ret_detour->damaged, err);
    if (code == OK) {
        code = go_around(&way, ret, &why, err);
    }
    name_list_free(&way.backups);
    return code;
}
