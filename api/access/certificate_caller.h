/* Authenticates a request that is signed with the key of an X.509 certificate. The operation must
 * be declared with `is_unsigned`, so that the pipeline limits its rate by the client's network
 * before any public-key operation runs. Worker threads. */
#ifndef API_ACCESS_CERTIFICATE_CALLER_H
#define API_ACCESS_CERTIFICATE_CALLER_H

#include "api/operations/op.h"
#include "crypto/pki/pki_trust.h"

/* Checks the signature's scope and time, the signature itself, and the rules and validity period of
 * the certificate. The request may be signed for any region. Sets context->certificate for the
 * audit trail. *ret lives in the arena.
 *
 * Anybody can create a certificate that passes. Call certificate_caller_trust next. */
MUSTCHECK enum errc certificate_caller_authenticate(struct op_context *context,
                                                    const struct pki_chain **ret);

/* Verifies that a CA of the PEM bundle has issued the certificate. `bundle` is NULL if the trust
 * anchor does not exist, which gives the same error as a foreign certificate. On success, the audit
 * record names the certificate's holder as the caller, in `account`. `ret` may be NULL. */
MUSTCHECK enum errc certificate_caller_trust(struct op_context *context,
                                             const struct pki_chain *chain, const char *bundle,
                                             const char *account, const struct pki_path **ret);

#endif
