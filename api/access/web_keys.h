/* The keys that an identity provider publishes (a JWK set, RFC 7517). Does not change once read;
 * any thread. */
#ifndef API_ACCESS_WEB_KEYS_H
#define API_ACCESS_WEB_KEYS_H

#include "crypto/jwt_key.h"

struct web_keys;

/* What an operator is told about a key set for which web_keys_count is 0. */
#define WEB_KEYS_NONE "the key set (JWKS) has no key for RS256, RS384, RS512, ES256, ES384 or ES512"

/* Returns owned. Repeated keys, and keys of other kinds or for other uses, are skipped. The result
 * may be empty: a provider can withdraw all its keys. ERR_CORRUPT: the text is no key set, or has
 * more than LIMIT_WEB_KEY_COUNT usable keys. */
MUSTCHECK enum errc web_keys_read(const void *text, size_t len, struct web_keys **ret,
                                  struct err *err);
void web_keys_free(struct web_keys *keys); /* NULL is fine */
size_t web_keys_count(const struct web_keys *keys);
/* Is there a key of that name, for whatever algorithm? */
bool web_keys_know(const struct web_keys *keys, const char *id);

/* The parts of a token that its signature check needs. Borrowed. */
struct web_signature {
    const char *id; /* of the key; NULL: the set must have only one key for the algorithm */
    const char *algorithm;
    const void *text;
    size_t text_len;
    const uint8_t *bytes;
    size_t len;
};

/* Did a key of that id and algorithm make the signature? */
MUSTCHECK bool web_keys_verify(const struct web_keys *keys, const struct web_signature *signature);

#endif
