#include "crypto/tls/signer.h"

#include "base/locked.h"
#include "base/wipe.h"
#include "crypto/tls/tls_pem.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <sodium.h>

/* libsodium signs: the same bytes as OpenSSL's in less than half of the time, and every answer
 * waits for a signature. */
struct signer {
    uint8_t key[crypto_sign_ed25519_SECRETKEYBYTES];
    uint8_t public_key[SIGNER_PUBLIC];
};

enum errc signer_create(const char *path, struct err *err) {
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    enum errc code;

    if (key == NULL) {
        return tls_pem_failed(err, "cannot generate a key for", path);
    }
    code = tls_pem_write_key(path, key, err);
    EVP_PKEY_free(key);
    return code;
}

static bool take_key(struct signer *signer, const EVP_PKEY *key) {
    uint8_t seed[crypto_sign_ed25519_SEEDBYTES];
    size_t len = sizeof(seed);
    const bool is_taken =
        EVP_PKEY_get_id(key) == EVP_PKEY_ED25519 &&
        EVP_PKEY_get_raw_private_key(key, seed, &len) == 1 && len == sizeof(seed) &&
        crypto_sign_ed25519_seed_keypair(signer->public_key, signer->key, seed) == 0;

    wipe(seed, sizeof(seed));
    return is_taken;
}

enum errc signer_open(const char *path, struct signer **ret, struct err *err) {
    struct signer *signer = locked_new(sizeof(*signer));
    EVP_PKEY *key = NULL;
    enum errc code;

    if (signer == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(sodium_init() >= 0);
    code = tls_pem_read_key(path, &key, err);
    if (code == OK && !take_key(signer, key)) {
        code = err_set(err, ERR_CRYPTO, "%s holds no Ed25519 key", path);
    }
    EVP_PKEY_free(key);
    if (code != OK) {
        signer_free(signer);
        return code;
    }
    *ret = signer;
    return OK;
}

void signer_free(struct signer *signer) {
    locked_free(signer, sizeof(*signer));
}

void signer_public(const struct signer *signer, uint8_t out[SIGNER_PUBLIC]) {
    for (size_t i = 0; i < SIGNER_PUBLIC; i++) {
        out[i] = signer->public_key[i];
    }
}

void signer_sign(const struct signer *signer, const void *data, size_t len,
                 uint8_t out[SIGNER_SIGNATURE]) {
    CHECK(crypto_sign_ed25519_detached(out, NULL, data, len, signer->key) == 0);
}

bool signature_is_valid(const uint8_t public_key[SIGNER_PUBLIC], const void *data, size_t len,
                        const uint8_t signature[SIGNER_SIGNATURE]) {
    EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, public_key, SIGNER_PUBLIC);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool is_valid = key != NULL && ctx != NULL &&
                    EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1 &&
                    EVP_DigestVerify(ctx, signature, SIGNER_SIGNATURE, data, len) == 1;

    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_valid;
}
