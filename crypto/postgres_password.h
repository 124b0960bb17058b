/* Computes the SCRAM-SHA-256 verifier that PostgreSQL stores for a password (RFC 5802, RFC 7677).
 * Any thread may call these functions. */
#ifndef CRYPTO_POSTGRES_PASSWORD_H
#define CRYPTO_POSTGRES_PASSWORD_H

#include "base/buf.h"

/* Appends the verifier and a NUL. The salt and the iteration count are those of `challenge`, a
 * server-first-message ("r=NONCE,s=SALT,i=COUNT"). Returns false if `challenge` is malformed, or if
 * the password is not ASCII and so would have to be normalized with SASLprep first. */
MUSTCHECK bool postgres_password_verifier(const char *password, const char *challenge,
                                          struct buf *out);

#endif
