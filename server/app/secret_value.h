/* References to secrets, written as NAME[#KEY], and their values in wiped memory. */
#ifndef SERVER_APP_SECRET_VALUE_H
#define SERVER_APP_SECRET_VALUE_H

#include "base/wipe.h"
#include "model/secret_id.h"
#include "server/app/app_client.h"

struct secret_reference {
    char id[LIMIT_SECRET_ID + 1]; /* a name or an ARN */
    const char *key; /* the text after the first "#", borrowed; NULL selects the whole value */
    const char *version, *stage;       /* borrowed; the caller may set them after parsing */
    bool has_no_fallback, may_go_back; /* see struct app_request */
};

/* Returns ERR_INVALID_PARAMETER with a message that names the problem. */
MUSTCHECK enum errc secret_reference_parse(const char *text, struct secret_reference *ret,
                                           struct err *err);

/* A zeroed struct is empty. */
struct secret_value {
    struct secret bytes; /* owned; followed by a NUL that `len` does not count */
    bool is_binary;
    /* The rest of GetSecretValue's response: ARN, Name, VersionId, VersionStages, CreatedDate. */
    json_t *about;
};

/* Reads the whole value, and ignores `reference->key`. The errors are those of app_call, and their
 * messages name the secret. Call secret_value_fini on *ret, even after an error. */
MUSTCHECK enum errc secret_value_fetch(struct app_client *client,
                                       const struct secret_reference *reference,
                                       struct secret_value *ret, struct err *err);
/* Converts a response of GetSecretValue. */
MUSTCHECK enum errc secret_value_of(const json_t *response, struct secret_value *ret,
                                    struct err *err);
void secret_value_fini(struct secret_value *value);

/* Copies the part of the value that the reference selects. A JSON string is decoded, and any other
 * member is copied exactly as it is written. The caller owns *ret, which is followed by a NUL that
 * `len` does not count, and may contain NULs. Returns ERR_RESOURCE_NOT_FOUND if the key is missing,
 * and ERR_INVALID_REQUEST if the value is not a JSON object. */
MUSTCHECK enum errc secret_value_select(const struct secret_value *value,
                                        const struct secret_reference *reference,
                                        struct secret *ret, struct err *err);

/* `key` and `text` are borrowed, and `text` is as secret_value_select would return it. */
typedef enum errc secret_member_fn(void *arg, const char *key, const struct secret *text,
                                   struct err *err);
/* Calls `each` for the members of a JSON object in their order, until a call fails. If a key is
 * repeated, its last member counts, and `each` sees only that member. */
MUSTCHECK enum errc secret_value_each(const struct secret_value *value,
                                      const struct secret_reference *reference,
                                      secret_member_fn *each, void *arg, struct err *err);

/* Appends the whole value, in which the member `reference->key` is replaced by the string `text`,
 * or is added. `text` must be UTF-8. */
MUSTCHECK enum errc secret_value_replace(const struct secret_value *value,
                                         const struct secret_reference *reference,
                                         const struct secret *text, struct buf *out,
                                         struct err *err);

#endif
