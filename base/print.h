/* Prints untrusted text safely to a terminal.
 *
 * Names and descriptions come from users. A newline could forge a table row, an escape sequence
 * could control the operator's terminal, and a bidirectional override could disguise a name. Such
 * characters are printed as JSON escapes ("\u001b"), so a JSON document keeps its meaning when it
 * is printed this way. Any thread may call these functions. */
#ifndef BASE_PRINT_H
#define BASE_PRINT_H

#include "base/buf.h"
#include "base/check.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Works like fprintf, but escapes the arguments of %s and %c. The format itself is not escaped.
 * Supports d, i, u, x, X, c, s, f and %%, with the flags - and 0. Widths count characters, not
 * bytes. */
void print(FILE *out, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Prints a JSON document and a newline. Line breaks and tabs are kept. */
void print_json(FILE *out, const void *json, size_t len);
/* Writes bytes without escaping. Use it for text that is already escaped, for our own text, and for
 * output to other programs, but never to show users' text on a terminal. Returns false on a short
 * write. */
bool print_bytes(FILE *out, const void *data, size_t len);
/* Appends `len` bytes of text, escaped as print would escape them. */
void print_append(struct buf *out, const char *text, size_t len);
/* Decodes the first character of `text`, where `len` > 0. Returns its length in bytes, or 0 if it
 * is not valid UTF-8. */
size_t print_decode(const uint8_t *text, size_t len, uint32_t *ret);
/* Returns true for control characters, line separators and invisible formatting characters. */
bool print_is_hidden(uint32_t c);
/* Counts characters, and assumes that each takes one column. */
size_t print_width(const char *text);

enum { COUNT_TEXT = 64 };

/* Writes a count with its noun, such as "1 entry" or "2 entries". Returns `out`. */
const char *count_text(char out[COUNT_TEXT], uint64_t n, const char *one, const char *many);

#endif
