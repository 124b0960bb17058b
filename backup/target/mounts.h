/* Detects a file system that should be mounted and is not. Any thread may call these functions. */
#ifndef BACKUP_TARGET_MOUNTS_H
#define BACKUP_TARGET_MOUNTS_H

#include "base/errc.h"

/* Returns ERR_UNAVAILABLE if `path` is under a mount point of /etc/fstab at which nothing is
 * mounted. The empty mount point would otherwise be mistaken for an empty target. */
MUSTCHECK enum errc mounts_check(const char *path, struct err *err);

#endif
