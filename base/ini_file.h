/* Reads configuration files with `[section]` headers, `key = value` or `key = "value"` lines, and
 * comments that start with `;` or `#`. Lines may be indented. The file may use any encoding that
 * base/text_file.h supports. */
#ifndef BASE_INI_FILE_H
#define BASE_INI_FILE_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>

/* The strings are valid only during the callback. */
struct ini_setting {
    const char *section;
    const char *key;
    const char *value; /* the value without what looks like a trailing comment */
    const char *whole; /* the value including that comment; NULL if there is no comment */
    bool is_comment;   /* the comment is unambiguous, e.g. because a space follows `;` or `#` */
};
/* Called for each setting. To reject the setting, fill `err` and return an error. */
typedef enum errc ini_file_fn(void *arg, const struct ini_setting *setting, struct err *err);

#define INI_FILE_UNCLEAR                                                                           \
    "the ; or # is ambiguous. Add a space after it to start a comment, or put the value in quotes"

/* Calls `take` for each setting, and stops at the first error. The message then begins with the
 * file and the line. ERR_IO: the file cannot be read. */
MUSTCHECK enum errc ini_file_read(const char *path, ini_file_fn *take, void *arg, struct err *err);
/* ini_file_read_all reports each rejected line to this callback and continues. A malformed
 * `[section]` line still ends the read, because the following settings would have no known
 * section. */
typedef void ini_file_refused_fn(void *arg, const struct err *err);
MUSTCHECK enum errc ini_file_read_all(const char *path, ini_file_fn *take,
                                      ini_file_refused_fn *refused, void *arg, struct err *err);
/* Prefixes the message in `err` with the path, for an error found after reading. Returns `code`. */
enum errc ini_file_blame(const char *path, enum errc code, struct err *err);
/* Returns the value of a setting that contains a path, which starts at offset `from`. What looks
 * like a trailing comment may be part of the file name, as in `key = a ;b`.
 *
 * Returns `setting->whole` if that names an existing file. Otherwise returns `setting->value` if
 * the comment is absent or unambiguous, or if that value names an existing file. Otherwise returns
 * NULL, and the caller should report INI_FILE_UNCLEAR. */
const char *ini_file_path(const char *file, const struct ini_setting *setting, size_t from);
/* If `value` is a quoted string, optionally followed by a comment, overwrites the closing quote
 * with a NUL and returns the text inside the quotes. Otherwise returns `value` unchanged. */
char *ini_file_unquote(char *value);
/* Resolves `path` relative to the folder that contains `file`. Returns false if `path` is empty or
 * the result does not fit in `room` bytes. */
MUSTCHECK bool ini_file_beside(const char *file, const char *path, char *out, size_t room);

#endif
