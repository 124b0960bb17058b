/* Tokens of identity providers: what is believed, and whatever somebody might hand in instead. The
 * test is the provider: it has the private keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/access/web_identity.h"
#include "api/access/web_keys.h"
#include "base/limits.h"
#include "crypto/digest.h"

#define ACCOUNT "123456789012"
#define ISSUER  "https://id.example.com/realm"
#define NOW_S   1768480245 /* 2026-01-15T12:30:45Z */

enum { TOKEN_MAX = 8192 };

static EVP_PKEY *rsa, *other_rsa, *p256, *p384, *p521;
static char folder[64], path[128], keys_path[128];
static struct web_providers *providers;

/* --- the provider --- */

/* All texts that grow here have TOKEN_MAX bytes. */
static void append(char *out, const char *text) {
    size_t len = strlen(out);

    assert_true(snprintf(out + len, TOKEN_MAX - len, "%s", text) < (int)(TOKEN_MAX - len));
}

/* base64url without padding, behind `out`. */
static void append64(char *out, const void *data, size_t len) {
    struct buf text;
    size_t at = strlen(out);

    buf_init(&text, TOKEN_MAX);
    base64_encode(&text, data, len);
    assert_false(text.failed);
    for (size_t i = 0; i < text.len && text.data[i] != '='; i++) {
        char c = (char)text.data[i];
        out[at++] = c == '+' ? '-' : c == '/' ? '_' : c;
    }
    out[at] = '\0';
    buf_fini(&text);
}

static void append_number(char *out, const EVP_PKEY *key, const char *name, int size) {
    BIGNUM *number = NULL;
    uint8_t bytes[512];

    assert_int_equal(EVP_PKEY_get_bn_param(key, name, &number), 1);
    size = size > 0 ? size : BN_num_bytes(number);
    assert_int_equal(BN_bn2binpad(number, bytes, size), size);
    append64(out, bytes, (size_t)size);
    BN_free(number);
}

/* Bytes of a number on the key's curve. */
static int number_size(const EVP_PKEY *key) {
    return (EVP_PKEY_get_bits(key) + 7) / 8;
}

/* A key of RSA that names no algorithm is for all of them. */
static void append_jwk_for(char *out, const EVP_PKEY *key, const char *id, const char *algorithm) {
    bool is_rsa = EVP_PKEY_is_a(key, "RSA");
    int size = is_rsa ? 0 : number_size(key);

    append(out, "{\"use\":\"sig\",\"kid\":\"");
    append(out, id);
    append(out, "\"");
    if (algorithm != NULL) {
        append(out, ",\"alg\":\"");
        append(out, algorithm);
        append(out, "\"");
    }
    append(out, is_rsa       ? ",\"kty\":\"RSA\",\"n\":\""
                : size == 32 ? ",\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\""
                : size == 48 ? ",\"kty\":\"EC\",\"crv\":\"P-384\",\"x\":\""
                             : ",\"kty\":\"EC\",\"crv\":\"P-521\",\"x\":\"");
    append_number(out, key, is_rsa ? OSSL_PKEY_PARAM_RSA_N : OSSL_PKEY_PARAM_EC_PUB_X, size);
    append(out, is_rsa ? "\",\"e\":\"" : "\",\"y\":\"");
    append_number(out, key, is_rsa ? OSSL_PKEY_PARAM_RSA_E : OSSL_PKEY_PARAM_EC_PUB_Y, size);
    append(out, "\"}");
}

static void append_jwk(char *out, const EVP_PKEY *key, const char *id) {
    append_jwk_for(out, key, id, EVP_PKEY_is_a(key, "RSA") ? "RS256" : "ES256");
}

static void write_file(const char *at, const char *text) {
    FILE *file = fopen(at, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* Of an ASN.1 signature the two numbers. */
static void append_ecdsa(char *out, const uint8_t *der, size_t len, int size) {
    const uint8_t *at = der;
    ECDSA_SIG *sig = d2i_ECDSA_SIG(NULL, &at, (long)len);
    uint8_t raw[132];

    assert_non_null(sig);
    assert_int_equal(BN_bn2binpad(ECDSA_SIG_get0_r(sig), raw, size), size);
    assert_int_equal(BN_bn2binpad(ECDSA_SIG_get0_s(sig), raw + size, size), size);
    append64(out, raw, 2 * (size_t)size);
    ECDSA_SIG_free(sig);
}

/* A token; `key` NULL: without a signature. One buffer. */
static char *token_by(const EVP_MD *digest, const char *head, const char *claims, EVP_PKEY *key) {
    static char token[TOKEN_MAX];
    uint8_t signature[512];
    size_t len = sizeof(signature);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();

    token[0] = '\0';
    append64(token, head, strlen(head));
    append(token, ".");
    append64(token, claims, strlen(claims));
    if (key != NULL) {
        assert_int_equal(EVP_DigestSignInit(ctx, NULL, digest, NULL, key), 1);
        assert_int_equal(EVP_DigestSign(ctx, signature, &len, (uint8_t *)token, strlen(token)), 1);
    }
    EVP_MD_CTX_free(ctx);
    append(token, ".");
    if (key != NULL && EVP_PKEY_is_a(key, "RSA")) {
        append64(token, signature, len);
    } else if (key != NULL) {
        append_ecdsa(token, signature, len, number_size(key));
    }
    return token;
}

static char *token_of(const char *head, const char *claims, EVP_PKEY *key) {
    return token_by(EVP_sha256(), head, claims, key);
}

static int setup(void **state) {
    char keys[TOKEN_MAX] = "{\"keys\":[{\"kty\":\"oct\",\"kid\":\"s\",\"k\":\"c2VjcmV0\"},";

    rsa = EVP_RSA_gen(2048);
    other_rsa = EVP_RSA_gen(2048);
    p256 = EVP_EC_gen("P-256");
    p384 = EVP_EC_gen("P-384");
    p521 = EVP_EC_gen("P-521");
    assert_true(rsa != NULL && other_rsa != NULL && p256 != NULL && p384 != NULL && p521 != NULL);
    append_jwk(keys, rsa, "r1");
    append(keys, ",");
    append_jwk(keys, p256, "e1");
    append(keys, ",");
    append_jwk_for(keys, p384, "e2", "ES384");
    append(keys, ",");
    append_jwk_for(keys, p521, "e3", NULL);
    append(keys, ",");
    append_jwk_for(keys, other_rsa, "r2", NULL);
    append(keys, "]}");
    (void)snprintf(folder, sizeof(folder), "/tmp/redoubt-web-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/providers.json", folder);
    (void)snprintf(keys_path, sizeof(keys_path), "%s/keys.json", folder);
    write_file(keys_path, keys);
    write_file(path,
               "{\"providers\":[{\"issuer\":\"" ISSUER "\",\"account\":\"" ACCOUNT
               "\",\"audiences\":[\"sts.amazonaws.com\",\"redoubt\"],\"keys\":\"keys.json\"}]}");
    return web_providers_load(path, &providers, NULL) == OK ? 0 : -1;
}

static int teardown(void **state) {
    web_providers_free(providers);
    EVP_PKEY_free(rsa);
    EVP_PKEY_free(other_rsa);
    EVP_PKEY_free(p256);
    EVP_PKEY_free(p384);
    EVP_PKEY_free(p521);
    (void)unlink(path);
    (void)unlink(keys_path);
    return rmdir(folder);
}

/* --- tokens --- */

#define RS           "{\"alg\":\"RS256\",\"typ\":\"JWT\",\"kid\":\"r1\"}"
#define ES           "{\"alg\":\"ES256\",\"kid\":\"e1\"}"
#define CLAIMS(more) "{\"iss\":\"" ISSUER "\",\"sub\":\"repo:house/door\"" more "}"
#define AUD          ",\"aud\":\"sts.amazonaws.com\""
#define TIMES        ",\"iat\":1768480240,\"exp\":1768483845"
#define GOOD         CLAIMS(AUD TIMES)

static enum errc check_for(const char *account, const char *text, struct err *err) {
    struct secret token;
    struct web_identity identity;
    struct arena arena;
    enum errc code;

    assert_true(secret_init_copy(&token, text, strlen(text)));
    arena_init(&arena, 65536);
    err->code = OK;
    code = web_identity_check(providers, NULL, account, &token, (int64_t)NOW_S * 1000, &arena,
                              &identity, err);
    if (code == OK) {
        assert_string_equal(identity.provider,
                            "arn:aws:iam::" ACCOUNT ":oidc-provider/id.example.com/realm");
        assert_string_equal(identity.issuer, "id.example.com/realm");
        assert_string_equal(identity.subject, "repo:house/door");
    }
    arena_fini(&arena);
    secret_fini(&token);
    return code;
}

static void assert_refused(const char *text, enum errc code, const char *sentence) {
    struct err err;

    assert_int_equal(check_for(ACCOUNT, text, &err), code);
    if (strstr(err.message, sentence) == NULL) {
        fail_msg("%s instead of %s", err.message, sentence);
    }
}

#define NO_KEY "Couldn't retrieve verification key"
#define NO_JWT "is not a valid JWT"

static void test_good_tokens(void **state) {
    struct err err;

    assert_int_equal(check_for(ACCOUNT, token_of(RS, GOOD, rsa), &err), OK);
    assert_int_equal(check_for(ACCOUNT, token_of(ES, GOOD, p256), &err), OK);
    /* The only key of its algorithm needs no name. */
    assert_int_equal(check_for(ACCOUNT, token_of("{\"alg\":\"ES256\"}", GOOD, p256), &err), OK);
    assert_refused(token_of("{\"alg\":\"RS256\"}", GOOD, rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_int_equal(
        check_for(ACCOUNT, token_of(RS, CLAIMS(",\"aud\":[\"x\",\"redoubt\"]" TIMES), rsa), &err),
        OK);
    assert_int_equal(check_for("999999999999", token_of(RS, GOOD, rsa), &err),
                     ERR_INVALID_IDENTITY_TOKEN);
    assert_string_equal(err.message, "No OpenIDConnect provider found in your account for " ISSUER);
}

/* An HMAC with the public key as its secret, as a careless server would verify it. */
static const char *hmac_token(const char *head) {
    char *token = token_of(head, GOOD, NULL);
    char keys[TOKEN_MAX] = "";
    uint8_t mac[32];

    append_jwk(keys, rsa, "r1");
    digest_hmac(keys, strlen(keys), token, strlen(token) - 1, mac);
    append64(token, mac, sizeof(mac));
    return token;
}

static void test_algorithms(void **state) {
    const struct {
        const char *head;
        const EVP_MD *digest;
        EVP_PKEY *key;
    } good[] = {{"{\"alg\":\"RS256\",\"kid\":\"r2\"}", EVP_sha256(), other_rsa},
                {"{\"alg\":\"RS384\",\"kid\":\"r2\"}", EVP_sha384(), other_rsa},
                {"{\"alg\":\"RS512\",\"kid\":\"r2\"}", EVP_sha512(), other_rsa},
                {"{\"alg\":\"ES384\",\"kid\":\"e2\"}", EVP_sha384(), p384},
                {"{\"alg\":\"ES512\",\"kid\":\"e3\"}", EVP_sha512(), p521}};
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_int_equal(
            check_for(ACCOUNT, token_by(good[i].digest, good[i].head, GOOD, good[i].key), &err),
            OK);
        assert_refused(token_by(EVP_sha224(), good[i].head, GOOD, good[i].key),
                       ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    }
    assert_refused(token_of("{\"alg\":\"none\"}", GOOD, NULL), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"None\",\"kid\":\"r1\"}", GOOD, NULL),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"kid\":\"r1\"}", GOOD, rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of(RS, GOOD, NULL), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(hmac_token("{\"alg\":\"HS256\",\"kid\":\"r1\"}"), ERR_INVALID_IDENTITY_TOKEN,
                   NO_KEY);
    assert_refused(hmac_token("{\"alg\":\"HS256\",\"kid\":\"s\"}"), ERR_INVALID_IDENTITY_TOKEN,
                   NO_KEY);
    assert_refused(hmac_token(RS), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    /* A key of one kind as one of another. */
    assert_refused(token_of("{\"alg\":\"ES256\",\"kid\":\"r1\"}", GOOD, p256),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"RS256\",\"kid\":\"e1\"}", GOOD, rsa),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"RS384\",\"kid\":\"r1\"}", GOOD, rsa),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
}

static void test_keys(void **state) {
    char own[TOKEN_MAX] = "{\"alg\":\"RS256\",\"kid\":\"r1\",\"jwk\":";

    assert_refused(token_of(RS, GOOD, other_rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    append_jwk(own, other_rsa, "r1"); /* a key that the token brings along */
    append(own, "}");
    assert_refused(token_of(own, GOOD, other_rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"RS256\",\"kid\":\"../../dev/null\"}", GOOD, rsa),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"RS256\",\"kid\":\"\"}", GOOD, rsa),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of("{\"alg\":\"RS256\",\"kid\":[\"r1\"]}", GOOD, rsa),
                   ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(
        token_of("{\"alg\":\"RS256\",\"kid\":\"r1\",\"crit\":[\"b64\"],\"b64\":false}", GOOD, rsa),
        ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
}

static void test_claims(void **state) {
    static const struct {
        const char *claims;
        enum errc code;
        const char *sentence;
    } cases[] = {
        {CLAIMS(TIMES), ERR_INVALID_IDENTITY_TOKEN, "Incorrect token audience"},
        {CLAIMS(",\"aud\":\"sts.amazonaws.com.evil\"" TIMES), ERR_INVALID_IDENTITY_TOKEN,
         "Incorrect token audience"},
        {CLAIMS(",\"aud\":[]" TIMES), ERR_INVALID_IDENTITY_TOKEN, "Incorrect token audience"},
        {CLAIMS(",\"aud\":\"account\",\"azp\":\"redoubt\"" TIMES), OK, ""},
        {CLAIMS(AUD ",\"azp\":\"\"" TIMES), OK, ""},
        {CLAIMS(AUD ",\"azp\":\"other\"" TIMES), ERR_INVALID_IDENTITY_TOKEN, "claim azp"},
        {CLAIMS(AUD ",\"azp\":[\"redoubt\"]" TIMES), ERR_INVALID_IDENTITY_TOKEN, "claim azp"},
        {CLAIMS(",\"azp\":\"redoubt\"" TIMES), ERR_INVALID_IDENTITY_TOKEN,
         "Incorrect token audience"},
        {CLAIMS(AUD ",\"iat\":1768480240"), ERR_INVALID_IDENTITY_TOKEN,
         "Missing a required claim: exp"},
        {CLAIMS(AUD ",\"exp\":1768483845"), ERR_INVALID_IDENTITY_TOKEN,
         "Missing a required claim: iat"},
        {CLAIMS(AUD ",\"iat\":1768480240,\"exp\":\"1768483845\""), ERR_INVALID_IDENTITY_TOKEN,
         "Missing a required claim: exp"},
        {CLAIMS(AUD ",\"iat\":1768400000,\"exp\":1768479945"), ERR_EXPIRED_WEB_IDENTITY,
         "Token expired: current date/time 1768480245 must be before the expiration date/time "
         "1768479945"},
        {CLAIMS(AUD ",\"iat\":1768400000,\"exp\":1768479946"), OK, ""},
        {CLAIMS(AUD ",\"iat\":1768480545,\"exp\":1768483845"), OK, ""},
        {CLAIMS(AUD ",\"iat\":1768480546,\"exp\":1768483845"), ERR_REJECTED_CLAIM, "claim iat"},
        {CLAIMS(AUD TIMES ",\"nbf\":1768480546"), ERR_REJECTED_CLAIM, "claim nbf"},
        {CLAIMS(AUD TIMES ",\"nbf\":\"soon\""), ERR_REJECTED_CLAIM, "claim nbf"},
        {CLAIMS(AUD TIMES AUD), ERR_INVALID_IDENTITY_TOKEN, NO_JWT}, /* a name twice */
        {"{\"iss\":\"" ISSUER "\"" AUD TIMES "}", ERR_INVALID_IDENTITY_TOKEN,
         "Missing a required claim: sub"},
        {"{\"iss\":\"" ISSUER "/\",\"sub\":\"x\"" AUD TIMES "}", ERR_INVALID_IDENTITY_TOKEN,
         "No OpenIDConnect provider found in your account for " ISSUER "/"},
        {"{\"iss\":\"https://evil.example.com\",\"sub\":\"x\"" AUD TIMES "}",
         ERR_INVALID_IDENTITY_TOKEN, "No OpenIDConnect provider found"},
        {"[]", ERR_INVALID_IDENTITY_TOKEN, NO_JWT},
        {"{}", ERR_INVALID_IDENTITY_TOKEN, NO_JWT},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_refused(token_of(RS, cases[i].claims, rsa), cases[i].code, cases[i].sentence);
    }
}

/* Every byte of a token is signed, and is written in one way only. */
static void test_changed_tokens(void **state) {
    char *token = token_of(ES, GOOD, p256);
    size_t len = strlen(token);
    struct err err;

    for (size_t i = 0; i < len; i++) {
        char kept = token[i];
        token[i] = kept == 'A' ? 'B' : 'A';
        assert_int_not_equal(check_for(ACCOUNT, token, &err), OK);
        token[i] = kept;
    }
    assert_int_equal(check_for(ACCOUNT, token, &err), OK);
    append(token, "=");
    assert_int_not_equal(check_for(ACCOUNT, token, &err), OK);
    assert_refused("a.b", ERR_INVALID_IDENTITY_TOKEN, NO_JWT);
    assert_refused("....", ERR_INVALID_IDENTITY_TOKEN, NO_JWT);
    assert_refused("eyJhbGciOiJub25lIn0", ERR_INVALID_IDENTITY_TOKEN, NO_JWT);
}

/* --- files --- */

/* Other keys hold from the next look on; a file that is none changes nothing. */
static void test_refresh(void **state) {
    char keys[TOKEN_MAX] = "{\"keys\":[";
    char *token;
    struct err err;

    append_jwk(keys, other_rsa, "r1");
    append(keys, "]}");
    write_file(keys_path, keys);
    web_providers_refresh(providers, false, NULL);
    token = token_of(RS, GOOD, other_rsa);
    assert_int_equal(check_for(ACCOUNT, token, &err), OK);
    write_file(keys_path, "{\"error\":\"maintenance\"}");
    web_providers_refresh(providers, false, NULL);
    assert_int_equal(check_for(ACCOUNT, token, &err), OK);
    assert_refused(token_of(RS, GOOD, rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
}

static void test_the_last_key_can_be_withdrawn(void **state) {
    struct err err;

    assert_int_equal(check_for(ACCOUNT, token_of(RS, GOOD, other_rsa), &err), OK);
    write_file(keys_path, "{\"keys\":[]}");
    web_providers_refresh(providers, false, NULL);
    assert_refused(token_of(RS, GOOD, other_rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
}

static void test_repeated_keys(void **state) {
    EVP_PKEY *const listed[] = {p256, rsa, p256, rsa, other_rsa};
    char keys[TOKEN_MAX] = "{\"keys\":[";
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(listed); i++) {
        append_jwk(keys, listed[i], "r1");
        append(keys, i + 1 < ARRAY_LEN(listed) ? "," : "]}");
    }
    write_file(keys_path, keys);
    web_providers_refresh(providers, false, NULL);
    assert_int_equal(check_for(ACCOUNT, token_of(RS, GOOD, rsa), &err), OK);
    assert_int_equal(check_for(ACCOUNT, token_of(RS, GOOD, other_rsa), &err), OK);
    assert_int_equal(check_for(ACCOUNT, token_of("{\"alg\":\"ES256\"}", GOOD, p256), &err), OK);
}

/* Reads a set of `n` keys that each serve three algorithms, followed by one that is of no use. */
static enum errc read_many(size_t n, struct web_keys **ret) {
    struct buf text;
    enum errc code;

    buf_init(&text, LIMIT_WEB_KEYS);
    buf_append_str(&text, "{\"keys\":[");
    for (size_t i = 0; i < n; i++) {
        char key[TOKEN_MAX] = "", id[32];
        (void)snprintf(id, sizeof(id), "k%zu", i);
        append_jwk_for(key, rsa, id, NULL);
        buf_printf(&text, "%s,", key);
    }
    buf_append_str(&text, "{\"kty\":\"oct\"}]}");
    assert_false(text.failed);
    code = web_keys_read(text.data, text.len, ret, NULL);
    buf_fini(&text);
    return code;
}

static void test_many_keys(void **state) {
    struct web_keys *keys = NULL;

    assert_int_equal(read_many(201, &keys), ERR_CORRUPT);
    assert_int_equal(read_many(200, &keys), OK);
    assert_true(web_keys_know(keys, "k0") && web_keys_know(keys, "k199"));
    web_keys_free(keys);
}

static void count(void *arg) {
    (*(int *)arg)++;
}

/* OpenID Connect Core 10.1.1. Whoever invents names of keys does not have them fetched all the
 * time.
 */
static void test_new_keys_are_wanted_at_once(void **state) {
    static const char head[] = "{\"alg\":\"ES256\",\"kid\":\"new\"}";
    char keys[TOKEN_MAX] = "{\"keys\":[";
    int wanted = 0;
    struct err err;

    web_providers_on_wanted(providers, count, &wanted);
    assert_refused(token_of(head, GOOD, p256), ERR_IDP_COMMUNICATION, "Try again");
    assert_refused(token_of(head, GOOD, p256), ERR_IDP_COMMUNICATION, "Try again");
    assert_int_equal(wanted, 1);
    append_jwk(keys, p256, "new");
    append(keys, "]}");
    write_file(keys_path, keys);
    web_providers_refresh(providers, true, NULL);
    assert_int_equal(check_for(ACCOUNT, token_of(head, GOOD, p256), &err), OK);
    assert_refused(token_of(head, GOOD, other_rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_refused(token_of(RS, GOOD, rsa), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_int_equal(wanted, 1);
    write_file(keys_path, "{\"keys\":[]}");
    web_providers_refresh(providers, true, NULL); /* none are wanted, so none are read */
    assert_int_equal(check_for(ACCOUNT, token_of(head, GOOD, p256), &err), OK);
}

/* Only calls that were made for its sake count against the next question. */
static void test_a_regular_read_answers_a_question(void **state) {
    static const char head[] = "{\"alg\":\"ES256\",\"kid\":\"later\"}";
    int wanted = 0;

    web_providers_on_wanted(providers, count, &wanted);
    for (int i = 1; i <= 3; i++) {
        web_providers_refresh(providers, false, NULL);
        assert_refused(token_of(head, GOOD, p256), ERR_IDP_COMMUNICATION, "Try again");
        assert_int_equal(wanted, i);
    }
    web_providers_refresh(providers, true, NULL);
    assert_refused(token_of(head, GOOD, p256), ERR_INVALID_IDENTITY_TOKEN, NO_KEY);
    assert_int_equal(wanted, 3);
}

/* --- claims of the session --- */

static struct web_claims claims_of(const char *text, struct arena *arena, enum errc code,
                                   const char *sentence) {
    json_t *json = json_loads(text, 0, NULL);
    struct err err = {.code = OK};
    struct web_claims claims;

    assert_non_null(json);
    assert_int_equal(web_claims_read(json, arena, &claims, &err), code);
    assert_true(code == OK || strstr(err.message, sentence) != NULL);
    json_decref(json);
    return claims;
}

#define AWS_CLAIM(name) "\"https://aws.amazon.com/" name "\":"

static void test_session_claims(void **state) {
    static const char *const good[] = {
        "{" AWS_CLAIM("tags") "{\"principal_tags\":{\"team\":[\"blue\"]},"
                              "\"transitive_tag_keys\":[\"team\"]}}",
        "{" AWS_CLAIM("tags/principal_tags/team") "\"blue\"," AWS_CLAIM(
            "tags/transitive_tag_keys") "\"team\"}"};
    static const char *const bad[] = {
        "{" AWS_CLAIM("tags") "{\"principal_tags\":{\"team\":[\"blue\",\"red\"]}}}",
        "{" AWS_CLAIM("tags") "{\"principal_tags\":{\"team\":7}}}",
        "{" AWS_CLAIM("tags") "{\"principal_tags\":{\"\":\"x\"}}}",
        "{" AWS_CLAIM("tags") "[]}",
        "{" AWS_CLAIM("source_identity") "\"a b\"}",
        "{" AWS_CLAIM("source_identity") "null}",
        "{" AWS_CLAIM("roles") "{\"a\":1}}"};
    struct web_claims claims;
    struct arena arena;

    arena_init(&arena, 65536);
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        claims = claims_of(good[i], &arena, OK, "");
        assert_int_equal(claims.tags.n, 1);
        assert_string_equal(claims.tags.items[0].key, "team");
        assert_string_equal(claims.tags.items[0].value, "blue");
        assert_int_equal(claims.tags.n_transitive, 1);
        assert_string_equal(claims.tags.transitive[0], "team");
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        (void)claims_of(bad[i], &arena, ERR_INVALID_IDENTITY_TOKEN, "https://aws.amazon.com/");
    }
    claims = claims_of("{}", &arena, OK, "");
    assert_true(claims.tags.n == 0 && claims.source_identity == NULL);
    assert_true(web_claims_admit(&claims, "arn:aws:iam::123456789012:role/a"));
    claims = claims_of("{" AWS_CLAIM("roles") "[]}", &arena, OK, "");
    assert_false(web_claims_admit(&claims, "arn:aws:iam::123456789012:role/a"));
    claims =
        claims_of("{" AWS_CLAIM("roles") "\"arn:aws:iam::123456789012:role/a\"}", &arena, OK, "");
    assert_true(web_claims_admit(&claims, "arn:aws:iam::123456789012:role/a"));
    assert_false(web_claims_admit(&claims, "arn:aws:iam::123456789012:role/b"));
    arena_fini(&arena);
}

#define WITH_BEARER(keys, file)                                                                    \
    "{\"providers\":[{\"issuer\":\"https://id.example.com\",\"account\":\"123456789012\",\n"       \
    "\"audiences\":[\"a\"],\"keys\":\"" keys "\",\"bearer_token_file\":\"" file "\"}]}"

static void test_bad_files(void **state) {
    static const char *const texts[] = {
        "",
        "[]",
        "{\"providers\":{}}",
        "{\"providers\":[{}]}",
        "{\"providers\":[{\"issuer\":\"http://id.example.com\",\"account\":\"123456789012\","
        "\"audiences\":[\"a\"],\"keys\":\"keys.json\"}]}",
        "{\"providers\":[{\"issuer\":\"https://id.example.com\",\"account\":\"12345678901x\","
        "\"audiences\":[\"a\"],\"keys\":\"keys.json\"}]}",
        "{\"providers\":[{\"issuer\":\"https://id.example.com\",\"account\":\"123456789012\","
        "\"audiences\":[],\"keys\":\"keys.json\"}]}",
        "{\"providers\":[{\"issuer\":\"https://id.example.com\",\"account\":\"123456789012\","
        "\"audiences\":[\"a\"],\"keys\":\"nothing.json\"}]}",
        "{\"providers\":[{\"issuer\":\"https://id.example.com\",\"account\":\"123456789012\","
        "\"audiences\":[\"a\"],\"keys\":\"bad.json\"}],\"keys\":[]}", /* an empty key set */
        WITH_BEARER("keys.json", "keys.json"),
        WITH_BEARER("https://id.example.com/keys", "missing"),
        WITH_BEARER("https://id.example.com/keys", "bad.json") /* a token of two lines */};
    char bad[160];

    (void)snprintf(bad, sizeof(bad), "%s/bad.json", folder);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct web_providers *none = NULL;
        struct err err;
        write_file(bad, texts[i]);
        assert_int_not_equal(web_providers_load(bad, &none, &err), OK);
        assert_null(none);
        assert_non_null(strstr(err.message, folder));
    }
    assert_int_equal(unlink(bad), 0);
}

static void assert_no_usable_key(const char *text) {
    struct web_keys *keys = NULL;

    assert_int_equal(web_keys_read(text, strlen(text), &keys, NULL), OK);
    assert_int_equal(web_keys_count(keys), 0);
    web_keys_free(keys);
}

/* Too weak, too large, no point of the curve, not numbers. */
static void test_bad_keys(void **state) {
    static const char *const texts[] = {
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"}]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"!\",\"e\":\"AQAB\"}]}",
        "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":"
        "\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\","
        "\"y\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"}]}",
        "{\"keys\":[{\"kty\":\"oct\",\"k\":\"AQAB\"}]}"};
    EVP_PKEY *weak = EVP_RSA_gen(1024);
    char keys[TOKEN_MAX] = "{\"keys\":[";

    assert_non_null(weak);
    append_jwk(keys, weak, "w");
    append(keys, "]}");
    EVP_PKEY_free(weak);
    assert_no_usable_key(keys);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_no_usable_key(texts[i]);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_good_tokens),
        cmocka_unit_test(test_algorithms),
        cmocka_unit_test(test_keys),
        cmocka_unit_test(test_claims),
        cmocka_unit_test(test_changed_tokens),
        cmocka_unit_test(test_bad_files),
        cmocka_unit_test(test_bad_keys),
        cmocka_unit_test(test_refresh),
        cmocka_unit_test(test_the_last_key_can_be_withdrawn),
        cmocka_unit_test(test_repeated_keys),
        cmocka_unit_test(test_many_keys),
        cmocka_unit_test(test_new_keys_are_wanted_at_once),
        cmocka_unit_test(test_a_regular_read_answers_a_question),
        cmocka_unit_test(test_session_claims),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
