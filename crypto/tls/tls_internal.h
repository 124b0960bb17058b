/* What the files of tls.h share. Internal to crypto/. Any thread. */
#ifndef CRYPTO_TLS_TLS_INTERNAL_H
#define CRYPTO_TLS_TLS_INTERNAL_H

#include "crypto/tls/tls.h"

#include <openssl/ssl.h>

#include <pthread.h>

struct tls_context {
    pthread_mutex_t lock;    /* of `ctx` where tls_reload may put another in its place */
    SSL_CTX *ctx;            /* owned */
    _Atomic uint64_t number; /* changes with `ctx`, and no other context of the process has it */
};

/* Returns a server's session with the context's current certificate, or NULL without memory. */
SSL *tls_accept(struct tls_context *context);

/* Hexadecimal digits of a node in a certificate's name. */
enum { TLS_NODE_TEXT = 16 };

/* What the certificate names; false when it names no region, two of them, or a node of another one.
 */
MUSTCHECK bool tls_name_of(const X509 *cert, struct tls_name *ret);

/* Makes every handshake of `ctx` fail if tls_chain_fault refuses the peer's certificates. */
void tls_chain_guard(SSL_CTX *ctx);
/* Returns why OpenSSL must not parse the body of a Certificate message, or NULL if it may. */
const char *tls_chain_fault(const uint8_t *body, size_t len, bool is_tls_1_3);

/* Works like tls_hosts_each. `cert` may be NULL. */
void tls_hosts_of(const X509 *cert, void (*visit)(void *arg, const char *host), void *arg);
/* Returns true if the certificate is valid for the host. `cert` may be NULL. `flags` are those of
 * X509_check_host. */
bool tls_covers_host(X509 *cert, const char *host, unsigned flags);
/* Returns the owned certificate of a word (tls_proof.h), or NULL. */
X509 *tls_word_decode(const char *word, size_t len);
/* `cert` may be NULL. */
bool tls_is_proof(const X509 *cert, const char *label, const char *text, const char *proof);
/* Returns true for a node's certificate. In a file of authorities, such a *pin* vouches only for
 * itself. */
bool tls_is_pin(X509 *cert);
/* Returns the position of the authority or pin in the file that vouches for `cert`, or -1. */
int tls_find_voucher(const char *ca_path, X509 *cert);
/* Creates a key, and writes a signing request for it as PEM. Returns the owned key, or NULL. */
EVP_PKEY *tls_request_make(BIO *out);

#endif
