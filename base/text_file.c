#include "base/text_file.h"

#include "base/buf.h"
#include "base/bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

enum { PIECE = 16 * 1024, CTRL_Z = 0x1a };

/* --- encodings --- */

static uint32_t unit_at(const struct secret *text, size_t at, bool is_big) {
    const uint16_t unit = get_le16(text->data + at);

    return is_big ? __builtin_bswap16(unit) : unit;
}

/* Converts UTF-16 with a byte order mark to UTF-8. Fails on invalid input or if out of memory. */
static bool from_utf16(struct secret *text, bool is_big) {
    struct buf out;
    uint8_t *data;
    size_t len;
    bool is_good = text->len % 2 == 0;

    buf_init(&out, 2 * text->len + 1); /* a UTF-16 code unit takes at most 3 bytes in UTF-8 */
    for (size_t at = 2; is_good && at < text->len; at += 2) {
        uint32_t c = unit_at(text, at, is_big);
        if (c >= 0xd800 && c < 0xe000) {
            const uint32_t low = at + 4 <= text->len ? unit_at(text, at + 2, is_big) : 0;
            is_good = c < 0xdc00 && low >= 0xdc00 && low < 0xe000;
            c = 0x10000 + ((c & 0x3ff) << 10) + (low & 0x3ff);
            at += 2;
        }
        buf_append_utf8(&out, c);
    }
    buf_append_u8(&out, '\0');
    if (!is_good || out.failed) {
        buf_fini(&out);
        return false;
    }
    buf_take(&out, &data, &len);
    secret_fini(text);
    *text = (struct secret){.data = data, .len = len - 1};
    return true;
}

void text_unify_lines(struct secret *text) {
    size_t to = 0;

    for (size_t from = 0; from < text->len; from++) {
        if (text->data[from] != '\r') {
            text->data[to++] = text->data[from];
        } else if (from + 1 == text->len || text->data[from + 1] != '\n') {
            text->data[to++] = '\n';
        }
    }
    wipe(text->data + to, text->len - to);
    text->len = to;
}

enum errc text_decode_characters(struct secret *text, struct err *err) {
    static const uint8_t mark[] = {0xef, 0xbb, 0xbf};
    const bool is_little = text->len >= 2 && memcmp(text->data, "\xff\xfe", 2) == 0;
    const bool is_big = text->len >= 2 && memcmp(text->data, "\xfe\xff", 2) == 0;
    uint8_t *data;

    if (text->len == 0) {
        secret_fini(text);
        if (!secret_init_copy(text, "", 1)) {
            return err_default(err, ERR_NO_MEMORY);
        }
        text->len = 0;
        return OK;
    }
    if ((is_little || is_big) && !from_utf16(text, is_big)) {
        return err_set(err, ERR_MALFORMED, "the text is invalid UTF-16. Save it as UTF-8");
    }
    if (memchr(text->data, '\0', text->len) != NULL) {
        return err_set(err, ERR_MALFORMED, "the content is not UTF-8 text");
    }
    if (text->len >= sizeof(mark) && memcmp(text->data, mark, sizeof(mark)) == 0) {
        text->len -= sizeof(mark);
        memmove(text->data, text->data + sizeof(mark), text->len);
    }
    if (text->len > 0 && text->data[text->len - 1] == CTRL_Z) {
        text->len--;
    }
    data = wipe_realloc(text->data, text->len + 1);
    if (data == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    data[text->len] = '\0';
    text->data = data;
    return OK;
}

enum errc text_decode(struct secret *text, struct err *err) {
    const enum errc code = text_decode_characters(text, err);

    if (code == OK) {
        text_unify_lines(text);
    }
    return code;
}

void text_plain(struct secret *text) {
    static const struct {
        const char *bytes;
        size_t len;
        bool is_blank; /* false: a zero-width character, which is dropped */
    } odd[] = {{"\xc2\xa0", 2, true},
               {"\xe2\x80\xaf", 3, true},
               {"\xe3\x80\x80", 3, true},
               {"\xe2\x80\x8b", 3, false},
               {"\xef\xbb\xbf", 3, false}};
    size_t to = 0;

    for (size_t from = 0, len; from < text->len; from += len) {
        const uint8_t *at = text->data + from;
        uint8_t c = *at;
        len = 1;
        for (size_t i = 0; i < ARRAY_LEN(odd) && *at >= 0x80; i++) {
            if (text->len - from >= odd[i].len && memcmp(at, odd[i].bytes, odd[i].len) == 0) {
                len = odd[i].len;
                c = odd[i].is_blank ? ' ' : '\0';
            }
        }
        if (c != '\0') {
            text->data[to++] = c;
        }
    }
    if (to < text->len) {
        wipe(text->data + to, text->len - to);
        text->len = to;
    }
}

/* --- files --- */

/* Returns true once a non-blank line is complete. UTF-16 input is always read to its end. */
static bool has_line(const struct buf *text) {
    size_t at = 0;

    if (text->len == 0 || text->data[0] >= 0xfe) {
        return false;
    }
    while (at < text->len && text->data[at] <= ' ') {
        at++;
    }
    return memchr(text->data + at, '\n', text->len - at) != NULL;
}

static enum errc read_all(int fd, const char *name, size_t max, bool is_line, struct buf *out,
                          struct err *err) {
    ssize_t got = 1;

    buf_init(out, max + PIECE);
    while (got != 0 && out->len <= max && !(is_line && has_line(out)) &&
           buf_reserve(out, PIECE) != NULL) {
        got = read(fd, out->data + out->len, PIECE);
        if (got < 0 && errno != EINTR) {
            return err_set(err, ERR_IO, "cannot read %s: %s", name, strerrordesc_np(errno));
        }
        out->len += got > 0 ? (size_t)got : 0;
    }
    if (out->len > max) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s is longer than %zu bytes", name, max);
    }
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

static const char *name_of(const char *path) {
    return strcmp(path, "-") == 0 ? "standard input" : path;
}

static enum errc read_bytes(const char *path, size_t max, bool is_line, struct secret *ret,
                            struct err *err) {
    const bool is_input = strcmp(path, "-") == 0;
    const int fd = is_input ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    struct buf bytes;
    enum errc code;

    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot read %s: %s", name_of(path), strerrordesc_np(errno));
    }
    code = read_all(fd, name_of(path), max, is_line, &bytes, err);
    if (!is_input) {
        (void)close(fd);
    }
    if (code != OK) {
        buf_fini(&bytes);
        return code;
    }
    buf_take(&bytes, &ret->data, &ret->len);
    return OK;
}

static enum errc read_text(const char *path, size_t max, bool is_line, struct secret *ret,
                           struct err *err) {
    struct secret text = {NULL, 0};
    struct err why;
    const enum errc code = read_bytes(path, max, is_line, &text, err);

    if (code != OK) {
        return code;
    }
    if (text_decode(&text, &why) != OK) {
        secret_fini(&text);
        return err_set(err, ERR_INVALID_PARAMETER, "%s: %s", name_of(path), why.message);
    }
    *ret = text;
    return OK;
}

enum errc text_file_read_bytes(const char *path, size_t max, struct secret *ret, struct err *err) {
    return read_bytes(path, max, false, ret, err);
}

enum errc text_file_read(const char *path, size_t max, struct secret *ret, struct err *err) {
    return read_text(path, max, false, ret, err);
}

enum errc text_line_read(const char *path, size_t max, struct secret *ret, struct err *err) {
    const enum errc code = read_text(path, max, true, ret, err);
    size_t begin = 0, len = 0;

    if (code != OK) {
        return code;
    }
    text_plain(ret);
    while (begin < ret->len && ret->data[begin] <= ' ') {
        begin++;
    }
    while (begin + len < ret->len && ret->data[begin + len] != '\n') {
        len++;
    }
    while (len > 0 && ret->data[begin + len - 1] <= ' ') {
        len--;
    }
    memmove(ret->data, ret->data + begin, len);
    wipe(ret->data + len, ret->len - len);
    ret->data[len] = '\0';
    ret->len = len;
    return OK;
}
