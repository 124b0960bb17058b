/* Fuzzes the texts of identity providers. An unsigned token is refused, a key set verifies no
 * arbitrary bytes, and accepted claims fit a session. An input of two lines is also the header and
 * the claims of a token that a trusted provider has signed. */
#include "api/access/web_identity.h"
#include "api/access/web_keys.h"
#include "api/operations/op.h"
#include "base/check.h"
#include "crypto/digest.h"
#include "tests/fuzz/driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ACCOUNT "123456789012"
#define ISSUER  "https://id.test"
#define KEYS                                                                                       \
    "{\"keys\": [{\"kty\": \"EC\", \"crv\": \"P-256\", \"x\": "                                    \
    "\"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY\", \"y\": "                                     \
    "\"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU\"}]}"
#define PROVIDERS                                                                                  \
    "{\"providers\": [{\"issuer\": \"" ISSUER "\", \"account\": \"" ACCOUNT                        \
    "\", \"audiences\": [\"sts\"], \"keys\": \"%s\", \"console\": {\"client_id\": \"app\", "       \
    "\"roles\": [{\"group\": \"a\", \"role\": \"arn:aws:iam::" ACCOUNT ":role/one\"}]}}]}"

static const int64_t NOW_MS = 1800000000000;

static bool is_signed;
static size_t n_believed;

bool fuzz_has_reached_parser(void) {
    return n_believed > 0;
}

/* The linker puts this function in place of the product's. */
__typeof__(web_keys_verify) __real_web_keys_verify;
bool __wrap_web_keys_verify(const struct web_keys *keys, const struct web_signature *signature) {
    return is_signed || __real_web_keys_verify(keys, signature);
}

static struct web_providers *load_providers(void) {
    char keys_path[] = "/tmp/fuzz-keys-XXXXXX", path[] = "/tmp/fuzz-providers-XXXXXX";
    const int keys = mkstemp(keys_path), file = mkstemp(path);
    struct web_providers *providers = NULL;
    struct err err;

    CHECK(dprintf(keys, KEYS) > 0 && dprintf(file, PROVIDERS, keys_path) > 0);
    CHECK(web_providers_load(path, &providers, &err) == OK);
    CHECK(close(keys) == 0 && close(file) == 0 && unlink(keys_path) == 0 && unlink(path) == 0);
    return providers;
}

static void check_signed(const uint8_t *data, size_t size, struct arena *arena) {
    static struct web_providers *providers;
    const uint8_t *end_of_head = memchr(data, '\n', size);
    AUTO(buf_fini) struct buf text;
    struct web_identity identity;
    json_t *claims = NULL;
    struct err err;

    providers = providers != NULL ? providers : load_providers();
    buf_init(&text, 2 * size + 16);
    if (end_of_head == NULL) {
        return;
    }
    base64url_encode(&text, data, (size_t)(end_of_head - data));
    buf_append_str(&text, ".");
    base64url_encode(&text, end_of_head + 1, size - (size_t)(end_of_head + 1 - data));
    buf_append_str(&text, ".AAAA");
    const struct secret token = {.data = text.data, .len = text.len};

    is_signed = true;
    if (web_identity_check(providers, NULL, ACCOUNT, &token, NOW_MS, arena, &identity, &err) ==
        OK) {
        CHECK(strcmp(identity.audience, "sts") == 0 && identity.subject[0] != '\0');
        n_believed++;
    }
    if (web_identity_check_console(providers,
                                   web_providers_find_console(providers, ACCOUNT, ISSUER), &token,
                                   "nonce", NOW_MS, &claims, &err) == OK) {
        json_decref(claims);
    }
    is_signed = false;
}

static void check_keys(const uint8_t *data, size_t size) {
    struct web_keys *keys = NULL;
    struct web_signature signature = {.algorithm = "RS256",
                                      .text = data,
                                      .text_len = size,
                                      .bytes = data,
                                      .len = size < 256 ? size : 256};

    if (web_keys_read(data, size, &keys, NULL) != OK) {
        return;
    }
    CHECK(!web_keys_verify(keys, &signature));
    signature.algorithm = "none";
    CHECK(!web_keys_verify(keys, &signature));
    web_keys_free(keys);
}

static void check_claims(const uint8_t *data, size_t size, struct arena *arena) {
    json_t *json = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL);
    struct web_claims claims;
    struct err err = {.code = OK};

    if (json_is_object(json) && web_claims_read(json, arena, &claims, &err) == OK) {
        for (size_t i = 0; i < claims.tags.n; i++) {
            CHECK(claims.tags.items[i].key[0] != '\0' && claims.tags.items[i].value != NULL);
        }
        CHECK(claims.tags.n <= 50 && (claims.roles.present || web_claims_admit(&claims, "")));
    }
    if (json_is_object(json)) {
        struct web_conditions conditions;
        web_conditions_of_token("sts", json, "app", arena, &conditions);
        CHECK(conditions.n <= 2); /* nothing but sts:aud and sts:sub */
    }
    json_decref(json);
}

/* The input serves as a discovery document, as a provider's settings, and as a person's claims. */
static void check_sign_in(const uint8_t *data, size_t size) {
    json_t *json = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL);
    struct web_provider provider = {.audiences = NULL};
    const char *roles[SIGN_IN_RULES_MAX];
    char name[SIGN_IN_NAME_MAX + 1];
    struct web_endpoints endpoints;
    struct err err;
    size_t n = 0;

    if (web_discovery_read(data, size, "https://id.test", true, &endpoints, &err) == OK) {
        CHECK(web_place_is_url(endpoints.authorization) && web_place_is_url(endpoints.token));
    }
    if (web_provider_read(json, "providers.json", &provider, &err) == OK &&
        provider.console.json != NULL) {
        const enum errc code = sign_in_roles(&provider.console, json, roles, &n, &err);
        CHECK((code == OK) == (n > 0));
    }
    sign_in_name(&(struct sign_in_settings){.name_claim = "person.name"}, json, name);
    CHECK(strlen(name) >= 2 && op_is_made_of(name, WORD_CHARACTERS "+=,.@-"));
    web_provider_fini(&provider);
    json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct web_identity identity;
    struct secret token;
    struct arena arena;
    struct err err = {.code = OK};

    check_keys(data, size);
    check_sign_in(data, size);
    CHECK(secret_init_copy(&token, data, size));
    arena_init(&arena, 65536);
    CHECK(web_identity_check(NULL, NULL, ACCOUNT, &token, 0, &arena, &identity, &err) ==
          ERR_INVALID_IDENTITY_TOKEN);
    CHECK(err.message[0] != '\0' && strlen(err.message) < 512);
    check_claims(data, size, &arena);
    check_signed(data, size, &arena);
    arena_fini(&arena);
    secret_fini(&token);
    return 0;
}
