/* Reports the free space on the file system that holds a path. If the path does not exist yet, its
 * nearest existing ancestor is used. Any thread may call these functions. */
#ifndef BASE_DISK_SPACE_H
#define BASE_DISK_SPACE_H

#include "base/errc.h"

#include <limits.h>
#include <stdint.h>
#include <sys/statvfs.h>

/* Returns the bytes available to an unprivileged process, or UINT64_MAX if that is unknown. */
uint64_t disk_free_bytes(const char *path);
/* Returns how many more files fit, or UINT64_MAX if the file system has no limit or tells none. */
uint64_t disk_free_inodes(const char *path);
/* Returns the same number from a result of statvfs that the caller has already. */
uint64_t disk_free_inodes_in(const struct statvfs *disk);
/* Writes the mount point of the file system that holds `path`. Returns `out`. */
const char *disk_mount_point(const char *path, char out[PATH_MAX]);

/* Returns true if the errno means that the disk or the user's quota is full. */
bool disk_errno_is_full(int error);
/* Returns ERR_DISK_FULL. The message begins with the text `doing`, which describes the failed
 * operation, and names the disk that holds `path`. */
enum errc disk_full_error(const char *doing, const char *path, struct err *err);
/* Tries to allocate `bytes` in `folder` and frees them again. Returns false only if the disk is
 * full, and true after any other failure. Unlike disk_free_bytes, this also accounts for quotas, a
 * lack of inodes and the blocks that only root may use. */
MUSTCHECK bool disk_has_room(const char *folder, uint64_t bytes);

#endif
