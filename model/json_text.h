/* JSON as text: reading a body that nobody has vouched for, and writing strings.
 *
 * A body is refused before it is parsed when it is too deep or holds too many values, and when it
 * repeats a member. Everything that the JSON library allocates is wiped when it is freed. No text
 * of a body ever gets into an error. Any thread. */
#ifndef MODEL_JSON_TEXT_H
#define MODEL_JSON_TEXT_H

#include "base/buf.h"
#include "base/errc.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* *ret is an object, owned (json_decref). No bytes at all are {}. ERR_SERIALIZATION. */
MUSTCHECK enum errc json_text_parse(const uint8_t *text, size_t len, json_t **ret, struct err *err);

/* Returns true if `value` is this string. Accepts a NULL `value`. */
bool json_text_is(const json_t *value, const char *text);
/* Returns true if `list` is an array that has this string. Accepts a NULL `list`. */
bool json_text_is_listed(const json_t *list, const char *text);

/* For AUTO(). */
void json_text_release(json_t **json);
/* Append it, with the library's flags. False: no memory, or no room. */
bool json_text_write(struct buf *out, const json_t *json, size_t flags);

/* Append `len` bytes as a JSON string with its quotes. UTF-8 stays as it is; what is no UTF-8 (a
 * sentence that was cut) becomes U+FFFD, so that the output always parses. */
void json_text_string(struct buf *out, const void *data, size_t len);
/* The same behind `before`, which is written as it is, such as ",\"name\":". */
void json_text_behind(struct buf *out, const char *before, const void *data, size_t len);

/* Bytes of the well-formed UTF-8 sequence that `data` begins with; 0 if there is none. `len` > 0.
 */
size_t json_text_sequence(const uint8_t *data, size_t len);
/* The number of characters (code points); -1: not UTF-8. */
int64_t json_text_characters(const void *data, size_t len);
/* The largest length not above `max` that does not cut a character in two. */
size_t json_text_cut(const char *text, size_t max);

#endif
