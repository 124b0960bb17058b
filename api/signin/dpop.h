/* Verifies DPoP proofs (RFC 9449), by which a client shows that it holds the private key of its
 * login.
 *
 * Like a SigV4 signature, a proof can be repeated while its time is accepted. The AWS SDKs send the
 * same proof again when they retry, and any node of any region may receive it. Pure. */
#ifndef API_SIGNIN_DPOP_H
#define API_SIGNIN_DPOP_H

#include "api/signin/login_request.h"

enum { DPOP_MAX = 2048, DPOP_SKEW_S = 5 * 60 };

/* The POST request that a proof must be made for. Borrowed. */
struct dpop_target {
    struct login_host host;
    const char *path;
    int64_t now_ms; /* real time */
};

/* Returns the JWK thumbprint (RFC 7638) of the proof's key. Fails with ERR_VALIDATION. */
MUSTCHECK enum errc dpop_verify(const char *proof, size_t len, const struct dpop_target *target,
                                uint8_t ret_thumbprint[DIGEST_SIZE], struct err *err);

#endif
