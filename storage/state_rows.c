#include "storage/state_rows.h"

#include "storage/view_inner.h"

#include "base/bytes.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

/* 64-bit FNV-1a detects accidental differences between nodes. It does not resist an attacker. */
static uint64_t hash_bytes(uint64_t hash, const uint8_t *data, size_t len) {
    uint8_t length[4];

    put_le32(length, (uint32_t)len); /* the length fixes the boundary between key and value */
    return fnv1a(fnv1a(hash, length, sizeof(length)), data, len);
}

/* The applied index is not part of the hash. */
uint64_t state_hash_add(uint64_t hash, const uint8_t *key, size_t key_len, const uint8_t *value,
                        size_t len) {
    return key_len == 1 && key[0] == KEY_SPACE_APPLIED
               ? hash
               : hash_bytes(hash_bytes(hash, key, key_len), value, len);
}

/* --- exporting --- */

enum { READ_AHEAD = 1024 * 1024 };

struct state_rows {
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *it;
    bool is_on_row;
};

struct state_rows *state_rows_new(const struct view *view) {
    struct state_rows *rows = calloc(1, sizeof(*rows));

    if (rows != NULL) {
        rows->options = rocksdb_readoptions_create();
        rocksdb_readoptions_set_snapshot(rows->options, view->snapshot);
        rocksdb_readoptions_set_fill_cache(rows->options, 0);
        rocksdb_readoptions_set_readahead_size(rows->options, READ_AHEAD);
        rows->it = rocksdb_create_iterator_cf(view->engine->db, rows->options,
                                              view->engine->families[FAMILY_STATE]);
        rocksdb_iter_seek_to_first(rows->it);
    }
    return rows;
}

bool state_rows_next(struct state_rows *rows, const uint8_t **ret_key, size_t *ret_key_len,
                     const uint8_t **ret_value, size_t *ret_len) {
    if (rows->is_on_row) {
        rocksdb_iter_next(rows->it);
    }
    rows->is_on_row = true;
    if (!rocksdb_iter_valid(rows->it)) {
        return false;
    }
    *ret_key = (const uint8_t *)rocksdb_iter_key(rows->it, ret_key_len);
    *ret_value = (const uint8_t *)rocksdb_iter_value(rows->it, ret_len);
    return true;
}

enum errc state_rows_free(struct state_rows *rows, struct err *err) {
    char *message = NULL;

    rocksdb_iter_get_error(rows->it, &message);
    rocksdb_iter_destroy(rows->it);
    rocksdb_readoptions_destroy(rows->options);
    free(rows);
    return rocks_result(message, "cannot read the state", err);
}

/* --- loading --- */

/* The rows arrive sorted, so they are written directly into SST files. That avoids the write-ahead
 * log and later compactions. */
enum { TABLE_BYTES = 64 * 1024 * 1024, SYNC_BYTES = 1024 * 1024 };

struct state_loader {
    struct engine *engine;
    char table[PATH_MAX]; /* path of the SST file that is being written */
    rocksdb_options_t *options;
    rocksdb_envoptions_t *env;
    rocksdb_sstfilewriter_t *writer;
    bool is_open;
    size_t bytes;
    uint64_t hash;
};

struct state_loader *state_loader_new(struct engine *engine, const char *path) {
    struct state_loader *loader = calloc(1, sizeof(*loader));

    if (loader != NULL) {
        (void)snprintf(loader->table, sizeof(loader->table), "%s/loading", path);
        loader->engine = engine;
        loader->hash = STATE_HASH_EMPTY;
        loader->options = engine_family_options(FAMILY_STATE, engine->cache);
        rocksdb_options_set_bytes_per_sync(loader->options, SYNC_BYTES);
        loader->env = rocksdb_envoptions_create();
        loader->writer = rocksdb_sstfilewriter_create(loader->env, loader->options);
    }
    return loader;
}

static enum errc open_table(struct state_loader *loader, struct err *err) {
    char *message = NULL;

    rocksdb_sstfilewriter_open(loader->writer, loader->table, &message);
    loader->is_open = message == NULL;
    loader->bytes = 0;
    return rocks_result(message, "cannot write the state", err);
}

static enum errc end_table(struct state_loader *loader, struct err *err) {
    rocksdb_ingestexternalfileoptions_t *options;
    const char *const tables[] = {loader->table};
    char *message = NULL;

    rocksdb_sstfilewriter_finish(loader->writer, &message);
    loader->is_open = false;
    if (message != NULL) {
        return rocks_result(message, "cannot write the state", err);
    }
    options = rocksdb_ingestexternalfileoptions_create();
    rocksdb_ingestexternalfileoptions_set_move_files(options, 1);
    rocksdb_ingest_external_file_cf(loader->engine->db, loader->engine->families[FAMILY_STATE],
                                    tables, ARRAY_LEN(tables), options, &message);
    rocksdb_ingestexternalfileoptions_destroy(options);
    hot_forget(loader->engine->hot);
    return rocks_result(message, "cannot write the state", err);
}

enum errc state_loader_put(struct state_loader *loader, const uint8_t *key, size_t key_len,
                           const uint8_t *value, size_t len, struct err *err) {
    enum errc code = loader->is_open ? OK : open_table(loader, err);
    char *message = NULL;

    if (code != OK) {
        return code;
    }
    loader->hash = state_hash_add(loader->hash, key, key_len, value, len);
    rocksdb_sstfilewriter_put(loader->writer, (const char *)key, key_len, (const char *)value, len,
                              &message);
    loader->bytes += key_len + len;
    code = rocks_result(message, "cannot write the state", err);
    return code == OK && loader->bytes >= TABLE_BYTES ? end_table(loader, err) : code;
}

enum errc state_loader_end(struct state_loader *loader, uint64_t *ret_hash, struct err *err) {
    const enum errc code = loader->is_open ? end_table(loader, err) : OK;

    *ret_hash = loader->hash;
    return code == OK ? engine_empty_family(loader->engine, FAMILY_INDEX, err) : code;
}

void state_loader_free(struct state_loader *loader) {
    if (loader != NULL) {
        rocksdb_sstfilewriter_destroy(loader->writer);
        rocksdb_envoptions_destroy(loader->env);
        rocksdb_options_destroy(loader->options);
        free(loader);
    }
}
