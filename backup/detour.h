/* Restores a point in time from an earlier backup when the best backup is damaged. */
#ifndef BACKUP_DETOUR_H
#define BACKUP_DETOUR_H

#include "backup/rebuild.h"

struct detour {
    char damaged[NUMBERED_NAME]; /* the backup that was bypassed, or "" */
    char why[ERR_MESSAGE_MAX];
};

/* Works like state_rebuild. If the chosen backup is damaged or incomplete, uses an earlier backup
 * of the same history and replays more of the log. If that yields an older state than requested,
 * the call fails, and the error names the point in time that can be restored. */
MUSTCHECK enum errc state_rebuild_around(const struct rebuild_options *options, struct rebuilt *ret,
                                         struct detour *ret_detour, struct err *err);

#endif
