/* Our own X.509 signer against our verifier. Process tests hold the verifier to other signers. */
#include "crypto/sigv4/sigv4_x509.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/pem.h>
#include <string.h>

enum { ARENA_MAX = 1024 * 1024 };

static struct secret text_of(BIO *bio) {
    char *data = NULL;
    const long len = BIO_get_mem_data(bio, &data);

    return (struct secret){(uint8_t *)data, (size_t)len};
}

/* Reads `copies` copies of a self-signed certificate for `certified`, with the key `held`. */
static enum errc read_key(EVP_PKEY *certified, EVP_PKEY *held, size_t copies, struct arena *arena,
                          const struct pki_key **ret, struct err *err) {
    BIO *certificates = BIO_new(BIO_s_mem());
    BIO *private_key = BIO_new(BIO_s_mem());
    X509 *x509 = X509_new();

    assert_int_equal(ASN1_INTEGER_set(X509_get_serialNumber(x509), 291), 1);
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(x509), 0));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(x509), 60));
    assert_int_equal(X509_set_pubkey(x509, certified), 1);
    assert_true(X509_sign(x509, certified, EVP_sha256()) > 0);
    for (size_t i = 0; i < copies; i++) {
        assert_int_equal(PEM_write_bio_X509(certificates, x509), 1);
    }
    assert_int_equal(PEM_write_bio_PrivateKey(private_key, held, NULL, NULL, 0, NULL, NULL), 1);
    const struct secret chain = text_of(certificates);
    const struct secret key = text_of(private_key);
    const enum errc code = pki_key_read((const char *)chain.data, chain.len, &key, arena, ret, err);

    X509_free(x509);
    BIO_free(certificates);
    BIO_free(private_key);
    return code;
}

/* Frees `pair`. */
static void check_round_trip(EVP_PKEY *pair, size_t copies, const char *authorization) {
    const struct sigv4_call call = {.method = "POST",
                                    .host = "example.com",
                                    .path = "/sessions",
                                    .query = "",
                                    .more = {{"content-type", "application/json"}},
                                    .body = "{}",
                                    .len = 2,
                                    .region = "us-east-1",
                                    .service = "rolesanywhere",
                                    .now_ms = 1768480245000};
    struct sigv4_header headers[6] = {{"Host", 4, "example.com", 11},
                                      {"Content-Type", 12, "application/json", 16}};
    struct sigv4_request request = {.method = "POST",
                                    .path = call.path,
                                    .path_len = strlen(call.path),
                                    .query = "",
                                    .headers = headers,
                                    .n_headers = 2,
                                    .body = call.body,
                                    .body_len = call.len};
    const struct pki_key *key = NULL;
    struct sigv4_x509_lines lines;
    struct sigv4_x509_claim claim;
    struct arena arena;

    arena_init(&arena, ARENA_MAX);
    assert_int_equal(read_key(pair, pair, copies, &arena, &key, NULL), OK);
    assert_true(sigv4_x509_call_sign(key, &call, &arena, &lines));
    assert_memory_equal(lines.items[0], authorization, strlen(authorization));
    for (size_t i = 0; i < lines.n; i++) {
        const char *line = lines.items[i];
        const size_t len = strcspn(line, ":");

        headers[request.n_headers++] =
            (struct sigv4_header){line, len, line + len + 2, strlen(line + len + 2)};
    }
    assert_int_equal(sigv4_x509_parse(&request, &arena, &claim, NULL), OK);
    assert_int_equal(claim.chain.n_intermediates, copies - 1);
    assert_int_equal(sigv4_check_scope(&claim.scope, call.service, call.now_ms, NULL), OK);
    assert_int_equal(sigv4_x509_verify(&request, &claim, NULL), OK);
    request.body_len = 1;
    assert_int_equal(sigv4_x509_verify(&request, &claim, NULL), ERR_INVALID_SIGNATURE);
    arena_fini(&arena);
    EVP_PKEY_free(pair);
}

static void test_signed_calls_verify(void **state) {
    check_round_trip(EVP_EC_gen("P-256"), 1,
                     "Authorization: AWS4-X509-ECDSA-SHA256 Credential=291/20260115/us-east-1/");
    check_round_trip(EVP_RSA_gen(2048), PKI_INTERMEDIATES_MAX + 1,
                     "Authorization: AWS4-X509-RSA-SHA256 Credential=291/20260115/us-east-1/");
}

static void test_unusable_files_are_refused(void **state) {
    EVP_PKEY *pair = EVP_EC_gen("P-256");
    EVP_PKEY *other = EVP_EC_gen("P-256");
    const struct pki_key *key = NULL;
    struct arena arena;
    struct err err;

    arena_init(&arena, ARENA_MAX);
    assert_int_equal(read_key(pair, other, 1, &arena, &key, &err), ERR_VALIDATION);
    assert_non_null(strstr(err.message, "does not belong"));
    assert_int_equal(read_key(pair, pair, PKI_INTERMEDIATES_MAX + 2, &arena, &key, &err),
                     ERR_VALIDATION);
    assert_non_null(strstr(err.message, "at most 5"));
    arena_fini(&arena);
    EVP_PKEY_free(pair);
    EVP_PKEY_free(other);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_signed_calls_verify),
        cmocka_unit_test(test_unusable_files_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
