#include "server/cli/scratch_folder.h"

#include "base/folder.h"
#include "base/print.h"
#include "server/command/full_disk_exit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Another command may have removed and recreated the folder since it was opened. Comparing the
 * inodes detects that. */
static bool lock_folder(int fd, const char *path) {
    struct stat opened, there;

    return flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &opened) == 0 &&
           stat(path, &there) == 0 && opened.st_ino == there.st_ino;
}

enum errc scratch_folder_take(struct scratch_folder *folder, const char *data, const char *name,
                              const char *command, struct err *err) {
    enum errc code = folder_path(folder->path, data, name, NULL, err);

    folder->is_taken = false;
    if (code == OK) {
        code = folder_path(folder->store, folder->path, "state", NULL, err);
    }
    if (code == OK) {
        code = folder_make(folder->path, err);
    }
    if (code != OK) {
        return code;
    }
    folder->lock = open(folder->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (folder->lock < 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot open %s: %s", folder->path, strerrordesc_np(errno));
    }
    if (folder->lock < 0 || !lock_folder(folder->lock, folder->path)) {
        if (folder->lock >= 0) {
            (void)close(folder->lock);
        }
        return err_set(err, ERR_BUSY,
                       "another %s command is using %s. Wait until that command has finished",
                       command, folder->path);
    }
    folder->is_taken = true;
    full_disk_exit_removes(folder->path);
    return folder_remove(folder->store, err);
}

enum errc scratch_folder_take_temporary(struct scratch_folder *folder, const char *command,
                                        struct err *err) {
    const char *named = getenv("TMPDIR");
    const char *parent = named != NULL && named[0] != '\0' ? named : "/var/tmp";
    char path[PATH_MAX];
    const enum errc code = folder_path(path, parent, "redoubt-XXXXXX", NULL, err);

    folder->is_taken = false;
    if (code != OK) {
        return code;
    }
    if (mkdtemp(path) == NULL) {
        return err_set(err, ERR_IO, "cannot create a temporary folder in %s: %s. Set TMPDIR",
                       parent, strerrordesc_np(errno));
    }
    return scratch_folder_take(folder, parent, strrchr(path, '/') + 1, command, err);
}

void scratch_folder_leave(struct scratch_folder *folder) {
    struct err err;

    if (!folder->is_taken) {
        return;
    }
    full_disk_exit_removes(NULL);
    if (folder_remove(folder->path, &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
    }
    (void)close(folder->lock);
    folder->is_taken = false;
}
