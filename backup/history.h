/* Lists a target's backups, and the time and term that each log series reaches. This module reads
 * few objects, so it cannot tell what can be restored. Use coverage.h for that. */
#ifndef BACKUP_HISTORY_H
#define BACKUP_HISTORY_H

#include "backup/manifest.h"

#include <stdint.h>

/* A span is a sequence of consecutive backups that belong to one log series. */
struct history_span {
    size_t n; /* number of backups */
    /* "" if the backups have no log. */
    char series[NUMBERED_NAME];
    int64_t to_ms; /* date of the last known change */
    uint64_t term; /* the Raft term at that time */
};

struct history {
    struct name_list backups;
    struct history_span *spans; /* owned, in order */
    size_t n;
};

/* Call history_free on *ret, even after an error. Skips unreadable objects. Returns the errors of
 * target_list. */
MUSTCHECK enum errc history_read(struct repository *repository, struct history *ret,
                                 struct err *err);
void history_free(struct history *history);

#endif
