#include "backup/survey.h"

#include "backup/rows.h"
#include "backup/series.h"
#include "base/bytes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    NAMES_PER_REQUEST = 1000, /* the page size of a listing in S3 */
    AHEAD = 3,                /* number of objects to prefetch */
    TAIL = 4,                 /* this many of the newest segments may grow if two leaders overlap */
    SETTLE_MS = 2 * LIMIT_SEGMENT_MS,
    CLOCK_SLACK_MS = 60 * 60 * 1000,
    /* Recent and faulty objects are read this many times as often as other objects. */
    RECENT_WEIGHT = 8,
    FAULTY_WEIGHT = 64,
};

struct pass {
    const struct survey_options *options;
    struct inventory *inventory;
    struct survey *survey;
    struct buf content;
};

static bool has_prefix(const char *name, const char *prefix) {
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

const char *surveyed_series(const struct surveyed_backup *backup) {
    return backup->manifest != NULL && backup->manifest->series != NULL ? backup->manifest->series
                                                                        : "";
}

static enum errc check_cancelled(const struct pass *pass, struct err *err) {
    return pass->options->is_cancelled != NULL && atomic_load(pass->options->is_cancelled)
               ? err_set(err, ERR_UNAVAILABLE, "the check of the target was cancelled")
               : OK;
}

static void note_read(struct pass *pass, struct inventory_object *object, enum errc code) {
    const enum object_state state = code == OK                       ? OBJECT_INTACT
                                    : code == ERR_RESOURCE_NOT_FOUND ? OBJECT_UNREAD
                                    : code == ERR_CORRUPT            ? OBJECT_DAMAGED
                                    : object_is_unreadable(code)     ? OBJECT_LOCKED
                                                                     : OBJECT_UNREADABLE;

    if ((state == OBJECT_DAMAGED) != (object->state == OBJECT_DAMAGED)) {
        pass->inventory->has_changed = true;
    }
    object->state = state;
    object->read_ms = pass->options->now_ms;
    object->is_listed = object->is_fresh = code != ERR_RESOURCE_NOT_FOUND;
}

/* --- manifests --- */

static enum errc find_root(struct pass *pass, const char *object, struct surveyed_backup *ret,
                           struct err *err) {
    uint8_t root[KEYRING_ROOT_ID];
    char id[2 * KEYRING_ROOT_ID + 1];
    const enum errc code = repository_root(pass->options->repository, object, root, err);

    if (code == OK) {
        hex_encode(root, sizeof(root), id);
        (void)snprintf(ret->keys, sizeof(ret->keys), KEYS_FOLDER "%s-", id);
    }
    return object_is_unreadable(code) ? OK : code;
}

static enum errc read_manifest(struct pass *pass, size_t at, struct err *err) {
    const char *name = pass->survey->names.names[at];
    struct surveyed_backup *backup = &pass->survey->backups[at];
    struct inventory_object *object;
    char path[TARGET_NAME];

    backup->code = backup_read(pass->options->repository, name, &backup->manifest, err);
    if (backup->code != OK && !object_is_unreadable(backup->code)) {
        return backup->code;
    }
    if (backup->code != OK) {
        backup->why = strdup(err->message);
        if (backup->why == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
    }
    backup_object(path, name);
    object = inventory_add(pass->inventory, path);
    if (object != NULL) {
        object->is_needed = true;
        note_read(pass, object, backup->code);
    }
    if (pass->options->current != NULL && strcmp(name, pass->options->current) == 0) {
        pass->survey->current = at;
    }
    return pass->options->has_recovery_key && (backup->code == OK || backup->code == ERR_CRYPTO)
               ? find_root(pass, path, backup, err)
               : OK;
}

/* Keeps a manifest in the inventory after it has disappeared from the target, so that the loss is
 * reported. The manifest is not kept if retention may have deleted it, which is the case if a later
 * backup is already older than the retention window. */
static void keep_lost_manifests(struct pass *pass) {
    const struct survey_options *options = pass->options;
    const struct name_list *names = &pass->survey->names;
    const int64_t keep_from_ms = options->now_ms - (int64_t)options->keep_ms + CLOCK_SLACK_MS;
    struct inventory_object *object = NULL;
    uint64_t number = 0, expired_number = 0;
    int64_t made_ms = 0, expired_ms = INT64_MIN;

    for (size_t i = 0; i < names->n; i++) {
        if (numbered_name_read(names->names[i], &number, &made_ms) && made_ms <= keep_from_ms) {
            expired_number = number;
            expired_ms = made_ms;
        }
    }
    while ((object = inventory_next(pass->inventory, BACKUPS_FOLDER, object)) != NULL) {
        if (!object->is_needed &&
            numbered_name_read(object->name + strlen(BACKUPS_FOLDER), &number, &made_ms)) {
            object->is_needed = number > expired_number && made_ms > expired_ms;
        }
    }
}

static enum errc read_manifests(struct pass *pass, struct err *err) {
    struct survey *survey = pass->survey;
    enum errc code = name_list_read(pass->options->repository, BACKUPS_FOLDER, &survey->names, err);

    survey->listings += 1 + survey->names.n / NAMES_PER_REQUEST;
    survey->current = survey->names.n > 0 ? survey->names.n - 1 : 0;
    survey->backups = calloc(survey->names.n + 1, sizeof(*survey->backups));
    if (survey->backups == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; code == OK && i < survey->names.n; i++) {
        code = check_cancelled(pass, err);
        code = code == OK ? read_manifest(pass, i, err) : code;
    }
    keep_lost_manifests(pass);
    return code;
}

/* --- listings --- */

struct folder_listing {
    struct inventory *inventory;
    const char *folder;
    bool adds; /* add sealed root keys that are not in the inventory yet */
};

static bool note_name(void *arg, const char *name) {
    const struct folder_listing *listing = arg;
    struct inventory_object *object;
    char path[2 * TARGET_NAME];

    (void)snprintf(path, sizeof(path), "%s%s", listing->folder, name);
    object = listing->adds && recovery_is_key_name(name) ? inventory_add(listing->inventory, path)
                                                         : inventory_find(listing->inventory, path);
    if (object != NULL) {
        object->is_listed = true;
    }
    return true;
}

static enum errc list_folder(struct pass *pass, const char *folder, bool adds, struct err *err) {
    struct folder_listing listing = {.inventory = pass->inventory, .folder = folder, .adds = adds};
    const enum errc code = check_cancelled(pass, err);

    pass->survey->listings++;
    return code == OK ? repository_list(pass->options->repository, folder, note_name, &listing, err)
                      : code;
}

static void need_pages(struct pass *pass, const Redoubt__BackupLayer *layer, bool is_recent) {
    const uint64_t pages = (uint64_t)layer->row_pages + layer->digest_pages;

    for (uint64_t i = 0; i < pages && !pass->inventory->is_full; i++) {
        const bool is_rows = i < layer->row_pages;
        struct inventory_object *object;
        char name[TARGET_NAME];
        layer_page(name, layer->id, is_rows ? ROW_RECORDS : ROW_DIGESTS,
                   (uint32_t)(is_rows ? i : i - layer->row_pages));
        object = inventory_add(pass->inventory, name);
        if (object != NULL) {
            object->is_needed = true;
            object->is_recent = object->is_recent || is_recent;
        }
    }
}

/* Lists the folder of each layer once, although several backups build on a layer. */
static enum errc list_layers(struct pass *pass, struct err *err) {
    const struct survey *survey = pass->survey;
    const struct inventory_object *page = NULL;
    char folder[INVENTORY_NAME] = "";
    enum errc code;

    for (size_t i = 0; i < survey->names.n; i++) {
        const Redoubt__Backup *manifest = survey->backups[i].manifest;
        for (size_t j = 0; manifest != NULL && j < manifest->n_layers; j++) {
            need_pages(pass, manifest->layers[j], i == survey->current);
        }
    }
    code = inventory_sort(pass->inventory, err);
    while (code == OK && (page = inventory_next(pass->inventory, "state/", page)) != NULL) {
        if (page->is_needed && (folder[0] == '\0' || !has_prefix(page->name, folder))) {
            (void)snprintf(folder, sizeof(folder), "%.*s",
                           (int)(strrchr(page->name, '/') + 1 - page->name), page->name);
            code = list_folder(pass, folder, false, err);
        }
    }
    return code;
}

struct series_listing {
    struct inventory *inventory;
    uint64_t n;
};

static bool note_segment(void *arg, const struct series_segment *segment) {
    struct series_listing *listing = arg;
    struct inventory_object *object = inventory_add(listing->inventory, segment->name);

    if (object != NULL) {
        object->is_listed = true;
        object->until = segment->needed_until;
    }
    listing->n++;
    return object != NULL;
}

/* `from` is the first entry that any backup of the series needs. */
static enum errc list_series(struct pass *pass, const char *series, uint64_t from,
                             struct err *err) {
    const struct surveyed_backup *current = &pass->survey->backups[pass->survey->current];
    const bool is_current = strcmp(surveyed_series(current), series) == 0;
    struct series_listing listing = {.inventory = pass->inventory};
    struct inventory_object *object = NULL;
    char folder[TARGET_NAME];
    enum errc code =
        series_needs(pass->options->repository, series, 0, UINT64_MAX, note_segment, &listing, err);

    pass->survey->listings += 1 + listing.n / NAMES_PER_REQUEST;
    code = code == OK ? inventory_sort(pass->inventory, err) : code;
    (void)snprintf(folder, sizeof(folder), SERIES_FOLDER "%s/", series);
    while (code == OK && (object = inventory_next(pass->inventory, folder, object)) != NULL) {
        object->first = strtoull(object->name + strlen(folder), NULL, 16);
        object->is_needed = object->until > from || object->end > from;
        object->is_recent = is_current && object->until > current->manifest->index + 1;
        object->is_tail = object->is_listed && listing.n-- <= TAIL && is_current;
    }
    return code;
}

static enum errc list_log(struct pass *pass, struct err *err) {
    const struct survey *survey = pass->survey;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < survey->names.n; i++) {
        const char *series = surveyed_series(&survey->backups[i]);
        bool is_first = series[0] != '\0';
        uint64_t from = UINT64_MAX;
        for (size_t j = i; is_first && j > 0; j--) {
            is_first = strcmp(surveyed_series(&survey->backups[j - 1]), series) != 0;
        }
        for (size_t j = i; is_first && j < survey->names.n; j++) {
            const struct surveyed_backup *other = &survey->backups[j];
            if (strcmp(surveyed_series(other), series) == 0 && other->manifest->index < from) {
                from = other->manifest->index + 1;
            }
        }
        code = is_first ? list_series(pass, series, from, err) : OK;
    }
    return code;
}

static enum errc list_keys(struct pass *pass, struct err *err) {
    const struct recovery_written *written = pass->options->written;
    enum errc code = list_folder(pass, KEYS_FOLDER, true, err);

    for (size_t i = 0; written != NULL && i < written->n; i++) {
        struct inventory_object *object = inventory_add(pass->inventory, written->keys[i].object);
        if (object != NULL) {
            object->is_needed = true;
        }
    }
    code = code == OK ? inventory_sort(pass->inventory, err) : code;
    for (size_t i = 0; code == OK && i < pass->survey->names.n; i++) {
        const char *prefix = pass->survey->backups[i].keys;
        struct inventory_object *object = NULL;
        while (prefix[0] != '\0' &&
               (object = inventory_next(pass->inventory, prefix, object)) != NULL) {
            object->is_needed = true;
        }
    }
    return code;
}

/* --- reading --- */

static enum errc read_segment(struct pass *pass, struct inventory_object *object, struct err *err) {
    uint64_t end = 0;
    int64_t last_ms = 0;
    enum errc code = repository_get(pass->options->repository, object->name, &pass->content, err);

    if (code != OK) {
        return code;
    }
    /* Segments only grow, so one that is shorter than at the last read has lost entries. */
    if (!segment_extent(&pass->content, &end, &last_ms) || end < object->end) {
        return ERR_CORRUPT;
    }
    object->is_settled =
        end == object->end &&
        (object->is_settled ||
         (object->read_ms != 0 && pass->options->now_ms - object->read_ms > SETTLE_MS));
    object->end = end;
    object->last_ms = last_ms;
    return OK;
}

static enum errc read_key(struct pass *pass, struct inventory_object *object, struct err *err) {
    const enum errc code =
        repository_get_sealed(pass->options->repository, object->name, &pass->content, err);

    if (code != OK) {
        return code;
    }
    if (!recovery_looks_intact(pass->options->written, object->name, &pass->content, object->end)) {
        return ERR_CORRUPT;
    }
    object->end = pass->content.len;
    return OK;
}

static enum errc read_object(struct pass *pass, struct inventory_object *object, struct err *err) {
    struct repository *repository = pass->options->repository;
    enum errc code = has_prefix(object->name, SERIES_FOLDER) ? read_segment(pass, object, err)
                     : has_prefix(object->name, KEYS_FOLDER)
                         ? read_key(pass, object, err)
                         : repository_get(repository, object->name, &pass->content, err);

    if (code == ERR_IO || code == ERR_ACCESS_DENIED) {
        /* The error may affect the whole target rather than this object. Mark the object as
         * unreadable only if the backups can still be listed and the oldest backup still exists. */
        bool is_outdated = true;
        struct err ignored;
        if (survey_is_outdated(repository, pass->survey, &is_outdated, &ignored) != OK ||
            is_outdated) {
            return code;
        }
    } else if (code != OK && !object_is_unreadable(code)) {
        return code;
    }
    note_read(pass, object, code);
    return check_cancelled(pass, err);
}

static bool may_have_grown(const struct inventory_object *object) {
    return has_prefix(object->name, SERIES_FOLDER) && object->state == OBJECT_INTACT &&
           !object->is_settled && (object->end != object->until || object->is_tail);
}

static bool is_required(const struct pass *pass, const struct inventory_object *object) {
    return object->state == OBJECT_UNREAD || object->read_ms == 0 ||
           object->read_ms < pass->options->stale_ms || may_have_grown(object) ||
           has_prefix(object->name, KEYS_FOLDER);
}

struct candidate {
    struct inventory_object *object;
    uint64_t rank; /* the highest is read first */
};

static int by_rank(const void *left, const void *right) {
    const struct candidate *a = left, *b = right;

    if (a->rank != b->rank) {
        return a->rank > b->rank ? -1 : 1;
    }
    return strcmp(b->object->name, a->object->name); /* the newest first */
}

static uint64_t rank_of(const struct pass *pass, const struct inventory_object *object,
                        bool required) {
    const uint64_t age_ms = (uint64_t)llabs(pass->options->now_ms - object->read_ms) + 1;

    if (required) {
        return has_prefix(object->name, KEYS_FOLDER) ? 2 : object->is_recent;
    }
    return age_ms * (object->state != OBJECT_INTACT ? FAULTY_WEIGHT
                     : object->is_recent            ? RECENT_WEIGHT
                                                    : 1);
}

/* If `required` is true, reads the objects that is_required selects. Otherwise reads the remaining
 * objects again to detect new damage. Each of the two groups has its own read budget. */
static enum errc read_objects(struct pass *pass, bool required, struct err *err) {
    const struct read_budget *budget = required ? &pass->options->required : &pass->options->scrub;
    struct candidate *queue = calloc(pass->inventory->n + 1, sizeof(*queue));
    const uint64_t before = repository_received(pass->options->repository);
    uint64_t bytes = 0;
    size_t n = 0, done = 0, most;
    enum errc code = OK;

    if (queue == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < pass->inventory->n; i++) {
        struct inventory_object *object = &pass->inventory->objects[i];
        if (object->is_listed && !object->is_fresh && is_required(pass, object) == required) {
            queue[n++] = (struct candidate){object, rank_of(pass, object, required)};
        }
    }
    qsort(queue, n, sizeof(*queue), by_rank);
    most = n < budget->objects ? n : budget->objects;
    for (; code == OK && done < most && bytes < budget->bytes; done++) {
        for (size_t i = done + 1; i < most && i <= done + AHEAD; i++) {
            if (!has_prefix(queue[i].object->name, KEYS_FOLDER)) {
                repository_expect(pass->options->repository, queue[i].object->name,
                                  pass->content.cap);
            }
        }
        code = read_object(pass, queue[done].object, err);
        bytes = repository_received(pass->options->repository) - before;
    }
    repository_expect_nothing(pass->options->repository);
    pass->survey->backlog += required ? n - done : 0;
    free(queue);
    return code;
}

static void count_objects(const struct inventory *inventory, struct survey *survey) {
    for (size_t i = 0; i < inventory->n; i++) {
        struct inventory_object *object = &inventory->objects[i];
        /* Mark a missing object as unread, so that it is read if it reappears. Do the same for a
         * segment that may have grown since it was read: its stale `end` would look like a gap in
         * the log. */
        if (!object->is_listed || (!object->is_fresh && may_have_grown(object))) {
            object->state = OBJECT_UNREAD;
        }
        survey->objects += object->is_listed;
        survey->read += object->is_fresh;
        survey->unread += object->is_listed && object->state == OBJECT_UNREAD;
        survey->segments += object->is_recent && has_prefix(object->name, SERIES_FOLDER);
        if (object->state == OBJECT_INTACT && !object->is_fresh && object->read_ms != 0 &&
            (survey->oldest_read_ms == 0 || object->read_ms < survey->oldest_read_ms)) {
            survey->oldest_read_ms = object->read_ms;
        }
    }
}

enum errc survey_run(const struct survey_options *options, struct survey *ret, struct err *err) {
    struct inventory *inventory = options->inventory;
    struct pass pass = {.options = options, .inventory = inventory, .survey = ret};
    enum errc code;

    *ret = (struct survey){.backups = NULL};
    for (size_t i = 0; i < inventory->n; i++) {
        struct inventory_object *object = &inventory->objects[i];
        object->is_listed = object->is_needed = object->is_recent = object->is_fresh = false;
        object->until = 0;
    }
    buf_init(&pass.content, LIMIT_BACKUP_OBJECT);
    code = read_manifests(&pass, err);
    code = code == OK ? list_layers(&pass, err) : code;
    code = code == OK ? list_log(&pass, err) : code;
    code = code == OK && options->has_recovery_key ? list_keys(&pass, err) : code;
    if (code == OK) {
        inventory_prune(inventory);
        code = read_objects(&pass, true, err);
    }
    code = code == OK ? read_objects(&pass, false, err) : code;
    if (code == OK) {
        count_objects(inventory, ret);
    }
    buf_fini(&pass.content);
    return code;
}

void survey_fini(struct survey *survey) {
    for (size_t i = 0; survey->backups != NULL && i < survey->names.n; i++) {
        redoubt__backup__free_unpacked(survey->backups[i].manifest, NULL);
        free(survey->backups[i].why);
    }
    free(survey->backups);
    name_list_free(&survey->names);
    *survey = (struct survey){.backups = NULL};
}

enum errc survey_is_outdated(struct repository *repository, const struct survey *survey, bool *ret,
                             struct err *err) {
    struct name_list now;
    const enum errc code = name_list_read(repository, BACKUPS_FOLDER, &now, err);

    *ret = survey->names.n > 0 && (now.n == 0 || strcmp(now.names[0], survey->names.names[0]) != 0);
    name_list_free(&now);
    return code;
}
