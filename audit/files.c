#include "audit/files.h"

#include "base/bytes.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/wipe.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* Of a file, doubled up to the second: a torn line and the whole one before it. */
    TAIL_FIRST = 64 * 1024,
    TAIL_MAX = 256 * TAIL_FIRST,
    HEAD_TEXT = 16 + 1 + 20 + 1 + 2 * DIGEST_SIZE + 1,
};

void audit_file_name(const char *path, unsigned n, char out[AUDIT_PATH]) {
    if (n == 0) {
        (void)snprintf(out, AUDIT_PATH, "%s", path);
    } else {
        (void)snprintf(out, AUDIT_PATH, "%s.%u", path, n);
    }
}

static bool read_at(int fd, uint8_t *out, size_t len, off_t at) {
    while (len > 0) {
        ssize_t got = pread(fd, out, len, at);
        if (got <= 0) {
            if (got < 0 && errno == EINTR) {
                continue;
            }
            return false;
        }
        out += got;
        len -= (size_t)got;
        at += got;
    }
    return true;
}

/* Behind the last newline of `text`; 0: there is none. */
static size_t last_line_end(const uint8_t *text, size_t len) {
    const uint8_t *end = len > 0 ? memrchr(text, '\n', len) : NULL;

    return end == NULL ? 0 : (size_t)(end - text) + 1;
}

static void chain_of_line(const uint8_t *line, size_t len, struct chain *ret) {
    struct chain_place place;

    if (chain_read((const char *)line, len, &place)) {
        ret->node = place.node;
        ret->sequence = place.sequence;
        digest_sha256(line, len, ret->last);
    }
}

/* The last `len` bytes hold a whole line, and what stands before it, or are the whole file. */
static bool is_enough(const uint8_t *tail, size_t len, off_t size) {
    size_t whole = last_line_end(tail, len);

    return len == (size_t)size || len == TAIL_MAX ||
           (whole > 0 && last_line_end(tail, whole - 1) > 0);
}

/* The end of the file. *ret is owned by the caller. */
static enum errc read_tail(int fd, off_t size, uint8_t **ret, size_t *ret_len, struct err *err) {
    for (size_t len = TAIL_FIRST;; len *= 2) {
        uint8_t *tail;
        len = (off_t)len > size ? (size_t)size : len;
        tail = wipe_malloc(len + 1);
        if (tail == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        if (!read_at(fd, tail, len, size - (off_t)len)) {
            wipe_free(tail);
            return err_set(err, ERR_IO, "cannot read the audit file");
        }
        if (is_enough(tail, len, size)) {
            *ret = tail;
            *ret_len = len;
            return OK;
        }
        wipe_free(tail);
    }
}

enum errc audit_file_end(int fd, off_t *ret_whole, struct chain *ret, struct err *err) {
    struct stat st;
    uint8_t *tail = NULL;
    size_t len = 0, whole, begin;
    bool is_ours;
    enum errc code;

    *ret = (struct chain){.sequence = 0};
    if (fstat(fd, &st) != 0) {
        return err_set(err, ERR_IO, "cannot stat the audit file: %s", strerrordesc_np(errno));
    }
    code = read_tail(fd, st.st_size, &tail, &len, err);
    if (code != OK) {
        return code;
    }
    whole = last_line_end(tail, len);
    if (whole > 0) {
        begin = last_line_end(tail, whole - 1);
        chain_of_line(tail + begin, whole - 1 - begin, ret);
    }
    is_ours = len == 0 || whole > 0 || tail[0] == '{'; /* or the first line was torn */
    wipe_free(tail);
    if (!is_ours) {
        return err_set(err, ERR_CORRUPT, "the file exists and is not an audit trail");
    }
    *ret_whole = st.st_size - (off_t)(len - whole);
    return OK;
}

void audit_files_end(const char *path, struct chain *ret) {
    *ret = (struct chain){.sequence = 0};
    for (unsigned n = 0; n < 2 && ret->sequence == 0; n++) {
        char name[AUDIT_PATH];
        struct err err;
        off_t whole;
        int fd;
        audit_file_name(path, n, name);
        fd = open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd >= 0) {
            if (audit_file_end(fd, &whole, ret, &err) != OK) {
                ret->sequence = 0;
            }
            (void)close(fd);
        }
    }
}

/* ---- The head ---- */

bool audit_head_read(const char *path, struct chain *ret) {
    uint8_t text[HEAD_TEXT + 1] = {0};
    uint8_t node[8];
    struct chain chain = {.sequence = 0};
    char *end;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_read = fd >= 0 && read_at(fd, text, HEAD_TEXT, 0);

    if (fd >= 0) {
        (void)close(fd);
    }
    if (!is_read || !hex_decode((const char *)text, 16, node, sizeof(node)) ||
        !hex_decode((const char *)text + 38, 2 * DIGEST_SIZE, chain.last, DIGEST_SIZE)) {
        return false;
    }
    chain.node = get_be64(node);
    chain.sequence = strtoull((const char *)text + 17, &end, 10);
    if (end != (const char *)text + 37) {
        return false;
    }
    *ret = chain;
    return true;
}

bool audit_head_write(int fd, const struct chain *chain) {
    char digest[2 * DIGEST_SIZE + 1];
    char text[HEAD_TEXT + 1];

    hex_encode(chain->last, sizeof(chain->last), digest);
    (void)format_text(text, sizeof(text), "%016" PRIx64 " %020" PRIu64 " %s\n", chain->node,
                      chain->sequence, digest);
    return pwrite(fd, text, HEAD_TEXT, 0) == HEAD_TEXT;
}
