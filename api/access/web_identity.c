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
#include "model/secret_id.h"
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
    AUDIENCES_MAX = 100,
    ISSUER_MAX = 255,
    AUDIENCE_MAX = 255,
    PLACE_MAX = 1024,
    SIGNATURE_MAX = 512, /* the signature size of a 4096-bit RSA key */
    SKEW_S = 300,        /* tolerated clock skew between this node and the provider */
};

#define HTTPS "https://"

struct provider {
    char issuer[ISSUER_MAX + 1];
    char account[LIMIT_ACCOUNT + 1];
    char (*audiences)[AUDIENCE_MAX + 1]; /* owned */
    size_t n_audiences;
    char place[PLACE_MAX + 1];   /* the path or URL of the key set */
    char ca[PLACE_MAX + 1];      /* CA file for that URL; empty for the system's CAs */
    char bearer[PLACE_MAX + 1];  /* file with a bearer token for that URL; may be empty */
    char sign_in[PLACE_MAX + 1]; /* the sign-in URL for the console; may be empty */
    char role[PLACE_MAX + 1];    /* the role that console users assume */
    struct web_keys *keys;       /* owned; NULL until read. Guarded by web_providers.lock */
    atomic_llong asked_ms;       /* when a token last triggered an early refresh */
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

static bool copy_text(const json_t *json, char *out, size_t max) {
    const char *text = json_string_value(json);
    size_t len = text != NULL ? json_string_length(json) : 0;

    if (len == 0 || len > max || strlen(text) != len) {
        return false;
    }
    memcpy(out, text, len + 1);
    return true;
}

static bool is_url(const char *text) {
    return strncmp(text, HTTPS, sizeof(HTTPS) - 1) == 0;
}

/* Copies a URL or a path. A relative path is resolved against the folder of the file `path`. */
static bool copy_place(const json_t *json, const char *path, char out[PLACE_MAX + 1]) {
    const char *text = json_string_value(json);
    const char *slash = strrchr(path, '/');
    int folder = slash != NULL && text != NULL && text[0] != '/' && !is_url(text)
                     ? (int)(slash - path) + 1
                     : 0;

    return text != NULL && text[0] != '\0' &&
           snprintf(out, PLACE_MAX + 1, "%.*s%s", folder, path, text) <= PLACE_MAX;
}

static bool read_audiences(const json_t *list, struct provider *provider) {
    size_t n = json_array_size(list);

    if (n == 0 || n > AUDIENCES_MAX) {
        return false;
    }
    provider->audiences = calloc(n, sizeof(*provider->audiences));
    for (size_t i = 0; provider->audiences != NULL && i < n; i++) {
        if (!copy_text(json_array_get(list, i), provider->audiences[i], AUDIENCE_MAX)) {
            return false;
        }
    }
    provider->n_audiences = n;
    return provider->audiences != NULL;
}

static enum errc read_provider(const json_t *json, const char *path, struct provider *provider,
                               struct err *err) {
    const json_t *ca = json_object_get(json, "ca");
    const json_t *bearer = json_object_get(json, "bearer_token_file");
    const json_t *sign_in = json_object_get(json, "sign_in");

    if (!copy_text(json_object_get(json, "issuer"), provider->issuer, ISSUER_MAX) ||
        !is_url(provider->issuer) ||
        !copy_text(json_object_get(json, "account"), provider->account, LIMIT_ACCOUNT) ||
        !account_is_valid(provider->account) ||
        !read_audiences(json_object_get(json, "audiences"), provider) ||
        !copy_place(json_object_get(json, "keys"), path, provider->place) ||
        (ca != NULL && !copy_place(ca, path, provider->ca))) {
        return err_set(err, ERR_CORRUPT,
                       "%s: a provider needs \"issuer\" (https://...), \"account\" (12 digits), "
                       "\"audiences\" (a list of strings) and \"keys\" (a file or an https URL)",
                       path);
    }
    if (bearer != NULL &&
        (!copy_place(bearer, path, provider->bearer) || !is_url(provider->place))) {
        return err_set(
            err, ERR_CORRUPT,
            "%s: \"bearer_token_file\" must name a file, and needs an https URL in \"keys\"", path);
    }
    if (sign_in != NULL &&
        (!copy_text(sign_in, provider->sign_in, PLACE_MAX) || !is_url(provider->sign_in) ||
         !copy_text(json_object_get(json, "role"), provider->role, PLACE_MAX))) {
        return err_set(err, ERR_CORRUPT,
                       "%s: a provider with \"sign_in\" (an https URL) also needs \"role\" (the "
                       "ARN of the role that console users assume)",
                       path);
    }
    return OK;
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
        code = read_provider(json_array_get(list, i), path, &providers->items[providers->n++], err);
    }
    return code;
}

void web_providers_write(const struct web_providers *providers, struct buf *out) {
    const char *comma = "";

    for (size_t i = 0; providers != NULL && i < providers->n; i++) {
        const struct provider *provider = &providers->items[i];
        const char *const texts[][2] = {{"{\"issuer\":", provider->issuer},
                                        {",\"url\":", provider->sign_in},
                                        {",\"client\":", provider->audiences[0]},
                                        {",\"role\":", provider->role}};
        if (provider->sign_in[0] == '\0') {
            continue;
        }
        buf_append_str(out, comma);
        for (size_t k = 0; k < ARRAY_LEN(texts); k++) {
            json_text_behind(out, texts[k][0], texts[k][1], strlen(texts[k][1]));
        }
        buf_append_str(out, "}");
        comma = ",";
    }
}

static enum errc read_keys(const struct provider *provider, struct web_keys **ret,
                           struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code = key_file_read(provider->place, KEY_FILE_PUBLIC, LIMIT_WEB_KEYS, &text, err);

    if (code == OK) {
        code = web_keys_read(text.data, text.len, ret, err);
    }
    secret_fini(&text);
    return code;
}

/* Reads the provider's bearer token into *ret, which stays empty if no token file is configured.
 * The caller releases *ret, even after an error. Kubernetes replaces the file every hour and makes
 * it world-readable, so it is read for each fetch and its permissions are not checked. */
static enum errc read_bearer_token(const struct provider *provider, struct secret *ret,
                                   struct err *err) {
    size_t len = 0;
    enum errc code;

    if (provider->bearer[0] == '\0') {
        return OK;
    }
    code = key_file_read(provider->bearer, KEY_FILE_PUBLIC, LIMIT_WEB_TOKEN, ret, err);
    if (code != OK) {
        return code;
    }
    while (len < ret->len && ret->data[len] > ' ' && ret->data[len] <= '~') {
        len++;
    }
    if (len == 0 || len + strspn((const char *)ret->data + len, " \t\r\n") != ret->len) {
        return err_set(err, ERR_CORRUPT,
                       "%s must hold one bearer token, on one line and without spaces",
                       provider->bearer);
    }
    ret->data[len] = '\0';
    return OK;
}

static enum errc fetch_keys(const struct provider *provider, const atomic_bool *is_cancelled,
                            struct web_keys **ret, struct err *err) {
    struct secret token = {NULL, 0};
    enum errc code = read_bearer_token(provider, &token, err);
    const struct web_place place = {.url = provider->place,
                                    .ca_path = provider->ca[0] != '\0' ? provider->ca : NULL,
                                    .bearer_token = (const char *)token.data};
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

/* A key set without usable keys is reported as an error, but it does replace the former keys. */
static enum errc refresh(struct web_providers *providers, struct provider *provider,
                         const atomic_bool *is_cancelled, struct err *err) {
    struct web_keys *keys = NULL;
    struct web_keys *former;
    enum errc code = is_url(provider->place) ? fetch_keys(provider, is_cancelled, &keys, err)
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
        if (refresh(providers, provider, is_stopping, &err) != OK && !is_set(is_stopping)) {
            LOG_WARN("identity.keys", F_STR("issuer", provider->issuer),
                     F_STR("keys", provider->place), F_STR("error", err.message));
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
    enum errc code;

    if (is_url(provider->place)) {
        code = read_bearer_token(provider, &token, err);
        secret_fini(&token);
        return code;
    }
    code = refresh(providers, provider, NULL, &why);
    return code == OK ? OK : err_set(err, code, "%s: %s", provider->place, why.message);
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
        free(providers->items[i].audiences);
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

static struct provider *find_provider(struct web_providers *providers, const char *account,
                                      const char *issuer) {
    for (size_t i = 0; providers != NULL && i < providers->n; i++) {
        struct provider *provider = &providers->items[i];
        if (strcmp(provider->issuer, issuer) == 0 && strcmp(provider->account, account) == 0) {
            return provider;
        }
    }
    return NULL;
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

    for (size_t i = 0; text != NULL && of_file != NULL && i < of_file->n_audiences; i++) {
        if (strcmp(of_file->audiences[i], text) == 0) {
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

static enum errc check_claims(const struct believed *believed, const json_t *claims, int64_t now_s,
                              struct arena *arena, struct web_identity *ret, struct err *err) {
    const char *subject = json_string_value(json_object_get(claims, "sub"));
    const char *audience = NULL;
    const char *issuer = arena_strdup(arena, believed->issuer + sizeof(HTTPS) - 1);
    enum errc code = check_audience(believed, claims, &audience, err);

    if (code != OK) {
        return code;
    }
    if (subject == NULL || subject[0] == '\0') {
        return invalid(err, "Missing a required claim: sub");
    }
    code = check_times(claims, now_s, err);
    if (code != OK) {
        return code;
    }
    *ret = (struct web_identity){.provider = arena_printf(arena, "arn:aws:iam::%s:oidc-provider/%s",
                                                          believed->account, issuer),
                                 .issuer = issuer,
                                 .subject = arena_strdup(arena, subject),
                                 .audience = arena_strdup(arena, audience)};
    if (!arena->failed) {
        web_conditions_of_token(issuer, claims, ret->audience, arena, &ret->conditions);
    }
    return arena->failed ? err_default(err, ERR_NO_MEMORY)
                         : web_claims_read(claims, arena, &ret->claims, err);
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
        code =
            err_set(err, ERR_INVALID_IDENTITY_TOKEN,
                    "No OpenIDConnect provider found in your account for %.*s", ISSUER_MAX, issuer);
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
