/* Splits CSV text into rows and fields.
 *
 * A row ends with LF, CR LF or CR. Line breaks inside quotes belong to the field (RFC 4180). */
#ifndef TRANSFER_FILES_CSV_ROWS_H
#define TRANSFER_FILES_CSV_ROWS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>

enum { CSV_COLUMNS_MAX = 1000, CSV_NO_COLUMN = CSV_COLUMNS_MAX };

struct csv_rows {
    const char *at; /* the next row, in a NUL-terminated text */
    size_t line;    /* the next row's line number */
    char delimiter;
    bool is_padded;       /* trim the blanks around unquoted fields */
    bool cr_is_line_feed; /* the file's lines end with CR alone, so a CR in a field means LF */
    /* Decode KeePass's escapes in quoted fields: `\"` and `\\` everywhere, and `\n` and `\r` only
     * in `comments_column`. */
    bool has_escapes;
    size_t comments_column;
    size_t n_reread; /* bytes that csv_rows_recover has read again */

    /* The remaining members describe the current row. */
    const char *row_at;
    size_t row_line;
    struct buf text;                /* owned; the fields, each NUL-terminated */
    size_t fields[CSV_COLUMNS_MAX]; /* each field's offset in `text` */
    size_t n_fields;
    size_t n_filled;          /* fields that are not blank */
    size_t n_escapes;         /* escapes that were decoded */
    bool has_stray_backslash; /* with `has_escapes`: a backslash that begins no escape */
    bool has_stray_quote;     /* a quote inside an unquoted field */
    bool lacks_closing_quote; /* the field has probably absorbed the following rows */
    const char *fault;        /* a static error text, or NULL */
};

void csv_rows_init(struct csv_rows *rows, const char *text, size_t line, char delimiter);
/* Starts a second reader at the next row of `from`, with the same dialect. */
void csv_rows_init_copy(struct csv_rows *rows, const struct csv_rows *from);
void csv_rows_fini(struct csv_rows *rows);
/* Reads the next row, or returns false at the end. Sets `rows->text.failed` if memory runs out. */
bool csv_rows_next(struct csv_rows *rows);
/* After a row with a fault, skips to the next line that begins a well-formed row of at least
 * `min_fields` fields. The skipped lines may be the inside of a value, so they must not be read as
 * rows. Returns the number of the last damaged line that is not blank. */
size_t csv_rows_recover(struct csv_rows *rows, size_t min_fields);
/* Returns a NUL-terminated field, or "" if the row lacks it. Borrowed until the next row is
 * read. */
const char *csv_field(const struct csv_rows *rows, size_t column, size_t *ret_len);
const char *csv_text(const struct csv_rows *rows, size_t column);

#endif
