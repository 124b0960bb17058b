#include "bench/crowd_calls.h"

#include "base/check.h"
#include "base/format.h"

#include <string.h>

enum { VALUE_BYTES = 200 };

/* bench/cold_start.py creates the role. */
#define ROLE     "bench"
#define ROLE_ARN "arn%3Aaws%3Aiam%3A%3A123456789012%3Arole%2F" ROLE

void caller_init(struct caller *caller, enum product product, unsigned port,
                 const char *web_token) {
    *caller = (struct caller){.product = product, .web_token = web_token};
    signer_init(&caller->signer, "localhost", port, "us-east-1");
}

void caller_fini(struct caller *caller) {
    signer_fini(&caller->signer);
}

static size_t login_request(const struct caller *caller, char *out) {
    char body[BODY_MAX];

    if (caller->product == PRODUCT_VAULT) {
        (void)format_text(body, sizeof(body), "{\"role\":\"" ROLE "\",\"jwt\":\"%s\"}",
                          caller->web_token);
        return plain_request(&caller->signer, out, "POST", "/v1/auth/jwt/login",
                             "Content-Type: application/json\r\n", body);
    }
    (void)format_text(body, sizeof(body),
                      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s"
                      "&RoleSessionName=crowd&WebIdentityToken=%s",
                      ROLE_ARN, caller->web_token);
    return plain_request(&caller->signer, out, "POST", "/",
                         "Content-Type: application/x-www-form-urlencoded\r\n", body);
}

static size_t write_request(struct caller *caller, unsigned long long secret, char *out) {
    char body[BODY_MAX], token[UUID_TEXT];

    CHECK(caller->product == PRODUCT_REDOUBT);
    world_uuid(world_system(), token);
    (void)format_text(
        body, sizeof(body),
        "{\"SecretId\":\"put/%06llu\",\"ClientRequestToken\":\"%s\",\"SecretString\":\"%0*d\"}",
        secret, token, VALUE_BYTES, 0);
    return signed_request(&caller->signer, out, "PutSecretValue", body);
}

static size_t read_request(struct caller *caller, unsigned long long secret, char *out) {
    char text[128], header[BODY_MAX];

    if (caller->product == PRODUCT_NGINX) {
        return plain_request(&caller->signer, out, "GET", "/file", "Accept: */*\r\n", "");
    }
    if (caller->product == PRODUCT_VAULT) {
        (void)format_text(text, sizeof(text), "/v1/secret/data/get/%06llu", secret);
        CHECK(format_text(header, sizeof(header), "X-Vault-Token: %s\r\n", caller->session_token) <
              sizeof(header));
        return plain_request(&caller->signer, out, "GET", text, header, "");
    }
    (void)format_text(text, sizeof(text), "{\"SecretId\":\"get/%06llu\"}", secret);
    return signed_request(&caller->signer, out, "GetSecretValue", text);
}

size_t caller_request(struct caller *caller, uint64_t secret, bool is_write,
                      char out[REQUEST_MAX]) {
    if (caller->web_token != NULL) {
        return login_request(caller, out);
    }
    return is_write ? write_request(caller, secret, out) : read_request(caller, secret, out);
}

/* Copies the text that follows `before`, up to the next quotation mark or XML tag. */
static void copy_field(const char *response, const char *before, char *out, size_t size) {
    const char *found = strstr(response, before);

    CHECK(found != NULL);
    const char *value = found + strlen(before);
    CHECK(format_text(out, size, "%.*s", (int)strcspn(value, "\"<"), value) < size);
}

void caller_log_in(struct caller *caller, const char *response) {
    char secret[64];

    caller->web_token = NULL;
    copy_field(response,
               caller->product == PRODUCT_VAULT ? "\"client_token\":\"" : "<SessionToken>",
               caller->session_token, sizeof(caller->session_token));
    if (caller->product == PRODUCT_REDOUBT) {
        copy_field(response, "<AccessKeyId>", caller->key_id, sizeof(caller->key_id));
        copy_field(response, "<SecretAccessKey>", secret, sizeof(secret));
        signer_set_session(&caller->signer, caller->key_id, secret, caller->session_token);
    }
}
