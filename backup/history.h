/* Lists a target's backups, and finds the latest date and the highest term in the target. This
 * module reads few objects, so it cannot tell what can be restored. Use coverage.h for that. */
#ifndef BACKUP_HISTORY_H
#define BACKUP_HISTORY_H

#include "backup/manifest.h"

#include <stdint.h>

struct history {
    struct name_list backups;
    int64_t last_ms; /* date of the last known change */
    uint64_t term;   /* the highest Raft term */
};

/* The caller frees ret->backups, even after an error. Skips unreadable objects. Returns the errors
 * of target_list. */
MUSTCHECK enum errc history_read(struct repository *repository, struct history *ret,
                                 struct err *err);

#endif
