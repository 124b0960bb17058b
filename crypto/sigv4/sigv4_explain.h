/* Builds the error for a signature mismatch. The message shows the request as it arrived, so that
 * the client can detect a proxy that changed the host, the path or a signed header. Internal to
 * crypto/. The functions have no side effects. */
#ifndef CRYPTO_SIGV4_SIGV4_EXPLAIN_H
#define CRYPTO_SIGV4_SIGV4_EXPLAIN_H

#include "crypto/sigv4/sigv4_canonical.h"

/* Sets and returns ERR_INVALID_SIGNATURE. The message's first line is AWS's fixed text. The other
 * lines are for the client only, and must not be logged or audited. `canonical` is the output of
 * sigv4_canonical_request, or NULL if that failed. Session tokens are redacted. */
enum errc sigv4_explain(const struct sigv4_request *request, const struct sigv4_claim *claim,
                        const struct buf *canonical, struct err *err);

#endif
