/* Rebuilds a region's state at a point in time in a new store, from a backup and the log. The store
 * is used to restore a node, to read single secrets, or to verify a backup. choice.h finds the
 * backup, load.h loads it, replay.h applies the log, and detour.h bypasses damaged backups. */
#ifndef BACKUP_REBUILD_H
#define BACKUP_REBUILD_H

#include "backup/manifest.h"
#include "storage/engine/engine.h"

#include <stdatomic.h>
#include <stdbool.h>

#define REBUILD_LATEST INT64_MAX

/* Any thread may read the progress during a rebuild. */
struct rebuild_progress {
    atomic_uint_fast64_t rows, all_rows; /* rows loaded, and rows in the backup */
    _Atomic int64_t moment_ms;           /* the date that the replay has reached, or 0 */
};

struct rebuild_options {
    struct repository *repository; /* all pointers are borrowed */
    const char *region;
    const char *path; /* the folder for the new store, which must not exist yet */
    int64_t at_ms;    /* the point in time to restore, or REBUILD_LATEST */
    /* `backup` names the backup to load, and `until_index` is the last log entry to apply. Pass
     * NULL and 0 to derive both from `at_ms`. */
    const char *backup;
    uint64_t until_index;
    const atomic_bool *is_cancelled;   /* may be NULL */
    struct rebuild_progress *progress; /* may be NULL */
};

struct rebuilt {
    struct engine *engine; /* owned; close with engine_close */
    char backup[NUMBERED_NAME];
    int64_t backup_ms;
    uint64_t index, term; /* the last applied entry */
    int64_t moment_ms;    /* date of the last applied change, or else of the backup */
    /* True if the log continues after the requested time, which proves that no change is missing.
     * Otherwise the rebuilt state is only the latest known state before that time. */
    bool is_exact;
};

/* Removes the new store after a failure. Returns the errors of repository_get, and:
 * - ERR_RESOURCE_NOT_FOUND if no backup is old enough, or a needed object is missing;
 * - ERR_CORRUPT if a needed object is damaged, or the state does not match the manifest;
 * - ERR_LEVEL if the backup or the log needs another release. */
MUSTCHECK enum errc state_rebuild(const struct rebuild_options *options, struct rebuilt *ret,
                                  struct err *err);

/* Returns ERR_UNAVAILABLE if the rebuild was cancelled. */
MUSTCHECK enum errc rebuild_may_go_on(const struct rebuild_options *options, struct err *err);

#endif
