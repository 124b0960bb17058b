/* Finds the columns of a CSV file, and the dialect of the program that wrote it.
 *
 * The header is the first row with more than one non-blank field, so captions and empty rows may
 * precede it. The delimiter is whichever yields a valid header. Some password managers write no
 * header; their files are recognized by the shape of the rows. */
#ifndef TRANSFER_FILES_CSV_HEADER_H
#define TRANSFER_FILES_CSV_HEADER_H

#include "base/errc.h"
#include "transfer/files/csv_rows.h"
#include "transfer/files/csv_titles.h"

/* The meaning of fields after the header's last column. */
enum csv_extra {
    CSV_EXTRA_MISTAKE, /* an unquoted delimiter has shifted the row */
    CSV_EXTRA_FIELDS,  /* more fields of the entry (RoboForm, Zoho Vault) */
    CSV_EXTRA_PAIRS,   /* alternating labels and values, then perhaps a note (Keeper, Enpass) */
};

struct csv_header {
    size_t n_columns;
    char *titles[CSV_COLUMNS_MAX]; /* owned; "" for a column without a title */
    /* The column index for each role, or CSV_NO_COLUMN. If no column has the role CSV_VALUE, a
     * secret's value is a JSON object of the row's fields. */
    size_t columns[CSV_ROLES];
    enum csv_extra extra;
    bool has_repeated_titles;
    bool has_folder_rows; /* NordPass and Buttercup write a row for each folder */
    bool is_keepass;
    bool has_crlf;       /* the rows end with CR LF */
    const char *guessed; /* the program whose layout was assumed, or NULL; static */
};

/* Finds the header of a NUL-terminated CSV text. `columns` is NULL, or gives the header of a file
 * that has none, either literally or as a program's name such as "keeper". On success, *rows is at
 * the first entry, and the caller owns *rows and *header. Errors: ERR_MALFORMED, ERR_NO_MEMORY. */
MUSTCHECK enum errc csv_header_find(const char *text, const char *columns, struct csv_rows *rows,
                                    struct csv_header *header, struct err *err);
void csv_header_fini(struct csv_header *header);

#endif
