#include "crypto/jwt_key.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include <stdlib.h>
#include <string.h>

enum {
    RSA_BITS_MIN = 2048,
    RSA_BITS_MAX = 4096,
    RSA_BYTES_MAX = RSA_BITS_MAX / 8 + 1, /* a leading zero is tolerated */
    NUMBER_TEXT_MAX = RSA_BYTES_MAX * 4 / 3 + 4,
    EXPONENT_MAX = 4,
    COORDINATE_MAX = 66, /* of P-521 */
    POINT_MAX = 1 + 2 * COORDINATE_MAX,
    THUMBPRINT_TEXT_MAX = 256,
};

static const struct algorithm {
    const char *name;
    const char *digest;
    const char *curve; /* as JWKs name it; NULL: RSA */
    const char *group; /* as OpenSSL does */
    size_t coordinate; /* bytes; a signature has two numbers of that size */
} algorithms[] = {
    {"RS256", "SHA256", NULL, NULL, 0},
    {"RS384", "SHA384", NULL, NULL, 0},
    {"RS512", "SHA512", NULL, NULL, 0},
    {"ES256", "SHA256", "P-256", "prime256v1", 32},
    {"ES384", "SHA384", "P-384", "secp384r1", 48},
    {"ES512", "SHA512", "P-521", "secp521r1", COORDINATE_MAX},
};

struct jwt_key {
    EVP_PKEY *key; /* owned */
    const struct algorithm *algorithm;
    uint8_t point[POINT_MAX]; /* an EC key has a type byte here, then both coordinates in full */
};

static const struct algorithm *rsa_algorithm(const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        if (algorithms[i].curve == NULL && strcmp(algorithms[i].name, name) == 0) {
            return &algorithms[i];
        }
    }
    return NULL;
}

static const struct algorithm *curve_algorithm(const char *curve) {
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        if (algorithms[i].curve != NULL && strcmp(algorithms[i].curve, curve) == 0) {
            return &algorithms[i];
        }
    }
    return NULL;
}

/* A number of at most `max` bytes. */
static bool decode_number(const char *text, uint8_t *out, size_t max, size_t *ret_len) {
    uint8_t bytes[NUMBER_TEXT_MAX];
    size_t len = strnlen(text, NUMBER_TEXT_MAX + 1);

    if (len == 0 || len > NUMBER_TEXT_MAX || !base64url_decode(text, len, bytes, ret_len) ||
        *ret_len > max) {
        return false;
    }
    memcpy(out, bytes, *ret_len);
    return true;
}

/* Decodes a coordinate of an EC key into exactly `size` bytes. RFC 7518 requires a JWK to encode
 * that many bytes, but the AWS CLI drops leading zeros, and some Java programs add a zero as a sign
 * byte. Both forms are accepted. */
static bool decode_coordinate(const char *text, uint8_t *out, size_t size) {
    uint8_t bytes[COORDINATE_MAX + 1];
    size_t len;

    if (!decode_number(text, bytes, size + 1, &len) || (len > size && bytes[0] != 0)) {
        return false;
    }
    const size_t kept = len > size ? size : len;

    memset(out, 0, size - kept);
    memcpy(out + size - kept, bytes + len - kept, kept);
    return true;
}

/* --- keys --- */

/* Of parameters (taken). NULL: OpenSSL makes no key of them. */
static EVP_PKEY *key_of(const char *type, OSSL_PARAM *params) {
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;

    if (ctx != NULL && params != NULL && EVP_PKEY_fromdata_init(ctx) == 1 &&
        EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params) != 1) {
        key = NULL;
    }
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(ctx);
    return key;
}

/* Takes the key. */
static enum errc key_new(EVP_PKEY *pkey, const struct algorithm *algorithm, struct jwt_key **ret) {
    struct jwt_key *key;

    ERR_clear_error();
    if (pkey == NULL) {
        return ERR_CRYPTO;
    }
    key = malloc(sizeof(*key));
    if (key == NULL) {
        EVP_PKEY_free(pkey);
        return ERR_NO_MEMORY;
    }
    *key = (struct jwt_key){.key = pkey, .algorithm = algorithm};
    *ret = key;
    return OK;
}

static OSSL_PARAM *rsa_params(const BIGNUM *n, const BIGNUM *e) {
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;

    if (builder != NULL && n != NULL && e != NULL &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1) {
        params = OSSL_PARAM_BLD_to_param(builder);
    }
    OSSL_PARAM_BLD_free(builder);
    return params;
}

enum errc jwt_key_rsa(const char *n, const char *e, const char *name, struct jwt_key **ret) {
    const struct algorithm *algorithm = rsa_algorithm(name);
    uint8_t modulus[RSA_BYTES_MAX], exponent[EXPONENT_MAX];
    size_t n_len, e_len;
    BIGNUM *n_number, *e_number;
    EVP_PKEY *key = NULL;

    if (algorithm == NULL || !decode_number(n, modulus, sizeof(modulus), &n_len) ||
        !decode_number(e, exponent, sizeof(exponent), &e_len)) {
        return ERR_CRYPTO;
    }
    n_number = BN_bin2bn(modulus, (int)n_len, NULL);
    e_number = BN_bin2bn(exponent, (int)e_len, NULL);
    if (n_number != NULL && e_number != NULL && BN_num_bits(n_number) >= RSA_BITS_MIN &&
        BN_num_bits(n_number) <= RSA_BITS_MAX && BN_is_odd(n_number) && BN_is_odd(e_number) &&
        !BN_is_one(e_number)) {
        key = key_of("RSA", rsa_params(n_number, e_number));
    }
    BN_free(n_number);
    BN_free(e_number);
    return key_new(key, algorithm, ret);
}

static OSSL_PARAM *ec_params(const struct algorithm *algorithm, const uint8_t *point) {
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;

    if (builder != NULL &&
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, algorithm->group, 0) ==
            1 &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point,
                                         1 + 2 * algorithm->coordinate) == 1) {
        params = OSSL_PARAM_BLD_to_param(builder);
    }
    OSSL_PARAM_BLD_free(builder);
    return params;
}

/* The point lies on the curve: OpenSSL refuses one that does not. */
enum errc jwt_key_ec(const char *curve, const char *x, const char *y, struct jwt_key **ret) {
    const struct algorithm *algorithm = curve_algorithm(curve);
    uint8_t point[POINT_MAX] = {POINT_CONVERSION_UNCOMPRESSED};
    size_t size = algorithm != NULL ? algorithm->coordinate : 0;

    if (algorithm == NULL || !decode_coordinate(x, point + 1, size) ||
        !decode_coordinate(y, point + 1 + size, size)) {
        return ERR_CRYPTO;
    }
    const enum errc code = key_new(key_of("EC", ec_params(algorithm, point)), algorithm, ret);

    if (code == OK) {
        memcpy((*ret)->point, point, sizeof(point));
    }
    return code;
}

void jwt_key_free(struct jwt_key *key) {
    if (key != NULL) {
        EVP_PKEY_free(key->key);
        free(key);
    }
}

const char *jwt_key_algorithm(const struct jwt_key *key) {
    return key->algorithm->name;
}

bool jwt_key_thumbprint(const struct jwt_key *key, uint8_t out[DIGEST_SIZE]) {
    const size_t size = key->algorithm->coordinate;
    AUTO(buf_fini) struct buf text;

    buf_init(&text, THUMBPRINT_TEXT_MAX);
    CHECK(key->algorithm->curve != NULL);
    buf_printf(&text, "{\"crv\":\"%s\",\"kty\":\"EC\",\"x\":\"", key->algorithm->curve);
    base64url_encode(&text, key->point + 1, size);
    buf_append_str(&text, "\",\"y\":\"");
    base64url_encode(&text, key->point + 1 + size, size);
    buf_append_str(&text, "\"}");
    if (!text.failed) {
        digest_sha256(text.data, text.len, out);
    }
    return !text.failed;
}

/* --- signatures --- */

/* Two numbers of `size` bytes end to end, as tokens have them, become the ASN.1 that OpenSSL reads
 * (owned). */
static uint8_t *ecdsa_der(const uint8_t *signature, size_t len, size_t size, size_t *ret_len) {
    ECDSA_SIG *sig = len == 2 * size ? ECDSA_SIG_new() : NULL;
    BIGNUM *r = sig != NULL ? BN_bin2bn(signature, (int)size, NULL) : NULL;
    BIGNUM *s = sig != NULL ? BN_bin2bn(signature + size, (int)size, NULL) : NULL;
    uint8_t *der = NULL;
    int der_len = 0;

    if (r != NULL && s != NULL && ECDSA_SIG_set0(sig, r, s) == 1) {
        der_len = i2d_ECDSA_SIG(sig, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(sig);
    *ret_len = der_len > 0 ? (size_t)der_len : 0;
    return der;
}

static bool verify(EVP_PKEY *key, const char *digest, const void *text, size_t len,
                   const uint8_t *signature, size_t signature_len) {
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool is_right = ctx != NULL &&
                    EVP_DigestVerifyInit_ex(ctx, NULL, digest, NULL, NULL, key, NULL) == 1 &&
                    EVP_DigestVerify(ctx, signature, signature_len, text, len) == 1;

    EVP_MD_CTX_free(ctx);
    ERR_clear_error();
    return is_right;
}

bool jwt_key_signed(const struct jwt_key *key, const void *text, size_t len,
                    const uint8_t *signature, size_t signature_len) {
    const struct algorithm *algorithm = key->algorithm;
    uint8_t *der;
    size_t der_len;
    bool is_right;

    if (algorithm->curve == NULL) {
        return verify(key->key, algorithm->digest, text, len, signature, signature_len);
    }
    der = ecdsa_der(signature, signature_len, algorithm->coordinate, &der_len);
    is_right = der != NULL && verify(key->key, algorithm->digest, text, len, der, der_len);
    OPENSSL_free(der);
    return is_right;
}
