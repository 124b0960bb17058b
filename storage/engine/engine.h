/* The one RocksDB database of a node: column families, options, opening and closing.
 *
 * Families: `default` (format record), `log` (Raft entries), `meta` (term, vote, snapshot
 * metadata), `state` (the state machine), `index` (derived from the state, for lists). One
 * write-ahead log for all of them: an unsynced state write becomes durable with the next synced log
 * write. Any thread. */
#ifndef STORAGE_ENGINE_ENGINE_H
#define STORAGE_ENGINE_ENGINE_H

#include "base/errc.h"

#include <stdbool.h>
#include <stdint.h>

struct engine;

struct engine_options {
    const char *path;     /* folder, made with 0700 when missing */
    bool in_memory;       /* RocksDB's memory environment: tests and the simulation */
    bool is_scratch;      /* remove the folder if a full disk ends the process (full_disk.h) */
    uint64_t cache_bytes; /* 0: a default */
    /* The space that a start can count on; 0: enough. A start after a crash copies the write-ahead
       log into tables, so that log is kept smaller than this. */
    uint64_t recovery_bytes;
    /* Called before the index is built anew, which takes minutes for hundreds of thousands of
       secrets (the first start of a new release); may be NULL. */
    void (*on_index_build)(void *arg);
    void *on_index_build_arg;
};

/* Flushes nothing that is not already durable in the write-ahead log. Takes NULL too. */
void engine_close(struct engine *engine);
/* An on-disk copy by hard links at `path`, which must not exist. Consistent across families. Slow:
 * not on the Raft thread. */
MUSTCHECK enum errc engine_checkpoint(struct engine *engine, const char *path, struct err *err);

/* Returns true if damage has been found in a node's store (damage.h). Any thread, cheap. */
bool engine_is_damaged(const struct engine *engine);

/* How the store is doing; all bytes over all families. */
struct engine_metrics {
    bool is_stopped;        /* takes no writes until it has compacted */
    uint64_t delayed_rate;  /* bytes a second that writes are slowed down to; 0: they are not */
    uint64_t pending_bytes; /* that compactions have yet to rewrite, estimated */
    uint64_t compactions;   /* that run */
    uint64_t flushes;
    uint64_t level0_files; /* of the family that has most */
    uint64_t live_bytes;   /* tables of the present state */
    uint64_t table_bytes;  /* all tables on disk */
    uint64_t memtable_bytes;
    uint64_t cache_bytes; /* blocks in memory */
    uint64_t reader_bytes;
    uint64_t errors; /* of flushes and compactions, since it was opened */
    uint64_t views;
    bool is_checked, has_check_failed; /* see storage/engine/scrubber.h */
};
/* Some 20 us, more with many tables. Any thread. */
void engine_metrics(const struct engine *engine, struct engine_metrics *ret);

#endif
