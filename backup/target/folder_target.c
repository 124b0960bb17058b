/* A target that is a folder. Each object is a file. */
#include "backup/target/target.h"

#include "backup/target/mounts.h"
#include "base/folder.h"
#include "base/world.h"
#include "crypto/key_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

struct folder_target {
    struct target target;
    char path[PATH_MAX];
};

static const char *root_of(const struct target *target) {
    return ((const struct folder_target *)target)->path;
}

static enum errc path_of(const struct target *target, const char *name, char out[PATH_MAX],
                         struct err *err) {
    return snprintf(out, PATH_MAX, "%s/%s", root_of(target), name) < PATH_MAX
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "the path of the target is too long");
}

/* Creates the target's folder and the folders below it that lead to `path`. */
static enum errc make_folders(const struct target *target, const char *path, struct err *err) {
    char folder[PATH_MAX];
    size_t at = strlen(root_of(target));
    enum errc code = OK;

    (void)snprintf(folder, sizeof(folder), "%s", path);
    while (code == OK && folder[at] != '\0') {
        folder[at] = '\0';
        code = folder_make(folder, err);
        folder[at] = '/';
        at += 1 + strcspn(folder + at + 1, "/");
    }
    return code;
}

static enum errc folder_put(struct target *target, const char *name, const void *data, size_t len,
                            struct err *err) {
    char path[PATH_MAX], parent[PATH_MAX];
    enum errc code = path_of(target, name, path, err);

    if (code != OK) {
        return code;
    }
    code = key_file_replace(path, KEY_FILE_PRIVATE, data, len, err);
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(path, '/') - path), path);
    if (code == OK || access(parent, F_OK) == 0 || errno != ENOENT) {
        return code;
    }
    /* The object's folder does not exist yet. */
    code = mounts_check(root_of(target), err);
    if (code == OK) {
        code = make_folders(target, path, err);
    }
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, data, len, err) : code;
}

static enum errc folder_get(struct target *target, const char *name, struct buf *ret,
                            struct err *err) {
    char path[PATH_MAX];
    struct secret content = {NULL, 0};
    enum errc code = path_of(target, name, path, err);

    if (code == OK && access(path, F_OK) != 0 && errno == ENOENT) {
        code = mounts_check(root_of(target), err);
        return code == OK ? err_set(err, ERR_RESOURCE_NOT_FOUND, "%s does not exist", path) : code;
    }
    if (code == OK) {
        code = key_file_read_bytes(path, KEY_FILE_PUBLIC, ret->cap - ret->len, &content, err);
    }
    if (code == OK) {
        buf_append(ret, content.data, content.len);
        code = ret->failed ? err_default(err, ERR_NO_MEMORY) : OK;
    }
    secret_fini(&content);
    return code;
}

static bool is_unfinished(const char *name) {
    const size_t len = strlen(name);

    /* crypto/key_file.c writes a file under this suffix, and then renames it. */
    return len > 4 && strcmp(name + len - 4, ".new") == 0;
}

/* Removes a folder if it is empty. First deletes the temporary files that a crash left in the
 * folder, once they are a day old and so cannot be in use. */
static void sweep(const char *path) {
    const int64_t long_ago_s = world_wall_ms(world_system()) / 1000 - 24 * 60 * 60;
    DIR *folder = opendir(path);
    struct dirent *entry;
    struct stat st;

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        if (is_unfinished(entry->d_name) &&
            fstatat(dirfd(folder), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(st.st_mode) && st.st_mtime < long_ago_s) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    (void)rmdir(path);
}

static enum errc folder_remove_object(struct target *target, const char *name, struct err *err) {
    char path[PATH_MAX];
    enum errc code = path_of(target, name, path, err);

    if (code == OK && unlink(path) != 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot remove %s: %s", path, strerrordesc_np(errno));
    }
    if (code == OK) {
        *strrchr(path, '/') = '\0';
        sweep(path);
    }
    return code;
}

static int is_ours(const struct dirent *entry) {
    return target_part_is_valid(entry->d_name, strlen(entry->d_name)) &&
           !is_unfinished(entry->d_name);
}

static int by_name(const struct dirent **left, const struct dirent **right) {
    return strcmp((*left)->d_name, (*right)->d_name);
}

struct telling {
    const char *path;
    target_list_fn *each;
    void *arg;
    bool is_over;
};

/* Reports one entry. A failed stat is an error, because skipping the entry would make an existing
 * object look deleted. */
static enum errc tell(struct telling *telling, const char *name, struct err *err) {
    char text[TARGET_NAME + 2], full[PATH_MAX];
    struct stat st;

    if (snprintf(full, sizeof(full), "%s/%s", telling->path, name) >= (int)sizeof(full)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the path of the target is too long");
    }
    if (stat(full, &st) != 0) {
        return errno == ENOENT
                   ? OK /* the file was deleted meanwhile */
                   : err_set(err, ERR_IO, "cannot access %s: %s", full, strerrordesc_np(errno));
    }
    if (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)) {
        (void)snprintf(text, sizeof(text), "%.*s%s", TARGET_NAME, name,
                       S_ISDIR(st.st_mode) ? "/" : "");
        telling->is_over = !telling->each(telling->arg, text);
    }
    return OK;
}

static enum errc folder_list(struct target *target, const char *folder, target_list_fn *each,
                             void *arg, struct err *err) {
    struct dirent **entries = NULL;
    char path[PATH_MAX];
    struct telling telling = {.path = path, .each = each, .arg = arg};
    enum errc code = path_of(target, folder, path, err);
    int n = 0;

    if (code == OK) {
        n = scandir(path, &entries, is_ours, by_name);
    }
    if (n < 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot read %s: %s", path, strerrordesc_np(errno));
    }
    if (code == OK && n <= 0) {
        code = mounts_check(root_of(target), err);
    }
    for (int i = 0; i < n; i++) {
        if (code == OK && !telling.is_over) {
            code = tell(&telling, entries[i]->d_name, err);
        }
        free(entries[i]);
    }
    free(entries);
    return code;
}

/* Checks that the region's folder is writable or can be created. The server creates the region's
 * folder and the target's folder if they are missing, but not the target's parent. The innermost of
 * these three folders that exists must therefore be writable. */
static enum errc folder_check(struct target *target, const char *folder, struct err *err) {
    char region[PATH_MAX], parent[PATH_MAX];
    const char *path = region;
    struct statvfs disk;
    struct stat st;
    enum errc code = mounts_check(root_of(target), err);

    if (code == OK) {
        code = path_of(target, folder, region, err);
    }
    if (code != OK) {
        return code;
    }
    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        path = root_of(target);
    }
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        (void)snprintf(parent, sizeof(parent), "%s", path);
        path = dirname(parent);
    }
    if (stat(path, &st) == 0 && !S_ISDIR(st.st_mode)) {
        return err_set(err, ERR_IO, "%s is a file, but a backup target must be a folder", path);
    }
    if (access(path, W_OK | X_OK) != 0) {
        return err_set(err, ERR_IO, "cannot write to %s: %s", path, strerrordesc_np(errno));
    }
    if (statvfs(path, &disk) == 0 && disk.f_blocks > 0 && disk.f_bavail == 0) {
        return err_set(err, ERR_IO, "cannot write to %s: its disk is full", path);
    }
    return OK;
}

static void folder_close(struct target *target) {
    free(target);
}

static const struct target_kind folder_kind = {.put = folder_put,
                                               .get = folder_get,
                                               .remove = folder_remove_object,
                                               .list = folder_list,
                                               .check = folder_check,
                                               .close = folder_close};

/* Refuses paths such as "~/backups" and "host:/backups". Taken literally, they name a folder on the
 * local disk, and the backups would be lost together with the node. */
static enum errc check_parts(const char *path, struct err *err) {
    size_t len;

    for (const char *part = path; *part != '\0'; part += len + (part[len] == '/')) {
        len = strcspn(part, "/");
        if (len == 1 && *part == '~') {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s: ~ is not expanded. Give the full path of the folder", path);
        }
        if (len > 0 && part[len - 1] == ':') {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s: a target must be a local folder or s3://BUCKET/PREFIX. To use a "
                           "folder on another machine, mount it first",
                           path);
        }
    }
    return OK;
}

/* A server must not call this function at startup, because a hung mount would block the start. */
static enum errc check_folder(const char *path, struct err *err) {
    struct stat st;
    enum errc code;

    if (stat(path, &st) == 0) {
        return S_ISDIR(st.st_mode)
                   ? OK
                   : err_set(err, ERR_INVALID_PARAMETER,
                             "%s is a file, but a backup target must be a folder", path);
    }
    if (errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot access %s: %s", path, strerrordesc_np(errno));
    }
    code = mounts_check(path, err);
    return code == OK ? err_set(err, ERR_RESOURCE_NOT_FOUND, "there is no folder %s", path) : code;
}

enum errc folder_target_open(const struct target_options *options, struct target **ret,
                             struct err *err) {
    struct folder_target *folder;
    size_t len = strlen(options->place);
    enum errc code = check_parts(options->place, err);

    if (code == OK && options->must_exist) {
        code = check_folder(options->place, err);
    }
    if (code != OK) {
        return code;
    }
    folder = calloc(1, sizeof(*folder));
    if (folder == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    while (len > 1 && options->place[len - 1] == '/') {
        len--;
    }
    if (len >= sizeof(folder->path)) {
        free(folder);
        return err_set(err, ERR_INVALID_PARAMETER, "the path of the target is too long");
    }
    memcpy(folder->path, options->place, len);
    folder->target.kind = &folder_kind;
    *ret = &folder->target;
    return OK;
}
