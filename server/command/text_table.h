/* A text table whose columns are as wide as their widest cell. */
#ifndef SERVER_COMMAND_TEXT_TABLE_H
#define SERVER_COMMAND_TEXT_TABLE_H

#include "base/buf.h"
#include "base/check.h"
#include "server/command/colour.h"

#include <stddef.h>
#include <stdio.h>

enum { TEXT_TABLE_COLUMNS = 12 };

struct text_table {
    size_t n_columns;
    size_t widths[TEXT_TABLE_COLUMNS];
    size_t n_cells;
    struct buf cells;   /* for each cell: a byte with its colour, its text, and a NUL */
    enum colour colour; /* set this to colour the next cell */
};

void text_table_begin(struct text_table *table, size_t n_columns);
/* Begins a table with titles, which are separated by commas. */
void text_table_init(struct text_table *table, const char *titles);
/* Adds the next cell, filling each row from left to right. Control characters are escaped. */
void text_table_add(struct text_table *table, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Adds a whole row. `cells` must have one string for each column. */
void text_table_row(struct text_table *table, const char *const *cells);
#define TEXT_ROW(table, ...) text_table_row(table, (const char *const[]){__VA_ARGS__})
/* Prints the complete rows and empties the table. The column widths are kept for later rows. */
void text_table_flush(struct text_table *table, FILE *out);
/* Prints the complete rows, unless `out` is NULL, and frees the table. If memory ran out, the cells
 * added after that are not printed. It is safe to call this again. */
void text_table_end(struct text_table *table, FILE *out);

#endif
