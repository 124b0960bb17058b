#include "base/buf.h"

#include "base/bytes.h"
#include "base/format.h"
#include "base/wipe.h"

#include <stdarg.h>

void buf_init(struct buf *buf, size_t cap) {
    *buf = (struct buf){.cap = cap};
}

void buf_fini(struct buf *buf) {
    wipe_free(buf->data);
    buf_init(buf, buf->cap);
}

void buf_reset(struct buf *buf) {
    wipe(buf->data, buf->len);
    buf->len = 0;
    buf->failed = false;
}

uint8_t *buf_reserve(struct buf *buf, size_t len) {
    size_t room;
    uint8_t *data;

    if (buf->failed || len > buf->cap - buf->len) {
        buf->failed = true;
        return NULL;
    }
    if (buf->len + len > buf->room) {
        room = buf->room < 64 ? 128 : buf->room * 2;
        if (room < buf->len + len) {
            room = buf->len + len;
        }
        if (room > buf->cap) {
            room = buf->cap;
        }
        data = wipe_realloc(buf->data, room);
        if (data == NULL) {
            buf->failed = true;
            return NULL;
        }
        buf->data = data;
        buf->room = room;
    }
    return buf->data != NULL ? buf->data + buf->len : NULL; /* NULL + 0 is undefined */
}

void buf_expect(struct buf *buf, size_t len) {
    if (len <= buf->cap - buf->len) {
        (void)!buf_reserve(buf, len);
    }
}

void buf_append_le16(struct buf *buf, uint16_t value) {
    uint8_t bytes[2];
    put_le16(bytes, value);
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_append_le32(struct buf *buf, uint32_t value) {
    uint8_t bytes[4];
    put_le32(bytes, value);
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_append_le64(struct buf *buf, uint64_t value) {
    uint8_t bytes[8];
    put_le64(bytes, value);
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_append_be64(struct buf *buf, uint64_t value) {
    uint8_t bytes[8];
    put_be64(bytes, value);
    buf_append(buf, bytes, sizeof(bytes));
}

void buf_append_utf8(struct buf *buf, uint32_t c) {
    if (c < 0x80) {
        buf_append_u8(buf, (uint8_t)c);
        return;
    }
    if (c < 0x800) {
        buf_append_u8(buf, (uint8_t)(0xc0 | c >> 6));
    } else {
        if (c < 0x10000) {
            buf_append_u8(buf, (uint8_t)(0xe0 | c >> 12));
        } else {
            buf_append_u8(buf, (uint8_t)(0xf0 | c >> 18));
            buf_append_u8(buf, (uint8_t)(0x80 | (c >> 12 & 0x3f)));
        }
        buf_append_u8(buf, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
    }
    buf_append_u8(buf, (uint8_t)(0x80 | (c & 0x3f)));
}

void buf_printf(struct buf *buf, const char *fmt, ...) {
    const size_t left = !buf->failed && buf->len < buf->room ? buf->room - buf->len : 0;
    va_list args;
    size_t len;

    va_start(args, fmt);
    len = format_args(left > 0 ? (char *)buf->data + buf->len : NULL, left, fmt, args);
    va_end(args);
    if (len >= left) {
        if (left > 0) {
            wipe(buf->data + buf->len, left); /* buf_reset would not, if there is no more room */
        }
        if (buf_reserve(buf, len + 1) == NULL) {
            return;
        }
        va_start(args, fmt);
        (void)format_args((char *)buf->data + buf->len, len + 1, fmt, args);
        va_end(args);
    }
    buf->len += len;
}

void buf_take(struct buf *buf, uint8_t **ret_data, size_t *ret_len) {
    *ret_data = buf->data;
    *ret_len = buf->len;
    buf_init(buf, buf->cap);
}
