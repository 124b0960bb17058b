/* Reads and sets the members of JSON requests and responses.
 *
 * When reading, `name` may be a path, such as "unreadable.count", and `object` may be NULL. A
 * member that is missing or has the wrong type reads as "", 0 or false. The functions exit the
 * program if memory runs out, because a request with a missing member could have another
 * meaning. */
#ifndef SERVER_COMMAND_MEMBERS_H
#define SERVER_COMMAND_MEMBERS_H

#include "model/json_struct.h"
#include "model/json_text.h"

/* Returns a borrowed reference, or NULL if the member is missing. */
json_t *member_get(const json_t *object, const char *name);
const char *member_text(const json_t *object, const char *name);
int64_t member_int(const json_t *object, const char *name);
bool member_bool(const json_t *object, const char *name);
bool member_is(const json_t *object, const char *name, const char *text);

/* Takes ownership of `value`. */
void member_set(json_t *object, const char *name, json_t *value);
/* A `text` of NULL or "" removes the member. */
void member_set_text(json_t *object, const char *name, const char *text);

/* Builds a JSON object from pairs of keys and strings: MEMBERS("region", name, "how", "heal"). A
 * pair whose value is NULL or "" is left out. The caller owns the object. */
#define MEMBERS(...) members_new((const char *const[]){__VA_ARGS__, NULL})
json_t *members_new(const char *const *pairs);
/* Returns a copy that the caller owns, or an empty object if `object` is NULL. */
json_t *members_copy(const json_t *object);

/* Converts an object to the struct that `table` describes. The caller frees what *ret owns, even
 * after a failure. */
MUSTCHECK enum errc members_read(const json_t *object, const struct json_struct *table, void *ret,
                                 struct err *err);
/* Converts the struct `in`, which `table` describes, to an owned object. */
json_t *members_of(const struct json_struct *table, const void *in);

#endif
