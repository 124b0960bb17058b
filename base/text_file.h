/* Reads text files that were saved by any editor, spreadsheet or operating system.
 *
 * The text is normalized to UTF-8 without a byte order mark, with "\n" between lines. The memory is
 * wiped when it is freed, because any of these files may hold a secret. Any thread may call these
 * functions. */
#ifndef BASE_TEXT_FILE_H
#define BASE_TEXT_FILE_H

#include "base/errc.h"
#include "base/wipe.h"

#include <stddef.h>

/* Converts UTF-16 to UTF-8, and "\r\n" and "\r" to "\n". Removes a byte order mark, and the
 * trailing Ctrl-Z that some Windows programs write. Appends a NUL that `len` does not count.
 * Returns ERR_MALFORMED if the input is not text; the caller still owns it. */
MUSTCHECK enum errc text_decode(struct secret *text, struct err *err);
/* The next two functions are the two steps of text_decode. Call them separately for formats in
 * which a line ending can be part of a value. */
MUSTCHECK enum errc text_decode_characters(struct secret *text, struct err *err);
void text_unify_lines(struct secret *text);
/* Replaces no-break spaces with ordinary spaces and removes zero-width characters, in decoded text.
 * Both appear when settings or keys are pasted from web pages or word processors. */
void text_plain(struct secret *text);
/* Reads and decodes a whole file or pipe; "-" means standard input. The caller owns *ret. Errors
 * name the path: ERR_IO, or ERR_INVALID_PARAMETER if the input is longer than `max` or is not
 * text. */
MUSTCHECK enum errc text_file_read(const char *path, size_t max, struct secret *ret,
                                   struct err *err);
/* Works like text_file_read, but does not decode the bytes. */
MUSTCHECK enum errc text_file_read_bytes(const char *path, size_t max, struct secret *ret,
                                         struct err *err);
/* Reads the first non-blank line, such as a token, applies text_plain and trims the line. The
 * result is "" if there is no such line. It does not wait for the end of the input, so the line can
 * be typed. */
MUSTCHECK enum errc text_line_read(const char *path, size_t max, struct secret *ret,
                                   struct err *err);

#endif
