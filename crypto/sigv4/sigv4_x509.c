/* The algorithm is described in "The IAM Roles Anywhere authentication signing process". The
 * canonical request is that of Signature Version 4. */
#include "crypto/sigv4/sigv4_x509.h"

#include "base/bytes.h"
#include "base/format.h"
#include "crypto/sigv4/sigv4_canonical.h"
#include "crypto/sigv4/sigv4_time.h"

#include <stdlib.h>
#include <string.h>

#define CERTIFICATE_HEADER "x-amz-x509"
#define CHAIN_HEADER       "x-amz-x509-chain"

enum { STRING_TO_SIGN_MAX = 640, OWN_HEADERS = 4 };

/* The index is the key type minus PKI_KEY_RSA. */
static const char *const algorithms[] = {"AWS4-X509-RSA-SHA256", "AWS4-X509-ECDSA-SHA256", NULL};

static const char *algorithm_of(enum pki_key_type type) {
    CHECK(type != PKI_KEY_OTHER);
    return algorithms[type - PKI_KEY_RSA];
}

/* Fails with ERR_INVALID_SIGNATURE if the request has no canonical form. */
static enum errc string_to_sign(const struct sigv4_request *request,
                                const struct sigv4_claim *scope, enum pki_key_type type,
                                char out[STRING_TO_SIGN_MAX]) {
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    struct buf canonical;

    buf_init(&canonical, SIGV4_CANONICAL_MAX);
    const enum errc code = !sigv4_canonical_request(request, scope, &canonical)
                               ? ERR_INVALID_SIGNATURE
                           : canonical.failed ? ERR_NO_MEMORY
                                              : OK;

    if (code == OK) {
        digest_sha256(canonical.data, canonical.len, digest);
        hex_encode(digest, sizeof(digest), hex);
        CHECK(format_text(out, STRING_TO_SIGN_MAX, "%s\n%s\n%s/%s/%s/%s\n%s", algorithm_of(type),
                          scope->timestamp, scope->date, scope->region, scope->service,
                          scope->terminator, hex) < STRING_TO_SIGN_MAX);
    }
    buf_fini(&canonical);
    return code;
}

/* --- the server --- */

static enum errc read_certificate(const char *text, size_t len, const char *header,
                                  struct arena *arena, const struct pki_certificate **ret,
                                  struct err *err) {
    uint8_t *der = arena_alloc(arena, len + 1);
    size_t der_len = 0;

    if (der == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    sigv4_trim(&text, &len);
    if (!base64_decode(text, len, der, &der_len)) {
        return err_set(err, ERR_VALIDATION,
                       "The header %s has a certificate that is not base64-encoded DER.", header);
    }
    return pki_certificate_read(der, der_len, arena, ret, err);
}

/* An empty header is an empty chain. */
static enum errc read_chain(const struct sigv4_header *header, struct arena *arena,
                            struct pki_chain *chain, struct err *err) {
    const char *end = header->value + header->value_len;
    enum errc code = OK;

    for (const char *at = header->value; code == OK && at < end;) {
        const char *comma = memchr(at, ',', (size_t)(end - at));
        const char *stop = comma != NULL ? comma : end;

        if (chain->n_intermediates == PKI_INTERMEDIATES_MAX) {
            return err_set(err, ERR_VALIDATION,
                           "The header X-Amz-X509-Chain can have at most %d certificates.",
                           PKI_INTERMEDIATES_MAX);
        }
        code = read_certificate(at, (size_t)(stop - at), "X-Amz-X509-Chain", arena,
                                &chain->intermediates[chain->n_intermediates++], err);
        at = comma != NULL ? comma + 1 : end;
    }
    return code;
}

static bool is_signed(const struct sigv4_claim *scope, const char *name) {
    const char *end = scope->signed_headers + scope->signed_headers_len;

    for (const char *at = scope->signed_headers; at < end;) {
        const char *separator = memchr(at, ';', (size_t)(end - at));
        const size_t len = (size_t)((separator != NULL ? separator : end) - at);

        if (len == strlen(name) && memcmp(at, name, len) == 0) {
            return true;
        }
        at = separator != NULL ? separator + 1 : end;
    }
    return false;
}

static enum errc read_certificates(const struct sigv4_request *request, struct arena *arena,
                                   struct sigv4_x509_claim *claim, struct err *err) {
    const struct sigv4_header *leaf = NULL;
    const struct sigv4_header *chain = NULL;
    const size_t n_leaves =
        sigv4_header_find(request, CERTIFICATE_HEADER, strlen(CERTIFICATE_HEADER), &leaf);
    const size_t n_chains = sigv4_header_find(request, CHAIN_HEADER, strlen(CHAIN_HEADER), &chain);

    if (n_leaves != 1 || !is_signed(&claim->scope, CERTIFICATE_HEADER)) {
        return err_set(err, ERR_INCOMPLETE_SIGNATURE,
                       "The request must have one header X-Amz-X509, and must sign it.");
    }
    if (n_chains > 1 || (n_chains == 1 && !is_signed(&claim->scope, CHAIN_HEADER))) {
        return err_set(err, ERR_INCOMPLETE_SIGNATURE,
                       "The request can have one header X-Amz-X509-Chain, and must sign it.");
    }
    const enum errc code = read_certificate(leaf->value, leaf->value_len, "X-Amz-X509", arena,
                                            &claim->chain.leaf, err);

    return code == OK && chain != NULL ? read_chain(chain, arena, &claim->chain, err) : code;
}

bool sigv4_x509_parse_scope(const struct sigv4_request *request, struct sigv4_claim *ret) {
    struct sigv4_scheme scheme = {.algorithms = algorithms};

    return sigv4_parse_scheme(request, &scheme, ret, NULL) == OK;
}

enum errc sigv4_x509_parse(const struct sigv4_request *request, struct arena *arena,
                           struct sigv4_x509_claim *ret, struct err *err) {
    struct sigv4_scheme scheme = {.algorithms = algorithms};

    memset(ret, 0, sizeof(*ret));
    const enum errc code = sigv4_parse_scheme(request, &scheme, &ret->scope, err);

    if (code != OK) {
        return code;
    }
    ret->key_type = (enum pki_key_type)(PKI_KEY_RSA + scheme.algorithm);
    ret->signature_len = scheme.signature_len / 2;
    if (ret->signature_len > PKI_SIGNATURE_MAX ||
        !hex_decode(scheme.signature, scheme.signature_len, ret->signature, ret->signature_len)) {
        return err_set(err, ERR_INVALID_SIGNATURE,
                       "Invalid signature. It must be hexadecimal, and at most %d bytes long.",
                       PKI_SIGNATURE_MAX);
    }
    return read_certificates(request, arena, ret, err);
}

enum errc sigv4_x509_verify(const struct sigv4_request *request,
                            const struct sigv4_x509_claim *claim, struct err *err) {
    const struct pki_certificate *leaf = claim->chain.leaf;
    struct sigv4_request with_body = *request;
    uint8_t digest[DIGEST_SIZE];
    char body_sha256[2 * DIGEST_SIZE + 1];
    char text[STRING_TO_SIGN_MAX];

    if (claim->key_type != leaf->key_type) {
        return err_set(err, ERR_INVALID_SIGNATURE,
                       "Invalid signature. The algorithm %s does not fit the certificate's key.",
                       algorithm_of(claim->key_type));
    }
    if (strcmp(claim->scope.access_key_id, leaf->serial_decimal) != 0) {
        return err_set(err, ERR_INVALID_SIGNATURE,
                       "Invalid signature. The Credential must begin with the certificate's "
                       "decimal serial number, %s.",
                       leaf->serial_decimal);
    }
    /* The body can name the role, so UNSIGNED-PAYLOAD is not accepted. */
    digest_sha256(request->body, request->body_len, digest);
    hex_encode(digest, sizeof(digest), body_sha256);
    with_body.body_sha256 = body_sha256;
    const enum errc code = string_to_sign(&with_body, &claim->scope, claim->key_type, text);

    if (code == ERR_NO_MEMORY) {
        return err_default(err, code);
    }
    if (code != OK || !pki_certificate_verifies(leaf, text, strlen(text), claim->signature,
                                                claim->signature_len)) {
        return err_set(err, ERR_INVALID_SIGNATURE,
                       "Invalid signature. Check that the private key belongs to the certificate, "
                       "and that no proxy changes the Host header, the path or the body.");
    }
    return OK;
}

/* --- the client --- */

/* Returns the certificates in base64, separated by commas. Returns NULL if `n` is 0. */
static const char *encode(const struct pki_certificate *const *certificates, size_t n,
                          struct arena *arena) {
    const char *copy = NULL;
    struct buf text;

    buf_init(&text, SIGV4_CANONICAL_MAX);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&text, i == 0 ? "" : ",");
        pki_certificate_write(certificates[i], &text);
    }
    if (text.failed) {
        arena->failed = true;
    } else if (n > 0) {
        copy = arena_strndup(arena, (const char *)text.data, text.len);
    }
    buf_fini(&text);
    return copy;
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct sigv4_header *)a)->name, ((const struct sigv4_header *)b)->name);
}

/* Returns the line of the Authorization header, or NULL. `own` has OWN_HEADERS fields. */
static const char *authorize(const struct pki_key *key, const struct sigv4_call *call,
                             const struct sigv4_field *own, struct sigv4_claim *scope,
                             struct arena *arena) {
    const struct pki_certificate *leaf = pki_key_chain(key)->leaf;
    struct sigv4_header headers[OWN_HEADERS + SIGV4_MORE_MAX];
    struct sigv4_request request = {.method = call->method,
                                    .path = call->path,
                                    .path_len = strlen(call->path),
                                    .query = call->query,
                                    .query_len = strlen(call->query),
                                    .headers = headers,
                                    .body = call->body,
                                    .body_len = call->len,
                                    .body_sha256 = call->body_sha256};
    const char *names = "";
    char text[STRING_TO_SIGN_MAX];
    uint8_t signature[PKI_SIGNATURE_MAX];
    char hex[2 * PKI_SIGNATURE_MAX + 1];
    size_t len = 0;

    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        const struct sigv4_field *field = i < OWN_HEADERS ? &own[i] : &call->more[i - OWN_HEADERS];

        if (field->value != NULL) {
            headers[request.n_headers++] = (struct sigv4_header){
                field->name, strlen(field->name), field->value, strlen(field->value)};
        }
    }
    qsort(headers, request.n_headers, sizeof(headers[0]), by_name);
    for (size_t i = 0; names != NULL && i < request.n_headers; i++) {
        names = arena_printf(arena, "%s%s%s", names, i == 0 ? "" : ";", headers[i].name);
    }
    if (names == NULL) {
        return NULL;
    }
    scope->signed_headers = names;
    scope->signed_headers_len = strlen(names);
    if (string_to_sign(&request, scope, leaf->key_type, text) != OK ||
        !pki_key_sign(key, text, strlen(text), signature, &len)) {
        return NULL;
    }
    hex_encode(signature, len, hex);
    return arena_printf(
        arena, "Authorization: %s Credential=%s/%s/%s/%s/%s, SignedHeaders=%s, Signature=%s",
        algorithm_of(leaf->key_type), leaf->serial_decimal, scope->date, scope->region,
        scope->service, scope->terminator, names, hex);
}

bool sigv4_x509_call_sign(const struct pki_key *key, const struct sigv4_call *call,
                          struct arena *arena, struct sigv4_x509_lines *ret) {
    const struct pki_chain *chain = pki_key_chain(key);
    struct sigv4_claim scope = {.terminator = SIGV4_TERMINATOR};
    const struct sigv4_field own[OWN_HEADERS] = {
        {"host", call->host},
        {"x-amz-date", scope.timestamp},
        {CERTIFICATE_HEADER, encode(&chain->leaf, 1, arena)},
        {CHAIN_HEADER, encode(chain->intermediates, chain->n_intermediates, arena)}};

    sigv4_time_format(call->now_ms, scope.timestamp);
    memcpy(scope.date, scope.timestamp, sizeof(scope.date) - 1);
    if (format_text(scope.region, sizeof(scope.region), "%s", call->region) > SIGV4_SCOPE_MAX ||
        format_text(scope.service, sizeof(scope.service), "%s", call->service) > SIGV4_SCOPE_MAX) {
        return false;
    }
    *ret = (struct sigv4_x509_lines){.items = {authorize(key, call, own, &scope, arena)}, .n = 1};
    for (size_t i = 1; i < OWN_HEADERS; i++) { /* the HTTP client adds the Host header itself */
        if (own[i].value != NULL) {
            ret->items[ret->n++] = arena_printf(arena, "%s: %s", own[i].name, own[i].value);
        }
    }
    return ret->items[0] != NULL && !arena->failed;
}
