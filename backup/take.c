#include "backup/take.h"

#include "backup/rows.h"
#include "base/crashpoint.h"
#include "base/log.h"
#include "crypto/digest.h"
#include "storage/engine/log_store.h"
#include "storage/state_rows.h"
#include "storage/view.h"

#include <stdio.h>

enum { ROW_DIGEST = 16 }; /* a digest is the first 16 bytes of the record's SHA-256 */

struct take {
    const struct take_options *options;
    struct repository *repository;
    struct view *view;
    Redoubt__Backup *last; /* the backup to build on, or NULL */
    struct row_writer records, digests;
    char layer[NUMBERED_NAME];
    uint64_t number;
    uint64_t hash; /* hash of the rows scanned so far */
    struct taken *ret;
};

/* --- the previous backup --- */

static bool count_one(void *arg, const char *name) {
    (void)name;
    ++*(uint64_t *)arg;
    return true;
}

/* Checks that no page of the previous backup has been deleted. */
static enum errc check_layers(struct take *take, bool *ret_is_whole, struct err *err) {
    enum errc code = OK;

    *ret_is_whole = true;
    for (size_t i = 0; code == OK && *ret_is_whole && i < take->last->n_layers; i++) {
        const Redoubt__BackupLayer *layer = take->last->layers[i];
        char folder[TARGET_NAME];
        uint64_t pages = 0;
        layer_folder(folder, layer->id);
        code = repository_list(take->repository, folder, count_one, &pages, err);
        *ret_is_whole = pages == (uint64_t)layer->row_pages + layer->digest_pages;
    }
    return code;
}

/* Returns whether to build an incremental backup on `last`. A restore reads all layers, so this is
 * worthwhile only while the incremental layers are few and small. */
static bool is_worth_it(const Redoubt__Backup *last) {
    uint64_t changed = 0;

    for (size_t i = 1; i < last->n_layers; i++) {
        changed += last->layers[i]->bytes;
    }
    return last->n_layers < LIMIT_BACKUP_LAYERS && changed <= last->layers[0]->bytes / 2;
}

/* Sets *ret_may if the new backup can build on the backup `name`. That backup must be encrypted
 * with the current root key, because a restore must need only one root key. */
static enum errc look_at_last(struct take *take, const char *name, bool *ret_may, struct err *err) {
    char object[TARGET_NAME];
    enum errc code;

    backup_object(object, name);
    code = repository_is_current(take->repository, object, ret_may, err);
    if (code == OK && *ret_may) {
        code = backup_read(take->repository, name, &take->last, err);
    }
    if (code == OK && *ret_may) {
        *ret_may = is_worth_it(take->last);
    }
    return code == OK && *ret_may ? check_layers(take, ret_may, err) : code;
}

static enum errc find_last(struct take *take, bool is_full, struct err *err) {
    struct name_list list;
    bool may = false;
    enum errc code = name_list_read(take->repository, BACKUPS_FOLDER, &list, err);

    if (code != OK) {
        return code;
    }
    take->number = name_list_next(&list);
    if (list.n > 0 && !is_full) {
        code = look_at_last(take, list.names[list.n - 1], &may, err);
    }
    if (object_is_unreadable(code)) {
        code = OK; /* take a full backup instead */
        may = false;
    }
    if (!may || code != OK) {
        redoubt__backup__free_unpacked(take->last, NULL);
        take->last = NULL;
    }
    name_list_free(&list);
    return code;
}

static enum errc send_row(struct take *take, const struct row *row, const uint8_t *digest,
                          struct err *err) {
    struct row short_row = *row;
    enum errc code = row_writer_add(&take->records, row, err);

    short_row.value = digest;
    short_row.len = ROW_DIGEST;
    return code == OK ? row_writer_add(&take->digests, &short_row, err) : code;
}

/* A cursor over the previous backup's digests. `had` is the next row, or NULL at the end. */
struct known {
    struct row_merge *merge;
    const struct row *had;
};

/* Sends a deletion for each previous row that sorts before `row`, or for all remaining rows if
 * `row` is NULL. */
static enum errc send_gone(struct take *take, struct known *known, const struct row *row,
                           struct err *err) {
    enum errc code = OK;

    while (code == OK && known->had != NULL &&
           (row == NULL ||
            key_compare(known->had->key, known->had->key_len, row->key, row->key_len) < 0)) {
        const struct row gone = {.key = known->had->key, .key_len = known->had->key_len};
        code = send_row(take, &gone, NULL, err);
        if (code == OK) {
            code = row_merge_next(known->merge, &known->had, err);
        }
    }
    return code;
}

static enum errc send_if_new(struct take *take, struct known *known, const struct row *row,
                             struct err *err) {
    const struct row *had = known->had;
    uint8_t digest[DIGEST_SIZE];
    bool is_known;
    enum errc code = OK;

    digest_sha256(row->value, row->len, digest);
    is_known = had != NULL && key_compare(had->key, had->key_len, row->key, row->key_len) == 0;
    if (!is_known || had->len != ROW_DIGEST || !digest_equal(had->value, digest, ROW_DIGEST)) {
        code = send_row(take, row, digest, err);
    }
    return code == OK && is_known ? row_merge_next(known->merge, &known->had, err) : code;
}

static enum errc count_row(struct take *take, const struct row *row, struct err *err) {
    const struct take_options *options = take->options;

    take->hash = state_hash_add(take->hash, row->key, row->key_len, row->value, row->len);
    take->ret->rows++;
    take->ret->secrets += row->key[0] == KEY_SPACE_SECRET;
    if (options->rows != NULL) {
        atomic_store_explicit(options->rows, take->ret->rows, memory_order_relaxed);
    }
    return options->is_cancelled != NULL && atomic_load(options->is_cancelled)
               ? err_set(err, ERR_UNAVAILABLE, "the backup was cancelled")
               : OK;
}

static enum errc send_changed(struct take *take, struct known *known, struct state_rows *rows,
                              struct err *err) {
    struct row row;
    enum errc code = row_merge_next(known->merge, &known->had, err);

    while (code == OK && state_rows_next(rows, &row.key, &row.key_len, &row.value, &row.len)) {
        code = send_gone(take, known, &row, err);
        if (code == OK) {
            code = send_if_new(take, known, &row, err);
        }
        if (code == OK) {
            code = count_row(take, &row, err);
        }
    }
    return code == OK ? send_gone(take, known, NULL, err) : code;
}

static enum errc send_rows(struct take *take, struct err *err) {
    Redoubt__BackupLayer **layers = take->last != NULL ? take->last->layers : NULL;
    struct known known = {.merge = row_merge_new(take->repository, layers,
                                                 take->last != NULL ? take->last->n_layers : 0,
                                                 ROW_DIGESTS)};
    struct state_rows *rows = state_rows_new(take->view);
    struct err why;
    enum errc code = known.merge != NULL && rows != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK) {
        code = send_changed(take, &known, rows, err);
    }
    if (rows != NULL && state_rows_free(rows, &why) != OK && code == OK) {
        code = err_set(err, why.code, "%s", why.message);
    }
    row_merge_free(known.merge);
    if (code == OK) {
        code = row_writer_end(&take->records, err);
        CRASHPOINT(BACKUP_RECORDS_SENT);
    }
    if (code == OK) {
        code = row_writer_end(&take->digests, err);
    }
    /* Wait for the uploads even after a failure, so that no page of this layer arrives later. */
    if (repository_end_sending(take->repository, &why) != OK && code == OK) {
        code = err_set(err, why.code, "%s", why.message);
    }
    return code;
}

/* The manifest is written last, which makes the backup visible only once it is complete. */
static enum errc write_manifest(struct take *take, struct err *err) {
    Redoubt__BackupLayer layer = REDOUBT__BACKUP_LAYER__INIT;
    Redoubt__BackupLayer *layers[LIMIT_BACKUP_LAYERS];
    Redoubt__Backup backup = REDOUBT__BACKUP__INIT;
    const size_t n = take->last != NULL ? take->last->n_layers : 0;
    uint64_t voted_for;
    enum errc code;

    for (size_t i = 0; i < n; i++) {
        layers[i] = take->last->layers[i];
    }
    layers[n] = &layer;
    layer.id = take->layer;
    layer.has_row_pages = layer.has_digest_pages = layer.has_rows = layer.has_bytes = true;
    layer.row_pages = take->records.pages;
    layer.digest_pages = take->digests.pages;
    layer.rows = take->records.rows;
    layer.bytes = take->records.bytes + take->digests.bytes;
    backup.layers = layers;
    backup.n_layers = n + 1;
    backup.has_made_ms = backup.has_index = backup.has_term = backup.has_level = true;
    backup.has_state_hash = backup.has_rows = backup.has_secrets = true;
    backup.state_hash = take->hash;
    backup.made_ms = take->ret->made_ms;
    backup.index = take->ret->index;
    backup.rows = take->ret->rows;
    backup.secrets = take->ret->secrets;
    /* The cast is safe, because protobuf-c only reads the string. */
    backup.series = (char *)(uintptr_t)take->options->series;
    backup.release = (char *)(uintptr_t)REDOUBT_VERSION;
    code = log_store_vote(take->options->engine, &backup.term, &voted_for, err);
    if (code == OK) {
        code = view_level(take->view, &backup.level);
        if (code != OK) {
            return err_set(err, code, "cannot read the state: %s", errc_sentence(code));
        }
        CRASHPOINT(BACKUP_ROWS_SENT);
        code = backup_write(take->repository, take->ret->name, &backup, err);
        CRASHPOINT(BACKUP_NAMED);
    }
    take->ret->sent_rows = layer.rows;
    take->ret->sent_bytes = layer.bytes;
    return code;
}

static int64_t date_now(const struct take_options *options) {
    return options->clock != NULL ? region_clock_date_ms(options->clock)
                                  : world_wall_ms(repository_world(options->repository));
}

static enum errc take_one(const struct take_options *options, bool is_full, struct taken *ret,
                          struct err *err) {
    struct take take = {.options = options,
                        .repository = options->repository,
                        .hash = STATE_HASH_EMPTY,
                        .ret = ret};
    enum errc code = find_last(&take, is_full, err);

    *ret = (struct taken){.is_full = take.last == NULL};
    if (code != OK) {
        return code;
    }
    take.view = view_new(options->engine);
    if (take.view == NULL) {
        code = err_default(err, ERR_NO_MEMORY);
    } else {
        /* The clock is read after the view is created, so no change in the view is dated later. */
        ret->made_ms = date_now(options);
        code = view_applied(take.view, &ret->index);
        code = code == OK ? OK : err_set(err, code, "cannot read the state");
        numbered_name(ret->name, take.number, ret->made_ms, repository_world(take.repository));
        (void)snprintf(take.layer, sizeof(take.layer), "%s", ret->name);
    }
    row_writer_init(&take.records, take.repository, take.layer, ROW_RECORDS);
    row_writer_init(&take.digests, take.repository, take.layer, ROW_DIGESTS);
    if (code == OK) {
        code = send_rows(&take, err);
    }
    if (code == OK) {
        code = write_manifest(&take, err);
    }
    row_writer_fini(&take.records);
    row_writer_fini(&take.digests);
    view_free(take.view);
    redoubt__backup__free_unpacked(take.last, NULL);
    return code;
}

enum errc backup_take(const struct take_options *options, struct taken *ret, struct err *err) {
    uint8_t root[KEYRING_ROOT_ID];
    enum errc code = repository_root_in_force(options->repository, root)
                         ? take_one(options, options->is_full, ret, err)
                         : err_default(err, ERR_SEALED);

    if (object_is_unreadable(code) && !ret->is_full) {
        LOG_WARN("backup.damaged", F_STR("error", err->message));
        code = take_one(options, true, ret, err);
    }
    /* If the root key has changed meanwhile, some layers may use the former key, and the new key
     * alone could not restore the backup. */
    if (code == OK && repository_root_has_changed(options->repository, root)) {
        code = take_one(options, true, ret, err);
    }
    return code;
}
