/* Takes a full or incremental backup of a running node's state. */
#ifndef BACKUP_TAKE_H
#define BACKUP_TAKE_H

#include "backup/manifest.h"
#include "cluster/raft/region_clock.h"
#include "storage/engine/engine.h"

#include <stdatomic.h>
#include <stdbool.h>

struct take_options {
    struct repository *repository; /* all pointers are borrowed */
    struct engine *engine;
    const struct region_clock *clock; /* dates the backup; NULL: the repository's clock */
    const char *series;               /* the log series that continues the backup, or NULL */
    bool is_full;                     /* do not build on an earlier backup */
    const atomic_bool *is_cancelled;  /* may be NULL */
    atomic_uint_fast64_t *rows;       /* counts the scanned rows; may be NULL */
};

struct taken {
    char name[NUMBERED_NAME];
    int64_t made_ms;
    uint64_t index;
    bool is_full;           /* the backup does not build on an earlier backup */
    uint64_t rows, secrets; /* totals of the whole state */
    uint64_t sent_rows;     /* rows that had changed, and were uploaded */
    uint64_t sent_bytes;
};

/* Blocks for a long time. Takes a full backup if the previous backup turns out to be damaged, or if
 * the root key changes meanwhile. Retention deletes the objects that a failed attempt leaves. */
MUSTCHECK enum errc backup_take(const struct take_options *options, struct taken *ret,
                                struct err *err);

#endif
