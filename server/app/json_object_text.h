/* Finds and replaces the members of a JSON object in its text. Parsing and writing the object again
 * would change its layout, and numbers such as 1.10 or 12345678901234567890. Any thread may call
 * these functions. */
#ifndef SERVER_APP_JSON_OBJECT_TEXT_H
#define SERVER_APP_JSON_OBJECT_TEXT_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"

#include <jansson.h>

struct json_object_text {
    const uint8_t *text; /* borrowed */
    size_t len;
    /* Maps each key to [offset, length] of its value, in the order of the text. If a key is
     * repeated, its last member counts. Owned. */
    json_t *spans;
    size_t end; /* the offset after the last member, or after "{" if there is none */
};

/* Accepts a byte order mark. Returns ERR_INVALID_REQUEST if the text is not a JSON object. The
 * message gives a position, and never quotes the text. Call json_object_text_fini afterwards, even
 * after an error. */
MUSTCHECK enum errc json_object_text_read(const struct secret *text, struct json_object_text *ret,
                                          struct err *err);
void json_object_text_fini(struct json_object_text *object);

/* Copies a member: a string is decoded, and anything else is copied as it is written. The caller
 * owns *ret, which is followed by a NUL that `len` does not count. Returns ERR_RESOURCE_NOT_FOUND
 * or ERR_NO_MEMORY. */
MUSTCHECK enum errc json_object_text_get(const struct json_object_text *object, const char *key,
                                         struct secret *ret);
/* Appends the object's text, in which the member `key` is replaced or added. The member becomes the
 * string `value`, which must be UTF-8. All other bytes stay as they are. */
void json_object_text_set(const struct json_object_text *object, const char *key,
                          const struct secret *value, struct buf *out);

/* Copies `len` bytes to *ret, and appends a NUL that `ret->len` does not count. */
MUSTCHECK bool secret_init_text(struct secret *ret, const void *data, size_t len);

#endif
