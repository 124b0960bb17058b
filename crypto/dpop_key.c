#include "crypto/dpop_key.h"

#include "crypto/digest.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

enum { NUMBER = 32, HEAD_MAX = 512, DER_MAX = 80 };

bool dpop_key_create(struct buf *out) {
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *bio = BIO_new(BIO_s_secmem());
    char *text = NULL;
    const bool is_written =
        key != NULL && bio != NULL &&
        PEM_write_bio_PrivateKey_traditional(bio, key, NULL, NULL, 0, NULL, NULL) == 1;

    if (is_written) {
        const long len = BIO_get_mem_data(bio, &text);
        buf_append(out, text, (size_t)len);
    }
    BIO_free(bio);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_written && !out->failed;
}

static bool write_coordinate(const EVP_PKEY *key, const char *name, struct buf *out) {
    uint8_t bytes[NUMBER];
    BIGNUM *number = NULL;
    const bool is_good = EVP_PKEY_get_bn_param(key, name, &number) == 1 &&
                         BN_bn2binpad(number, bytes, NUMBER) == NUMBER;

    if (is_good) {
        base64url_encode(out, bytes, sizeof(bytes));
    }
    BN_free(number);
    return is_good;
}

static bool write_head(const EVP_PKEY *key, struct buf *out) {
    AUTO(buf_fini) struct buf head;
    bool is_good;

    buf_init(&head, HEAD_MAX);
    buf_append_str(&head, "{\"typ\":\"dpop+jwt\",\"alg\":\"ES256\","
                          "\"jwk\":{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"");
    is_good = write_coordinate(key, OSSL_PKEY_PARAM_EC_PUB_X, &head);
    buf_append_str(&head, "\",\"y\":\"");
    is_good = is_good && write_coordinate(key, OSSL_PKEY_PARAM_EC_PUB_Y, &head);
    buf_append_str(&head, "\"}}");
    base64url_encode(out, head.data, head.len);
    return is_good && !head.failed;
}

/* A JWT has the two numbers of the signature side by side, while OpenSSL writes DER. */
static bool sign(EVP_PKEY *key, const uint8_t *text, size_t len, uint8_t out[2 * NUMBER]) {
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t der[DER_MAX];
    const uint8_t *at = der;
    size_t der_len = sizeof(der);
    ECDSA_SIG *numbers = NULL;
    bool is_good;

    if (context != NULL && EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
        EVP_DigestSign(context, der, &der_len, text, len) == 1) {
        numbers = d2i_ECDSA_SIG(NULL, &at, (long)der_len);
    }
    is_good = numbers != NULL && BN_bn2binpad(ECDSA_SIG_get0_r(numbers), out, NUMBER) == NUMBER &&
              BN_bn2binpad(ECDSA_SIG_get0_s(numbers), out + NUMBER, NUMBER) == NUMBER;
    ECDSA_SIG_free(numbers);
    EVP_MD_CTX_free(context);
    return is_good;
}

bool dpop_key_sign(const char *pem, const struct buf *claims, struct buf *out) {
    static char no_passphrase[] = ""; /* keeps OpenSSL from prompting */
    BIO *bio = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = bio != NULL ? PEM_read_bio_PrivateKey(bio, NULL, NULL, no_passphrase) : NULL;
    const size_t begin = out->len;
    uint8_t signature[2 * NUMBER];
    bool is_good = key != NULL && write_head(key, out);

    buf_append_u8(out, '.');
    base64url_encode(out, claims->data, claims->len);
    is_good = is_good && !out->failed && sign(key, out->data + begin, out->len - begin, signature);
    if (is_good) {
        buf_append_u8(out, '.');
        base64url_encode(out, signature, sizeof(signature));
    }
    EVP_PKEY_free(key);
    BIO_free(bio);
    ERR_clear_error();
    return is_good && !claims->failed && !out->failed;
}
