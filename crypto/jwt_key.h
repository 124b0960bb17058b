/* Public keys of identity providers (JWK, RFC 7517), and whether one signed a text.
 *
 * A key has one algorithm. What a token's header says chooses nothing, so no key can be used as
 * another kind of key. Any thread. */
#ifndef CRYPTO_JWT_KEY_H
#define CRYPTO_JWT_KEY_H

#include "base/errc.h"
#include "crypto/digest.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct jwt_key;

/* Numbers as JWKs write them, in base64url. *ret is owned by the caller. ERR_CRYPTO: no such key or
 * algorithm, or a key that is too weak (RSA below 2048 bits) or too large to be checked quickly
 * (above 4096). `algorithm`: "RS256", "RS384" or "RS512". */
MUSTCHECK enum errc jwt_key_rsa(const char *n, const char *e, const char *algorithm,
                                struct jwt_key **ret);
/* `curve`: "P-256" for ES256, "P-384" for ES384, "P-521" for ES512. */
MUSTCHECK enum errc jwt_key_ec(const char *curve, const char *x, const char *y,
                               struct jwt_key **ret);
void jwt_key_free(struct jwt_key *key); /* NULL is fine */

/* As a token's header names it. */
const char *jwt_key_algorithm(const struct jwt_key *key);
/* Computes the JWK thumbprint (RFC 7638) of an EC key. Leading zeros in the JWK's coordinates do
 * not affect it. Returns false without memory. */
MUSTCHECK bool jwt_key_thumbprint(const struct jwt_key *key, uint8_t out[DIGEST_SIZE]);
MUSTCHECK bool jwt_key_signed(const struct jwt_key *key, const void *text, size_t len,
                              const uint8_t *signature, size_t signature_len);

#endif
