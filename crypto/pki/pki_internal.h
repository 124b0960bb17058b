/* Functions that the files of crypto/pki share. Internal to crypto/. */
#ifndef CRYPTO_PKI_PKI_INTERNAL_H
#define CRYPTO_PKI_PKI_INTERNAL_H

#include "crypto/pki/pki_certificate.h"

#include <openssl/x509.h>

/* A verified path from the client's certificate, which comes first, to a certificate of the bundle.
 * The CAs of the bundle that stand above that certificate follow. */
struct pki_path {
    STACK_OF(X509) * certificates;
};

/* Parses exactly one certificate. Returns owned. On failure it returns NULL, and sets *ret_fault to
 * the predicate of a sentence about the certificate. */
X509 *pki_x509_parse(const uint8_t *der, size_t len, const char **ret_fault);

/* Returns true if the certificate is signed with SHA-256 or something at least as strong. */
bool pki_signature_is_strong(X509 *x509);

/* Receives a decoded PEM block, whose label is a text such as "CERTIFICATE". */
typedef enum errc pki_block_fn(void *arg, const char *label, const uint8_t *der, size_t len,
                               struct err *err);

/* Calls `visit` for each block until a call fails. Text between the blocks and indentation are
 * ignored. Fails with ERR_VALIDATION if a block is damaged, or if the text has no block. */
MUSTCHECK enum errc pki_pem_each(const char *text, size_t len, pki_block_fn *visit, void *arg,
                                 struct err *err);

/* Reads the certificates of a PEM text. Returns owned (pki_certificates_free). */
MUSTCHECK enum errc pki_certificates_read(const char *text, STACK_OF(X509) * *ret, struct err *err);
void pki_certificates_free(void *certificates);

#endif
