#include "audit/recent.h"

#include "audit/files.h"
#include "base/bytes.h"
#include "crypto/digest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PIECE = 256 * 1024,
    MOST = 64 * PIECE, /* the maximum length of a line */
};

struct audit_recent {
    char path[AUDIT_PATH];
    char name[AUDIT_PATH]; /* path of the open file */
    unsigned n, files;
    int fd; /* -1 if no file is open */
    ino_t last;
    uint32_t identity; /* identity_of() for the open file */
    bool has_failed;
    off_t start; /* the file offset of `text` */
    char *text;  /* owned; bytes that were read but not returned yet */
    size_t len, room;
};

struct audit_recent *audit_recent_new(const char *path, unsigned files) {
    struct audit_recent *recent = calloc(1, sizeof(*recent));

    if (recent != NULL) {
        (void)snprintf(recent->path, sizeof(recent->path), "%s", path);
        recent->files = files;
        recent->fd = -1;
    }
    return recent;
}

void audit_recent_free(struct audit_recent *recent) {
    if (recent == NULL) {
        return;
    }
    if (recent->fd >= 0) {
        (void)close(recent->fd);
    }
    free(recent->text);
    free(recent);
}

/* Identifies a file by its inode and its first line. The inode alone is not enough, because a new
 * file can reuse the inode of a deleted file. */
static uint32_t identity_of(int fd, ino_t inode) {
    uint8_t first[4096];
    uint8_t digest[DIGEST_SIZE];
    const ssize_t got = pread(fd, first, sizeof(first), 0);
    const size_t len = got > 0 ? (size_t)got : 0;
    const uint8_t *end = memchr(first, '\n', len);

    digest_sha256(first, end != NULL ? (size_t)(end - first) : len, digest);
    return (uint32_t)(get_le64(digest) ^ inode);
}

/* Opens the next older file. If the files were rotated meanwhile, the file that was just read now
 * has the next older name. It is recognized by its inode and skipped. */
static bool open_next(struct audit_recent *recent) {
    for (; recent->n < recent->files; recent->n++) {
        struct stat st;
        audit_file_name(recent->path, recent->n, recent->name);
        recent->fd = open(recent->name, O_RDONLY | O_CLOEXEC);
        if (recent->fd < 0) {
            recent->has_failed = recent->has_failed || errno != ENOENT;
            continue;
        }
        if (fstat(recent->fd, &st) != 0 || !S_ISREG(st.st_mode)) {
            recent->has_failed = true;
        } else if (st.st_ino != recent->last) {
            recent->identity = identity_of(recent->fd, st.st_ino);
            recent->last = st.st_ino;
            recent->start = st.st_size;
            recent->len = 0;
            recent->n++;
            return true;
        }
        (void)close(recent->fd);
    }
    recent->fd = -1;
    return false;
}

static bool read_back(struct audit_recent *recent) {
    const size_t len = recent->start < PIECE ? (size_t)recent->start : PIECE;
    size_t got = 0;

    if (recent->len + len + 1 > recent->room) {
        const size_t room = 2 * recent->room + len + 1;
        char *text = recent->len < MOST ? realloc(recent->text, room) : NULL;
        if (text == NULL) {
            return false;
        }
        recent->text = text;
        recent->room = room;
    }
    memmove(recent->text + len, recent->text, recent->len);
    while (got < len) {
        const ssize_t more = pread(recent->fd, recent->text + got, len - got,
                                   recent->start - (off_t)len + (off_t)got);
        if (more <= 0) {
            return false;
        }
        got += (size_t)more;
    }
    recent->start -= (off_t)len;
    recent->len += len;
    return true;
}

bool audit_recent_line(struct audit_recent *recent, struct audit_line *ret) {
    for (;;) {
        const char *before;
        size_t end;
        if (recent->fd < 0 && !open_next(recent)) {
            return false;
        }
        end = recent->len;
        end -= end > 0 && recent->text[end - 1] == '\n';
        before = end > 0 ? memrchr(recent->text, '\n', end) : NULL;
        if (before == NULL && recent->start > 0) {
            if (!read_back(recent)) {
                recent->has_failed = true; /* the rest of this file is left out */
                recent->start = 0;
                recent->len = 0;
            }
        } else if (recent->len == 0) {
            (void)close(recent->fd);
            recent->fd = -1;
        } else {
            const size_t at = before != NULL ? (size_t)(before - recent->text) + 1 : 0;
            recent->text[end] = '\0';
            *ret = (struct audit_line){
                .file = recent->name, .text = recent->text + at, .len = end - at};
            recent->len = at;
            return true;
        }
    }
}

bool audit_recent_has_failed(const struct audit_recent *recent) {
    return recent->has_failed;
}

struct audit_position audit_recent_position(const struct audit_recent *recent) {
    return (struct audit_position){recent->identity, (uint64_t)recent->start + recent->len};
}

bool audit_recent_seek(struct audit_recent *recent, struct audit_position position) {
    while (open_next(recent)) {
        if (recent->identity == position.file && position.offset <= (uint64_t)recent->start) {
            recent->start = (off_t)position.offset;
            recent->has_failed = false; /* errors in newer files do not affect this position */
            return true;
        }
        (void)close(recent->fd);
    }
    return false;
}
