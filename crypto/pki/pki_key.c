#include "crypto/pki/pki_key.h"

#include "crypto/pki/pki_internal.h"

#include <openssl/err.h>

#include <string.h>

struct pki_key {
    struct arena *arena;
    struct pki_chain chain;
    EVP_PKEY *private_key;
};

static void free_key(void *key) {
    EVP_PKEY_free(((struct pki_key *)key)->private_key);
}

/* Other blocks are skipped, so that one file can hold both the key and the certificates. */
static enum errc add_certificate(void *arg, const char *label, const uint8_t *der, size_t len,
                                 struct err *err) {
    struct pki_key *key = arg;
    struct pki_chain *chain = &key->chain;

    if (strcmp(label, "CERTIFICATE") != 0) {
        return OK;
    }
    if (chain->n_intermediates == PKI_INTERMEDIATES_MAX) {
        return err_set(err, ERR_VALIDATION,
                       "A chain can have at most %d intermediate certificates.",
                       PKI_INTERMEDIATES_MAX);
    }
    return pki_certificate_read(
        der, len, key->arena,
        chain->leaf == NULL ? &chain->leaf : &chain->intermediates[chain->n_intermediates++], err);
}

static enum errc add_private_key(void *arg, const char *label, const uint8_t *der, size_t len,
                                 struct err *err) {
    struct pki_key *key = arg;

    if (key->private_key == NULL && strstr(label, "PRIVATE KEY") != NULL) {
        key->private_key = d2i_AutoPrivateKey(NULL, &der, (long)len);
    }
    return OK;
}

static enum errc check_pair(const struct pki_key *key, struct err *err) {
    if (key->chain.leaf == NULL || key->chain.leaf->key_type == PKI_KEY_OTHER) {
        return err_set(err, ERR_VALIDATION, "There is no certificate for an RSA or ECDSA key.");
    }
    if (key->private_key == NULL) {
        return err_set(err, ERR_VALIDATION, "There is no private key without a passphrase.");
    }
    return X509_check_private_key(key->chain.leaf->x509, key->private_key) == 1
               ? OK
               : err_set(err, ERR_VALIDATION,
                         "The private key does not belong to the certificate.");
}

enum errc pki_key_read(const char *certificates, size_t len, const struct secret *private_key,
                       struct arena *arena, const struct pki_key **ret, struct err *err) {
    struct pki_key *key = arena_alloc(arena, sizeof(*key));

    if (key == NULL || !arena_at_end(arena, free_key, key)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    key->arena = arena;
    enum errc code = pki_pem_each(certificates, len, add_certificate, key, err);

    if (code == OK && private_key->len > 0) {
        code = pki_pem_each((const char *)private_key->data, private_key->len, add_private_key, key,
                            err);
    }
    code = code == OK ? check_pair(key, err) : code;
    ERR_clear_error();
    if (code == OK) {
        *ret = key;
    }
    return code;
}

const struct pki_chain *pki_key_chain(const struct pki_key *key) {
    return &key->chain;
}

bool pki_key_sign(const struct pki_key *key, const void *data, size_t len,
                  uint8_t out[PKI_SIGNATURE_MAX], size_t *ret_len) {
    EVP_MD_CTX *context = EVP_MD_CTX_new();

    *ret_len = PKI_SIGNATURE_MAX;
    const bool is_signed =
        context != NULL &&
        EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key->private_key) == 1 &&
        EVP_DigestSign(context, out, ret_len, data, len) == 1;

    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_signed;
}

void pki_certificate_write(const struct pki_certificate *certificate, struct buf *out) {
    unsigned char *der = NULL;
    const int len = i2d_X509(certificate->x509, &der);

    if (len > 0) {
        base64_encode(out, der, (size_t)len);
    } else {
        out->failed = true;
    }
    OPENSSL_free(der);
}
