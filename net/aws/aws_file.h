/* Parses AWS's config and credentials files.
 *
 * The syntax is that of Python's configparser, which botocore uses: keys in any case, "=" or ":",
 * comments only on lines of their own, a section [DEFAULT] that all others inherit, and indented
 * lines that continue a value or form a nested section.
 *
 * Earlier releases accepted some files in which botocore finds no usable key, and these still work:
 * a repeated section or key (the last value counts), settings before the first section (ignored),
 * a value in quotes, and a setting that is indented below another one. Any thread may call these
 * functions. */
#ifndef NET_AWS_AWS_FILE_H
#define NET_AWS_AWS_FILE_H

#include "base/arena.h"
#include "base/errc.h"

struct aws_entry;

/* A zeroed struct is an empty file. */
struct aws_file {
    struct aws_entry *last; /* linked from the last line to the first; allocated in the arena */
};

/* If `is_own_file` is set, the file belongs to Redoubt's configuration: it must exist and be
 * private (crypto/key_file.h), and malformed lines are skipped. Otherwise a missing or unreadable
 * file counts as empty. The text is allocated in `arena`. Errors: ERR_IO, ERR_CORRUPT, and
 * ERR_INVALID_PARAMETER, whose message gives the line's number but not its content. */
MUSTCHECK enum errc aws_file_read(const char *path, bool is_own_file, struct arena *arena,
                                  struct aws_file *ret, struct err *err);

/* Finds the last section `[KIND NAME]`, or `[NAME]` if `kind` is NULL. The name may be quoted as in
 * a shell. `[default]` also matches `[profile default]`. Returns the text between the brackets, or
 * NULL if there is no such section. */
const char *aws_file_section(const struct aws_file *file, const char *kind, const char *name);
/* Returns the value, or NULL if it is missing or empty or `section` is NULL. `parent` names a
 * nested section, or is NULL. `parent` and `key` must be in lower case. */
const char *aws_file_get(const struct aws_file *file, const char *section, const char *parent,
                         const char *key);

/* Splits `text` into words like Python's shlex.split: quotes and backslashes are interpreted, and
 * nothing is expanded. `words` point into `room`, which must be as large as `text`. Returns false
 * if a quote is not closed or there are more than `max` words. */
MUSTCHECK bool aws_split_words(const char *text, char *room, const char **words, size_t max,
                               size_t *ret_n);

#endif
