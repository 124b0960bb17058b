/* Converts YAML to JSON. Each document becomes one value, and each token stays on its line, so that
 * errors in the JSON can name the lines of the YAML.
 *
 * Every scalar except null becomes a string with its original spelling, including `yes`, `012` and
 * `1e3`. Aliases are expanded, and merge keys (<<) are applied as in
 * https://yaml.org/type/merge.html. A !!binary scalar becomes a string if its bytes are UTF-8.
 * Everything that libyaml allocates is wiped when it is freed. */
#ifndef TRANSFER_FILES_YAML_JSON_H
#define TRANSFER_FILES_YAML_JSON_H

#include "base/buf.h"
#include "base/errc.h"

#include <stddef.h>

/* A scalar that JSON cannot express becomes an object with one of these members. The scalar then
 * causes an error only if a reader needs its value. */
#define YAML_JSON_BINARY  "!!binary"  /* its value is the scalar's base64, which may be malformed */
#define YAML_JSON_UNKNOWN "!!unknown" /* the scalar has a tag such as !vault */

/* Appends the JSON for a NUL-terminated text. A repeated key is written twice, except below one of
 * the keys in the NULL-terminated list `lenient`, where the last occurrence wins. The message of
 * ERR_MALFORMED begins with the line number. */
MUSTCHECK enum errc yaml_json(const char *text, size_t len, const char *const *lenient,
                              struct buf *out, struct err *err);
/* Works like yaml_json, but keeps the types that JSON can express without a change of spelling.
 * An unquoted scalar that is a JSON number, true, false or null is written as it is. Other scalars,
 * such as `007`, `no`, `~` and an empty one, become strings. A !!binary scalar always becomes an
 * object. The text may have one document, besides empty ones. */
MUSTCHECK enum errc yaml_json_typed(const char *text, size_t len, struct buf *out, struct err *err);
/* Works like yaml_json_typed, for a file in which null deletes. Null, true and false have all the
 * spellings of YAML 1.2, and a number other than a decimal integer becomes a string with its
 * spelling. A missing value is an error, because it is more often a slip than a wish to delete. */
MUSTCHECK enum errc yaml_json_settings(const char *text, size_t len, struct buf *out,
                                       struct err *err);

#endif
