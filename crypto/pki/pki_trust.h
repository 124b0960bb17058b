/* Validates bundles of CA certificates and certificate revocation lists (CRLs), and decides by them
 * whether a client's certificate is trusted. Does no I/O. Any thread. */
#ifndef CRYPTO_PKI_PKI_TRUST_H
#define CRYPTO_PKI_PKI_TRUST_H

#include "crypto/pki/pki_certificate.h"

/* Checks the PEM text of a trust anchor: one or more CA certificates that follow AWS's rules, at
 * least one of which has not expired. A certificate need not be self-signed. Fails with
 * ERR_VALIDATION and a message for the user, or with ERR_NO_MEMORY. */
MUSTCHECK enum errc pki_bundle_check(const char *bundle, int64_t now_ms, struct err *err);

/* Checks a CRL in DER, or one or more CRLs in PEM, for the trust anchor with this bundle. A CRL
 * that names a CA of the bundle as its issuer must have that CA's signature. Any other CRL is taken
 * to come from an intermediate CA. Fails like pki_bundle_check. */
MUSTCHECK enum errc pki_crl_check(const uint8_t *data, size_t len, const char *bundle,
                                  struct err *err);

/* A verified path from a client's certificate to a certificate of a bundle. */
struct pki_path;

/* Verifies the path by RFC 5280. *ret lives in the arena. Fails with ERR_NO_MEMORY, or with
 * ERR_ACCESS_DENIED. The message is PKI_UNTRUSTED alone, unless a CA of the bundle has really
 * signed the chain: a stranger learns nothing about the bundle. */
MUSTCHECK enum errc pki_path_verify(const struct pki_chain *chain, const char *bundle,
                                    int64_t now_ms, struct arena *arena,
                                    const struct pki_path **ret, struct err *err);
#define PKI_UNTRUSTED "Untrusted signing certificate"

/* Fails with ERR_ACCESS_DENIED if the data, which has passed pki_crl_check, revokes any certificate
 * of the path. The dates of a CRL do not matter. Data that cannot be read gives ERR_CORRUPT. */
MUSTCHECK enum errc pki_path_check_crl(const struct pki_path *path, const uint8_t *data, size_t len,
                                       struct err *err);

#endif
