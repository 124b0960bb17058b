#include "storage/checkpoint/checkpoint_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/folder.h"
#include "crypto/digest.h"

enum { READ_PIECE = 256 * 1024 };

static bool is_plain(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool checkpoint_id_is_valid(const char *id) {
    return strlen(id) == CHECKPOINT_ID - 1 && strspn(id, "0123456789abcdef") == CHECKPOINT_ID - 1;
}

bool checkpoint_file_is_valid(const char *name, size_t len) {
    static const char partial[] = ".part";
    const size_t tail = sizeof(partial) - 1;

    if (len == 0 || len >= CHECKPOINT_FILE || !is_plain(name[0]) || !is_plain(name[len - 1])) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (!is_plain(name[i]) && name[i] != '.' && name[i] != '-' && name[i] != '_') {
            return false;
        }
    }
    return len < tail || memcmp(name + len - tail, partial, tail) != 0;
}

enum errc folder_exists(const char *path, bool *ret, struct err *err) {
    struct stat status;

    *ret = lstat(path, &status) == 0;
    if (!*ret && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot access %s: %s", path, strerror(errno));
    }
    if (*ret && !S_ISDIR(status.st_mode)) {
        return err_set(err, ERR_IO, "%s is not a folder", path);
    }
    return OK;
}

enum errc folder_each(const char *path, folder_fn *fn, void *arg, struct err *err) {
    DIR *folder = opendir(path);
    const struct dirent *entry;
    enum errc code = OK;

    if (folder == NULL) {
        return err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
    }
    while (code == OK && (errno = 0, entry = readdir(folder)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            code = fn(arg, entry->d_name, err);
        }
    }
    if (code == OK && errno != 0) {
        code = err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
    }
    (void)closedir(folder);
    return code;
}

struct clearing {
    const char *path;
    const char *spared[2];
};

static enum errc clear_one(void *arg, const char *name, struct err *err) {
    const struct clearing *clearing = arg;
    char inner[PATH_MAX];
    enum errc code;

    for (size_t i = 0; i < ARRAY_LEN(clearing->spared); i++) {
        if (clearing->spared[i] != NULL && strcmp(name, clearing->spared[i]) == 0) {
            return OK;
        }
    }
    code = folder_path(inner, clearing->path, name, NULL, err);
    return code == OK ? folder_remove(inner, err) : code;
}

enum errc folder_clear(const char *path, const char *except, const char *nor, struct err *err) {
    struct clearing clearing = {path, {except, nor}};
    bool is_there = false;
    enum errc code = folder_exists(path, &is_there, err);

    return code == OK && is_there ? folder_each(path, clear_one, &clearing, err) : code;
}

enum errc folder_rename(const char *from, const char *to, struct err *err) {
    if (rename(from, to) != 0) {
        return err_set(err, ERR_IO, "cannot rename %s to %s: %s", from, to, strerror(errno));
    }
    return folder_sync_of(to, err) == OK ? folder_sync_of(from, err) : ERR_IO;
}

static enum errc digest_descriptor(int fd, const char *path, uint8_t out[CHECKPOINT_DIGEST],
                                   struct err *err) {
    struct digest_stream *stream = digest_stream_new();
    uint8_t *piece = malloc(READ_PIECE);
    enum errc code = piece != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    while (code == OK) {
        ssize_t got = read(fd, piece, READ_PIECE);
        if (got == 0) {
            break;
        }
        if (got < 0 && errno != EINTR) {
            code = err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
        } else if (got > 0) {
            digest_stream_add(stream, piece, (size_t)got);
        }
    }
    digest_stream_end(stream, out);
    digest_stream_free(stream);
    free(piece);
    return code;
}

enum errc file_digest(const char *path, uint8_t out[CHECKPOINT_DIGEST], struct err *err) {
    enum errc code;
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot open %s: %s", path, strerror(errno));
    }
    code = digest_descriptor(fd, path, out, err);
    (void)close(fd);
    return code;
}
