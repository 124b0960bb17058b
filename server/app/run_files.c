#include "server/app/run_files.h"

#include "base/folder.h"
#include "base/pause.h"
#include "base/world.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define FOLDER_PREFIX ".redoubt-run-"

enum {
    FOLDER_NAME = sizeof(FOLDER_PREFIX) + 16,
    /* A run that has just been killed holds its lock until its files are removed. */
    LOCK_TRIES = 25,
    LOCK_PAUSE_MS = 20,
    LINKS_MAX = 40, /* the kernel has the same limit for one path */
};

/* A descriptor that is not open is -1. */
struct run_file {
    const char *path;
    const char *name; /* the last part of `path`, and also the file's name in `folder` */
    int parent;       /* the folder that holds the link */
    int place;        /* the folder that holds `folder` */
    int folder;
    char folder_name[FOLDER_NAME];
    char target[PATH_MAX]; /* the link's text */
};

struct run_files {
    const struct run_user *user;
    mode_t mode;
    size_t n;
    struct run_file each[];
};

static void close_fd(int *fd) {
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

static int open_folder(int at, const char *name) {
    return openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static bool is_in_memory(int fd) {
    struct statfs about;

    return fstatfs(fd, &about) == 0 &&
           (about.f_type == TMPFS_MAGIC || (uint32_t)about.f_type == RAMFS_MAGIC);
}

static bool is_folder_name(const char *name) {
    return strncmp(name, FOLDER_PREFIX, strlen(FOLDER_PREFIX)) == 0;
}

static const char *draft_name(const struct run_file *file) {
    return strcmp(file->name, ".draft") != 0 ? ".draft" : ".draft2";
}

/* --- leftovers of killed runs --- */

/* A run sets the sticky bit after it has locked its folder. The bit therefore protects a folder
 * that is not locked yet, and an unrelated folder that somebody has renamed. */
static void remove_if_abandoned(int place, const char *name) {
    AUTO(close_fd) int fd = open_folder(place, name);
    struct stat about;
    DIR *folder;

    if (fd < 0 || fstat(fd, &about) != 0 || about.st_uid != geteuid() ||
        (about.st_mode & (S_ISVTX | 0066)) != S_ISVTX || flock(fd, LOCK_EX | LOCK_NB) != 0) {
        return;
    }
    folder = fdopendir(fd);
    if (folder != NULL) {
        fd = -1;
        for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
        }
        (void)unlinkat(place, name, AT_REMOVEDIR);
        (void)closedir(folder);
    }
}

static void sweep(int place) {
    AUTO(close_fd) int fd = open_folder(place, ".");
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;

    if (folder != NULL) {
        fd = -1;
        for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
            if (is_folder_name(entry->d_name)) {
                remove_if_abandoned(place, entry->d_name);
            }
        }
        (void)closedir(folder);
    }
}

static bool read_link(const struct run_file *file, char out[PATH_MAX]) {
    const ssize_t len = readlinkat(file->parent, file->name, out, PATH_MAX - 1);

    out[len > 0 ? len : 0] = '\0';
    return len > 0;
}

static bool is_abandoned(int parent, const char *folder) {
    AUTO(close_fd) int fd = open_folder(parent, folder);

    if (fd < 0) {
        return errno == ENOENT;
    }
    for (int i = 0; i < LOCK_TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
            return true;
        }
        pause_for(LOCK_PAUSE_MS, NULL);
    }
    return false;
}

/* Succeeds if the path is free, or if it was a link of a run that has ended. */
static enum errc clear_path(const struct run_file *file, struct err *err) {
    char folder[PATH_MAX];
    char *slash = read_link(file, folder) ? strrchr(folder, '/') : NULL;
    struct stat about;

    if (fstatat(file->parent, file->name, &about, AT_SYMLINK_NOFOLLOW) != 0) {
        return OK;
    }
    if (slash != NULL) {
        *slash = '\0';
    }
    if (slash == NULL || !is_folder_name(basename(folder))) {
        return err_set(err, ERR_IO,
                       "%.600s exists already, and --file never replaces a file. Remove it, or "
                       "choose another path",
                       file->path);
    }
    if (!is_abandoned(file->parent, folder)) {
        return err_set(err, ERR_IO, "another `redoubt run` is using %.600s. Choose another path",
                       file->path);
    }
    (void)unlinkat(file->parent, file->name, 0);
    return OK;
}

/* --- creating --- */

static bool is_empty(int at) {
    AUTO(close_fd) int fd = open_folder(at, ".");
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    int n_entries = 0;

    if (folder == NULL) {
        return false;
    }
    fd = -1;
    while (n_entries <= 2 && readdir(folder) != NULL) {
        n_entries++;
    }
    (void)closedir(folder);
    return n_entries == 2; /* "." and ".." */
}

/* The owner of the place can rename another folder to our name before we open it. We therefore
 * change the mode only of an empty folder that we own. */
static bool create_folder(struct run_file *file, bool is_shared) {
    struct stat about;
    uint64_t chance;

    if (file->place < 0 || !is_in_memory(file->place)) {
        return false;
    }
    sweep(file->place);
    world_random(world_system(), &chance, sizeof(chance));
    (void)snprintf(file->folder_name, FOLDER_NAME, FOLDER_PREFIX "%016" PRIx64, chance);
    if (mkdirat(file->place, file->folder_name, 0700) != 0) {
        return false;
    }
    file->folder = open_folder(file->place, file->folder_name);
    if (file->folder >= 0 && fstat(file->folder, &about) == 0 && about.st_uid == geteuid() &&
        is_empty(file->folder) && is_in_memory(file->folder) &&
        flock(file->folder, LOCK_EX | LOCK_NB) == 0 &&
        fchmod(file->folder, S_ISVTX | (is_shared ? 0711 : 0700)) == 0) {
        return true;
    }
    close_fd(&file->folder);
    (void)unlinkat(file->place, file->folder_name, AT_REMOVEDIR);
    return false;
}

/* The link's own folder comes first. A relative link there also works in another container that
 * mounts the folder, and a service manager removes both together. */
static enum errc choose_place(struct run_file *file, bool is_shared, struct err *err) {
    const char *const places[] = {"", is_shared ? NULL : getenv("XDG_RUNTIME_DIR"), "/dev/shm",
                                  "/run", "/tmp"};

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        if (i > 0 && (places[i] == NULL || places[i][0] != '/')) {
            continue;
        }
        errno = 0;
        file->place =
            openat(file->parent, i > 0 ? places[i] : ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (create_folder(file, is_shared)) {
            char target[PATH_MAX] = "";

            (void)snprintf(target, sizeof(target), "%s%s%s/%s", places[i], i > 0 ? "/" : "",
                           file->folder_name, file->name);
            memcpy(file->target, target, sizeof(target));
            return OK;
        }
        if (errno == EMFILE) {
            return err_set(err, ERR_IO,
                           "cannot create %.600s: too many open files. Raise `ulimit -n`",
                           file->path);
        }
        close_fd(&file->place);
    }
    return err_set(err, ERR_IO,
                   "the value for %.600s must not lie on a disk, and neither its folder nor "
                   "/dev/shm is a writable tmpfs. Choose a path on a tmpfs",
                   file->path);
}

/* In a folder such as /tmp, Linux follows a link only for its owner (fs.protected_symlinks). */
static void hand_link_over(const struct run_file *file, const char *name,
                           const struct run_user *user) {
    AUTO(close_fd) int fd = openat(file->parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat about;

    if (fd >= 0 && fstat(fd, &about) == 0 && S_ISLNK(about.st_mode) && about.st_nlink == 1) {
        (void)!fchownat(fd, "", user->uid, user->gid, AT_EMPTY_PATH);
    }
}

/* Opens a folder, and follows only links that belong to root or to us. The program's user could
 * otherwise redirect the path, and make us link its own file into a folder such as /etc/cron.d. */
static int open_trusted(const char *path) {
    char rest[PATH_MAX], target[PATH_MAX], name[NAME_MAX + 1];
    AUTO(close_fd) int at = open(path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC);
    const char *next = path;

    for (int n_links = 0; at >= 0 && *(next += strspn(next, "/")) != '\0';) {
        const size_t len = strcspn(next, "/");
        AUTO(close_fd) int fd = -1;
        struct stat about;
        ssize_t n;

        (void)snprintf(name, sizeof(name), "%.*s", (int)len, next);
        next += len;
        fd = openat(at, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &about) != 0) {
            return -1;
        }
        if (!S_ISLNK(about.st_mode)) {
            close_fd(&at);
            at = fcntl(fd, F_DUPFD_CLOEXEC, 0);
            continue;
        }
        n = readlinkat(fd, "", target, sizeof(target));
        if (n <= 0 || (size_t)n + strlen(next) >= sizeof(target) || ++n_links > LINKS_MAX ||
            (about.st_uid != 0 && about.st_uid != geteuid())) {
            errno = ELOOP;
            return -1;
        }
        memcpy(target + n, next, strlen(next) + 1);
        next = memcpy(rest, target, strlen(target) + 1);
        if (rest[0] == '/') {
            close_fd(&at);
            at = open("/", O_PATH | O_CLOEXEC);
        }
    }
    return at >= 0 ? openat(at, ".", O_PATH | O_CLOEXEC) : -1;
}

static enum errc open_parent(struct run_file *file, const struct run_user *user, struct err *err) {
    const int len = (int)(file->name - file->path);
    char parent[PATH_MAX];

    if (len >= PATH_MAX || strlen(file->name) > NAME_MAX) {
        return err_set(err, ERR_IO, "the path %.600s is too long", file->path);
    }
    if (file->name[0] == '\0') {
        return err_set(err, ERR_IO, "%.600s names a folder. --file needs the path of a file",
                       file->path);
    }
    (void)snprintf(parent, sizeof(parent), "%.*s", len, file->path);
    file->parent = user->is_set ? open_trusted(parent)
                                : open(len > 0 ? parent : ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (file->parent < 0 && errno == ELOOP && user->is_set) {
        return err_set(err, ERR_IO,
                       "the path %.600s has a symbolic link that loops or belongs to another user. "
                       "With --user, give the folder's real path",
                       file->path);
    }
    return file->parent >= 0
               ? OK
               : err_set(err, ERR_IO, "cannot open the folder of %.600s: %s%s", file->path,
                         strerror(errno), errno == ENOENT ? ". Create the folder first" : "");
}

static enum errc add_file(struct run_files *files, const char *path, struct err *err) {
    struct run_file *file = &files->each[files->n++];
    char target[PATH_MAX];
    enum errc code;

    *file = (struct run_file){
        .path = path, .name = basename(path), .parent = -1, .place = -1, .folder = -1};
    code = open_parent(file, files->user, err);
    if (code != OK) {
        return code;
    }
    for (const struct run_file *other = files->each; other < file; other++) {
        if (read_link(file, target) && strcmp(target, other->target) == 0) {
            return err_set(err, ERR_IO, "--file names %.600s twice", path);
        }
    }
    code = clear_path(file, err);
    code = code == OK ? choose_place(file, files->user->is_set || (files->mode & 077) != 0, err)
                      : code;
    if (code == OK && symlinkat(file->target, file->parent, file->name) != 0) {
        code = err_set(err, ERR_IO, "cannot create %.600s: %s", path, strerror(errno));
    }
    if (code == OK && files->user->is_set) {
        hand_link_over(file, file->name, files->user);
    }
    return code;
}

enum errc run_files_new(const struct run_plan *plan, const struct run_access *access,
                        struct run_files **ret, struct err *err) {
    struct run_files *files = calloc(1, sizeof(*files) + plan->n_paths * sizeof(files->each[0]));
    enum errc code = OK;

    if (files == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    files->user = access->owner;
    files->mode = access->mode;
    for (size_t i = 0; code == OK && i < plan->n_paths; i++) {
        code = add_file(files, plan->paths[i], err);
    }
    if (code != OK) {
        run_files_free(files);
        return code;
    }
    *ret = files;
    return OK;
}

/* --- writing and removing --- */

/* The mode comes last, because it may give rights to the file's group. */
static enum errc write_draft(const struct run_files *files, const struct run_file *file,
                             const struct secret *value, struct err *err) {
    const struct run_user *user = files->user;
    AUTO(close_fd)
    int fd = openat(file->folder, draft_name(file), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);

    if (fd < 0 || !file_write_all(fd, value->data, value->len)) {
        return err_set(err, ERR_IO, "cannot write %.600s: %s", file->path, strerror(errno));
    }
    return (!user->is_set || fchown(fd, user->uid, user->gid) == 0) &&
                   (files->mode == 0400 || fchmod(fd, files->mode) == 0)
               ? OK
               : err_set(err, ERR_IO, "cannot give %.600s to the user %u: %s. That needs root",
                         file->path, (unsigned)user->uid, strerror(errno));
}

/* A program that watches the folder of its path sees only the link, so the link is replaced by an
 * equal one. If that fails, the program can still read the new value. */
static void renew_link(const struct run_file *file, const struct run_user *user) {
    char target[PATH_MAX], name[FOLDER_NAME + sizeof(".link")];

    (void)snprintf(name, sizeof(name), "%s.link", file->folder_name);
    if (!read_link(file, target) || strcmp(target, file->target) != 0 ||
        symlinkat(file->target, file->parent, name) != 0) {
        return;
    }
    if (user->is_set) {
        hand_link_over(file, name, user);
    }
    if (renameat(file->parent, name, file->parent, file->name) != 0) {
        (void)unlinkat(file->parent, name, 0);
    }
}

enum errc run_files_write(struct run_files *files, const struct run_values *values,
                          const struct run_values *former, struct err *err) {
    bool has_draft[RUN_FILES_MAX] = {false};
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < files->n; i++) {
        has_draft[i] = former == NULL || !run_values_same_file(values, former, i);
        if (has_draft[i]) {
            code = write_draft(files, &files->each[i], &values->files[i], err);
        }
    }
    for (size_t i = 0; i < files->n; i++) {
        const struct run_file *file = &files->each[i];

        if (code == OK && has_draft[i] &&
            renameat(file->folder, draft_name(file), file->folder, file->name) != 0) {
            code = err_set(err, ERR_IO, "cannot replace %.600s: %s", file->path, strerror(errno));
        }
        (void)unlinkat(file->folder, draft_name(file), 0);
    }
    for (size_t i = 0; code == OK && former != NULL && i < files->n; i++) {
        if (has_draft[i]) {
            renew_link(&files->each[i], files->user);
        }
    }
    return code;
}

void run_files_free(struct run_files *files) {
    for (size_t i = 0; files != NULL && i < files->n; i++) {
        struct run_file *file = &files->each[i];
        char target[PATH_MAX];

        if (file->folder >= 0) {
            if (read_link(file, target) && strcmp(target, file->target) == 0) {
                (void)unlinkat(file->parent, file->name, 0);
            }
            (void)unlinkat(file->folder, file->name, 0);
            (void)unlinkat(file->folder, draft_name(file), 0);
            (void)unlinkat(file->place, file->folder_name, AT_REMOVEDIR);
        }
        close_fd(&file->folder);
        close_fd(&file->place);
        close_fd(&file->parent);
    }
    free(files);
}
