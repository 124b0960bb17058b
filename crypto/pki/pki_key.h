/* A client's certificate with its private key, for signing requests. Any thread. */
#ifndef CRYPTO_PKI_PKI_KEY_H
#define CRYPTO_PKI_PKI_KEY_H

#include "base/wipe.h"
#include "crypto/pki/pki_certificate.h"

struct pki_key;

/* Reads PEM texts. `certificates` has the client's certificate first, and then any intermediate
 * certificates. The key is an RSA or ECDSA key without a passphrase, and must belong to the first
 * certificate. *ret lives in the arena. Fails with ERR_VALIDATION or ERR_NO_MEMORY. */
MUSTCHECK enum errc pki_key_read(const char *certificates, size_t len,
                                 const struct secret *private_key, struct arena *arena,
                                 const struct pki_key **ret, struct err *err);

const struct pki_chain *pki_key_chain(const struct pki_key *key);

/* Signs the SHA-256 of `data`, as pki_certificate_verifies expects. */
MUSTCHECK bool pki_key_sign(const struct pki_key *key, const void *data, size_t len,
                            uint8_t out[PKI_SIGNATURE_MAX], size_t *ret_len);

/* Appends the base64 of the certificate's DER. Look at out->failed. */
void pki_certificate_write(const struct pki_certificate *certificate, struct buf *out);

#endif
