/* What comes from identity providers, or says so: a token that nobody signed is believed by nobody,
 * a key set is refused or verifies no arbitrary bytes, and claims are refused or say what a session
 * can have. */
#include "api/access/web_identity.h"
#include "api/access/web_keys.h"
#include "api/operations/op.h"
#include "base/check.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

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

    if (web_discovery_read(data, size, "https://id.test", &endpoints, &err) == OK) {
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
    CHECK(web_identity_check(NULL, NULL, "123456789012", &token, 0, &arena, &identity, &err) ==
          ERR_INVALID_IDENTITY_TOKEN);
    CHECK(err.message[0] != '\0' && strlen(err.message) < 512);
    check_claims(data, size, &arena);
    arena_fini(&arena);
    secret_fini(&token);
    return 0;
}
