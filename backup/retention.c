#include "backup/retention.h"

#include "backup/manifest.h"
#include "backup/rows.h"
#include "backup/series.h"
#include "base/crashpoint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A layer that no manifest names may belong to a backup that some node is still taking. Such a
 * layer is kept until it is this much older than the newest backup. */
static const int64_t orphan_ms = INT64_C(24) * 3600 * 1000;

/* The backups to keep. They determine which layers and log segments are still needed. */
struct needs {
    struct repository *repository;
    struct name_list backups; /* all backups in the target */
    size_t first;             /* position of the oldest backup to keep */
    Redoubt__Backup **kept;   /* owned manifests, by position; NULL if unreadable or not read */
    uint64_t unknown;         /* the highest number of an unreadable backup, or 0 */
    bool first_lacks_root;    /* the oldest kept backup needs an unavailable root key */
};

static void needs_fini(struct needs *needs) {
    for (size_t i = 0; needs->kept != NULL && i < needs->backups.n; i++) {
        redoubt__backup__free_unpacked(needs->kept[i], NULL);
    }
    free(needs->kept);
    name_list_free(&needs->backups);
}

/* Returns the position of the oldest backup to keep. That is the newest backup from before the
 * retention window, because restores to the start of the window need it.
 *
 * The search stops at the first backup inside the window, so that a later backup that was dated by
 * a slow clock cannot expire the backups before it. Backups dated in the future are skipped. */
static size_t find_first(const struct name_list *backups, int64_t keep_from_ms, int64_t now_ms) {
    size_t first = 0;

    for (size_t i = 0; i < backups->n; i++) {
        const int64_t made_ms = numbered_name_ms(backups->names[i]);
        if (made_ms <= keep_from_ms) {
            first = i;
        } else if (made_ms <= now_ms) {
            break;
        }
    }
    return first;
}

/* If a backup's manifest cannot be read, record its number in `unknown`. The backup is then kept
 * with every object that it might refer to. */
static enum errc read_backup(struct needs *needs, size_t at, struct err *err) {
    uint64_t number = 0;
    enum errc code =
        backup_read(needs->repository, needs->backups.names[at], &needs->kept[at], err);

    if (at == needs->first) {
        needs->first_lacks_root = code == ERR_CRYPTO;
    }
    if (code == ERR_CRYPTO || code == ERR_CORRUPT || code == ERR_LEVEL) {
        code = numbered_name_read(needs->backups.names[at], &number, NULL) ? OK : code;
    }
    needs->unknown = number > needs->unknown ? number : needs->unknown;
    return code;
}

static enum errc read_kept(struct needs *needs, struct err *err) {
    enum errc code = OK;

    needs->kept = calloc(needs->backups.n + 1, sizeof(struct Redoubt__Backup *));
    if (needs->kept == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = needs->first; code == OK && i < needs->backups.n; i++) {
        code = read_backup(needs, i, err);
    }
    /* If the oldest kept backup is unreadable, also keep the backup before it. That backup and the
     * log can restore the same points in time. */
    while (code == OK && needs->kept[needs->first] == NULL && needs->first > 0) {
        const bool lacked_root = needs->first_lacks_root;
        code = read_backup(needs, --needs->first, err);
        /* If two consecutive backups need an unavailable root key, the cause is a key change rather
         * than damage. Stop going back, so that such backups still expire. */
        if (lacked_root && needs->first_lacks_root) {
            needs->first++;
            break;
        }
    }
    return code;
}

static enum errc remove_backups(struct needs *needs, struct err *err) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < needs->first; i++) {
        char object[TARGET_NAME];
        backup_object(object, needs->backups.names[i]);
        code = repository_remove(needs->repository, object, err);
        CRASHPOINT(OLD_BACKUP_REMOVED);
    }
    return code;
}

static bool is_needed(const struct needs *needs, const char *layer) {
    uint64_t number = 0, first = 0;

    if (!numbered_name_read(layer, &number, NULL) ||
        !numbered_name_read(needs->backups.names[needs->first], &first, NULL)) {
        return true;
    }
    /* Keep every layer that an unreadable backup may need. A layer has the same number as the
     * backup that wrote it, and a backup uses only layers of the last LIMIT_BACKUP_LAYERS backups,
     * including itself. */
    if (number <= needs->unknown && number + LIMIT_BACKUP_LAYERS > first) {
        return true;
    }
    for (size_t i = needs->first; i < needs->backups.n; i++) {
        const Redoubt__Backup *backup = needs->kept[i];
        for (size_t j = 0; backup != NULL && j < backup->n_layers; j++) {
            if (strcmp(backup->layers[j]->id, layer) == 0) {
                return true;
            }
        }
    }
    return false;
}

struct pages {
    struct repository *repository;
    const char *folder;
    enum errc code;
    struct err *err;
};

static bool remove_page(void *arg, const char *name) {
    struct pages *pages = arg;
    char object[TARGET_NAME];

    (void)snprintf(object, sizeof(object), "%s%s", pages->folder, name);
    pages->code = repository_remove(pages->repository, object, pages->err);
    CRASHPOINT(OLD_PAGE_REMOVED);
    return pages->code == OK;
}

static enum errc remove_layer(struct repository *repository, const char *layer, struct err *err) {
    char folder[TARGET_NAME];
    struct pages pages = {.repository = repository, .folder = folder, .err = err};
    enum errc code;

    layer_folder(folder, layer);
    code = repository_list(repository, folder, remove_page, &pages, err);
    return code == OK ? pages.code : code;
}

static enum errc remove_layers(struct needs *needs, struct err *err) {
    const int64_t newest_ms = numbered_name_ms(needs->backups.names[needs->backups.n - 1]);
    struct name_list layers;
    enum errc code = name_list_read(needs->repository, "state/", &layers, err);

    for (size_t i = 0; code == OK && i < layers.n; i++) {
        if (numbered_name_ms(layers.names[i]) < newest_ms - orphan_ms &&
            !is_needed(needs, layers.names[i])) {
            code = remove_layer(needs->repository, layers.names[i], err);
        }
    }
    name_list_free(&layers);
    return code;
}

/* Returns the index of the first entry of `series` that a kept backup needs, or UINT64_MAX if no
 * kept backup belongs to `series`. Returns 0, meaning all entries, if `series` has a kept backup
 * but not the oldest one: a replay from an older backup may continue into `series` at any entry. */
static uint64_t needed_from(const struct needs *needs, const char *series) {
    uint64_t from = UINT64_MAX;

    for (size_t i = needs->first; i < needs->backups.n; i++) {
        const Redoubt__Backup *backup = needs->kept[i];
        if (backup != NULL && backup->series != NULL && strcmp(backup->series, series) == 0) {
            if (from == UINT64_MAX && i > needs->first) {
                return 0;
            }
            from = backup->index + 1 < from ? backup->index + 1 : from;
        }
    }
    return from;
}

struct root_search {
    struct repository *repository;
    uint8_t root[KEYRING_ROOT_ID];
    uint64_t first; /* start index of the first segment encrypted with `root`, or 0 */
};

static bool find_root(void *arg, const struct series_segment *segment) {
    struct root_search *search = arg;
    uint8_t root[KEYRING_ROOT_ID];
    struct err ignored;

    if (repository_root(search->repository, segment->name, root, &ignored) != OK) {
        return false; /* the segment might use the backup's root key, so delete nothing */
    }
    search->first = memcmp(root, search->root, sizeof(root)) == 0 ? segment->first : 0;
    return search->first == 0;
}

/* Trims the log when the oldest kept backup is encrypted with a root key that is no longer
 * available. The backup's log index cannot be read then, but the id of its root key can. The
 * segments before the first one that uses this key must be older than the backup, and are deleted.
 * Otherwise a region that changes its root key more often than its backups expire would keep its
 * log forever. */
static enum errc trim_before_root(struct needs *needs, const struct name_list *series,
                                  struct err *err) {
    const char *backup = needs->backups.names[needs->first];
    struct root_search search = {.repository = needs->repository};
    char object[TARGET_NAME];
    size_t begun = 0; /* number of series that had begun when the backup was taken */
    enum errc code;

    while (begun < series->n &&
           numbered_name_ms(series->names[begun]) <= numbered_name_ms(backup)) {
        begun++;
    }
    if (begun == 0) {
        return OK;
    }
    backup_object(object, backup);
    code = repository_root(needs->repository, object, search.root, err);
    if (code == OK) {
        code = series_needs(needs->repository, series->names[begun - 1], 0, UINT64_MAX, find_root,
                            &search, err);
    }
    return code == OK && search.first > 0
               ? series_trim(needs->repository, series->names[begun - 1], search.first, err)
               : code;
}

static enum errc trim_log(struct needs *needs, struct err *err) {
    const int64_t first_ms = numbered_name_ms(needs->backups.names[needs->first]);
    struct name_list series;
    enum errc code;

    code = name_list_read(needs->repository, SERIES_FOLDER, &series, err);
    if (code == OK && needs->first_lacks_root) {
        code = trim_before_root(needs, &series, err);
    }
    /* If a kept backup is unreadable, its log position is unknown, so keep all entries. */
    for (size_t i = 0; code == OK && needs->unknown == 0 && i < series.n; i++) {
        const uint64_t from = needed_from(needs, series.names[i]);
        /* A series without a kept backup may still be needed. The newest series may not have its
         * first backup yet, and a replay may pass through any recent series (successor.h). */
        const bool may_be_needed =
            i + 1 == series.n || numbered_name_ms(series.names[i]) >= first_ms - orphan_ms;
        if (from != UINT64_MAX || !may_be_needed) {
            code = series_trim(needs->repository, series.names[i], from, err);
        }
    }
    name_list_free(&series);
    return code;
}

enum errc retention_apply(struct repository *repository, int64_t keep_from_ms, int64_t now_ms,
                          struct retained *ret, struct err *err) {
    struct needs needs = {.repository = repository};
    enum errc code = name_list_read(repository, BACKUPS_FOLDER, &needs.backups, err);

    *ret = (struct retained){.backups = needs.backups.n};
    if (code != OK || needs.backups.n == 0) {
        return code;
    }
    needs.first = find_first(&needs.backups, keep_from_ms, now_ms);
    code = read_kept(&needs, err);
    ret->from_ms = numbered_name_ms(needs.backups.names[needs.first]);
    /* Delete manifests first, so that a crash leaves no manifest that names a deleted object. */
    if (code == OK) {
        code = remove_backups(&needs, err);
    }
    if (code == OK) {
        code = remove_layers(&needs, err);
    }
    if (code == OK) {
        code = trim_log(&needs, err);
    }
    if (code == OK) {
        ret->removed = needs.first;
        ret->backups -= needs.first;
    }
    needs_fini(&needs);
    return code;
}
