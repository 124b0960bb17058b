/* A JSON reader that preserves the spelling of values, such as 1.10, a number of 30 digits, or the
 * white space and member order of a nested object.
 *
 * The whole text is validated first, including UTF-8, depth and duplicate members, so traversal
 * cannot fail. Only raw_json_string copies a value, into wiped memory. No error quotes the text.
 * Any thread may call these functions. */
#ifndef TRANSFER_RAW_JSON_H
#define TRANSFER_RAW_JSON_H

#include "base/errc.h"
#include "base/wipe.h"

#include <stdbool.h>
#include <stddef.h>

enum { RAW_JSON_DEPTH = 100 };

/* The span of one value in a validated text, which it borrows. */
struct raw_json {
    const char *text;
    size_t len;
};

enum raw_json_kind { RAW_OBJECT, RAW_ARRAY, RAW_STRING, RAW_NUMBER, RAW_BOOL, RAW_NULL };

/* Validates a text that is exactly one value. ERR_MALFORMED names the line and the column. */
MUSTCHECK enum errc raw_json_check(const void *text, size_t len, struct raw_json *ret,
                                   struct err *err);
/* Validates the next value of a sequence such as JSON Lines, and advances the offset *at, which
 * starts at 0. Sets ret->text to NULL after the last value. */
MUSTCHECK enum errc raw_json_check_next(const void *text, size_t len, size_t *at,
                                        struct raw_json *ret, struct err *err);

enum raw_json_kind raw_json_kind(const struct raw_json *value);

/* Iterates over an object or an array in order. Other values have no items. */
struct raw_json_items {
    const char *at;
    bool is_object;
};
struct raw_json_items raw_json_items(const struct raw_json *value);
/* Returns false after the last item. `name` may be NULL, and is set only for an object. */
bool raw_json_next(struct raw_json_items *items, struct raw_json *name, struct raw_json *value);
/* Finds a member by its ASCII name. Returns false if it is absent or `object` is not an object. */
bool raw_json_member(const struct raw_json *object, const char *name, struct raw_json *ret);

/* Works like raw_json_member, but treats null as absent. */
bool raw_json_find(const struct raw_json *object, const char *name, struct raw_json *ret);

/* Decodes a string into owned memory. The result is NUL-terminated, but may also contain NUL.
 * Returns false if memory runs out. */
MUSTCHECK bool raw_json_string(const struct raw_json *string, struct secret *ret);
/* Returns true if the value is a string that decodes to this ASCII text. */
bool raw_json_is(const struct raw_json *value, const char *text);
/* `texts` ends with NULL. */
bool raw_json_is_any(const struct raw_json *value, const char *const *texts);

#endif
