#include "base/folder.h"

#include "base/world.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    WALK_FILES = 8,
    WRITE_PIECE = 128 * 1024,
    REST_MOST_MS = 50,
};

enum errc folder_path(char out[PATH_MAX], const char *folder, const char *a, const char *b,
                      struct err *err) {
    return snprintf(out, PATH_MAX, "%s/%s%s%s", folder, a, b != NULL ? "/" : "",
                    b != NULL ? b : "") < PATH_MAX
               ? OK
               : err_set(err, ERR_IO, "a path in the data folder is too long");
}

/* Calls fsync on the folder. Returns 0 on success, or else the errno value. */
static int sync_names(const char *folder) {
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int reason = fd < 0 || fsync(fd) != 0 ? errno : 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return reason;
}

static int sync_parent(const char *path) {
    char folder[PATH_MAX] = ".";
    const char *slash;
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/') {
        len--;
    }
    slash = memrchr(path, '/', len);
    len = slash == NULL || slash == path ? 1 : (size_t)(slash - path);
    if (len >= sizeof(folder)) {
        return ENAMETOOLONG;
    }
    if (slash != NULL) {
        memcpy(folder, path, len);
        folder[len] = '\0';
    }
    return sync_names(folder);
}

static enum errc say_synced(const char *path, int reason, struct err *err) {
    return reason == 0 ? OK
                       : err_set(err, ERR_IO, "cannot sync the folder of %s: %s", path,
                                 strerrordesc_np(reason));
}

enum errc folder_sync(const char *path, struct err *err) {
    const int reason = sync_names(path);

    return reason == 0 ? OK
                       : err_set(err, ERR_IO, "cannot sync %s: %s", path, strerrordesc_np(reason));
}

enum errc folder_sync_of(const char *path, struct err *err) {
    return say_synced(path, sync_parent(path), err);
}

enum errc folder_make(const char *path, struct err *err) {
    int reason;

    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST
                   ? OK
                   : err_set(err, ERR_IO, "cannot create %s: %s", path, strerror(errno));
    }
    reason = sync_parent(path);
    /* A parent folder that is writable but not readable cannot be synced. That is not an error. */
    return say_synced(path, reason == EACCES ? 0 : reason, err);
}

bool file_write_all(int fd, const void *data, size_t len) {
    const uint8_t *at = data;

    while (len > 0) {
        ssize_t wrote = write(fd, at, len);
        if (wrote < 0 && errno != EINTR) {
            return false;
        }
        if (wrote > 0) {
            at += wrote;
            len -= (size_t)wrote;
        }
    }
    return true;
}

/* Flushes a range of the file, then sleeps about as long as the flush took, so that other writers
 * can use the disk. */
static void give_way(int fd, size_t at, size_t len) {
    const uint64_t began_ms = world_mono_ms(world_system());
    uint64_t rest_ms;

    (void)sync_file_range(fd, (off_t)at, (off_t)len,
                          SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    rest_ms = 1 + world_mono_ms(world_system()) - began_ms;
    if (rest_ms > REST_MOST_MS) {
        rest_ms = REST_MOST_MS;
    }
    (void)nanosleep(&(struct timespec){.tv_nsec = (long)rest_ms * 1000 * 1000}, NULL);
}

bool file_write_synced(int fd, const void *data, size_t len) {
    size_t at = 0;

    while (len - at > WRITE_PIECE) {
        if (!file_write_all(fd, (const uint8_t *)data + at, WRITE_PIECE)) {
            return false;
        }
        give_way(fd, at, WRITE_PIECE);
        at += WRITE_PIECE;
    }
    return file_write_all(fd, (const uint8_t *)data + at, len - at) && fsync(fd) == 0;
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *walk) {
    (void)status, (void)type, (void)walk;
    return remove(path);
}

enum errc folder_remove(const char *path, struct err *err) {
    struct stat status;

    if (lstat(path, &status) != 0 && errno == ENOENT) {
        return OK;
    }
    if (nftw(path, remove_one, WALK_FILES, FTW_DEPTH | FTW_PHYS) != 0) {
        return err_set(err, ERR_IO, "cannot remove %s: %s", path, strerror(errno));
    }
    return OK;
}

static struct timespec started;

void folder_note_start(void) {
    CHECK(clock_gettime(CLOCK_REALTIME_COARSE, &started) == 0); /* file timestamps use this clock */
}

static bool is_roots_and_new(const struct stat *status) {
    const struct timespec *written = &status->st_mtim;

    return status->st_uid == 0 &&
           (written->tv_sec > started.tv_sec ||
            (written->tv_sec == started.tv_sec && written->tv_nsec >= started.tv_nsec));
}

/* Recursively transfers to `owner` the files under `fd` that root has written since the program
 * started, and closes `fd`. The walk uses descriptors instead of paths, because the folder's owner
 * could replace a path in the meantime. */
static bool hand_over(int fd, const struct stat *owner, unsigned depth) {
    struct stat status;
    bool is_done = fstat(fd, &status) == 0;
    DIR *folder = is_done && S_ISDIR(status.st_mode) && depth < WALK_FILES ? fdopendir(fd) : NULL;

    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        const bool is_below = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
        const int below = is_below
                              ? openat(fd, entry->d_name,
                                       O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
                              : -1;
        is_done = (below < 0 || hand_over(below, owner, depth + 1)) && is_done;
    }
    if (is_done && is_roots_and_new(&status) && status.st_dev == owner->st_dev &&
        (S_ISDIR(status.st_mode) || (S_ISREG(status.st_mode) && status.st_nlink == 1))) {
        is_done = fchown(fd, owner->st_uid, owner->st_gid) == 0;
    }
    (void)(folder != NULL ? closedir(folder) : close(fd));
    return is_done;
}

enum errc folder_hand_over(const char *path, struct err *err) {
    const int fd = geteuid() == 0 ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    struct stat owner;

    if (fd < 0) {
        return OK;
    }
    if (fstat(fd, &owner) != 0 || owner.st_uid == 0) {
        (void)close(fd);
        return OK;
    }
    return hand_over(fd, &owner, 0) ? OK
                                    : err_set(err, ERR_IO,
                                              "some files in %s still belong to root. Give them to "
                                              "the folder's owner with chown -R",
                                              path);
}
