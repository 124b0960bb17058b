/* What the files of this folder share: the open database, and what becomes of RocksDB's errors.
 *
 * Not for other folders: this header brings RocksDB's own with it. */
#ifndef STORAGE_ENGINE_ENGINE_INNER_H
#define STORAGE_ENGINE_ENGINE_INNER_H

#include <rocksdb/c.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/engine/engine.h"
#include "storage/engine/hot_records.h"
#include "storage/engine/log_store.h"
#include "storage/engine/soft_rows.h"
#include "storage/engine/sync_counter.h"

enum family { FAMILY_DEFAULT, FAMILY_LOG, FAMILY_META, FAMILY_STATE, FAMILY_INDEX, FAMILY_COUNT };

enum engine_use {
    ENGINE_LIVE,    /* a node's: engine_open */
    ENGINE_PREPARE, /* a folder that is made ready for a node: no table is rewritten behind our back
                     */
    ENGINE_READ,    /* nothing of the database is written */
};

/* The entries of the log once every batch that was built is committed. It belongs to the thread
 * that builds the batches. */
struct log_span {
    bool is_empty;
    uint64_t first;
    uint64_t last;
};

struct engine {
    rocksdb_t *db;
    rocksdb_env_t *env; /* of an in-memory database, else NULL */
    rocksdb_cache_t *cache;
    rocksdb_column_family_handle_t *families[FAMILY_COUNT];
    rocksdb_readoptions_t *read;   /* the latest state */
    rocksdb_writeoptions_t *write; /* into the write-ahead log, without sync */
    enum engine_use use;
    char *path; /* owned; NULL unless this is a node's store on a disk */
    atomic_bool is_damaged;
    atomic_bool is_checked;       /* the background check has read the whole store at least once */
    atomic_bool has_check_failed; /* the latest background check ended with an error */
    bool is_scratch;
    uint64_t recovery_bytes; /* as in struct engine_options */
    struct hot_records *hot;
    struct soft_rows *soft;
    struct sync_counter sync_counter;
    uint64_t commits; /* of log batches; the log writer's */
    struct log_span log;
    struct tidier *tidier; /* of a node's store on disk */
    atomic_long views;     /* open views and transactions: none may outlive the engine */
};

/* RocksDB counts every comparison of keys for its own diagnosis, a tenth of what a write costs. For
 * the calling thread; called where one comes in, since threads are not ours to begin. */
static inline void rocks_uncounted(void) {
    rocksdb_set_perf_level(rocksdb_disable);
}

/* OK for NULL; otherwise ERR_CORRUPT or ERR_IO, with what RocksDB says behind `doing`, or
 * ERR_DISK_FULL, with the name of the disk. Takes `message`. */
enum errc rocks_result(char *message, const char *doing, struct err *err);

/* A database that is there and that nobody else has open, for one of the last two uses. The index
 * is not looked at; a count of syncs is heeded when there is one, and never made. Little memory.
 * Errors as of engine_open. Returns owned (engine_close). */
MUSTCHECK enum errc engine_open_apart(const char *path, enum engine_use use, struct engine **ret,
                                      struct err *err);

/* A node's store without what is derived from its state (storage/open.h). Errors as of engine_open.
 * Returns owned. */
MUSTCHECK enum errc engine_open_live(const struct engine_options *options, struct engine **ret,
                                     struct err *err);

/* The options of one family (the default family's carry the database's). Returns owned. `cache` is
 * shared by all. */
rocksdb_options_t *engine_family_options(enum family family, rocksdb_cache_t *cache);
/* Removes what failed attempts to write the OPTIONS file have left in an open database's folder. */
void engine_options_sweep(const char *path);
/* Adapts the first family's options to a disk with little free space. Takes them, and returns
 * owned. */
rocksdb_options_t *engine_options_fit(rocksdb_options_t *options, uint64_t free_bytes,
                                      uint64_t recovery_bytes);

/* A family's data are gone, at once; the family is there, empty. Nobody else may use it meanwhile.
 */
MUSTCHECK enum errc engine_empty_family(struct engine *engine, enum family family, struct err *err);
MUSTCHECK enum errc engine_family_is_empty(struct engine *engine, enum family family, bool *ret,
                                           struct err *err);

/* Part of opening (log_store.c): where the log stands, and that nothing that was synced is missing.
 */
MUSTCHECK enum errc log_store_open(struct engine *engine, struct err *err);

/* What a log says without its entries; zero where it says nothing. */
struct log_standing {
    uint64_t term;
    uint64_t voted_for;
    uint64_t snapshot_index;
};
MUSTCHECK enum errc log_store_standing(struct engine *engine, struct log_standing *ret,
                                       struct err *err);
/* The log of a store that another node filled becomes this node's: no entries, this term and vote,
 * and the snapshot that stands for what is gone. Synced. */
MUSTCHECK enum errc log_store_adopt(struct engine *engine, uint64_t term, uint64_t voted_for,
                                    const struct log_snapshot *snapshot, struct err *err);

/* What RocksDB tells of a family as a number; 0 for a name that this RocksDB does not know. */
uint64_t engine_property(const struct engine *engine, enum family family, const char *name);

#endif
