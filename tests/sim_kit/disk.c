#include "disk.h"

#include "storage/engine/engine_inner.h"
#include "storage/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DISKS = 16,
    FIRST_ROOM = 256,
    SPARE_WRITES_MAX = 1200, /* deleted rows slow a database down, so it is not reused for ever */
    SPARE_CACHE_BYTES = 256 * 1024,
};

static const char *const family_names[FAMILY_COUNT] = {"default", "log", "meta", "state", "index"};
static const char store_path[] = "/memory"; /* what engine_open calls a store without a path */

struct disk {
    struct disk_image base;     /* what the store held when it was opened, or will hold */
    struct disk_image *journal; /* what was written since: a write batch each */
    size_t n;
    size_t room;
    uint64_t flushed;
    uint64_t durable;
    struct engine *engine; /* NULL: closed */
    rocksdb_env_t *env;    /* closed, and nothing was lost: the files as they were left; owned */
    struct engine *kept;   /* takes the place of `env` if databases stay open; owned */
};

static struct disk *disks[DISKS];
static rocksdb_env_t *next_env; /* what engine_open shall open */
static struct disk *closing;    /* whose files outlive the store */
static bool stays_open;
static struct engine *spares[DISKS]; /* open databases that no disk uses; owned */
static size_t n_spares;
static struct disk_image blank; /* the rows of a new store */

/* ---- in between the store and RocksDB ---- */

void __real_rocksdb_write(rocksdb_t *db, const rocksdb_writeoptions_t *options,
                          rocksdb_writebatch_t *batch, char **message);
void __wrap_rocksdb_write(rocksdb_t *db, const rocksdb_writeoptions_t *options,
                          rocksdb_writebatch_t *batch, char **message);
void __real_rocksdb_flush_wal(rocksdb_t *db, unsigned char sync, char **message);
void __wrap_rocksdb_flush_wal(rocksdb_t *db, unsigned char sync, char **message);
rocksdb_env_t *__real_rocksdb_create_mem_env(void);
rocksdb_env_t *__wrap_rocksdb_create_mem_env(void);
void __real_rocksdb_env_destroy(rocksdb_env_t *env);
void __wrap_rocksdb_env_destroy(rocksdb_env_t *env);

static struct disk *disk_of(const rocksdb_t *db) {
    for (size_t i = 0; i < DISKS; i++) {
        if (disks[i] != NULL && disks[i]->engine != NULL && disks[i]->engine->db == db) {
            return disks[i];
        }
    }
    return NULL; /* one that is being made or opened */
}

static struct disk_image image_copy(const uint8_t *data, size_t len) {
    const struct disk_image copy = {.data = malloc(len + 1), .len = len};

    CHECK(copy.data != NULL);
    memcpy(copy.data, data, len);
    return copy;
}

static void note(const rocksdb_t *db, const char *data, size_t len) {
    struct disk *disk = disk_of(db);

    if (disk == NULL) {
        return;
    }
    if (disk->n == disk->room) {
        disk->room = disk->room == 0 ? (size_t)FIRST_ROOM : disk->room * 2;
        disk->journal = reallocarray(disk->journal, disk->room, sizeof(disk->journal[0]));
        CHECK(disk->journal != NULL);
    }
    disk->journal[disk->n++] = image_copy((const uint8_t *)data, len);
}

void __wrap_rocksdb_write(rocksdb_t *db, const rocksdb_writeoptions_t *options,
                          rocksdb_writebatch_t *batch, char **message) {
    size_t len;
    const char *data = rocksdb_writebatch_data(batch, &len);

    note(db, data, len);
    __real_rocksdb_write(db, options, batch, message);
}

void __wrap_rocksdb_flush_wal(rocksdb_t *db, unsigned char sync, char **message) {
    struct disk *disk = disk_of(db);

    if (disk != NULL && sync) {
        disk->flushed = disk->n;
    }
    /* RocksDB's memory environment refuses to sync beside writers; what a sync means, the journal
     * knows. */
    __real_rocksdb_flush_wal(db, 0, message);
}

rocksdb_env_t *__wrap_rocksdb_create_mem_env(void) {
    rocksdb_env_t *env = next_env;

    next_env = NULL;
    CHECK(env != NULL);
    return env;
}

void __wrap_rocksdb_env_destroy(rocksdb_env_t *env) {
    if (closing != NULL) {
        closing->env = env;
    } else {
        __real_rocksdb_env_destroy(env);
    }
}

/* ---- a database below the store ---- */

struct raw {
    rocksdb_t *db;
    rocksdb_column_family_handle_t *families[FAMILY_COUNT];
};

static void must_rocks(char *message) {
    if (message != NULL) {
        (void)fprintf(stderr, "RocksDB: %s\n", message);
        abort();
    }
}

static void raw_open(struct raw *raw, rocksdb_env_t *env) {
    rocksdb_cache_t *cache = rocksdb_cache_create_lru(1024 * 1024);
    rocksdb_options_t *options[FAMILY_COUNT];
    char *message = NULL;

    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        options[i] = engine_family_options((enum family)i, cache);
        rocksdb_options_set_env(options[i], env);
        rocksdb_options_set_max_file_opening_threads(options[i], 1);
    }
    raw->db = rocksdb_open_column_families(options[FAMILY_DEFAULT], store_path, FAMILY_COUNT,
                                           family_names, (const rocksdb_options_t *const *)options,
                                           raw->families, &message);
    must_rocks(message);
    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        rocksdb_options_destroy(options[i]);
    }
    rocksdb_cache_destroy(cache);
}

static void raw_write(rocksdb_t *db, const uint8_t *data, size_t len) {
    rocksdb_writeoptions_t *options = rocksdb_writeoptions_create();
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create_from((const char *)data, len);
    char *message = NULL;

    __real_rocksdb_write(db, options, batch, &message);
    must_rocks(message);
    rocksdb_writebatch_destroy(batch);
    rocksdb_writeoptions_destroy(options);
}

static void raw_close(struct raw *raw) {
    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        rocksdb_column_family_handle_destroy(raw->families[i]);
    }
    rocksdb_close(raw->db);
}

static void copy_family(struct engine *engine, enum family family, rocksdb_writebatch_t *batch) {
    rocksdb_iterator_t *it =
        rocksdb_create_iterator_cf(engine->db, engine->read, engine->families[family]);
    char *message = NULL;

    for (rocksdb_iter_seek_to_first(it); rocksdb_iter_valid(it); rocksdb_iter_next(it)) {
        size_t key_len;
        size_t len;
        const char *key = rocksdb_iter_key(it, &key_len);
        const char *value = rocksdb_iter_value(it, &len);
        rocksdb_writebatch_put_cf(batch, engine->families[family], key, key_len, value, len);
    }
    rocksdb_iter_get_error(it, &message);
    must_rocks(message);
    rocksdb_iter_destroy(it);
}

/* Without the log and what belongs to it, when it is to be another node's. */
static struct disk_image image_of(struct engine *engine, bool with_log) {
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    struct disk_image image;
    const char *data;

    for (int i = 0; i < FAMILY_COUNT; i++) {
        if (with_log || (i != FAMILY_LOG && i != FAMILY_META)) {
            copy_family(engine, (enum family)i, batch);
        }
    }
    data = rocksdb_writebatch_data(batch, &image.len);
    image.data = malloc(image.len);
    CHECK(image.data != NULL);
    memcpy(image.data, data, image.len);
    rocksdb_writebatch_destroy(batch);
    return image;
}

/* ---- databases that stay open ---- */

void disks_stay_open(void) {
    stays_open = true;
}

void disks_close_spares(void) {
    while (n_spares > 0) {
        engine_close(spares[--n_spares]);
    }
    disk_image_fini(&blank);
}

static struct engine *open_in(rocksdb_env_t *env) {
    struct engine_options options = {.in_memory = true, .cache_bytes = 1024 * 1024};
    struct engine *engine = NULL;
    struct err err;

    next_env = env;
    if (engine_open(&options, &engine, &err) != OK) {
        (void)fprintf(stderr, "a store that survived a crash does not open: %s\n", err.message);
        abort();
    }
    return engine;
}

static struct engine *spare_take(void) {
    if (n_spares > 0) {
        return spares[--n_spares];
    }
    struct engine *engine = open_in(__real_rocksdb_create_mem_env());

    hot_free(engine->hot);
    engine->hot = hot_new(SPARE_CACHE_BYTES);
    CHECK(engine->hot != NULL);
    if (blank.data == NULL) {
        blank = image_of(engine, true);
    }
    return engine;
}

static void spare_give(struct engine *engine) {
    if (rocksdb_get_latest_sequence_number(engine->db) > SPARE_WRITES_MAX) {
        engine_close(engine);
    } else {
        CHECK(n_spares < DISKS);
        spares[n_spares++] = engine;
    }
}

static void delete_rows(struct engine *engine) {
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    char *message = NULL;

    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        rocksdb_iterator_t *it =
            rocksdb_create_iterator_cf(engine->db, engine->read, engine->families[i]);
        for (rocksdb_iter_seek_to_first(it); rocksdb_iter_valid(it); rocksdb_iter_next(it)) {
            size_t len;
            const char *key = rocksdb_iter_key(it, &len);
            rocksdb_writebatch_delete_cf(batch, engine->families[i], key, len);
        }
        rocksdb_iter_destroy(it);
    }
    __real_rocksdb_write(engine->db, engine->write, batch, &message);
    must_rocks(message);
    rocksdb_writebatch_destroy(batch);
}

/* Returns an open database with the disk's rows, in the state in which engine_open would. */
static struct engine *disk_resume(struct disk *disk) {
    struct engine *engine = disk->kept;
    struct err err;

    disk->kept = NULL;
    if (engine == NULL) {
        engine = spare_take();
        const struct disk_image *base = disk->base.data != NULL ? &disk->base : &blank;
        delete_rows(engine);
        raw_write(engine->db, base->data, base->len);
        for (size_t i = 0; i < disk->n; i++) {
            raw_write(engine->db, disk->journal[i].data, disk->journal[i].len);
        }
    }
    hot_forget(engine->hot);
    engine->commits = 0;
    CHECK(log_store_open(engine, &err) == OK);
    return engine;
}

/* ---- the disk ---- */

void disk_image_fini(struct disk_image *image) {
    free(image->data);
    *image = (struct disk_image){0};
}

static void journal_clear(struct disk *disk) {
    for (size_t i = 0; i < disk->n; i++) {
        free(disk->journal[i].data);
    }
    disk->n = 0;
    disk->flushed = 0;
    disk->durable = 0;
}

struct disk *disk_new(void) {
    struct disk *disk = calloc(1, sizeof(*disk));
    size_t place = 0;

    CHECK(disk != NULL);
    while (disks[place] != NULL) {
        place++;
        CHECK(place < DISKS);
    }
    disks[place] = disk;
    return disk;
}

static void forget_files(struct disk *disk) {
    if (disk->env != NULL) {
        __real_rocksdb_env_destroy(disk->env);
        disk->env = NULL;
    }
    if (disk->kept != NULL) {
        spare_give(disk->kept);
        disk->kept = NULL;
    }
}

static void disk_close(struct disk *disk) {
    if (!stays_open) {
        closing = disk;
        engine_close(disk->engine);
        closing = NULL;
    } else if (disk->engine != NULL) {
        CHECK(atomic_load(&disk->engine->views) == 0);
        disk->kept = disk->engine;
    }
    disk->engine = NULL;
}

void disk_free(struct disk *disk) {
    for (size_t i = 0; i < DISKS; i++) {
        disks[i] = disks[i] == disk ? NULL : disks[i];
    }
    disk_close(disk);
    forget_files(disk);
    journal_clear(disk);
    free(disk->journal);
    disk_image_fini(&disk->base);
    free(disk);
}

/* A database of the base and of what survived. */
static rocksdb_env_t *disk_build(struct disk *disk) {
    rocksdb_env_t *env = disk->env;
    struct raw raw;

    if (env != NULL) {
        disk->env = NULL;
        return env;
    }
    env = __real_rocksdb_create_mem_env();
    if (disk->base.data == NULL) {
        return env;
    }
    raw_open(&raw, env);
    raw_write(raw.db, disk->base.data, disk->base.len);
    for (size_t i = 0; i < disk->n; i++) {
        raw_write(raw.db, disk->journal[i].data, disk->journal[i].len);
    }
    raw_close(&raw);
    return env;
}

struct engine *disk_start(struct disk *disk) {
    CHECK(disk->engine == NULL);
    disk->engine = stays_open ? disk_resume(disk) : open_in(disk_build(disk));
    journal_clear(disk);
    disk_image_fini(&disk->base);
    disk->base = image_of(disk->engine, true);
    return disk->engine;
}

uint64_t disk_written(const struct disk *disk) {
    return disk->n;
}

uint64_t disk_flushed(const struct disk *disk) {
    return disk->flushed;
}

void disk_synced(struct disk *disk, uint64_t up_to) {
    CHECK(up_to <= disk->flushed);
    if (disk->durable < up_to) {
        disk->durable = up_to;
    }
}

uint64_t disk_durable(const struct disk *disk) {
    return disk->durable;
}

void disk_crash(struct disk *disk, uint64_t survives) {
    CHECK(survives >= disk->durable && survives <= disk->n);
    disk_close(disk);
    if (survives < disk->n) {
        forget_files(disk);
    }
    while (disk->n > survives) {
        free(disk->journal[--disk->n].data);
    }
}

struct disk_image disk_checkpoint(struct disk *disk) {
    return image_of(disk->engine, false);
}

void disk_install(struct disk *disk, const struct disk_image *image, uint64_t term,
                  uint64_t voted_for, const struct log_snapshot *snapshot) {
    struct log_batch *batch;
    struct err err;

    disk_close(disk);
    forget_files(disk);
    journal_clear(disk);
    disk_image_fini(&disk->base);
    disk->base = image_copy(image->data, image->len);
    batch = log_batch_new(disk_start(disk));
    CHECK(batch != NULL);
    log_batch_vote(batch, term, voted_for);
    log_batch_snapshot(batch, snapshot, snapshot->index + 1);
    CHECK(log_batch_commit(batch, &err) == OK);
    log_batch_free(batch);
    disk_crash(disk, disk->n);
}

/* ---- copies of it ---- */

void disk_copy_fini(struct disk_copy *copy) {
    for (size_t i = 0; i < copy->n; i++) {
        disk_image_fini(&copy->writes[i]);
    }
    free(copy->writes);
    disk_image_fini(&copy->base);
    *copy = (struct disk_copy){.n = 0};
}

static struct disk_image *writes_copy(const struct disk_image *writes, size_t n) {
    struct disk_image *copy = calloc(n + 1, sizeof(*copy));

    CHECK(copy != NULL);
    for (size_t i = 0; i < n; i++) {
        copy[i] = image_copy(writes[i].data, writes[i].len);
    }
    return copy;
}

struct disk_copy disk_copy(const struct disk *disk) {
    CHECK(disk->base.data != NULL);
    return (struct disk_copy){.base = image_copy(disk->base.data, disk->base.len),
                              .writes = writes_copy(disk->journal, disk->n),
                              .n = disk->n};
}

void disk_put_back(struct disk *disk, const struct disk_copy *copy) {
    CHECK(disk->engine == NULL);
    forget_files(disk);
    journal_clear(disk);
    free(disk->journal);
    disk_image_fini(&disk->base);
    disk->base = image_copy(copy->base.data, copy->base.len);
    disk->journal = writes_copy(copy->writes, copy->n);
    disk->n = copy->n;
    disk->room = copy->n;
}
