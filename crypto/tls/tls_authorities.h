/* Lists of the certificate authorities that clients trust, and the check that such a client makes.
 *
 * A list is a text whose words are separated by commas, so tls_hosts_next walks it. A word is a
 * certificate in base64, or AUTHORITY_SYSTEM. Any thread may call these functions. */
#ifndef CRYPTO_TLS_TLS_AUTHORITIES_H
#define CRYPTO_TLS_TLS_AUTHORITIES_H

#include "crypto/tls/tls.h"

/* This word stands for the authorities of the operating system that reads the list. */
#define AUTHORITY_SYSTEM "system"

enum {
    AUTHORITY_ID = 16, /* hexadecimal digits: the start of the certificate's SHA-256 fingerprint */
    AUTHORITY_IDS = 1024,
    AUTHORITIES_TEXT = 24 * 1024, /* about 12 certificates with RSA keys of 4096 bits */
    TLS_CHAIN_TEXT = 24 * 1024,
};

struct tls_authority {
    char id[AUTHORITY_ID + 1];
    char subject[160]; /* in the form of RFC 2253, with all bytes outside printable ASCII escaped */
    int64_t ends_s;    /* 0 for the system's authorities */
    bool is_root;      /* the certificate is self-signed */
};

/* Returns false if the word is not valid. */
MUSTCHECK bool tls_authority_describe(const char *word, size_t len, struct tls_authority *ret);
/* Writes the ids of the list's authorities, separated by commas. */
void tls_authorities_ids(const char *list, char out[AUTHORITY_IDS]);

/* Appends a word, unless the list has it. Returns false if the word does not fit. */
MUSTCHECK bool tls_authorities_add(char list[AUTHORITIES_TEXT], const char *word, size_t len);
/* Appends the authorities of a file in PEM or DER. Fails with ERR_IO, ERR_CRYPTO or
 * ERR_LIMIT_EXCEEDED. */
MUSTCHECK enum errc tls_authorities_read(const char *path, char list[AUTHORITIES_TEXT],
                                         struct err *err);
/* Appends the list to `out` as PEM. The system's authorities are copied from its file, after a line
 * by which tls_authorities_read recognizes them. */
MUSTCHECK enum errc tls_authorities_write(const char *list, struct buf *out, struct err *err);

/* A chain is PEM text that begins with the server's certificate. */

/* Writes the chain that a server presents. Call it on the thread that reloads the context. */
MUSTCHECK bool tls_context_chain(const struct tls_context *context, char out[TLS_CHAIN_TEXT]);
/* Reads the certificates of a file, and leaves out a key that the file may have too. */
MUSTCHECK enum errc tls_chain_read(const char *path, char out[TLS_CHAIN_TEXT], struct err *err);
/* Verifies the chain as a client that trusts the list would, and writes the id of the authority
 * that vouches for it. Fails with ERR_ACCESS_DENIED, and a clause such as "it has expired". */
MUSTCHECK enum errc tls_chain_verify(const char *chain, const char *list,
                                     char out_id[AUTHORITY_ID + 1], struct err *err);
/* Writes an id of the server's certificate, in the form of an authority's. Returns false if the
 * chain is not valid PEM. */
MUSTCHECK bool tls_chain_id(const char *chain, char out[AUTHORITY_ID + 1]);
/* Returns true if an alternative name covers the host. Many clients ignore the common name. */
bool tls_chain_has_host(const char *chain, const char *host);
/* Returns true if the PEM text `key` has the private key of the chain, without a passphrase. */
bool tls_chain_has_key(const char *chain, const struct buf *key);

#endif
