#include "api/access/web_identity.h"

#include "api/access/jwt_parts.h"
#include "api/access/open_id_provider.h"
#include "api/access/web_keys.h"
#include "base/limits.h"
#include "base/log.h"
#include "crypto/digest.h"
#include "crypto/key_file.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "net/web_fetch.h"

#include <inttypes.h>
#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PROVIDERS_MAX = 64,
    SIGNATURE_MAX = 512, /* the signature size of a 4096-bit RSA key */
    SKEW_S = 300,        /* tolerated clock skew between this node and the provider */
};

#define HTTPS "https://"

struct provider {
    struct web_provider settings;
    struct web_endpoints endpoints; /* zeroed until discovered. Guarded by web_providers.lock */
    struct web_keys *keys;          /* owned; NULL until read. Guarded by web_providers.lock */
    atomic_llong asked_ms;          /* when a token last triggered an early refresh */
    atomic_bool is_wanted;
    atomic_bool is_read; /* a refresh is reading the keys now */
};

struct web_providers {
    pthread_rwlock_t lock; /* held for writing only while keys are replaced */
    struct provider items[PROVIDERS_MAX];
    size_t n;
    void (*wake)(void *arg); /* requests an early refresh; may be NULL */
    void *wake_arg;
    struct web_issuers *issuers; /* owned; NULL without [identity] provider_hosts */
};

static struct provider *find_provider(struct web_providers *providers, const char *account,
                                      const char *issuer) {
    for (size_t i = 0; providers != NULL && i < providers->n; i++) {
        struct provider *provider = &providers->items[i];
        if (strcmp(provider->settings.issuer, issuer) == 0 &&
            strcmp(provider->settings.account, account) == 0) {
            return provider;
        }
    }
    return NULL;
}

/* Only the first entry for an issuer and an account is ever used. */
static enum errc check_single_console(struct web_providers *providers, const char *path,
                                      struct err *err) {
    const struct web_provider *last = &providers->items[providers->n - 1].settings;
    const struct provider *first = find_provider(providers, last->account, last->issuer);

    return last->console.json == NULL || first == &providers->items[providers->n - 1]
               ? OK
               : err_set(err, ERR_CORRUPT,
                         "%s: %s is listed twice for the account %s. Move \"console\" into the "
                         "first entry",
                         path, last->issuer, last->account);
}

static enum errc read_providers(const json_t *json, const char *path,
                                struct web_providers *providers, struct err *err) {
    const json_t *list = json_object_get(json, "providers");
    enum errc code = OK;

    if (!json_is_array(list) || json_array_size(list) > PROVIDERS_MAX) {
        return err_set(err, ERR_CORRUPT,
                       "%s: expected {\"providers\": [...]} with at most %d providers", path,
                       PROVIDERS_MAX);
    }
    for (size_t i = 0; code == OK && i < json_array_size(list); i++) {
        code = web_provider_read(json_array_get(list, i), path, &providers->items[i].settings, err);
        providers->n++;
        code = code == OK ? check_single_console(providers, path, err) : code;
    }
    return code;
}

void web_providers_write(const struct web_providers *providers, struct buf *out) {
    const char *comma = "";

    for (size_t i = 0; providers != NULL && i < providers->n; i++) {
        comma = web_provider_write(&providers->items[i].settings, comma, out) ? "," : comma;
    }
}

static enum errc read_keys(const struct provider *provider, struct web_keys **ret,
                           struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code =
        key_file_read(provider->settings.place, KEY_FILE_PUBLIC, LIMIT_WEB_KEYS, &text, err);

    if (code == OK) {
        code = web_keys_read(text.data, text.len, ret, err);
    }
    secret_fini(&text);
    return code;
}

static const char *ca_of(const struct provider *provider) {
    return provider->settings.ca[0] != '\0' ? provider->settings.ca : NULL;
}

static enum errc fetch_keys(const struct provider *provider, const char *url,
                            const atomic_bool *is_cancelled, struct web_keys **ret,
                            struct err *err) {
    struct secret token = {NULL, 0};
    enum errc code = web_provider_bearer_token(&provider->settings, &token, err);
    const struct web_place place = {
        .url = url, .ca_path = ca_of(provider), .bearer_token = (const char *)token.data};
    struct buf text;

    buf_init(&text, LIMIT_WEB_KEYS);
    code = code == OK ? web_fetch(&place, is_cancelled, &text, err) : code;
    secret_fini(&token);
    if (code == OK) {
        code = web_keys_read(text.data, text.len, ret, err);
    }
    buf_fini(&text);
    return code;
}

static enum errc discover(struct web_providers *providers, struct provider *provider,
                          const atomic_bool *is_cancelled, struct err *err) {
    const char *issuer = provider->settings.issuer;
    char url[WEB_PLACE_MAX + 1];
    struct web_endpoints endpoints;
    struct buf text;

    web_discovery_url(issuer + sizeof(HTTPS) - 1, url);
    buf_init(&text, LIMIT_WEB_KEYS);
    enum errc code = web_fetch(&(struct web_place){.url = url, .ca_path = ca_of(provider)},
                               is_cancelled, &text, err);
    code = code == OK ? web_discovery_read(text.data, text.len, issuer,
                                           provider->settings.console.json != NULL, &endpoints, err)
                      : code;
    buf_fini(&text);
    if (code == OK) {
        CHECK(pthread_rwlock_wrlock(&providers->lock) == 0);
        provider->endpoints = endpoints;
        CHECK(pthread_rwlock_unlock(&providers->lock) == 0);
    }
    return code;
}

static struct provider *entry_of(struct web_providers *providers,
                                 const struct web_provider *settings) {
    struct provider *provider = find_provider(providers, settings->account, settings->issuer);

    CHECK(provider != NULL);
    return provider;
}

bool web_providers_endpoints(struct web_providers *providers, const struct web_provider *provider,
                             struct web_endpoints *ret) {
    CHECK(pthread_rwlock_rdlock(&providers->lock) == 0);
    *ret = entry_of(providers, provider)->endpoints;
    CHECK(pthread_rwlock_unlock(&providers->lock) == 0);
    return ret->keys[0] != '\0';
}

/* A key set without usable keys is reported as an error, but it does replace the former keys. */
static enum errc refresh(struct web_providers *providers, struct provider *provider,
                         const char *place, const atomic_bool *is_cancelled, struct err *err) {
    struct web_keys *keys = NULL;
    struct web_keys *former;
    enum errc code = web_place_is_url(place) ? fetch_keys(provider, place, is_cancelled, &keys, err)
                                             : read_keys(provider, &keys, err);

    if (code != OK) {
        return code;
    }
    code = web_keys_count(keys) > 0 ? OK : err_set(err, ERR_CORRUPT, WEB_KEYS_NONE);
    CHECK(pthread_rwlock_wrlock(&providers->lock) == 0);
    former = provider->keys;
    provider->keys = keys;
    /* Clear the flag under the lock, so that readers see it change together with the keys. */
    atomic_store(&provider->is_read, false);
    CHECK(pthread_rwlock_unlock(&providers->lock) == 0);
    web_keys_free(former);
    return code;
}

/* Refreshes the endpoints of a provider that needs discovery, and then the keys. The keys are
 * refreshed even if discovery fails, provided that their place is known. */
static enum errc update(struct web_providers *providers, struct provider *provider,
                        const atomic_bool *is_cancelled, struct err *err) {
    const struct web_provider *settings = &provider->settings;
    struct web_endpoints endpoints;
    const enum errc discovery = settings->console.json != NULL || settings->place[0] == '\0'
                                    ? discover(providers, provider, is_cancelled, err)
                                    : OK;

    if (!web_providers_endpoints(providers, settings, &endpoints) && settings->place[0] == '\0') {
        return discovery;
    }
    const enum errc code =
        refresh(providers, provider, settings->place[0] != '\0' ? settings->place : endpoints.keys,
                is_cancelled, err);
    return code != OK ? code : discovery;
}

enum errc web_providers_update(struct web_providers *providers, const struct web_provider *provider,
                               const atomic_bool *is_cancelled, struct err *err) {
    return update(providers, entry_of(providers, provider), is_cancelled, err);
}

const struct web_provider *web_providers_find_console(struct web_providers *providers,
                                                      const char *account, const char *issuer) {
    const struct provider *provider = find_provider(providers, account, issuer);

    return provider != NULL && provider->settings.console.json != NULL ? &provider->settings : NULL;
}

bool web_providers_have_console(const struct web_providers *providers) {
    for (size_t i = 0; i < providers->n; i++) {
        if (providers->items[i].settings.console.json != NULL) {
            return true;
        }
    }
    return false;
}

bool web_providers_have_other_console(const struct web_providers *providers,
                                      const struct web_provider *provider) {
    for (size_t i = 0; i < providers->n; i++) {
        const struct web_provider *other = &providers->items[i].settings;
        if (other->console.json != NULL && strcmp(other->issuer, provider->issuer) != 0) {
            return true;
        }
    }
    return false;
}

static bool is_set(const atomic_bool *flag) {
    return flag != NULL && atomic_load(flag);
}

void web_providers_refresh(struct web_providers *providers, bool only_wanted,
                           const atomic_bool *is_stopping) {
    for (size_t i = 0; i < providers->n && !is_set(is_stopping); i++) {
        struct provider *provider = &providers->items[i];
        struct err err;
        if (only_wanted && !atomic_load(&provider->is_wanted)) {
            continue;
        }
        atomic_store(&provider->is_read, true);
        atomic_store(&provider->is_wanted, false);
        if (!only_wanted) {
            atomic_store(&provider->asked_ms, 0); /* a periodic refresh resets the rate limit */
        }
        if (update(providers, provider, is_stopping, &err) != OK && !is_set(is_stopping)) {
            LOG_WARN("identity.keys", F_STR("issuer", provider->settings.issuer),
                     F_STR("keys", provider->settings.place), F_STR("error", err.message));
        }
        atomic_store(&provider->is_read, false);
    }
}

void web_providers_on_wanted(struct web_providers *providers, void (*wake)(void *arg), void *arg) {
    providers->wake = wake;
    providers->wake_arg = arg;
}

/* Requests an early refresh of the keys, unless the rate limit forbids it. Returns whether a
 * refresh is now pending or running. The caller must hold providers->lock. */
static bool are_on_their_way(struct web_providers *providers, struct provider *provider,
                             int64_t now_ms) {
    int64_t since_ms = now_ms - atomic_load(&provider->asked_ms);

    if (atomic_load(&provider->is_wanted) || atomic_load(&provider->is_read)) {
        return true;
    }
    if (providers->wake == NULL || (since_ms >= 0 && since_ms < LIMIT_WEB_ASK_MS)) {
        return false;
    }
    atomic_store(&provider->asked_ms, now_ms);
    atomic_store(&provider->is_wanted, true);
    providers->wake(providers->wake_arg);
    return true;
}

/* Reads the local files that a provider names, so that a mistake is reported at startup. */
static enum errc read_files(struct web_providers *providers, struct provider *provider,
                            struct err *err) {
    struct secret token = {NULL, 0};
    struct err why;
    enum errc code = web_provider_client_secret(&provider->settings, &token, err);

    secret_fini(&token);
    if (code != OK || provider->settings.place[0] == '\0') {
        return code;
    }
    if (web_place_is_url(provider->settings.place)) {
        code = web_provider_bearer_token(&provider->settings, &token, err);
        secret_fini(&token);
        return code;
    }
    code = refresh(providers, provider, provider->settings.place, NULL, &why);
    return code == OK ? OK : err_set(err, code, "%s: %s", provider->settings.place, why.message);
}

enum errc web_providers_load(const char *path, struct web_providers **ret, struct err *err) {
    struct web_providers *providers = calloc(1, sizeof(*providers));
    json_t *json = NULL;
    struct secret text = {NULL, 0};
    enum errc code;

    if (providers == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(pthread_rwlock_init(&providers->lock, NULL) == 0);
    if (path[0] == '\0') {
        *ret = providers;
        return OK;
    }
    code = key_file_read(path, KEY_FILE_PUBLIC, LIMIT_WEB_KEYS, &text, err);
    if (code == OK) {
        json = json_is_modest(text.data, text.len)
                   ? json_guard_load(text.data, text.len, JSON_REJECT_DUPLICATES, NULL)
                   : NULL;
        code = read_providers(json, path, providers, err);
    }
    for (size_t i = 0; code == OK && i < providers->n; i++) {
        code = read_files(providers, &providers->items[i], err);
    }
    json_decref(json);
    secret_fini(&text);
    if (code != OK) {
        web_providers_free(providers);
        return code;
    }
    *ret = providers;
    return OK;
}

void web_providers_free(struct web_providers *providers) {
    if (providers == NULL) {
        return;
    }
    for (size_t i = 0; i < providers->n; i++) {
        web_keys_free(providers->items[i].keys);
        web_provider_fini(&providers->items[i].settings);
    }
    web_issuers_free(providers->issuers);
    CHECK(pthread_rwlock_destroy(&providers->lock) == 0);
    free(providers);
}

void web_providers_add_issuers(struct web_providers *providers, struct web_issuers *issuers) {
    providers->issuers = issuers;
}

static enum errc invalid(struct err *err, const char *sentence) {
    return err_set(err, ERR_INVALID_IDENTITY_TOKEN, "%s", sentence);
}

/* The configuration of a token's issuer, from the providers file, from IAM, or from both. */
struct believed {
    struct provider *of_file;           /* from [identity] web_providers; may be NULL */
    const Redoubt__OpenIdProvider *own; /* created through IAM; may be NULL */
    const char *account;
    const char *issuer;
};

/* A token whose signature is being verified. */
struct proof {
    const struct jwt_parts *parts;
    const json_t *head;
};

/* The token's header cannot supply a key: it only selects one of `keys`, and its "alg" must match
 * that key. A header with "crit" is rejected, because no extension is supported (RFC 7515,
 * 4.1.11). */
static bool is_signed_by(const struct web_keys *keys, const struct proof *proof) {
    const json_t *head = proof->head;
    const struct jwt_parts *parts = proof->parts;
    const char *algorithm = json_string_value(json_object_get(head, "alg"));
    const json_t *id = json_object_get(head, "kid");
    uint8_t signature[SIGNATURE_MAX + 3];
    size_t len;

    if (keys == NULL || algorithm == NULL || json_object_get(head, "crit") != NULL ||
        (id != NULL && !json_is_string(id)) || parts->signature_len > SIGNATURE_MAX * 4 / 3 + 3 ||
        !base64url_decode(parts->signature, parts->signature_len, signature, &len)) {
        return false;
    }
    return web_keys_verify(
        keys, &(struct web_signature){.id = json_string_value(id),
                                      .algorithm = algorithm,
                                      .text = parts->head,
                                      .text_len = parts->head_len + 1 + parts->claims_len,
                                      .bytes = signature,
                                      .len = len});
}

static bool is_believed(const struct believed *believed, const json_t *audience) {
    const char *text = json_string_value(audience);
    const struct provider *of_file = believed->of_file;
    const Redoubt__OpenIdProvider *own = believed->own;
    const char *console = of_file != NULL ? of_file->settings.console.client_id : NULL;

    /* A person can obtain a token for the console's client without the console. STS must refuse
     * it even if IAM lists the client, because the caller of STS chooses the role and the name. */
    if (text != NULL && console != NULL && strcmp(text, console) == 0) {
        return false;
    }
    for (size_t i = 0; text != NULL && of_file != NULL && i < of_file->settings.n_audiences; i++) {
        if (strcmp(of_file->settings.audiences[i], text) == 0) {
            return true;
        }
    }
    for (size_t i = 0; text != NULL && own != NULL && i < own->n_client_ids; i++) {
        if (strcmp(own->client_ids[i], text) == 0) {
            return true;
        }
    }
    return false;
}

/* "aud" is a string or an array. Returns the first audience that the provider accepts, or NULL. */
static const char *find_audience(const struct believed *believed, const json_t *claim) {
    if (is_believed(believed, claim)) {
        return json_string_value(claim);
    }
    for (size_t i = 0; i < json_array_size(claim); i++) {
        if (is_believed(believed, json_array_get(claim, i))) {
            return json_string_value(json_array_get(claim, i));
        }
    }
    return NULL;
}

/* If the token has an "azp" (authorized party) claim, that claim is checked instead of "aud", as in
 * AWS. It names the client that the token was issued to. */
static enum errc check_audience(const struct believed *believed, const json_t *claims,
                                const char **ret, struct err *err) {
    const json_t *audiences = json_object_get(claims, "aud");
    const json_t *party = json_object_get(claims, "azp");
    const bool has_party = party != NULL && !json_is_null(party) &&
                           (!json_is_string(party) || json_string_length(party) > 0);
    const char *listed = find_audience(believed, audiences);

    if (!has_party) {
        *ret = listed;
    } else if (is_believed(believed, party) &&
               (json_is_string(audiences) || json_array_size(audiences) > 0)) {
        *ret = json_string_value(party);
    } else if (listed != NULL) {
        return invalid(err, "Incorrect token audience: the claim azp is checked instead of aud. "
                            "Add the value of azp to the provider's client IDs.");
    }
    return *ret != NULL ? OK : invalid(err, "Incorrect token audience");
}

/* Reads seconds since 1970. Returns false if the claim is absent or is not a valid time. */
static bool read_time(const json_t *claims, const char *name, int64_t *ret) {
    const json_t *claim = json_object_get(claims, name);
    double value = json_number_value(claim);

    if (!json_is_number(claim) || !(value >= 0 && value < 1e11)) {
        return false;
    }
    *ret = (int64_t)value;
    return true;
}

static enum errc check_times(const json_t *claims, int64_t now_s, struct err *err) {
    static const char *const beginnings[] = {"iat", "nbf"};
    int64_t at;

    if (!read_time(claims, "exp", &at)) {
        return invalid(err, "Missing a required claim: exp");
    }
    if (at <= now_s - SKEW_S) {
        return err_set(err, ERR_EXPIRED_WEB_IDENTITY,
                       "Token expired: current date/time %" PRId64
                       " must be before the expiration date/time %" PRId64,
                       now_s, at);
    }
    if (!read_time(claims, "iat", &at)) {
        return invalid(err, "Missing a required claim: iat");
    }
    for (size_t i = 0; i < ARRAY_LEN(beginnings); i++) {
        if (json_object_get(claims, beginnings[i]) != NULL &&
            (!read_time(claims, beginnings[i], &at) || at > now_s + SKEW_S)) {
            return err_set(err, ERR_REJECTED_CLAIM,
                           "The token is not valid yet, according to its claim %s", beginnings[i]);
        }
    }
    return OK;
}

static enum errc check_subject_and_times(const json_t *claims, int64_t now_s, struct err *err) {
    return json_string_length(json_object_get(claims, "sub")) > 0
               ? check_times(claims, now_s, err)
               : invalid(err, "Missing a required claim: sub");
}

enum errc web_identity_of_claims(const char *account, const char *audience, const json_t *claims,
                                 struct arena *arena, struct web_identity *ret, struct err *err) {
    const char *url = json_string_value(json_object_get(claims, "iss"));
    const char *issuer = arena_strdup(arena, url + sizeof(HTTPS) - 1);

    if (issuer == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = (struct web_identity){
        .provider = arena_printf(arena, "arn:aws:iam::%s:oidc-provider/%s", account, issuer),
        .issuer = issuer,
        .subject = arena_strdup(arena, json_string_value(json_object_get(claims, "sub"))),
        .audience = arena_strdup(arena, audience)};
    if (!arena->failed) {
        web_conditions_of_token(issuer, claims, ret->audience, arena, &ret->conditions);
    }
    return arena->failed ? err_default(err, ERR_NO_MEMORY)
                         : web_claims_read(claims, arena, &ret->claims, err);
}

static enum errc check_claims(const struct believed *believed, const json_t *claims, int64_t now_s,
                              struct arena *arena, struct web_identity *ret, struct err *err) {
    const char *audience = NULL;
    enum errc code = check_audience(believed, claims, &audience, err);

    code = code == OK ? check_subject_and_times(claims, now_s, err) : code;
    return code == OK ? web_identity_of_claims(believed->account, audience, claims, arena, ret, err)
                      : code;
}

static bool has_new_key(const struct provider *provider, const json_t *head) {
    const char *id = json_string_value(json_object_get(head, "kid"));

    return id != NULL && (provider->keys == NULL || !web_keys_know(provider->keys, id));
}

static enum errc no_key(struct err *err) {
    return invalid(err, "Couldn't retrieve verification key from your identity provider, please "
                        "reference AssumeRoleWithWebIdentity documentation for requirements");
}

static enum errc check_signature(struct web_providers *providers, struct provider *provider,
                                 const struct proof *proof, int64_t now_ms, struct err *err) {
    bool is_signed, is_coming;

    CHECK(pthread_rwlock_rdlock(&providers->lock) == 0);
    is_signed = is_signed_by(provider->keys, proof);
    is_coming = !is_signed && has_new_key(provider, proof->head) &&
                are_on_their_way(providers, provider, now_ms);
    CHECK(pthread_rwlock_unlock(&providers->lock) == 0);
    if (is_coming) {
        return err_default(err, ERR_IDP_COMMUNICATION);
    }
    return is_signed ? OK : no_key(err);
}

static bool ask_keys(void *proof, const struct web_keys *keys) {
    return is_signed_by(keys, proof);
}

/* Verifies the signature for a provider that was created through IAM. */
static enum errc check_own(struct web_providers *providers, const Redoubt__OpenIdProvider *own,
                           struct proof *proof, int64_t now_ms, struct err *err) {
    const char *key_id = json_string_value(json_object_get(proof->head, "kid"));
    enum errc code = web_issuers_ask(providers != NULL ? providers->issuers : NULL, own, now_ms,
                                     key_id, ask_keys, proof);

    if (code == ERR_ACCESS_DENIED) {
        return invalid(err, "Couldn't retrieve verification key from your identity provider: its "
                            "host is not listed in the setting [identity] provider_hosts");
    }
    if (code == ERR_IDP_COMMUNICATION) {
        return err_default(err, code);
    }
    return code == OK ? OK : no_key(err);
}

static enum errc check(struct web_providers *providers, const struct view *view,
                       const char *account, struct proof *proof, const json_t *claims,
                       int64_t now_ms, struct arena *arena, struct web_identity *ret,
                       struct err *err) {
    const char *issuer = json_string_value(json_object_get(claims, "iss"));
    struct believed believed = {.account = account, .issuer = issuer};
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = OK;

    if (proof->head == NULL || claims == NULL || issuer == NULL) {
        return invalid(err, "The ID Token provided is not a valid JWT. (You may see this error if "
                            "you sent an Access Token)");
    }
    if (view != NULL) {
        code = open_id_provider_of_issuer(view, account, issuer, &entry);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    believed.of_file = find_provider(providers, account, issuer);
    believed.own = entry != NULL ? entry->open_id_provider : NULL;
    if (believed.of_file != NULL) {
        code = check_signature(providers, believed.of_file, proof, now_ms, err);
    } else if (believed.own != NULL) {
        code = check_own(providers, believed.own, proof, now_ms, err);
    } else {
        code = err_set(err, ERR_INVALID_IDENTITY_TOKEN,
                       "No OpenIDConnect provider found in your account for %.*s", WEB_ISSUER_MAX,
                       issuer);
    }
    code = code == OK ? check_claims(&believed, claims, now_ms / 1000, arena, ret, err) : code;
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return code;
}

enum errc web_identity_check(struct web_providers *providers, const struct view *view,
                             const char *account, const struct secret *token, int64_t now_ms,
                             struct arena *arena, struct web_identity *ret, struct err *err) {
    struct jwt_parts parts = {.head = NULL};
    json_t *head = NULL;
    json_t *claims = NULL;
    enum errc code;

    if (jwt_split((const char *)token->data, token->len, &parts)) {
        head = jwt_decode_part(parts.head, parts.head_len);
        claims = jwt_decode_part(parts.claims, parts.claims_len);
    }
    code = check(providers, view, account, &(struct proof){.parts = &parts, .head = head}, claims,
                 now_ms, arena, ret, err);
    json_decref(head);
    json_decref(claims);
    return code;
}

/* The checks of OpenID Connect Core 3.1.3.7, which are stricter about "aud" than AWS's. */
static enum errc check_console_claims(const struct web_provider *provider, const json_t *claims,
                                      const char *nonce, int64_t now_s, struct err *err) {
    const char *client = provider->console.client_id;
    const json_t *audiences = json_object_get(claims, "aud");
    const json_t *party = json_object_get(claims, "azp");
    const bool is_listed =
        json_text_is(audiences, client) || json_text_is_listed(audiences, client);

    if (!json_text_is(json_object_get(claims, "iss"), provider->issuer)) {
        return invalid(err, "It names another issuer");
    }
    if (!is_listed || (json_string_length(party) > 0 && !json_text_is(party, client))) {
        return invalid(err, "It was issued to another client");
    }
    if (!json_text_is(json_object_get(claims, "nonce"), nonce)) {
        return invalid(err, "Its nonce belongs to another sign-in");
    }
    return check_subject_and_times(claims, now_s, err);
}

enum errc web_identity_check_console(struct web_providers *providers,
                                     const struct web_provider *provider,
                                     const struct secret *token, const char *nonce, int64_t now_ms,
                                     json_t **ret, struct err *err) {
    struct jwt_parts parts;

    if (!jwt_split((const char *)token->data, token->len, &parts)) {
        return invalid(err, "It is not a JWT");
    }
    json_t *head = jwt_decode_part(parts.head, parts.head_len);
    CHECK(pthread_rwlock_rdlock(&providers->lock) == 0);
    const bool is_signed = is_signed_by(entry_of(providers, provider)->keys,
                                        &(struct proof){.parts = &parts, .head = head});
    CHECK(pthread_rwlock_unlock(&providers->lock) == 0);
    json_decref(head);
    if (!is_signed) {
        return err_set(err, ERR_IDP_COMMUNICATION,
                       "It is not signed by a key of the provider, with RS256, RS384, RS512, "
                       "ES256, ES384 or ES512");
    }
    json_t *claims = jwt_decode_part(parts.claims, parts.claims_len);
    const enum errc code = check_console_claims(provider, claims, nonce, now_ms / 1000, err);
    if (code != OK) {
        json_decref(claims);
        return code;
    }
    *ret = claims;
    return OK;
}
