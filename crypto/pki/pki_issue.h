/* Creates the keys of enrolled machines, and issues and verifies their certificates.
 *
 * A machine's key is ECDSA P-256, which AWS's signing helper can use. Its authority is a bare
 * Ed25519 key without a certificate. Nothing here does I/O. Any thread may call these functions. */
#ifndef CRYPTO_PKI_PKI_ISSUE_H
#define CRYPTO_PKI_PKI_ISSUE_H

#include "base/wipe.h"
#include "crypto/pki/pki_certificate.h"

enum {
    PKI_AUTHORITY_KEY = 32, /* any random bytes of this length are a key (RFC 8032) */
    PKI_ISSUED_SERIAL = 16,
    PKI_PUBLIC_KEY_MAX = 256,
};

/* Creates a private key in PEM. The caller owns *ret. Fails with ERR_NO_MEMORY. */
MUSTCHECK enum errc pki_private_key_new(struct secret *ret, struct err *err);
/* Appends the SubjectPublicKeyInfo, in DER, of a private key in PEM. Fails with ERR_VALIDATION. */
MUSTCHECK enum errc pki_public_key_write(const struct secret *private_key, struct buf *out,
                                         struct err *err);

/* All pointers are borrowed. */
struct pki_order {
    const struct secret *authority;
    const char *issuer, *subject;    /* the common names */
    const struct secret *public_key; /* untrusted input, as pki_public_key_write writes it */
    uint8_t serial[PKI_ISSUED_SERIAL];
    int64_t not_before_ms, not_after_ms;
};

/* Appends the certificate in DER. Fails with ERR_VALIDATION unless the public key is a P-256 key,
 * and with ERR_NO_MEMORY. */
MUSTCHECK enum errc pki_issue(const struct pki_order *order, struct buf *out, struct err *err);
/* Returns true if this authority has signed the certificate. The dates are not checked. */
MUSTCHECK bool pki_is_issued_by(const struct pki_certificate *certificate,
                                const struct secret *authority);

/* Appends the certificates of a PEM text in DER, one after another. Fails with ERR_VALIDATION. The
 * caller checks out->failed. */
MUSTCHECK enum errc pki_bundle_to_der(const char *text, struct buf *out, struct err *err);
/* Reverses pki_bundle_to_der. Returns false if the bytes are not certificates, or do not fit. */
MUSTCHECK bool pki_bundle_to_pem(const uint8_t *der, size_t len, struct buf *out);

#endif
