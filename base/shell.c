#include "base/shell.h"

#include "base/print.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* zsh expands a word that begins with "=". */
static bool is_plain(const char *text, size_t len) {
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)text[i]) &&
            (text[i] == '\0' || strchr("-_./:@+=,", text[i]) == NULL)) {
            return false;
        }
    }
    return len > 0 && text[0] != '=';
}

static void write_hidden(struct buf *out, const uint8_t *bytes, size_t len) {
    buf_append_str(out, "'$'");
    for (size_t i = 0; i < len; i++) {
        buf_printf(out, "\\x%02x", (unsigned)bytes[i]);
    }
    buf_append_str(out, "''");
}

void shell_word_write(struct buf *out, const char *text, size_t len) {
    const uint8_t *bytes = (const uint8_t *)text;

    if (is_plain(text, len)) {
        buf_append(out, text, len);
        return;
    }
    buf_append_u8(out, '\'');
    for (size_t at = 0; at < len;) {
        uint32_t c = 0;
        const size_t decoded = print_decode(bytes + at, len - at, &c);
        const size_t n = decoded > 0 ? decoded : 1;

        if (decoded > 0 && print_is_hidden(c)) {
            write_hidden(out, bytes + at, n);
        } else if (text[at] == '\'' || text[at] == '\\') {
            /* In fish, a backslash between single quotes would escape the closing quote. */
            buf_printf(out, "'\\%c'", text[at]);
        } else {
            buf_append(out, bytes + at, n);
        }
        at += n;
    }
    buf_append_u8(out, '\'');
}

/* Copies the text with a NUL. Returns false if it is incomplete, or does not fit. */
static bool copy_whole(char *out, size_t size, const struct buf *text) {
    const bool fits = !text->failed && text->len < size;

    (void)snprintf(out, size, "%.*s", (int)text->len, fits ? (const char *)text->data : "");
    return fits;
}

const char *shell_word(char out[SHELL_WORD_MAX], const char *text, bool is_operand) {
    AUTO(buf_fini) struct buf word;

    buf_init(&word, SHELL_WORD_MAX);
    buf_append_str(&word, is_operand && text[0] == '-' ? "-- " : "");
    shell_word_write(&word, text, strlen(text));
    return copy_whole(out, SHELL_WORD_MAX, &word) ? out : "TOO_LONG";
}

bool shell_format(char *out, size_t size, const char *fmt, va_list args) {
    AUTO(buf_fini) struct buf line;

    buf_init(&line, size);
    buf_append_str(&line, "redoubt");
    if ((size_t)vsnprintf(out, size, fmt, args) >= size) {
        line.failed = true;
    }
    for (const char *at = out + strspn(out, " "); *at != '\0'; at += strspn(at, " ")) {
        const size_t len = strcspn(at, " ");

        buf_append_u8(&line, ' ');
        shell_word_write(&line, at, len);
        at += len;
    }
    return copy_whole(out, size, &line);
}
