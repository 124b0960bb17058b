/* The input is read as the query of a login request, as a DPoP proof, and as the header and claims
 * of such a proof, separated by a line feed. An accepted request must redirect only to this device
 * or to this server, and must have a state that needs no escaping. */
#include "api/signin/dpop.h"
#include "model/json_guard.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct login_host host = {.text = "vault.test", .len = sizeof("vault.test") - 1};

static void try_request(const char *text, size_t len) {
    struct err err = {.code = OK};
    struct login_request request;
    const enum errc code = login_request_parse(text, len, host, &request, &err);

    if (code != OK) {
        CHECK(code == ERR_VALIDATION && err.message[0] != '\0');
        return;
    }
    const char *uri = request.redirect_uri;

    CHECK(uri[strspn(uri, LOGIN_PLAIN_CHARACTERS ":/[]")] == '\0');
    CHECK(request.state[strspn(request.state, LOGIN_PLAIN_CHARACTERS)] == '\0');
    CHECK(request.is_remote
              ? strcasestr(uri, "://vault.test") == strchr(uri, ':')
              : strstr(uri, "http://127.0.0.1:") == uri || strstr(uri, "http://[::1]:") == uri);
}

/* No input has a valid signature. */
static void try_proof(const void *text, size_t len) {
    const struct dpop_target target = {.host = host, .path = "/v1/token", .now_ms = 1800000000000};
    struct err err = {.code = OK};
    uint8_t thumbprint[DIGEST_SIZE];

    CHECK(dpop_verify(text, len, &target, thumbprint, &err) == ERR_VALIDATION);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const uint8_t signature[64] = {1, [32] = 1};
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    struct buf proof;

    json_guard_setup();
    if (size > 0) {
        try_request((const char *)data, size);
        try_proof(data, size);
    }
    buf_init(&proof, 2 * DPOP_MAX);
    if (end != NULL) {
        base64url_encode(&proof, data, (size_t)(end - data));
        buf_append_u8(&proof, '.');
        base64url_encode(&proof, end + 1, size - (size_t)(end - data) - 1);
        buf_append_u8(&proof, '.');
        base64url_encode(&proof, signature, sizeof(signature));
    }
    if (end != NULL && !proof.failed) {
        try_proof(proof.data, proof.len);
    }
    buf_fini(&proof);
    return 0;
}
