/* Deletes the backups, layers and log segments that the retention window no longer needs. */
#ifndef BACKUP_RETENTION_H
#define BACKUP_RETENTION_H

#include "backup/repository.h"

struct retained {
    uint64_t backups; /* backups that remain */
    uint64_t removed; /* backups that were deleted */
    int64_t from_ms;  /* date of the oldest remaining backup */
};

/* Deletes only what no restore to `keep_from_ms` or later needs. The newest backup and objects that
 * are still being written are never deleted. A backup dated after `now_ms` is assumed to come from
 * a wrong clock. */
MUSTCHECK enum errc retention_apply(struct repository *repository, int64_t keep_from_ms,
                                    int64_t now_ms, struct retained *ret, struct err *err);

#endif
