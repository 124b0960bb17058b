#include "transfer/files/csv_rows.h"

#include <stdint.h>
#include <string.h>

/* Caps the bytes that csv_rows_recover rescans. Without the cap, a file with many unclosed quotes
 * would take quadratic time. */
enum { REREAD_MAX = 256 * 1024 * 1024 };

void csv_rows_init(struct csv_rows *rows, const char *text, size_t line, char delimiter) {
    *rows = (struct csv_rows){
        .at = text, .line = line, .delimiter = delimiter, .comments_column = CSV_NO_COLUMN};
    buf_init(&rows->text, SIZE_MAX);
}

void csv_rows_init_copy(struct csv_rows *rows, const struct csv_rows *from) {
    *rows = *from;
    rows->n_fields = 0;
    buf_init(&rows->text, SIZE_MAX);
}

void csv_rows_fini(struct csv_rows *rows) {
    buf_fini(&rows->text);
}

static bool is_blank(const struct csv_rows *rows, char c) {
    return (c == ' ' || c == '\t') && c != rows->delimiter;
}

static const char *behind_blanks(const struct csv_rows *rows, const char *at) {
    while (is_blank(rows, *at)) {
        at++;
    }
    return at;
}

static bool ends_field(const struct csv_rows *rows, char c) {
    return c == rows->delimiter || c == '\n' || c == '\r' || c == '\0';
}

static const char *after_line(const char *at) {
    at += strcspn(at, "\r\n");
    return at + (*at == '\0' ? 0 : at[0] == '\r' && at[1] == '\n' ? 2 : 1);
}

/* Decodes the backslash escape at `at`, and returns the position after it. */
static const char *read_escape(struct csv_rows *rows, const char *at) {
    const bool is_comment = rows->n_fields - 1 == rows->comments_column;
    char meaning = at[1];

    if (is_comment && (meaning == 'n' || meaning == 'r')) {
        meaning = meaning == 'n' ? '\n' : '\r';
    } else if (meaning != '\\' && meaning != '"') {
        rows->has_stray_backslash = true;
        buf_append_u8(&rows->text, '\\');
        return at + 1;
    }
    rows->n_escapes++;
    buf_append_u8(&rows->text, (uint8_t)meaning);
    return at + 2;
}

/* `at` is just after the opening quote. Returns a pointer to the closing quote or the final NUL. */
static const char *read_to_quote(struct csv_rows *rows, const char *at) {
    for (;;) {
        const size_t n = strcspn(at, rows->has_escapes ? "\"\r\n\\" : "\"\r\n");
        buf_append(&rows->text, at, n);
        at += n;
        if (*at == '\\') {
            at = read_escape(rows, at);
        } else if (*at == '\r' || *at == '\n') {
            const bool is_break = *at == '\n' || at[1] != '\n';
            rows->line += is_break ? 1 : 0;
            buf_append_u8(&rows->text, is_break && rows->cr_is_line_feed ? '\n' : (uint8_t)*at);
            at++;
        } else if (*at == '"' && at[1] == '"' && !rows->has_escapes) {
            buf_append_u8(&rows->text, '"');
            at += 2;
        } else {
            return at;
        }
    }
}

/* `at` is after the opening quote. Returns where the field ends. */
static const char *read_quoted(struct csv_rows *rows, const char *at) {
    const size_t first_line = rows->line;
    const char *quote = read_to_quote(rows, at);
    const char *end = *quote != '\0' ? behind_blanks(rows, quote + 1) : quote;
    const char *run = quote;

    if (*quote != '\0' && ends_field(rows, *end)) {
        return end;
    }
    /* If the quote that we found starts a field on a later line, it is that field's opening quote,
     * and the current field was never closed. */
    while (run > at && run[-1] == '"') {
        run--;
    }
    rows->lacks_closing_quote =
        *quote == '\0' || (rows->line > first_line && ends_field(rows, run[-1]));
    rows->fault = rows->lacks_closing_quote
                      ? "A quoted field has no closing quote."
                      : "Text follows the quote that ends a field. Write \"\" for a quote inside "
                        "a field.";
    return end + strcspn(end, "\r\n");
}

static const char *read_plain(struct csv_rows *rows, const char *at) {
    const char ends[] = {rows->delimiter, '\n', '\r', '\0'};
    size_t n = strcspn(at, ends);
    const char *end = at + n;

    if (rows->is_padded) {
        const char *begin = behind_blanks(rows, at);
        n = begin < end ? (size_t)(end - begin) : 0;
        at = begin;
        while (n > 0 && is_blank(rows, at[n - 1])) {
            n--;
        }
    }
    rows->has_stray_quote = rows->has_stray_quote || memchr(at, '"', n) != NULL;
    buf_append(&rows->text, at, n);
    return end;
}

static bool is_filled(const struct csv_rows *rows, size_t from) {
    for (size_t i = from; i < rows->text.len; i++) {
        if (rows->text.data[i] > ' ') {
            return true;
        }
    }
    return false;
}

bool csv_rows_next(struct csv_rows *rows) {
    const char *at = rows->at;
    bool is_last = *at == '\0';

    if (is_last) {
        return false;
    }
    buf_reset(&rows->text);
    rows->fault = NULL;
    rows->row_line = rows->line;
    rows->row_at = at;
    rows->n_fields = rows->n_filled = rows->n_escapes = 0;
    rows->has_stray_backslash = rows->has_stray_quote = rows->lacks_closing_quote = false;
    while (!is_last) {
        const char *begin = behind_blanks(rows, at);
        const size_t from = rows->text.len;
        if (rows->n_fields == CSV_COLUMNS_MAX) {
            rows->fault = "The row has more than 1000 fields.";
            at += strcspn(at, "\r\n");
            break;
        }
        rows->fields[rows->n_fields++] = from;
        at = *begin == '"' ? read_quoted(rows, begin + 1) : read_plain(rows, at);
        rows->n_filled += is_filled(rows, from) ? 1 : 0;
        buf_append_u8(&rows->text, '\0');
        is_last = *at != rows->delimiter;
        at += is_last ? 0 : 1;
    }
    rows->line += *at != '\0' ? 1 : 0;
    rows->at = after_line(at);
    return true;
}

size_t csv_rows_recover(struct csv_rows *rows, size_t min_fields) {
    size_t last_line = rows->row_line;

    for (;;) {
        const char *at;
        size_t line;
        if (rows->lacks_closing_quote && rows->n_reread < REREAD_MAX) {
            rows->n_reread += (size_t)(rows->at - rows->row_at);
            rows->at = after_line(rows->row_at);
            rows->line = rows->row_line + 1;
            last_line = rows->row_line;
        } else if (rows->n_filled > 0) {
            last_line = rows->line - (rows->at[-1] == '\n' || rows->at[-1] == '\r' ? 1 : 0);
        }
        at = rows->at;
        line = rows->line;
        if (!csv_rows_next(rows) || (rows->fault == NULL && !rows->has_stray_quote &&
                                     rows->n_filled >= 2 && rows->n_fields >= min_fields)) {
            rows->at = at;
            rows->line = line;
            return last_line;
        }
    }
}

const char *csv_field(const struct csv_rows *rows, size_t column, size_t *ret_len) {
    const char *text = (const char *)rows->text.data;
    size_t end;

    if (column >= rows->n_fields || rows->text.failed) {
        *ret_len = 0;
        return "";
    }
    end = column + 1 < rows->n_fields ? rows->fields[column + 1] : rows->text.len;
    *ret_len = end - rows->fields[column] - 1;
    return text + rows->fields[column];
}

const char *csv_text(const struct csv_rows *rows, size_t column) {
    size_t len;

    return csv_field(rows, column, &len);
}
