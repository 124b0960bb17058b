/* Records as lines of a file. What a crash or a full disk has torn is mended before more is
 * written; a file that was moved away is made anew.
 *
 * Space for the next records is allocated beyond the end of the file. No other program can take
 * that space, so the trail goes on for a while when the disk is full. */
#include "audit/files.h"
#include "audit/sinks.h"
#include "base/disk_space.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    AHEAD_BYTES = 16 * 1024 * 1024, /* allocated beyond the end of the file */
    AHEAD_SHARE = 16,               /* at most this fraction of the free space */
    AHEAD_STEPS = 16,               /* it is refilled when this fraction of it is used */
    STAT_BLOCK = 512,               /* the unit of st_blocks */
};

struct file_sink {
    struct file_sink_options options;
    char path[AUDIT_PATH];
    int fd; /* -1: to be opened */
    struct stat identity;
    off_t size;        /* whole lines */
    bool is_torn;      /* there may be more than that in the file */
    off_t allocate_at; /* the size at which more space is allocated */
    off_t handed_on;   /* the space that the former file gave back for this one */
};

static enum errc fail(const struct file_sink *file, const char *what, struct err *err) {
    const int error = errno;
    char mount[PATH_MAX];

    if (disk_errno_is_full(error)) {
        return err_set(err, ERR_IO, "cannot %s %s: %s. Free space on the disk mounted at %s", what,
                       file->path, strerrordesc_np(error), disk_mount_point(file->path, mount));
    }
    return err_set(err, ERR_IO, "cannot %s %s: %s", what, file->path, strerrordesc_np(error));
}

/* ---- space in advance ---- */

/* The space that is allocated beyond the end of the file, and that end. */
static off_t space_ahead(const struct file_sink *file, off_t *ret_end) {
    struct stat st;

    *ret_end = file->size;
    if (fstat(file->fd, &st) != 0) {
        return 0;
    }
    *ret_end = st.st_size;
    return st.st_blocks * STAT_BLOCK > st.st_size ? st.st_blocks * STAT_BLOCK - st.st_size : 0;
}

/* The file takes only a small share of a nearly full disk, because the store needs the rest. The
 * next write then tries again. A failure only means that there is less space in advance. */
static void allocate_ahead(struct file_sink *file) {
    const off_t most = file->options.bytes < AHEAD_BYTES ? (off_t)file->options.bytes : AHEAD_BYTES;
    const uint64_t share = disk_free_bytes(file->path) / AHEAD_SHARE;
    const bool has_room = share >= (uint64_t)most;
    off_t wanted = has_room ? most : (off_t)share;
    off_t end;

    if (!has_room && file->handed_on > wanted) {
        wanted = file->handed_on;
    }
    if (space_ahead(file, &end) < wanted) {
        (void)fallocate(file->fd, FALLOC_FL_KEEP_SIZE, end, wanted);
    }
    file->handed_on = 0;
    file->allocate_at = file->size + (has_room ? most / AHEAD_STEPS : 0);
    metric_set(METRIC_AUDIT_RESERVED, space_ahead(file, &end));
}

/* Truncating a file to its own length frees the space beyond its last block. */
static void give_back(struct file_sink *file) {
    off_t end;
    const off_t ahead = space_ahead(file, &end);

    if (ftruncate(file->fd, end) == 0) {
        file->handed_on += ahead - space_ahead(file, &end);
    }
    file->allocate_at = 0;
    metric_set(METRIC_AUDIT_RESERVED, 0);
}

/* ---- the file ---- */

static void close_file(struct file_sink *file) {
    if (file->fd >= 0) {
        (void)close(file->fd);
    }
    file->fd = -1;
}

/* For a file that may get no more records. */
static void leave_file(struct file_sink *file) {
    if (file->fd >= 0) {
        give_back(file);
    }
    close_file(file);
}

/* A line that a crash has torn goes: its record was told to nobody. */
static enum errc open_file(struct file_sink *file, struct err *err) {
    struct chain chain;
    struct err why;

    /* Not blocking: a FIFO must not hold the trail up. */
    file->fd =
        open(file->path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
    if (file->fd < 0) {
        return fail(file, "open", err);
    }
    if (fstat(file->fd, &file->identity) != 0 || !S_ISREG(file->identity.st_mode)) {
        close_file(file);
        return err_set(err, ERR_IO, "%s is not a regular file", file->path);
    }
    if (audit_file_end(file->fd, &file->size, &chain, &why) != OK) {
        close_file(file);
        return err_set(err, ERR_IO, "%s: %s", file->path, why.message);
    }
    /* The file may be new, and others renamed: their names have to be on disk as its lines are. */
    if (file->options.sync && folder_sync_of(file->path, err) != OK) {
        close_file(file);
        return ERR_IO;
    }
    file->is_torn = file->size != file->identity.st_size;
    return OK;
}

/* The file at the name is the one that is open. */
static bool is_in_place(const struct file_sink *file) {
    struct stat st;

    return stat(file->path, &st) == 0 && st.st_ino == file->identity.st_ino &&
           st.st_dev == file->identity.st_dev;
}

static enum errc put_aside(struct file_sink *file, struct err *err) {
    char from[AUDIT_PATH], to[AUDIT_PATH];

    for (unsigned n = file->options.files - 1; n > 0; n--) {
        audit_file_name(file->path, n - 1, from);
        audit_file_name(file->path, n, to);
        if (rename(from, to) != 0 && errno != ENOENT) {
            return fail(file, "rotate", err);
        }
    }
    leave_file(file);
    return open_file(file, err);
}

static enum errc mend(struct file_sink *file, struct err *err) {
    if (file->is_torn) {
        give_back(file); /* shortening the file would free that space anyway */
    }
    if (file->is_torn && ftruncate(file->fd, file->size) != 0) {
        return fail(file, "shorten", err);
    }
    file->is_torn = false;
    return OK;
}

/* The file as it must be for `len` more bytes. */
static enum errc make_ready(struct file_sink *file, size_t len, struct err *err) {
    enum errc code = OK;

    if (file->fd >= 0 && !is_in_place(file)) {
        leave_file(file);
        file->options.lost_cb(file->options.arg);
    }
    if (file->fd < 0) {
        code = open_file(file, err);
    }
    if (code == OK) {
        code = mend(file, err);
    }
    if (code == OK && file->size > 0 && (uint64_t)file->size + len > file->options.bytes) {
        code = put_aside(file, err);
    }
    if (code == OK && file->size >= file->allocate_at) {
        allocate_ahead(file);
    }
    return code;
}

static enum errc file_take(void *self, const uint8_t *lines, size_t len,
                           const atomic_bool *is_cancelled, struct err *err) {
    struct file_sink *file = self;
    enum errc code = make_ready(file, len, err);

    if (code != OK) {
        return code;
    }
    if (!file_write_all(file->fd, lines, len) || (file->options.sync && fdatasync(file->fd) != 0)) {
        struct err ignored;
        code = fail(file, "write", err);
        file->is_torn = true;
        (void)!mend(file, &ignored); /* else before the next attempt */
        return code;
    }
    file->size += (off_t)len;
    return OK;
}

static void file_reopen(void *self) {
    leave_file(self);
}

/* The space in advance stays, for the next start. */
static void file_free(void *self) {
    close_file(self);
    free(self);
}

static const struct sink_kind file_kind = {.name = "file",
                                           .place = METRIC_SINK_FILE,
                                           .take = file_take,
                                           .reopen = file_reopen,
                                           .free = file_free};

struct sink *file_sink_new(const struct file_sink_options *options, const struct sink_owner *owner,
                           struct err *err) {
    struct file_sink *file = calloc(1, sizeof(*file));
    struct sink *sink;

    CHECK(options->files >= 2);
    if (file == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
        return NULL;
    }
    file->options = *options;
    file->fd = -1;
    (void)snprintf(file->path, sizeof(file->path), "%s", options->path);
    sink = sink_new(&file_kind, file, owner);
    if (sink == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
    }
    return sink;
}
