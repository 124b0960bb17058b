#include "crypto/siv.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <limits.h>
#include <pthread.h>
#include <string.h>

static EVP_CIPHER *aes_siv;
static pthread_once_t fetched = PTHREAD_ONCE_INIT;

static void fetch(void) {
    aes_siv = EVP_CIPHER_fetch(NULL, "AES-256-SIV", NULL);
}

static void free_context(EVP_CIPHER_CTX **context) {
    EVP_CIPHER_CTX_free(*context);
}

/* `tag` is written if `seals` is set, and read otherwise. OpenSSL before 3.0.10 ignores empty
 * associated data (CVE-2023-2975), so this function refuses it. */
static enum errc run(const uint8_t key[SIV_KEY], bool seals, struct digest_piece binding,
                     struct digest_piece in, uint8_t tag[SIV_OVERHEAD], uint8_t *out) {
    AUTO(free_context) EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int n;

    CHECK(pthread_once(&fetched, fetch) == 0);
    const bool is_done =
        context != NULL && aes_siv != NULL && binding.len > 0 && binding.len <= INT_MAX &&
        in.len > 0 && in.len <= INT_MAX &&
        EVP_CipherInit_ex2(context, aes_siv, key, NULL, seals, NULL) == 1 &&
        (seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, SIV_OVERHEAD, tag) == 1) &&
        EVP_CipherUpdate(context, NULL, &n, binding.data, (int)binding.len) == 1 &&
        EVP_CipherUpdate(context, out, &n, in.data, (int)in.len) == 1 &&
        EVP_CipherFinal_ex(context, out + in.len, &n) == 1 &&
        (!seals || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, SIV_OVERHEAD, tag) == 1);

    ERR_clear_error();
    return is_done ? OK : ERR_CRYPTO;
}

enum errc siv_seal(const uint8_t key[SIV_KEY], struct digest_piece binding,
                   struct digest_piece plain, uint8_t *out) {
    return run(key, true, binding, plain, out, out + SIV_OVERHEAD);
}

enum errc siv_open(const uint8_t key[SIV_KEY], struct digest_piece binding,
                   struct digest_piece sealed, uint8_t *out) {
    uint8_t tag[SIV_OVERHEAD];

    if (sealed.len <= SIV_OVERHEAD) {
        return ERR_CRYPTO;
    }
    memcpy(tag, sealed.data, sizeof(tag));
    const struct digest_piece text = {(const uint8_t *)sealed.data + SIV_OVERHEAD,
                                      sealed.len - SIV_OVERHEAD};

    return run(key, false, binding, text, tag, out);
}
