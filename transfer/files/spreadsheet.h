/* Detects values that a spreadsheet has altered while opening or saving a table. The original value
 * cannot be recovered. The functions have no side effects. */
#ifndef TRANSFER_FILES_SPREADSHEET_H
#define TRANSFER_FILES_SPREADSHEET_H

#include <stddef.h>

/* Returns a static description such as "a number that a spreadsheet has rounded", or NULL if the
 * cell looks intact. `text` is NUL-terminated. */
const char *spreadsheet_damage(const char *text, size_t len);

#endif
