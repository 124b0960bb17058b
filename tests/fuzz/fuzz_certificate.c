/* The first byte chooses what the rest of the input is: a certificate in DER ("c"), a bundle with a
 * certificate and a CRL ("t"), the body of a TLS Certificate message ("h"), or the signature
 * headers of a request. No input breaks a parser, and every CRL that can be imported can also be
 * evaluated. */
#include "crypto/pki/pki_trust.h"
#include "crypto/sigv4/sigv4_x509.h"
#include "crypto/tls/tls_internal.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { INPUT_MAX = 16 * 1024 };

static const int64_t NOW_MS = 1798761600000; /* the corpus is valid on this day, 2027-01-01 */

static void check_certificate(const uint8_t *data, size_t size, struct arena *arena) {
    const struct pki_certificate *certificate = NULL;
    struct err err;

    if (pki_certificate_read(data, size, arena, &certificate, &err) != OK) {
        CHECK(err.code == ERR_VALIDATION);
        return;
    }
    CHECK(strlen(certificate->serial_hex) <= 2 * (size_t)PKI_SERIAL_MAX);
    for (const char *at = certificate->subject; *at != '\0'; at++) {
        CHECK(*at >= ' ' && *at <= '~');
    }
    CHECK(pki_certificate_check_usage(certificate, &err) == OK || err.code == ERR_ACCESS_DENIED);
    CHECK(pki_certificate_check_time(certificate, NOW_MS, &err) == OK ||
          err.code == ERR_ACCESS_DENIED);
    CHECK(!pki_certificate_verifies(certificate, "text", 4, data, size));
}

/* The input has a bundle, a certificate in base64 and a CRL, separated by NULs. */
static void check_trust(const char *text, size_t size, struct arena *arena) {
    const char *end = text + size;
    const char *encoded = text + strlen(text) + 1;
    const char *crl = encoded < end ? encoded + strlen(encoded) + 1 : end;
    uint8_t *der = arena_alloc(arena, size + 1);
    struct pki_chain chain = {.leaf = NULL};
    const struct pki_path *path = NULL;
    size_t len = 0;
    struct err err;

    CHECK(pki_bundle_check(text, NOW_MS, &err) == OK || err.code == ERR_VALIDATION);
    if (crl >= end) {
        return;
    }
    const size_t crl_len = (size_t)(end - crl);
    const enum errc imported = pki_crl_check((const uint8_t *)crl, crl_len, text, &err);

    CHECK(imported == OK || imported == ERR_VALIDATION);
    if (base64_decode(encoded, strlen(encoded), der, &len) &&
        pki_certificate_read(der, len, arena, &chain.leaf, NULL) == OK &&
        pki_path_verify(&chain, text, NOW_MS, arena, &path, NULL) == OK) {
        const enum errc code = pki_path_check_crl(path, (const uint8_t *)crl, crl_len, &err);

        CHECK(code == OK || code == ERR_ACCESS_DENIED || (code == ERR_CORRUPT && imported != OK));
    }
}

/* The lines of the input are the values of three headers. Nobody has signed this host. */
static void check_request(const char *text, struct arena *arena) {
    static const char *const names[] = {"authorization", "x-amz-x509", "x-amz-x509-chain"};
    struct sigv4_header headers[2 + ARRAY_LEN(names)] = {
        {"host", 4, "unsigned", 8}, {"x-amz-date", 10, "20270101T000000Z", 16}};
    struct sigv4_request request = {.method = "POST",
                                    .path = "/",
                                    .path_len = 1,
                                    .query = "",
                                    .headers = headers,
                                    .n_headers = 2};
    struct sigv4_x509_claim claim;

    for (size_t i = 0; i < ARRAY_LEN(names) && *text != '\0'; i++) {
        const size_t len = strcspn(text, "\n");

        headers[request.n_headers++] = (struct sigv4_header){names[i], strlen(names[i]), text, len};
        text += len + (text[len] != '\0' ? 1 : 0);
    }
    if (sigv4_x509_parse(&request, arena, &claim, NULL) == OK) {
        CHECK(sigv4_x509_verify(&request, &claim, NULL) == ERR_INVALID_SIGNATURE);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct arena arena;

    if (size == 0 || size > INPUT_MAX) {
        return 0;
    }
    arena_init(&arena, 64 * (size_t)INPUT_MAX);
    char *text = arena_alloc(&arena, size);

    CHECK(text != NULL);
    memcpy(text, data + 1, size - 1);
    if (data[0] == 'c') {
        check_certificate(data + 1, size - 1, &arena);
    } else if (data[0] == 't') {
        check_trust(text, size - 1, &arena);
    } else if (data[0] == 'h') {
        (void)tls_chain_fault(data + 1, size - 1, true);
        (void)tls_chain_fault(data + 1, size - 1, false);
    } else {
        check_request(text, &arena);
    }
    arena_fini(&arena);
    return 0;
}
