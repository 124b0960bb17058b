/* Walks over DER (ITU-T X.690) without allocations. Internal to crypto/. All functions are pure. */
#ifndef CRYPTO_PKI_PKI_DER_H
#define CRYPTO_PKI_PKI_DER_H

#include <stdbool.h>
#include <stdint.h>

enum { DER_SEQUENCE = 0x30 };

struct der_span {
    const uint8_t *at;
    const uint8_t *end;
};

struct der_element {
    int tag; /* the first byte */
    struct der_span whole;
    struct der_span content;
};

/* Takes the next element off `span`. Returns false at the end, and for an indefinite length. */
bool pki_der_take(struct der_span *span, struct der_element *ret);

/* Finds the SubjectPublicKeyInfo of a certificate. Returns false if the data is no certificate. */
bool pki_der_find_key(struct der_span certificate, struct der_span *ret);

/* Returns false if a SubjectPublicKeyInfo is malformed or spells out its own curve or group. Check
 * this before OpenSSL parses a key from outside. OpenSSL computes square roots on a spelled-out
 * curve while it parses, and a crafted curve makes that take half a second. */
bool pki_der_key_is_cheap(struct der_span key);

#endif
