/* Loads the state that a backup holds into a new store. */
#ifndef BACKUP_LOAD_H
#define BACKUP_LOAD_H

#include "backup/rebuild.h"

/* Creates the store at options->path. The caller owns *ret. Returns ERR_LEVEL if this release does
 * not support the backup's format level, ERR_CORRUPT if the loaded state does not match the
 * manifest, or an error of repository_get. */
MUSTCHECK enum errc backup_load(const struct rebuild_options *options, const char *name,
                                const Redoubt__Backup *backup, struct engine **ret,
                                struct err *err);

#endif
