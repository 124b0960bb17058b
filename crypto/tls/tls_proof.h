/* Creates and verifies signatures with the keys of certificates, and checks which node a
 * certificate belongs to. A *word* is a certificate in base64, as in tls_authorities.h. Any thread
 * may call these functions.
 */
#ifndef CRYPTO_TLS_TLS_PROOF_H
#define CRYPTO_TLS_TLS_PROOF_H

#include "crypto/tls/tls.h"

enum {
    TLS_PROOF_TEXT = 2048, /* hexadecimal digits; enough for an RSA key of 8192 bits */
    TLS_WORD = 4096,
};

/* `label` names the purpose, so that no proof is valid for another one. */
MUSTCHECK enum errc tls_proof_make(const char *key_path, const char *label, const char *text,
                                   char out[TLS_PROOF_TEXT + 1], struct err *err);
/* Returns true if the key of any certificate in the list `words` has made the proof. */
bool tls_proof_is_valid(const char *words, const char *label, const char *text, const char *proof);

/* Writes the word of the file's first certificate. Returns false if there is none that fits. */
MUSTCHECK bool tls_word_read(const char *path, char out[TLS_WORD + 1]);
/* Returns true if the file has the private key of a certificate in the list `words`. */
bool tls_words_have_key(const char *words, const char *key_path);
/* Returns true if a node that trusts `ca_path` takes the word as the certificate of this node of
 * this region. Such a certificate cannot sign others. The dates are not checked. */
bool tls_word_is_of_node(const char *word, const char *ca_path, const char *region, uint64_t node);

#endif
