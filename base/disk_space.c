#include "base/disk_space.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Removes the last component of `path`. Returns false if the path has no parent. */
static bool go_up(char path[PATH_MAX]) {
    char *slash = strrchr(path, '/');

    if (strcmp(path, "/") == 0 || strcmp(path, ".") == 0) {
        return false;
    }
    if (slash == NULL) {
        memcpy(path, ".", sizeof("."));
    } else {
        slash[slash == path ? 1 : 0] = '\0';
    }
    return true;
}

static const char *nearest_existing(const char *path, char out[PATH_MAX]) {
    (void)snprintf(out, PATH_MAX, "%s", path);
    while (access(out, F_OK) != 0 && go_up(out)) {
    }
    return out;
}

uint64_t disk_free_bytes(const char *path) {
    char existing[PATH_MAX];
    struct statvfs disk;

    if (statvfs(path, &disk) != 0 && statvfs(nearest_existing(path, existing), &disk) != 0) {
        return UINT64_MAX;
    }
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

uint64_t disk_free_inodes_in(const struct statvfs *disk) {
    return disk->f_files > 0 ? (uint64_t)disk->f_favail : UINT64_MAX;
}

uint64_t disk_free_inodes(const char *path) {
    struct statvfs disk;

    return statvfs(path, &disk) == 0 ? disk_free_inodes_in(&disk) : UINT64_MAX;
}

const char *disk_mount_point(const char *path, char out[PATH_MAX]) {
    char parent[PATH_MAX];
    struct stat own, above;

    if (realpath(nearest_existing(path, parent), out) == NULL || stat(out, &own) != 0) {
        (void)snprintf(out, PATH_MAX, "%s", path);
        return out;
    }
    memcpy(parent, out, strlen(out) + 1);
    while (go_up(parent) && stat(parent, &above) == 0 && above.st_dev == own.st_dev) {
        memcpy(out, parent, strlen(parent) + 1);
    }
    return out;
}

bool disk_errno_is_full(int error) {
    return error == ENOSPC || error == EDQUOT;
}

enum errc disk_full_error(const char *doing, const char *path, struct err *err) {
    char mount[PATH_MAX];

    return err_set(err, ERR_DISK_FULL,
                   "%s: the disk mounted at %s is full, and has no space for %s. Free space on "
                   "that disk, or enlarge it",
                   doing, disk_mount_point(path, mount), path);
}

bool disk_has_room(const char *folder, uint64_t bytes) {
    char existing[PATH_MAX];
    const int fd = open(nearest_existing(folder, existing), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    int error;

    if (fd < 0) {
        /* Some file systems, such as NFS, do not support O_TMPFILE. */
        return errno == EOPNOTSUPP ? disk_free_bytes(folder) >= bytes : !disk_errno_is_full(errno);
    }
    error = posix_fallocate(fd, 0, (off_t)bytes);
    (void)close(fd);
    return !disk_errno_is_full(error);
}
