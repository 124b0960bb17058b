/* Prints the signed administrative operations for docs/administration.md. Any thread. */
#ifndef API_LISTENERS_ADMIN_DOCUMENT_H
#define API_LISTENERS_ADMIN_DOCUMENT_H

#include "base/check.h"

#include <stdbool.h>
#include <stdio.h>

/* False when memory is out or writing failed. */
MUSTCHECK bool admin_markdown_print(FILE *out);

#endif
