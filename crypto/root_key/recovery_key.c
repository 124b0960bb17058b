#include "crypto/root_key/recovery_key.h"

#include "crypto/digest.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BITS_MIN = 2048 };
#define LABEL "redoubt root key "

struct recovery_key {
    EVP_PKEY *key; /* owned */
    uint8_t id[RECOVERY_KEY_ID];
};

static void compute_id(const EVP_PKEY *key, uint8_t out[RECOVERY_KEY_ID]) {
    uint8_t digest[DIGEST_SIZE];
    uint8_t *der = NULL;
    const int len = i2d_PUBKEY(key, &der);

    CHECK(len > 0);
    digest_sha256(der, (size_t)len, digest);
    memcpy(out, digest, RECOVERY_KEY_ID);
    OPENSSL_free(der);
}

enum errc recovery_key_open(const char *path, bool is_private, struct recovery_key **ret,
                            struct err *err) {
    EVP_PKEY *pkey = NULL;
    struct recovery_key *key;
    enum errc code =
        is_private ? tls_pem_read_key(path, &pkey, err) : tls_pem_read_public_key(path, &pkey, err);

    if (code != OK) {
        return code;
    }
    if (EVP_PKEY_get_base_id(pkey) != EVP_PKEY_RSA || EVP_PKEY_get_bits(pkey) < BITS_MIN ||
        EVP_PKEY_get_size(pkey) > RECOVERY_SEALED_MAX) {
        EVP_PKEY_free(pkey);
        return err_set(err, ERR_CRYPTO,
                       "%s: a recovery key must be an RSA key of at least %d bits. Create one with "
                       "`openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:4096`",
                       path, BITS_MIN);
    }
    key = calloc(1, sizeof(*key));
    if (key == NULL) {
        EVP_PKEY_free(pkey);
        return err_default(err, ERR_NO_MEMORY);
    }
    key->key = pkey;
    compute_id(pkey, key->id);
    *ret = key;
    return OK;
}

void recovery_key_free(struct recovery_key *key) {
    if (key != NULL) {
        EVP_PKEY_free(key->key);
        free(key);
    }
}

void recovery_key_id(const struct recovery_key *key, uint8_t out[RECOVERY_KEY_ID]) {
    memcpy(out, key->id, RECOVERY_KEY_ID);
}

/* The OAEP label binds the ciphertext to the region. */
static bool set_padding(EVP_PKEY_CTX *ctx, const char *region) {
    const size_t len = strlen(LABEL) + strlen(region);
    char *label = OPENSSL_malloc(len + 1);

    if (label == NULL) {
        return false;
    }
    (void)snprintf(label, len + 1, LABEL "%s", region);
    if (EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) != 1 ||
        EVP_PKEY_CTX_set_rsa_oaep_md(ctx, EVP_sha256()) != 1 ||
        EVP_PKEY_CTX_set_rsa_mgf1_md(ctx, EVP_sha256()) != 1 ||
        EVP_PKEY_CTX_set0_rsa_oaep_label(ctx, label, (int)len) != 1) {
        OPENSSL_free(label);
        return false;
    }
    return true; /* the context now owns the label */
}

enum errc recovery_key_seal(const struct recovery_key *key, const char *region,
                            const uint8_t root[KEYRING_KEY], struct buf *out) {
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key->key, NULL);
    uint8_t sealed[RECOVERY_SEALED_MAX];
    size_t len = sizeof(sealed);
    const bool is_sealed = ctx != NULL && EVP_PKEY_encrypt_init(ctx) == 1 &&
                           set_padding(ctx, region) &&
                           EVP_PKEY_encrypt(ctx, sealed, &len, root, KEYRING_KEY) == 1;

    EVP_PKEY_CTX_free(ctx);
    ERR_clear_error();
    if (is_sealed) {
        buf_append(out, sealed, len);
    }
    return !is_sealed ? ERR_CRYPTO : out->failed ? ERR_NO_MEMORY : OK;
}

enum errc recovery_key_unseal(const struct recovery_key *key, const char *region,
                              const uint8_t *sealed, size_t len, uint8_t out[KEYRING_KEY]) {
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key->key, NULL);
    uint8_t plain[RECOVERY_SEALED_MAX];
    size_t plain_len = sizeof(plain);
    const bool is_open =
        ctx != NULL && EVP_PKEY_decrypt_init(ctx) == 1 && set_padding(ctx, region) &&
        EVP_PKEY_decrypt(ctx, plain, &plain_len, sealed, len) == 1 && plain_len == KEYRING_KEY;

    if (is_open) {
        memcpy(out, plain, KEYRING_KEY);
    }
    wipe(plain, sizeof(plain));
    EVP_PKEY_CTX_free(ctx);
    ERR_clear_error();
    return is_open ? OK : ERR_CRYPTO;
}
