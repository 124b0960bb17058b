/* Converts one CSV row into a secret's value, and finds the fields from which its name is built. */
#ifndef TRANSFER_FILES_CSV_ENTRY_H
#define TRANSFER_FILES_CSV_ENTRY_H

#include "transfer/files/csv_header.h"
#include "transfer/moved_secret.h"

/* Returns the current row's field with this role, or "". If no column has the role, the row's
 * label/value pairs are searched. The text is borrowed until the next row is read. */
const char *csv_entry_field(const struct csv_header *header, const struct csv_rows *rows,
                            enum csv_role role);
/* Sets the secret's value, description and tags from the current row. If the value is a JSON
 * object, it includes the entry's title only if `keeps_title` is set. Returns false if memory runs
 * out. */
MUSTCHECK bool csv_entry_fill(const struct csv_header *header, const struct csv_rows *rows,
                              bool keeps_title, struct moved_secret *secret);

#endif
