/* Identifies the password manager that wrote a headerless CSV file, from the shape of its rows. */
#ifndef TRANSFER_FILES_CSV_LAYOUTS_H
#define TRANSFER_FILES_CSV_LAYOUTS_H

#include "transfer/files/csv_rows.h"

struct csv_layout {
    const char *program;
    const char *header; /* the omitted header, separated by commas */
    bool has_pairs;     /* alternating labels and values follow the fixed columns */
    size_t url_column;  /* CSV_NO_COLUMN if the layout is recognized by its labels */
};

/* Returns the static layout of the named program, ignoring case, or NULL. */
const struct csv_layout *csv_layout_named(const char *program);
/* Returns the static layout that fits the remaining rows, or NULL. */
const struct csv_layout *csv_layout_guess(const struct csv_rows *rows);

#endif
