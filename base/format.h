/* A replacement for snprintf on the request path, at about a fifth of the cost.
 *
 * The C library sets up a stream for each call. These functions format strings, characters and
 * integers themselves, and pass every other format to the library. Any thread may call these
 * functions. */
#ifndef BASE_FORMAT_H
#define BASE_FORMAT_H

#include "base/check.h"

#include <stdarg.h>
#include <stddef.h>

/* Both write at most `size` bytes including the NUL, and return the untruncated length. */
size_t format_text(char *out, size_t size, const char *fmt, ...) PRINTF_LIKE(3, 4);
size_t format_args(char *out, size_t size, const char *fmt, va_list args) PRINTF_LIKE(3, 0);

#endif
