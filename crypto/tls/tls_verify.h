/* Validates a certificate file as a TLS peer would. Any thread may call these functions. */
#ifndef CRYPTO_TLS_TLS_VERIFY_H
#define CRYPTO_TLS_TLS_VERIFY_H

#include "base/errc.h"

/* Checks that an authority in `ca_path` has signed the chain in `cert_path`, and that each
 * certificate is valid now. Returns ERR_ACCESS_DENIED if not, and ERR_IO or ERR_CRYPTO if a file
 * cannot be read. */
MUSTCHECK enum errc tls_verify(const char *ca_path, const char *cert_path, struct err *err);

#endif
