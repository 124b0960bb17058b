/* Takes a JSON Web Token (RFC 7519) apart. Nothing in it can be trusted until the caller has
 * verified its signature. Pure. */
#ifndef API_ACCESS_JWT_PARTS_H
#define API_ACCESS_JWT_PARTS_H

#include "base/check.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* The three parts of a JWT, still base64url-encoded. They point into the token. */
struct jwt_parts {
    const char *head, *claims, *signature;
    size_t head_len, claims_len, signature_len;
};

MUSTCHECK bool jwt_split(const char *text, size_t len, struct jwt_parts *ret);
/* Returns an owned JSON object, or NULL if the part does not decode to an object. */
json_t *jwt_decode_part(const char *text, size_t len);

#endif
