#include "storage/engine/tidier.h"

#include "base/ticker.h"
#include "storage/engine/engine_inner.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

enum {
    LOOK_MS = 10000,
    CALM_ROWS =
        /* With more writes than this between two polls, RocksDB will soon compact by itself. */
    20000,
    /* A compaction may rewrite at most this many rows for each tombstone that it drops. */
    ROWS_A_DELETION = 32,
    DELETIONS_MIN = 100, /* fewer tombstones are not worth a compaction */
    ROOM = 64 << 20,     /* bytes that must stay free during a compaction */
};

struct tidier {
    struct engine *engine;
    struct ticker ticker;
    uint64_t written;   /* RocksDB's sequence number at the last poll */
    uint64_t looked_at; /* the sequence number at the last engine_tidy */
};

struct rows {
    uint64_t all;
    uint64_t deletions;
};

/* Parses a number from RocksDB's properties, which look like "# deletions=17; ...". */
static uint64_t number_behind(const char *text, const char *name) {
    const char *at = strstr(text, name);

    return at == NULL ? 0 : strtoull(at + strlen(name), NULL, 10);
}

static struct rows count_rows(const struct engine *engine, enum family family) {
    struct rows rows = {
        .all = engine_property(engine, family, "rocksdb.num-entries-active-mem-table") +
               engine_property(engine, family, "rocksdb.num-entries-imm-mem-tables"),
        .deletions = engine_property(engine, family, "rocksdb.num-deletes-active-mem-table") +
                     engine_property(engine, family, "rocksdb.num-deletes-imm-mem-tables")};
    char *tables = rocksdb_property_value_cf(engine->db, engine->families[family],
                                             "rocksdb.aggregated-table-properties");

    if (tables != NULL) {
        rows.all += number_behind(tables, "# entries=");
        rows.deletions += number_behind(tables, "# deletions=");
    }
    rocksdb_free(tables);
    return rows;
}

/* A compaction needs space for the new tables before it deletes the old tables. Each tombstone
 * removes two rows: itself and the deleted row. */
static bool has_room(const struct engine *engine, enum family family, struct rows rows) {
    uint64_t gone = rows.deletions < rows.all / 2 ? 2 * rows.deletions : rows.all;
    uint64_t tables = engine_property(engine, family, "rocksdb.total-sst-files-size");
    uint64_t stays = (uint64_t)((double)tables * (double)(rows.all - gone) / (double)rows.all);
    struct statvfs disk;

    return fstatvfs(engine->sync_counter.fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize >= stays + ROOM;
}

/* Compacts a whole column family. Errors are ignored, because a persistent error also makes
 * RocksDB's next flush or compaction fail, and is counted then. */
static void merge(struct engine *engine, enum family family) {
    enum { EVERY_TABLE_ONCE = 3 }; /* BottommostLevelCompaction::kForceOptimized */
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();

    rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(options, EVERY_TABLE_ONCE);
    rocksdb_compact_range_cf_opt(engine->db, engine->families[family], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
}

bool engine_tidy(struct engine *engine) {
    static const enum family families[] = {FAMILY_LOG, FAMILY_STATE, FAMILY_INDEX};
    bool has_merged = false;

    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        struct rows rows = count_rows(engine, families[i]);
        if (rows.deletions >= DELETIONS_MIN && rows.deletions >= rows.all / ROWS_A_DELETION &&
            has_room(engine, families[i], rows)) {
            merge(engine, families[i]);
            has_merged = true;
        }
    }
    return has_merged;
}

static uint64_t look(void *arg) {
    struct tidier *tidier = arg;
    const uint64_t before = tidier->written;

    tidier->written = rocksdb_get_latest_sequence_number(tidier->engine->db);
    if (tidier->written - before <= CALM_ROWS && tidier->written != tidier->looked_at) {
        (void)engine_tidy(tidier->engine);
        tidier->looked_at = tidier->written;
    }
    return LOOK_MS;
}

struct tidier *tidier_start(struct engine *engine) {
    struct tidier *tidier = calloc(1, sizeof(*tidier));

    if (tidier == NULL) {
        return NULL;
    }
    tidier->engine = engine;
    tidier->written = rocksdb_get_latest_sequence_number(engine->db);
    ticker_start(&tidier->ticker, "tidier", LOOK_MS, look, tidier);
    return tidier;
}

void tidier_stop(struct tidier *tidier) {
    if (tidier == NULL) {
        return;
    }
    ticker_stop(&tidier->ticker);
    rocksdb_disable_manual_compaction(tidier->engine->db);
    ticker_join(&tidier->ticker);
    free(tidier);
}
