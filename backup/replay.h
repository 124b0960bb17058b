/* Applies the log that follows a backup to the backup's state, up to a point in time. */
#ifndef BACKUP_REPLAY_H
#define BACKUP_REPLAY_H

#include "backup/rebuild.h"

/* Applies `series` to ret->engine, and records in *ret how far the replay got. `series` is NULL or
 * "" for a backup without a log. Returns ERR_RESOURCE_NOT_FOUND, ERR_CORRUPT or ERR_CRYPTO if a
 * needed segment is missing or unreadable, ERR_LEVEL if a newer release wrote the log, or another
 * error of repository_get. */
MUSTCHECK enum errc log_replay(const struct rebuild_options *options, const char *series,
                               struct rebuilt *ret, struct err *err);

#endif
