/* The keys that an identity provider publishes (a JWK set, RFC 7517). A set is immutable, so
 * threads may share it. */
#ifndef API_ACCESS_WEB_KEYS_H
#define API_ACCESS_WEB_KEYS_H

#include "crypto/jwt_key.h"

struct web_keys;

/* The error message for a key set whose web_keys_count is 0. */
#define WEB_KEYS_NONE "the key set (JWKS) has no key for RS256, RS384, RS512, ES256, ES384 or ES512"

/* Returns owned. Skips repeated keys and keys of other types or uses. The result may be empty,
 * because a provider can withdraw all its keys. Fails with ERR_CORRUPT if the text is not a key
 * set, or has more than LIMIT_WEB_KEY_COUNT usable keys. */
MUSTCHECK enum errc web_keys_read(const void *text, size_t len, struct web_keys **ret,
                                  struct err *err);
void web_keys_free(struct web_keys *keys); /* accepts NULL */
size_t web_keys_count(const struct web_keys *keys);
/* Returns whether the set has a key with this id, for any algorithm. */
bool web_keys_know(const struct web_keys *keys, const char *id);

/* The parts of a token that its signature check needs. Borrowed. */
struct web_signature {
    const char *id; /* the key id; if NULL, the set must have only one key for the algorithm */
    const char *algorithm;
    const void *text;
    size_t text_len;
    const uint8_t *bytes;
    size_t len;
};

/* Returns whether a key with the given id and algorithm made the signature. */
MUSTCHECK bool web_keys_verify(const struct web_keys *keys, const struct web_signature *signature);

#endif
