/* Reads the X.509 certificates (RFC 5280) with which clients of IAM Roles Anywhere sign requests.
 *
 * Nothing in this header decides whether a certificate is trusted: see crypto/pki/pki_trust.h. All
 * results live in the given arena. Any thread. */
#ifndef CRYPTO_PKI_PKI_CERTIFICATE_H
#define CRYPTO_PKI_PKI_CERTIFICATE_H

#include "base/arena.h"
#include "base/errc.h"
#include "crypto/digest.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    PKI_INTERMEDIATES_MAX = 5, /* AWS's limit for the header X-Amz-X509-Chain */
    /* RFC 5280 allows 20 bytes. The hexadecimal form must fit into a source identity. */
    PKI_SERIAL_MAX = 30,
    /* The upper limit bounds the work that a caller can cause before it is authenticated. */
    PKI_RSA_BITS_MIN = 2048,
    PKI_RSA_BITS_MAX = 8192,
    PKI_SIGNATURE_MAX = PKI_RSA_BITS_MAX / 8,
};

enum pki_key_type { PKI_KEY_OTHER, PKI_KEY_RSA, PKI_KEY_ECDSA };

enum pki_field { PKI_SUBJECT, PKI_ISSUER, PKI_ALTERNATIVE_NAME };

/* An attribute of a distinguished name, or the first alternative name of a type. */
struct pki_attribute {
    enum pki_field field;
    /* "CN", "OU" and so on. For alternative names: "DNS", "URI", or "Name/CN" and so on. */
    const char *name;
    /* The values of a repeated attribute are joined with "/", in the certificate's order. NULL if a
     * value is not text, or contains a NUL. */
    const char *value;
};

struct pki_certificate {
    struct x509_st *x509; /* only for crypto/ */
    enum pki_key_type key_type;
    const char *serial_hex; /* lower case, with an even number of digits */
    const char *serial_decimal;
    const char *subject; /* in the form of RFC 2253, with all bytes outside ASCII escaped */
    const char *issuer;
    char sha256[2 * DIGEST_SIZE + 1]; /* the fingerprint, in lower-case hexadecimal */
    int64_t not_before_ms;
    int64_t not_after_ms;
    const struct pki_attribute *attributes;
    size_t n_attributes;
};

/* A client's certificate, and the intermediate certificates that it has sent, in any order. */
struct pki_chain {
    const struct pki_certificate *leaf;
    const struct pki_certificate *intermediates[PKI_INTERMEDIATES_MAX];
    size_t n_intermediates;
};

/* Parses one certificate in DER. Fails with ERR_VALIDATION or ERR_NO_MEMORY. */
MUSTCHECK enum errc pki_certificate_read(const uint8_t *der, size_t len, struct arena *arena,
                                         const struct pki_certificate **ret, struct err *err);

/* Returns the attribute, or NULL if the certificate does not have it. */
const struct pki_attribute *pki_certificate_attribute(const struct pki_certificate *certificate,
                                                      enum pki_field field, const char *name);

/* Checks AWS's rules for an end-entity certificate, and the type and size of its key. Fails with
 * ERR_ACCESS_DENIED and a message that names the broken rule. */
MUSTCHECK enum errc pki_certificate_check_usage(const struct pki_certificate *certificate,
                                                struct err *err);

/* Fails with ERR_ACCESS_DENIED if the certificate has expired or is not valid yet. */
MUSTCHECK enum errc pki_certificate_check_time(const struct pki_certificate *certificate,
                                               int64_t now_ms, struct err *err);

/* Verifies an RSA (PKCS #1 v1.5) or ECDSA signature over the SHA-256 of `data`. */
MUSTCHECK bool pki_certificate_verifies(const struct pki_certificate *certificate, const void *data,
                                        size_t len, const uint8_t *signature, size_t signature_len);

#endif
