/* Parses AWS's config and credentials files.
 *
 * The syntax is that of Python's configparser, which botocore uses: keys in any case, "=" or ":",
 * comments only on lines of their own, a section [DEFAULT] that all others inherit, and indented
 * lines that continue a value or form a nested section.
 *
 * Earlier releases accepted some files in which botocore finds no usable key, and these still work:
 * a repeated section or key (the last value counts), settings before the first section (ignored),
 * a value in quotes, and a setting that is indented below another one. Any thread. */
#ifndef NET_AWS_AWS_FILE_H
#define NET_AWS_AWS_FILE_H

#include "base/arena.h"
#include "base/errc.h"

struct aws_entry;

/* A struct of zeros is an empty file. */
struct aws_file {
    struct aws_entry *last; /* in the arena; a list from the last line to the first */
};

/* `is_own_file`: the file belongs to Redoubt's configuration. It must then exist and be private
 * (crypto/key_file.h), and lines that are no settings are skipped. Otherwise a file that is missing
 * or unreadable is empty. The text lives in `arena`. ERR_INVALID_PARAMETER names the line and does
 * not quote it. ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc aws_file_read(const char *path, bool is_own_file, struct arena *arena,
                                  struct aws_file *ret, struct err *err);

/* Finds the last section [KIND NAME], in which the name may be quoted as for a shell; with `kind`
 * NULL, the section [NAME]. [default] counts as [profile default]. Returns the section's whole name
 * or NULL. */
const char *aws_file_section(const struct aws_file *file, const char *kind, const char *name);
/* Returns the value, or NULL if it is missing or empty or `section` is NULL. `parent` names a
 * nested section, or is NULL. Both keys are in lower case. */
const char *aws_file_get(const struct aws_file *file, const char *section, const char *parent,
                         const char *key);

/* Splits `text` into words as Python's shlex.split does: quotes and backslashes count, and nothing
 * is expanded. `room` must be as large as `text`, and `words` point into it. False: a quote is not
 * closed, or there are more than `max` words. */
MUSTCHECK bool aws_split_words(const char *text, char *room, const char **words, size_t max,
                               size_t *ret_n);

#endif
