/* Reads configuration files with [section] headers, lines of the form key = value or key = "value",
 * and comments after ; or #. Lines may be indented, and every encoding of base/text_file.h
 * works. */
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
    bool is_comment;   /* the comment is unambiguous, because a space follows the ; or # */
};
/* Returns an error and fills `err` to refuse the setting. */
typedef enum errc ini_file_fn(void *arg, const struct ini_setting *setting, struct err *err);

#define INI_FILE_UNCLEAR                                                                           \
    "the ; or # is ambiguous. Add a space after it to start a comment, or put the value in quotes"

/* Calls `take` for each setting, and stops at the first error. The message then begins with the
 * file and the line. ERR_IO: the file cannot be read. */
MUSTCHECK enum errc ini_file_read(const char *path, ini_file_fn *take, void *arg, struct err *err);
/* ini_file_read_all reports each refused line to this callback and continues. A malformed [section]
 * line still stops it, because the section of the following settings would be unknown. */
typedef void ini_file_refused_fn(void *arg, const struct err *err);
MUSTCHECK enum errc ini_file_read_all(const char *path, ini_file_fn *take,
                                      ini_file_refused_fn *refused, void *arg, struct err *err);
/* Prefixes the message in `err` with the path, for an error found after reading. Returns `code`. */
enum errc ini_file_blame(const char *path, enum errc code, struct err *err);
/* Returns the value of a setting whose text from offset `from` on is a path. A path may contain "
 * ;", so the reading that names an existing file wins. Returns NULL if the value is ambiguous;
 * report INI_FILE_UNCLEAR in that case. */
const char *ini_file_path(const char *file, const struct ini_setting *setting, size_t from);
/* If the whole value is quoted, optionally followed by a comment, cuts it at the closing quote and
 * returns the inside. Otherwise returns `value` unchanged. Readers of other formats use this. */
char *ini_file_unquote(char *value);
/* Resolves `path` relative to the folder of `file`. Returns false if it is empty or does not
 * fit. */
MUSTCHECK bool ini_file_beside(const char *file, const char *path, char *out, size_t room);

#endif
