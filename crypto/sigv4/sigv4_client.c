#include "crypto/sigv4/sigv4_client.h"

#include "crypto/sigv4/sigv4_time.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HEADERS = 3 + SIGV4_MORE_MAX, NAMES = 256 };

struct sigv4_signer sigv4_signer_of(const struct credentials *credentials) {
    struct sigv4_signer signer;

    credentials_first(credentials, &signer.id, &signer.key, &signer.token);
    return signer;
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct sigv4_header *)a)->name, ((const struct sigv4_header *)b)->name);
}

/* Returns the value in a "Name: value" line. */
static const char *behind(const char *line) {
    return line + strcspn(line, " ") + 1;
}

/* Collects the headers to sign, sorted by name, and returns their number. */
static size_t gather(const struct sigv4_call *call, const struct sigv4_claim *claim,
                     const struct sigv4_lines *lines, struct sigv4_header out[HEADERS]) {
    const struct sigv4_field common[] = {
        {"host", call->host},
        {"x-amz-date", claim->timestamp},
        {"x-amz-security-token", lines->token[0] != '\0' ? behind(lines->token) : NULL}};
    size_t n = 0;

    for (size_t i = 0; i < HEADERS; i++) {
        const struct sigv4_field *field =
            i < ARRAY_LEN(common) ? &common[i] : &call->more[i - ARRAY_LEN(common)];
        if (field->value != NULL) {
            out[n++] = (struct sigv4_header){field->name, strlen(field->name), field->value,
                                             strlen(field->value)};
        }
    }
    qsort(out, n, sizeof(out[0]), by_name);
    return n;
}

static bool write_authorization(const struct sigv4_call *call, struct sigv4_claim *claim,
                                const struct secret *key, struct sigv4_lines *ret) {
    static const char name[] = "Authorization: ";
    struct sigv4_header headers[HEADERS];
    const struct sigv4_request request = {.method = call->method,
                                          .path = call->path,
                                          .path_len = strlen(call->path),
                                          .query = call->query,
                                          .query_len = strlen(call->query),
                                          .headers = headers,
                                          .n_headers = gather(call, claim, ret, headers),
                                          .body = call->body,
                                          .body_len = call->len,
                                          .body_sha256 = call->body_sha256};
    char names[NAMES];
    uint8_t signing_key[32];
    size_t len = 0;
    bool is_good;

    for (size_t i = 0; i < request.n_headers && len < sizeof(names); i++) {
        len += (size_t)snprintf(names + len, sizeof(names) - len, "%s%s", i == 0 ? "" : ";",
                                headers[i].name);
    }
    claim->signed_headers = names;
    claim->signed_headers_len = len;
    memcpy(ret->authorization, name, sizeof(name));
    sigv4_signing_key(key, claim->date, claim->region, claim->service, signing_key);
    is_good = len < sizeof(names) &&
              sigv4_sign(&request, claim, signing_key, ret->authorization + sizeof(name) - 1,
                         sizeof(ret->authorization) - sizeof(name) + 1);
    wipe(signing_key, sizeof(signing_key));
    return is_good;
}

bool sigv4_call_sign(const struct sigv4_signer *signer, const struct sigv4_call *call,
                     struct sigv4_lines *ret) {
    struct sigv4_claim claim = {.query_form = false};
    const struct secret *token = signer->token;

    sigv4_time_format(call->now_ms, claim.timestamp);
    (void)snprintf(claim.date, sizeof(claim.date), "%.8s", claim.timestamp);
    (void)snprintf(ret->date, sizeof(ret->date), "X-Amz-Date: %s", claim.timestamp);
    ret->token[0] = '\0';
    if (token != NULL) {
        (void)snprintf(ret->token, sizeof(ret->token), "X-Amz-Security-Token: %.*s",
                       (int)token->len, (const char *)token->data);
    }
    return snprintf(claim.access_key_id, sizeof(claim.access_key_id), "%s", signer->id) <=
               SIGV4_KEY_ID_MAX &&
           snprintf(claim.region, sizeof(claim.region), "%s", call->region) <= SIGV4_SCOPE_MAX &&
           snprintf(claim.service, sizeof(claim.service), "%s", call->service) <= SIGV4_SCOPE_MAX &&
           write_authorization(call, &claim, signer->key, ret);
}
