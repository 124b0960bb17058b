#include "server/command/text_table.h"

#include "base/print.h"

#include <stdarg.h>
#include <string.h>

enum { TABLE_MAX = 4 * 1024 * 1024, CELL_MAX = 2048 };

void text_table_begin(struct text_table *table, size_t n_columns) {
    CHECK(n_columns > 0 && n_columns <= TEXT_TABLE_COLUMNS);
    *table = (struct text_table){.n_columns = n_columns};
    buf_init(&table->cells, TABLE_MAX);
}

void text_table_init(struct text_table *table, const char *titles) {
    size_t n_columns = 1;

    for (const char *at = titles; *at != '\0'; at++) {
        n_columns += *at == ',' ? 1 : 0;
    }
    text_table_begin(table, n_columns);
    for (size_t i = 0; i < table->n_columns; i++) {
        int len = (int)strcspn(titles, ",");
        text_table_add(table, "%.*s", len, titles);
        titles += len + 1;
    }
}

void text_table_add(struct text_table *table, const char *fmt, ...) {
    size_t *width = &table->widths[table->n_cells % table->n_columns];
    char text[CELL_MAX];
    va_list args;
    size_t at;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    buf_append_u8(&table->cells, (uint8_t)table->colour);
    table->colour = COLOUR_NONE;
    at = table->cells.len;
    print_append(&table->cells, text, strlen(text));
    buf_append_u8(&table->cells, '\0');
    if (!table->cells.failed) {
        const size_t places = print_width((const char *)table->cells.data + at);
        table->n_cells++;
        *width = places > *width ? places : *width;
    }
}

void text_table_row(struct text_table *table, const char *const *cells) {
    for (size_t i = 0; i < table->n_columns; i++) {
        text_table_add(table, "%s", cells[i]);
    }
}

void text_table_flush(struct text_table *table, FILE *out) {
    const char *cell = (const char *)table->cells.data;
    const size_t n_cells = table->n_cells - table->n_cells % table->n_columns;

    for (size_t i = 0; i < n_cells; i++) {
        const size_t column = i % table->n_columns;
        const char *text = cell + 1;
        colour_print(out, (enum colour)cell[0], text);
        if (column + 1 < table->n_columns) {
            print(out, "%*s", (int)(table->widths[column] - print_width(text)) + 2, "");
        } else {
            print(out, "\n");
        }
        cell = text + strlen(text) + 1;
    }
    table->n_cells = 0;
    buf_reset(&table->cells);
}

void text_table_end(struct text_table *table, FILE *out) {
    if (out != NULL) {
        text_table_flush(table, out);
    }
    table->n_cells = 0;
    buf_fini(&table->cells);
}
