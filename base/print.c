#include "base/print.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { MOST = 8 * 1024 * 1024, FROM_ASCII = 0x80, PIECE = 64 * 1024 };

/* --- characters --- */

size_t print_decode(const uint8_t *text, size_t len, uint32_t *ret) {
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    const size_t n = text[0] < 0x80 ? 1 : text[0] < 0xe0 ? 2 : text[0] < 0xf0 ? 3 : 4;
    uint32_t c = n == 1 ? text[0] : text[0] & (0x7fU >> n);

    if (n > len || (text[0] >= 0x80 && text[0] < 0xc2) || text[0] > 0xf4) {
        return 0;
    }
    for (size_t i = 1; i < n; i++) {
        if ((text[i] & 0xc0) != 0x80) {
            return 0;
        }
        c = c << 6 | (text[i] & 0x3f);
    }
    *ret = c;
    return c < least[n] || (c >= 0xd800 && c < 0xe000) || c > 0x10ffff ? 0 : n;
}

bool print_is_hidden(uint32_t c) {
    static const struct {
        uint32_t first, last;
    } ranges[] = {{0, 0x1f},        {0x7f, 0x9f},     {0xad, 0xad},     {0x61c, 0x61c},
                  {0x200b, 0x200b}, {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f},
                  {0xfeff, 0xfeff}, {0xfff9, 0xfffb}};

    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        if (c >= ranges[i].first && c <= ranges[i].last) {
            return true;
        }
    }
    return false;
}

/* Escapes the characters that print_is_hidden matches. ASCII characters that occur in the string
 * `lines` are copied unchanged. */
static void escape(struct buf *out, const char *text, size_t len, const char *lines) {
    const uint8_t *bytes = (const uint8_t *)text;

    for (size_t at = 0, n; at < len; at += n) {
        uint32_t c = 0;
        n = print_decode(bytes + at, len - at, &c);
        if (n == 0) {
            buf_append_str(out, "\\ufffd");
            n = 1;
        } else if (!print_is_hidden(c) ||
                   (c != 0 && c < FROM_ASCII && strchr(lines, (int)c) != NULL)) {
            buf_append(out, bytes + at, n);
        } else {
            buf_printf(out, "\\u%04x", (unsigned)c);
        }
    }
}

void print_append(struct buf *out, const char *text, size_t len) {
    escape(out, text, len, "");
}

size_t print_width(const char *text) {
    size_t n = 0;

    for (; *text != '\0'; text++) {
        n += ((uint8_t)*text & 0xc0) != 0x80 ? 1 : 0;
    }
    return n;
}

/* Returns the length of the next piece: at most PIECE bytes, ending at a character boundary. */
static size_t piece_of(const char *text, size_t len) {
    size_t n = len < PIECE ? len : PIECE;

    while (n < len && n > PIECE - 4 && ((uint8_t)text[n] & 0xc0) == 0x80) {
        n--;
    }
    return n;
}

void print_json(FILE *out, const void *json, size_t len) {
    const char *at = json;
    struct buf text;

    buf_init(&text, 6 * PIECE);
    for (size_t n; len > 0; at += n, len -= n) {
        n = piece_of(at, len);
        text.len = 0;
        escape(&text, at, n, "\n\r\t");
        CHECK(!text.failed);
        (void)fwrite(text.data, 1, text.len, out);
    }
    buf_fini(&text);
    (void)fputc('\n', out);
}

bool print_bytes(FILE *out, const void *data, size_t len) {
    return fwrite(data, 1, len, out) == len;
}

/* --- formats --- */

struct spec {
    bool is_left, has_zeros, is_long;
    int width;
    int precision; /* -1 if the conversion has no precision */
    char conversion;
};

static int read_int(const char **fmt, va_list *args) {
    int value = 0;

    if (**fmt == '*') {
        ++*fmt;
        return va_arg(*args, int);
    }
    for (; **fmt >= '0' && **fmt <= '9'; ++*fmt) {
        value = 10 * value + (**fmt - '0');
    }
    return value;
}

/* Parses one printf conversion. On entry, *fmt points just after the "%". */
static struct spec read_spec(const char **fmt, va_list *args) {
    struct spec spec = {.precision = -1};

    for (; **fmt == '-' || **fmt == '0'; ++*fmt) {
        spec.is_left = spec.is_left || **fmt == '-';
        spec.has_zeros = spec.has_zeros || **fmt == '0';
    }
    spec.width = read_int(fmt, args);
    if (**fmt == '.') {
        ++*fmt;
        spec.precision = read_int(fmt, args);
    }
    for (; **fmt == 'l' || **fmt == 'z' || **fmt == 'j'; ++*fmt) {
        spec.is_long = true;
    }
    spec.conversion = *(*fmt)++;
    return spec;
}

static void pad(FILE *out, char c, int width, size_t len) {
    for (size_t i = len; width > 0 && i < (size_t)width; i++) {
        (void)fputc(c, out);
    }
}

static void put(FILE *out, const struct spec *spec, const char *text) {
    const size_t len = print_width(text);

    if (!spec->is_left) {
        pad(out, spec->has_zeros ? '0' : ' ', spec->width, len);
    }
    (void)fputs(text, out);
    if (spec->is_left) {
        pad(out, ' ', spec->width, len);
    }
}

static void put_text(FILE *out, const struct spec *spec, const char *text) {
    struct buf shown;

    text = text != NULL ? text : "";
    buf_init(&shown, MOST);
    print_append(&shown, text,
                 spec->precision >= 0 ? strnlen(text, (size_t)spec->precision) : strlen(text));
    buf_append_u8(&shown, '\0');
    put(out, spec, shown.failed ? "?" : (const char *)shown.data);
    buf_fini(&shown);
}

_Static_assert(sizeof(long) == sizeof(long long) && sizeof(long) == sizeof(size_t),
               "long, long long and size_t must have the same size");

static void put_number(FILE *out, const struct spec *spec, va_list *args) {
    char text[64];

    CHECK(spec->precision < 0);
    if (spec->conversion == 'd' || spec->conversion == 'i') {
        long value = spec->is_long ? va_arg(*args, long) : va_arg(*args, int);
        (void)snprintf(text, sizeof(text), "%ld", value);
    } else {
        unsigned long value =
            spec->is_long ? va_arg(*args, unsigned long) : va_arg(*args, unsigned);
        (void)snprintf(text, sizeof(text),
                       spec->conversion == 'u'   ? "%lu"
                       : spec->conversion == 'x' ? "%lx"
                                                 : "%lX",
                       value);
    }
    put(out, spec, text);
}

static void put_fraction(FILE *out, const struct spec *spec, double value) {
    char text[400];

    (void)snprintf(text, sizeof(text), "%.*f", spec->precision < 0 ? 6 : spec->precision, value);
    put(out, spec, text);
}

static void put_one(FILE *out, const struct spec *spec, va_list *args) {
    switch (spec->conversion) {
    case '%':
        (void)fputc('%', out);
        return;
    case 's':
        put_text(out, spec, va_arg(*args, const char *));
        return;
    case 'c':
        put_text(out, spec, (const char[]){(char)va_arg(*args, int), '\0'});
        return;
    case 'f':
        put_fraction(out, spec, va_arg(*args, double));
        return;
    default:
        CHECK(strchr("diuxX", spec->conversion) != NULL);
        put_number(out, spec, args);
    }
}

static void put_all(FILE *out, const char *fmt, va_list *args) {
    while (*fmt != '\0') {
        const size_t plain = strcspn(fmt, "%");
        (void)fwrite(fmt, 1, plain, out);
        fmt += plain;
        if (*fmt == '%') {
            struct spec spec;
            fmt++;
            spec = read_spec(&fmt, args);
            put_one(out, &spec, args);
        }
    }
}

/* The text is written in one call, so that the output of several processes does not interleave. */
void print(FILE *out, const char *fmt, ...) {
    char *text = NULL;
    size_t len = 0;
    FILE *whole = open_memstream(&text, &len);
    va_list args;

    va_start(args, fmt);
    put_all(whole != NULL ? whole : out, fmt, &args);
    va_end(args);
    if (whole != NULL && fclose(whole) == 0) {
        (void)fwrite(text, 1, len, out);
    }
    free(text);
}

const char *count_text(char out[COUNT_TEXT], uint64_t n, const char *one, const char *many) {
    (void)snprintf(out, COUNT_TEXT, "%" PRIu64 " %s", n, n == 1 ? one : many);
    return out;
}
