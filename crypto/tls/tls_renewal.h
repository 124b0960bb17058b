/* Renews a certificate of the deployment's authority, with a new key.
 *
 * The holder signs its request for the new key with the old key. The signer therefore learns that
 * the sender owns the old certificate, even if that certificate is public, as the API's is. Any
 * thread may call these functions. */
#ifndef CRYPTO_TLS_TLS_RENEWAL_H
#define CRYPTO_TLS_TLS_RENEWAL_H

#include "crypto/tls/tls.h"

enum { TLS_RENEWAL_TEXT = 6 * 1024 }; /* the longest PEM text, with TLS_HOSTS_MAX of names */

struct tls_facts {
    bool is_own;      /* the authority has signed the certificate, and Redoubt has created it */
    bool is_of_first; /* the first of the authorities has signed it */
    int64_t ends_s;
    struct tls_name name;          /* its region is "" unless this is a certificate between nodes */
    char hosts[TLS_HOSTS_MAX + 1]; /* separated by commas */
};

/* Reads the certificate at files->cert_path. An expired certificate is no error. */
MUSTCHECK enum errc tls_facts_read(const struct tls_files *files, struct tls_facts *ret,
                                   struct err *err);

/* A node sends its old certificate, a signing request for the new key, and `proof`, which is the
 * old key's signature of that request. The new `key` stays on the node. All are NUL-terminated
 * texts. */
struct tls_renewal {
    struct buf certificate, request, proof, key;
};

/* Creates a key, and a request for it. Call tls_renewal_fini on *ret, even after an error. */
MUSTCHECK enum errc tls_renewal_begin(const struct tls_files *files, struct tls_renewal *ret,
                                      struct err *err);
void tls_renewal_fini(struct tls_renewal *renewal);

/* Returns ERR_ACCESS_DENIED unless `certificate` is one of our own and its key has signed
 * `request`. The arguments are the texts of struct tls_renewal. */
MUSTCHECK enum errc tls_renewal_verify(const char *ca_path, const char *certificate,
                                       const char *request, const char *proof,
                                       struct tls_facts *ret, struct err *err);

#endif
