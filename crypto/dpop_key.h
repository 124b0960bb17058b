/* The P-256 key to which a login's refresh token is bound, and the proofs that it signs (DPoP, RFC
 * 9449). The key is PEM text in the SEC 1 form, as in the AWS CLI's cache. Any thread may call
 * these functions. */
#ifndef CRYPTO_DPOP_KEY_H
#define CRYPTO_DPOP_KEY_H

#include "base/buf.h"

/* Appends a new key. Returns false on failure. */
MUSTCHECK bool dpop_key_create(struct buf *out);
/* Appends a signed JWT with the JSON text `claims`. Returns false if `pem` is not a P-256 key. */
MUSTCHECK bool dpop_key_sign(const char *pem, const struct buf *claims, struct buf *out);

#endif
