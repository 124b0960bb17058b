/* Prints the signed administrative operations for docs/administration.md. Any thread may call these
 * functions. */
#ifndef API_LISTENERS_ADMIN_DOCUMENT_H
#define API_LISTENERS_ADMIN_DOCUMENT_H

#include "base/check.h"

#include <stdbool.h>
#include <stdio.h>

/* Returns false if memory runs out or writing fails. */
MUSTCHECK bool admin_markdown_print(FILE *out);

#endif
