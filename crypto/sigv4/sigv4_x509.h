/* Signs and verifies requests with the key of an X.509 certificate, as IAM Roles Anywhere does
 * (AWS4-X509-RSA-SHA256 and AWS4-X509-ECDSA-SHA256). Only the header form exists. Does no I/O. */
#ifndef CRYPTO_SIGV4_SIGV4_X509_H
#define CRYPTO_SIGV4_SIGV4_X509_H

#include "crypto/pki/pki_key.h"
#include "crypto/sigv4/sigv4_client.h"

struct sigv4_x509_claim {
    struct sigv4_claim scope; /* its access_key_id is the certificate's decimal serial number */
    enum pki_key_type key_type;
    uint8_t signature[PKI_SIGNATURE_MAX];
    size_t signature_len;
    struct pki_chain chain; /* in the arena */
};

/* Reads the Authorization header and the certificates. Fails like sigv4_parse, and with
 * ERR_VALIDATION for a certificate that cannot be read. Check the scope with sigv4_check_scope. */
MUSTCHECK enum errc sigv4_x509_parse(const struct sigv4_request *request, struct arena *arena,
                                     struct sigv4_x509_claim *ret, struct err *err);

/* Reads only the Authorization header. Returns false if it is not an X.509 signature. */
MUSTCHECK bool sigv4_x509_parse_scope(const struct sigv4_request *request, struct sigv4_claim *ret);

/* Verifies that the holder of the certificate's key has signed the request, with its body and its
 * certificates. This says nothing about who issued the certificate. Fails with
 * ERR_INVALID_SIGNATURE or ERR_NO_MEMORY. */
MUSTCHECK enum errc sigv4_x509_verify(const struct sigv4_request *request,
                                      const struct sigv4_x509_claim *claim, struct err *err);

/* The "Name: value" header lines to send, in addition to those of sigv4_call.more. */
struct sigv4_x509_lines {
    const char *items[4];
    size_t n;
};

/* The lines live in the arena. Returns false if memory runs out or the request is too long. */
MUSTCHECK bool sigv4_x509_call_sign(const struct pki_key *key, const struct sigv4_call *call,
                                    struct arena *arena, struct sigv4_x509_lines *ret);

#endif
