#include "crypto/tls/tls_proof.h"

#include "base/bytes.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_internal.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

static void free_cert(X509 **cert) {
    X509_free(*cert);
}

static void free_key(EVP_PKEY **key) {
    EVP_PKEY_free(*key);
}

static void free_digest(EVP_MD_CTX **digest) {
    EVP_MD_CTX_free(*digest);
}

enum errc tls_proof_make(const char *key_path, const char *label, const char *text,
                         char out[TLS_PROOF_TEXT + 1], struct err *err) {
    AUTO(free_digest) EVP_MD_CTX *digest = EVP_MD_CTX_new();
    AUTO(free_key) EVP_PKEY *key = NULL;
    uint8_t signature[TLS_PROOF_TEXT / 2];
    size_t len = sizeof(signature);
    const enum errc code = tls_pem_read_key(key_path, &key, err);

    out[0] = '\0';
    if (code != OK) {
        return code;
    }
    if (digest == NULL || EVP_DigestSignInit(digest, NULL, EVP_sha256(), NULL, key) != 1 ||
        EVP_DigestSignUpdate(digest, label, strlen(label)) != 1 ||
        EVP_DigestSignUpdate(digest, text, strlen(text)) != 1 ||
        EVP_DigestSignFinal(digest, signature, &len) != 1) {
        return tls_pem_failed(err, "cannot sign with", key_path);
    }
    hex_encode(signature, len, out);
    return OK;
}

bool tls_is_proof(const X509 *cert, const char *label, const char *text, const char *proof) {
    AUTO(free_digest) EVP_MD_CTX *digest = EVP_MD_CTX_new();
    const size_t len = strlen(proof) / 2;
    uint8_t signature[TLS_PROOF_TEXT / 2];
    const bool is_valid =
        cert != NULL && digest != NULL && len <= sizeof(signature) &&
        hex_decode(proof, strlen(proof), signature, len) &&
        EVP_DigestVerifyInit(digest, NULL, EVP_sha256(), NULL, X509_get0_pubkey(cert)) == 1 &&
        EVP_DigestVerifyUpdate(digest, label, strlen(label)) == 1 &&
        EVP_DigestVerifyUpdate(digest, text, strlen(text)) == 1 &&
        EVP_DigestVerifyFinal(digest, signature, len) == 1;

    ERR_clear_error();
    return is_valid;
}

bool tls_proof_is_valid(const char *words, const char *label, const char *text, const char *proof) {
    const char *word;
    size_t len;

    while (tls_hosts_next(&words, &word, &len)) {
        AUTO(free_cert) X509 *cert = tls_word_decode(word, len);

        if (tls_is_proof(cert, label, text, proof)) {
            return true;
        }
    }
    return false;
}

bool tls_word_read(const char *path, char out[TLS_WORD + 1]) {
    AUTO(free_cert) X509 *cert = NULL;
    uint8_t der[TLS_WORD / 4 * 3], *end = der;
    const int len = tls_pem_read_cert(path, &cert, NULL) == OK ? i2d_X509(cert, NULL) : 0;

    out[0] = '\0';
    return len > 0 && (size_t)len <= sizeof(der) && i2d_X509(cert, &end) == len &&
           EVP_EncodeBlock((uint8_t *)out, der, len) > 0;
}

bool tls_words_have_key(const char *words, const char *key_path) {
    AUTO(free_key) EVP_PKEY *key = NULL;
    const bool is_read = tls_pem_read_key(key_path, &key, NULL) == OK;
    bool has_key = false;
    const char *word;
    size_t len;

    while (is_read && !has_key && tls_hosts_next(&words, &word, &len)) {
        AUTO(free_cert) X509 *cert = tls_word_decode(word, len);

        has_key = cert != NULL && X509_check_private_key(cert, key) == 1;
    }
    ERR_clear_error();
    return has_key;
}

int tls_find_voucher(const char *ca_path, X509 *cert) {
    STACK_OF(X509) *trusted = NULL;
    const int n = tls_pem_read_certs(ca_path, "no authority in", &trusted, NULL) == OK
                      ? sk_X509_num(trusted)
                      : 0;
    int found = -1;

    for (int i = 0; found < 0 && i < n; i++) {
        X509 *entry = sk_X509_value(trusted, i);

        if (tls_is_pin(entry) ? X509_cmp(entry, cert) == 0
                              : X509_verify(cert, X509_get0_pubkey(entry)) == 1) {
            found = i;
        }
    }
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    return found;
}

bool tls_is_pin(X509 *cert) {
    struct tls_name name;

    return X509_check_ca(cert) == 0 && tls_name_of(cert, &name);
}

bool tls_word_is_of_node(const char *word, const char *ca_path, const char *region, uint64_t node) {
    AUTO(free_cert) X509 *cert = tls_word_decode(word, strlen(word));
    struct tls_name name;

    return cert != NULL && strpbrk(word, ", \t\r\n") == NULL && tls_is_pin(cert) &&
           tls_name_of(cert, &name) && strcmp(name.region, region) == 0 &&
           (name.node == node || name.node == 0) && tls_find_voucher(ca_path, cert) >= 0;
}
