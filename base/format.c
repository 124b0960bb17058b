#include "base/format.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

enum { DIGITS_MAX = 20, DECIMAL = 10, HEXADECIMAL = 16 };

_Static_assert(sizeof(long) == sizeof(long long) && sizeof(long) == sizeof(size_t),
               "long, long long and size_t must have the same size");

struct output {
    char *text;
    size_t room; /* capacity of `text` without the NUL */
    size_t len;  /* length of the untruncated text */
};

static void put(struct output *out, const char *text, size_t len) {
    if (out->len < out->room) {
        const size_t left = out->room - out->len;
        memcpy(out->text + out->len, text, len < left ? len : left);
    }
    out->len += len;
}

static inline void put_number(struct output *out, uint64_t value, unsigned base, size_t width) {
    char digits[DIGITS_MAX];
    size_t at = sizeof(digits);

    do {
        digits[--at] = "0123456789abcdef"[value % base];
        value /= base;
    } while (value > 0 || sizeof(digits) - at < width);
    put(out, digits + at, sizeof(digits) - at);
}

static bool put_string(struct output *out, const char *text, int most) {
    if (text != NULL) {
        put(out, text, most < 0 ? strlen(text) : strnlen(text, (size_t)most));
    }
    return text != NULL;
}

/* Handles %d, %u and %x of any size. %u and %x may be padded with zeros. */
static bool put_integer(struct output *out, const char **fmt, va_list *args) {
    const bool has_zeros = **fmt == '0';
    bool is_long = false;
    size_t width = 0;
    uint64_t value;

    for (; has_zeros && **fmt >= '0' && **fmt <= '9' && width <= DIGITS_MAX; ++*fmt) {
        width = width * DECIMAL + (size_t)(**fmt - '0');
    }
    for (; **fmt == 'l' || **fmt == 'z'; ++*fmt) {
        is_long = true;
    }
    if (**fmt == 'd' && !has_zeros) {
        const long number = is_long ? va_arg(*args, long) : va_arg(*args, int);
        put(out, "-", number < 0 ? 1 : 0);
        value = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    } else if ((**fmt == 'u' || **fmt == 'x') && width <= DIGITS_MAX) {
        value = is_long ? va_arg(*args, unsigned long) : va_arg(*args, unsigned);
    } else {
        return false;
    }
    if (*(*fmt)++ == 'x') {
        put_number(out, value, HEXADECIMAL, width);
    } else {
        put_number(out, value, DECIMAL, width);
    }
    return true;
}

/* Formats one conversion; *fmt points after its "%". Returns false if it needs vsnprintf. */
static bool put_conversion(struct output *out, const char **fmt, va_list *args) {
    if (**fmt == 's') {
        ++*fmt;
        return put_string(out, va_arg(*args, const char *), -1);
    }
    if (**fmt == 'c') {
        ++*fmt;
        put(out, (const char[]){(char)va_arg(*args, int)}, 1);
        return true;
    }
    if (strncmp(*fmt, ".*s", 3) == 0) {
        const int most = va_arg(*args, int);
        *fmt += 3;
        return put_string(out, va_arg(*args, const char *), most);
    }
    return put_integer(out, fmt, args);
}

static bool put_all(struct output *out, const char *fmt, va_list *args) {
    for (;;) {
        const char *end = strchrnul(fmt, '%');
        put(out, fmt, (size_t)(end - fmt));
        if (*end == '\0') {
            return true;
        }
        fmt = end + 1;
        if (!put_conversion(out, &fmt, args)) {
            return false;
        }
    }
}

size_t format_args(char *out, size_t size, const char *fmt, va_list args) {
    struct output output = {.text = out, .room = size > 0 ? size - 1 : 0};
    va_list own;
    bool is_done;
    int len;

    va_copy(own, args);
    is_done = put_all(&output, fmt, &own);
    va_end(own);
    if (!is_done) {
        len = vsnprintf(out, size, fmt, args);
        CHECK(len >= 0);
        return (size_t)len;
    }
    if (size > 0) {
        out[output.len < output.room ? output.len : output.room] = '\0';
    }
    return output.len;
}

size_t format_text(char *out, size_t size, const char *fmt, ...) {
    va_list args;
    size_t len;

    va_start(args, fmt);
    len = format_args(out, size, fmt, args);
    va_end(args);
    return len;
}
