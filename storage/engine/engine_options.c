/* How RocksDB is set up: for two cores and a small machine, and for our four kinds of data. */
#include "storage/engine/engine_inner.h"

#include "base/check.h"
#include "base/open_files.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fnmatch.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

enum {
    KIB = 1024,
    MIB = 1024 * KIB,

    BACKGROUND_JOBS = 2,
    BLOOM_BITS = 10, /* a key that is not there costs a block read in 1 of 100 cases */

    /* Restart reads the whole write-ahead log again: this is what bounds it. Without it the `meta`
       family, which never fills a buffer, would hold every file of it for ever. */
    WAL_TOTAL = 64 * MIB,
    WAL_MIN = 4 * MIB, /* on a small disk; less would flush too often */
    MANIFEST = 16 * MIB,

    /* RocksDB's own log, in the database's folder. Debian's RocksDB 7.8 aborts at the first line
       after one that it could not write (facebook/rocksdb#11314), so the level is above all levels.
       Only a short summary is written, when the database opens. Errors reach us as results.
       From version 9 on, a logger that writes nothing takes the file's place. */
    INFO_LOG_HEADER = 5,
    INFO_LOG_SILENT = 6,
    INFO_LOG = 1 * MIB,
    INFO_LOGS_KEPT = 4,
};

static void drop_line(void *arg, unsigned level, char *line, size_t len) {
}

static rocksdb_logger_t *silent_logger; /* NULL if this RocksDB has no callback loggers */

/* The library at run time may be newer than the header, so the function is looked up by name. */
static void make_silent_logger(void) {
    rocksdb_logger_t *(*create)(int, void (*)(void *, unsigned, char *, size_t), void *);
    void *found = dlsym(RTLD_DEFAULT, "rocksdb_logger_create_callback_logger");

    memcpy(&create, &found, sizeof(create));
    silent_logger = found != NULL ? create(INFO_LOG_HEADER, drop_line, NULL) : NULL;
}

static void set_info_log(rocksdb_options_t *options) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    char *unknown = NULL;

    CHECK(pthread_once(&once, make_silent_logger) == 0);
    /* Nothing reads the OPTIONS file, so a failure to write it is ignored where RocksDB allows
     * that. It always fails with INFO_LOG_SILENT, for which RocksDB has no name. */
    rocksdb_get_options_from_string(options, "fail_if_options_file_error=false", options, &unknown);
    rocksdb_free(unknown);
    rocksdb_options_set_info_log_level(options,
                                       silent_logger != NULL ? INFO_LOG_HEADER : INFO_LOG_SILENT);
    if (silent_logger != NULL) {
        rocksdb_options_set_info_log(options, silent_logger);
    }
    rocksdb_options_set_max_log_file_size(options, INFO_LOG);
    rocksdb_options_set_keep_log_file_num(options, INFO_LOGS_KEPT);
}

void engine_options_sweep(const char *path) {
    DIR *folder = opendir(path);

    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        if (fnmatch("OPTIONS-*.dbtmp", entry->d_name, 0) == 0) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
}

static void set_database(rocksdb_options_t *options) {
    set_info_log(options);
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_set_create_missing_column_families(options, 1);
    rocksdb_options_set_paranoid_checks(options, 1);
    /* FORMAT.md, Recovery, says why this loses nothing that was promised. */
    rocksdb_options_set_wal_recovery_mode(options, rocksdb_point_in_time_recovery);
    rocksdb_options_set_max_total_wal_size(options, WAL_TOTAL);
    rocksdb_options_set_max_background_jobs(options, BACKGROUND_JOBS);
    rocksdb_options_set_max_open_files(options, (int)open_files_of_store());
    /* Do not set a rate limiter. That of RocksDB 7.8 can leave a flush waiting for ever, which
     * stops all writes of the node. */
    rocksdb_options_set_bytes_per_sync(options, 1 * MIB); /* no bursts of dirty pages */
    rocksdb_options_set_max_manifest_file_size(options, MANIFEST);
    rocksdb_options_set_stats_dump_period_sec(options, 0);
    rocksdb_options_set_stats_persist_period_sec(options, 0);
}

static void set_table(rocksdb_options_t *options, rocksdb_cache_t *cache, bool has_filter) {
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();

    rocksdb_block_based_options_set_block_cache(table, cache);
    rocksdb_block_based_options_set_format_version(table, 5);
    /* Index and filters live in the cache, so that its size bounds what reading needs. */
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(table, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
    /* In pieces of a block each: the whole filter of a large table is larger than a shard of the
       cache, which would read it from the file again for every key. */
    rocksdb_block_based_options_set_index_type(
        table, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(table, has_filter);
    rocksdb_block_based_options_set_pin_top_level_index_and_filter(table, 1);
    if (has_filter) {
        rocksdb_block_based_options_set_filter_policy(
            table, rocksdb_filterpolicy_create_bloom_full(BLOOM_BITS));
    }
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table);
}

/* RocksDB's interface for C knows some options by name only. A release that does not know one of
 * them keeps the options as they are. Takes `options`, and returns owned. */
static rocksdb_options_t *with_named(rocksdb_options_t *options, const char *settings) {
    rocksdb_options_t *changed = rocksdb_options_create();
    char *message = NULL;

    rocksdb_get_options_from_string(options, settings, changed, &message);
    if (message != NULL) {
        rocksdb_free(message);
        rocksdb_options_destroy(changed);
        return options;
    }
    rocksdb_options_destroy(options);
    return changed;
}

/* Changes arrive in order of keys (changes.h): each row then looks for its place in memory from the
 * one before it, apart for each kind of rows. Without this, writing costs more and does the same.
 */
static rocksdb_options_t *with_hints(rocksdb_options_t *options) {
    return with_named(options, "memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.1");
}

/* Opening normally copies the write-ahead log into tables, and allocates tens of MiB for the next
 * log in advance. On a nearly full disk the first may fail, and the second takes the space that
 * deletions and the audit trail need. */
rocksdb_options_t *engine_options_fit(rocksdb_options_t *options, uint64_t free_bytes,
                                      uint64_t recovery_bytes) {
    /* Half, because the log goes on growing while the tables that replace it are written. */
    const uint64_t wal_total = recovery_bytes / 2;

    if (wal_total > 0 && wal_total < WAL_TOTAL) {
        rocksdb_options_set_max_total_wal_size(options,
                                               wal_total > WAL_MIN ? wal_total : (uint64_t)WAL_MIN);
    }
    return free_bytes < WAL_TOTAL + WAL_TOTAL / 4
               ? with_named(options, "avoid_flush_during_recovery=true;allow_fallocate=false")
               : options;
}

static void set_state(rocksdb_options_t *options) {
    rocksdb_options_set_write_buffer_size(options, 16 * MIB);
    rocksdb_options_set_max_write_buffer_number(options, 3);
    /* Changes come for secrets all over, so that each merge rewrites all there is: not too often.
     */
    rocksdb_options_set_level0_file_num_compaction_trigger(options, 8);
    /* Metadata shrinks; sealed values do not, and RocksDB then keeps the block as it is. */
    rocksdb_options_set_compression(options, rocksdb_lz4_compression);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
}

static void set_index(rocksdb_options_t *options) {
    /* Five rows a secret, at random places: large buffers spare rewriting tables. */
    rocksdb_options_set_write_buffer_size(options, 32 * MIB);
    rocksdb_options_set_max_write_buffer_number(options, 3);
    rocksdb_options_set_compression(options, rocksdb_lz4_compression);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
    /* Point reads are mostly of rows that are there: the last level, which has nearly all of them,
       does without a filter of 10 bits a row. */
    rocksdb_options_set_optimize_filters_for_hits(options, 1);
}

static void set_log(rocksdb_options_t *options) {
    /* Entries are written once, in order, and deleted as a prefix before long: a late first
       compaction, so that most of them are gone before they would be rewritten. The log's tail is
       in memory besides, so the buffers are no larger than half of it. */
    rocksdb_options_set_write_buffer_size(options, 8 * MIB);
    rocksdb_options_set_max_write_buffer_number(options, 3);
    rocksdb_options_set_level0_file_num_compaction_trigger(options, 8);
    rocksdb_options_set_level0_slowdown_writes_trigger(options, 24);
    rocksdb_options_set_level0_stop_writes_trigger(options, 40);
    rocksdb_options_set_compression(options, rocksdb_no_compression);
}

static void set_meta(rocksdb_options_t *options) {
    /* A handful of keys, rewritten with every log write. */
    rocksdb_options_set_write_buffer_size(options, 1 * MIB);
    rocksdb_options_set_compression(options, rocksdb_no_compression);
}

rocksdb_options_t *engine_family_options(enum family family, rocksdb_cache_t *cache) {
    rocksdb_options_t *options = rocksdb_options_create();

    set_table(options, cache, family == FAMILY_STATE || family == FAMILY_INDEX);
    switch (family) {
    case FAMILY_DEFAULT:
        set_database(options);
        set_meta(options);
        break;
    case FAMILY_LOG:
        set_log(options);
        break;
    case FAMILY_META:
        set_meta(options);
        break;
    case FAMILY_STATE:
        set_state(options);
        break;
    case FAMILY_INDEX:
        set_index(options);
        break;
    case FAMILY_COUNT:
        break;
    }
    return family == FAMILY_STATE || family == FAMILY_INDEX ? with_hints(options) : options;
}
