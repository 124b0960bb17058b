/* Free space on the file system that holds a path. A path that does not exist yet stands for its
 * nearest ancestor that does. Any thread. */
#ifndef BASE_DISK_SPACE_H
#define BASE_DISK_SPACE_H

#include "base/errc.h"

#include <limits.h>
#include <stdint.h>

/* Returns the bytes available to an unprivileged process, or UINT64_MAX if that is unknown. */
uint64_t disk_free_bytes(const char *path);
/* Writes the file system's mount point, by which messages name a disk. Returns `out`. */
const char *disk_mount_point(const char *path, char out[PATH_MAX]);

/* Returns true if the errno means that the disk or the user's quota is full. */
bool disk_errno_is_full(int error);
/* Returns ERR_DISK_FULL, with a message that begins with `doing` and names the disk. */
enum errc disk_full_error(const char *doing, const char *path, struct err *err);
/* Tries to allocate `bytes` in `folder` and frees them again. Unlike disk_free_bytes, this also
 * notices quotas, missing inodes and the blocks that only root may use. Any failure other than a
 * full disk counts as room. */
MUSTCHECK bool disk_has_room(const char *folder, uint64_t bytes);

#endif
