#include "backup/target/mounts.h"

#include <limits.h>
#include <mntent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MOUNT_LINE = 8192 };

static bool lies_in(const char *path, const char *folder) {
    const size_t len = strlen(folder);

    return strncmp(path, folder, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

static bool is_mounted(const char *folder) {
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    struct mntent entry;
    char line[MOUNT_LINE];
    bool is_found = mounts == NULL; /* without the mount table, assume that the folder is mounted */

    while (!is_found && getmntent_r(mounts, &entry, line, sizeof(line)) != NULL) {
        is_found = strcmp(entry.mnt_dir, folder) == 0;
    }
    if (mounts != NULL) {
        (void)endmntent(mounts);
    }
    return is_found;
}

enum errc mounts_check(const char *path, struct err *err) {
    FILE *table = setmntent("/etc/fstab", "re");
    char line[MOUNT_LINE], real[PATH_MAX];
    struct mntent entry;
    enum errc code = OK;

    if (table == NULL) {
        return OK;
    }
    if (realpath(path, real) == NULL) { /* the path may be missing because its mount is absent */
        (void)snprintf(real, sizeof(real), "%s", path);
    }
    while (code == OK && getmntent_r(table, &entry, line, sizeof(line)) != NULL) {
        if (entry.mnt_dir[0] == '/' && entry.mnt_dir[1] != '\0' && lies_in(real, entry.mnt_dir) &&
            !is_mounted(entry.mnt_dir)) {
            code = err_set(err, ERR_UNAVAILABLE,
                           "nothing is mounted at %s, although /etc/fstab lists it. Mount it to "
                           "use the target %s",
                           entry.mnt_dir, path);
        }
    }
    (void)endmntent(table);
    return code;
}
