#include "storage/engine/scrubber.h"

#include "base/buf.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/ticker.h"
#include "base/world.h"
#include "storage/engine/damage.h"
#include "storage/engine/engine_inner.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    /* An iterator keeps old tables on the disk, so each slice has a new one. */
    SLICE_BYTES = 256 * 1024,
    SLICE_MS = 62,  /* together 4 MiB a second */
    ROW_BYTES = 64, /* added for each row, because small rows cost more processor time */
    FIRST_REST_MS = 5000,
    /* The rest after a pass grows with the pass, so that a large store is read about once a day. */
    REST_FACTOR = 200,
    REST_MS_MIN = 30 * 1000,
    REST_MS_MAX = 24 * 60 * 60 * 1000,
    CURSOR_MAX = 64 * 1024,
};

struct cursor {
    size_t family; /* FAMILY_COUNT at the end */
    struct buf key;
};

struct scrubber {
    struct engine *engine;
    struct ticker ticker;
    struct cursor cursor;
    uint64_t slices; /* in this pass */
};

static enum errc verify_slice(struct engine *engine, struct cursor *cursor, struct err *err) {
    rocksdb_readoptions_t *options = rocksdb_readoptions_create();
    char *message = NULL;
    size_t bytes = 0;
    size_t len = 0;

    rocksdb_readoptions_set_fill_cache(options, 0);
    rocksdb_readoptions_set_total_order_seek(options, 1);
    /* Otherwise the iterator would skip the blocks of deleted log entries. */
    rocksdb_readoptions_set_ignore_range_deletions(options, 1);
    rocksdb_iterator_t *it =
        rocksdb_create_iterator_cf(engine->db, options, engine->families[cursor->family]);

    rocksdb_iter_seek(it, cursor->key.len > 0 ? (const char *)cursor->key.data : "",
                      cursor->key.len);
    for (; rocksdb_iter_valid(it) && bytes < SLICE_BYTES; rocksdb_iter_next(it)) {
        (void)rocksdb_iter_value(it, &len);
        bytes += len + ROW_BYTES;
    }
    buf_reset(&cursor->key);
    if (rocksdb_iter_valid(it)) {
        const char *key = rocksdb_iter_key(it, &len);

        buf_append(&cursor->key, key, len);
    } else {
        cursor->family++;
    }
    rocksdb_iter_get_error(it, &message);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(options);
    const enum errc code = rocks_result(message, "cannot verify the store", err);

    return code == OK && cursor->key.failed ? err_default(err, ERR_NO_MEMORY) : code;
}

enum errc engine_verify(struct engine *engine, bool (*goes_on)(void *arg), void *arg,
                        struct err *err) {
    struct cursor cursor = {.family = 0};
    enum errc code = OK;

    buf_init(&cursor.key, CURSOR_MAX);
    while (code == OK && cursor.family < FAMILY_COUNT) {
        code = goes_on == NULL || goes_on(arg) ? verify_slice(engine, &cursor, err)
                                               : err_default(err, ERR_UNAVAILABLE);
    }
    buf_fini(&cursor.key);
    return code;
}

/* ---- the background check ---- */

/* Evicts the tables from RocksDB's block cache and the kernel's page cache, so that the check reads
 * the disk and not an intact copy in memory. A block that a request loads again is verified as it
 * is loaded. Returns false if the store has no table yet. */
static bool drop_caches(struct engine *engine) {
    const rocksdb_livefiles_t *tables = rocksdb_livefiles(engine->db);
    const int n = rocksdb_livefiles_count(tables);
    const size_t capacity = rocksdb_cache_get_capacity(engine->cache);

    for (int i = 0; i < n; i++) {
        char path[PATH_MAX];
        struct err ignored;
        const int fd =
            folder_path(path, engine->path, rocksdb_livefiles_name(tables, i), NULL, &ignored) == OK
                ? open(path, O_RDONLY | O_CLOEXEC)
                : -1;

        if (fd >= 0) {
            (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
            (void)close(fd);
        }
    }
    rocksdb_livefiles_destroy(tables);
    rocksdb_cache_set_capacity(engine->cache, 0);
    rocksdb_cache_set_capacity(engine->cache, capacity);
    return n > 0;
}

static uint64_t end_pass(struct scrubber *scrubber) {
    const uint64_t rest_ms = scrubber->slices * SLICE_MS * REST_FACTOR;
    /* Every pass has one slice for each family, however small the store is. */
    const bool is_small = scrubber->slices < 4 * FAMILY_COUNT;

    scrubber->cursor.family = scrubber->slices = 0;
    buf_reset(&scrubber->cursor.key);
    return is_small ? REST_MS_MIN : rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX;
}

static uint64_t scrub(void *arg) {
    struct scrubber *scrubber = arg;
    struct engine *engine = scrubber->engine;
    struct err err;

    if (engine_is_damaged(engine)) {
        return REST_MS_MAX;
    }
    if (scrubber->slices == 0 && !drop_caches(engine)) {
        return FIRST_REST_MS;
    }
    scrubber->slices++;
    if (verify_slice(engine, &scrubber->cursor, &err) != OK) {
        LOG_ERROR("storage.check_failed", F_STR("error", err.message));
        /* A sector that cannot be read is as bad as one with other bytes. */
        err.code = strstr(err.message, strerrordesc_np(EIO)) != NULL ? ERR_CORRUPT : err.code;
        engine_note_damage(engine, DAMAGE_FOUND, &err);
        atomic_store(&engine->has_check_failed, true);
        return end_pass(scrubber);
    }
    if (scrubber->cursor.family < FAMILY_COUNT) {
        return SLICE_MS;
    }
    atomic_store(&engine->is_checked, true);
    atomic_store(&engine->has_check_failed, false);
    metric_set(METRIC_STORE_CHECKED, world_wall_ms(world_system()));
    return end_pass(scrubber);
}

struct scrubber *scrubber_start(struct engine *engine) {
    struct scrubber *scrubber = calloc(1, sizeof(*scrubber));

    if (scrubber != NULL) {
        scrubber->engine = engine;
        buf_init(&scrubber->cursor.key, CURSOR_MAX);
        ticker_start(&scrubber->ticker, "scrubber", FIRST_REST_MS, scrub, scrubber);
    }
    return scrubber;
}

void scrubber_stop(struct scrubber *scrubber) {
    if (scrubber != NULL) {
        ticker_join(&scrubber->ticker);
        buf_fini(&scrubber->cursor.key);
        free(scrubber);
    }
}
