#include "api/access/web_issuers.h"

#include "api/access/web_discovery.h"
#include "api/access/web_hosts.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/world.h"
#include "model/json_guard.h"
#include "net/web_fetch.h"

#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SLOTS = 256, URL_MAX = 255, PLACE_MAX = 1024, THUMBPRINTS_MAX = 5, THUMBPRINT = 40 };

/* Identifies the provider that a slot's keys belong to. */
struct owner {
    char account[LIMIT_ACCOUNT + 1]; /* empty if the slot is unused */
    char url[URL_MAX + 1];           /* without https:// */
    char thumbprints[THUMBPRINTS_MAX][THUMBPRINT + 1];
    size_t n_thumbprints;
    int64_t created_ms; /* distinguishes a provider from a deleted one with the same URL */
};

struct slot {
    struct owner owner;
    struct web_keys *keys; /* owned; NULL until fetched */
    int64_t used_ms;
    int64_t asked_ms;   /* when a token last triggered a fetch */
    int64_t fetched_ms; /* when the last fetch ended, successful or not */
    bool is_wanted;
    bool is_read; /* a refresh is fetching the keys; the slot must not be reassigned */
};

struct web_issuers {
    const char *hosts;
    pthread_mutex_t lock; /* guards the slots; never held during a fetch */
    struct slot slots[SLOTS];
    void (*wake)(void *arg); /* requests a refresh; may be NULL */
    void *wake_arg;
};

struct web_issuers *web_issuers_new(const char *hosts) {
    struct web_issuers *issuers = calloc(1, sizeof(*issuers));

    if (issuers != NULL) {
        issuers->hosts = hosts;
        CHECK(pthread_mutex_init(&issuers->lock, NULL) == 0);
    }
    return issuers;
}

void web_issuers_free(struct web_issuers *issuers) {
    if (issuers == NULL) {
        return;
    }
    for (size_t i = 0; i < SLOTS; i++) {
        web_keys_free(issuers->slots[i].keys);
    }
    CHECK(pthread_mutex_destroy(&issuers->lock) == 0);
    free(issuers);
}

void web_issuers_on_wanted(struct web_issuers *issuers, void (*wake)(void *arg), void *arg) {
    issuers->wake = wake;
    issuers->wake_arg = arg;
}

static void lock(struct web_issuers *issuers) {
    CHECK(pthread_mutex_lock(&issuers->lock) == 0);
}

static void unlock(struct web_issuers *issuers) {
    CHECK(pthread_mutex_unlock(&issuers->lock) == 0);
}

static enum errc fetch(const char *hosts, const struct owner *owner, const char *url,
                       const atomic_bool *is_stopping, struct buf *out, struct err *err) {
    char *thumbprints[THUMBPRINTS_MAX];
    struct web_place place = {
        .url = url, .thumbprints = thumbprints, .n_thumbprints = owner->n_thumbprints};

    for (size_t i = 0; i < owner->n_thumbprints; i++) {
        thumbprints[i] = (char *)(uintptr_t)owner->thumbprints[i];
    }
    return web_hosts_allow(hosts, url, &place.is_public)
               ? web_fetch(&place, is_stopping, out, err)
               : err_set(err, ERR_ACCESS_DENIED,
                         "%s: the host is not listed in [identity] provider_hosts", url);
}

/* Reads the URL of the key set from the issuer's discovery document. */
static enum errc find_keys(const char *hosts, const struct owner *owner,
                           const atomic_bool *is_stopping, char ret[PLACE_MAX + 1],
                           struct err *err) {
    char url[WEB_PLACE_MAX + 1];
    struct buf text;
    json_t *json = NULL;
    const char *place;
    enum errc code;

    web_discovery_url(owner->url, url);
    buf_init(&text, LIMIT_WEB_KEYS);
    code = fetch(hosts, owner, url, is_stopping, &text, err);
    if (code == OK && json_is_modest(text.data, text.len)) {
        json = json_guard_load(text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
    }
    place = json_string_value(json_object_get(json, "jwks_uri"));
    if (code == OK && (place == NULL || strlen(place) > PLACE_MAX)) {
        code = err_set(err, ERR_CORRUPT, "%s has no jwks_uri", url);
    }
    if (code == OK) {
        (void)snprintf(ret, PLACE_MAX + 1, "%s", place);
    }
    json_decref(json);
    buf_fini(&text);
    return code;
}

static enum errc fetch_keys(const char *hosts, const struct owner *owner,
                            const atomic_bool *is_stopping, struct web_keys **ret,
                            struct err *err) {
    char place[PLACE_MAX + 1];
    struct buf text;
    enum errc code = find_keys(hosts, owner, is_stopping, place, err);

    if (code != OK) {
        return code;
    }
    buf_init(&text, LIMIT_WEB_KEYS);
    code = fetch(hosts, owner, place, is_stopping, &text, err);
    code = code == OK ? web_keys_read(text.data, text.len, ret, err) : code;
    buf_fini(&text);
    return code;
}

/* Returns whether the two times differ by more than `seconds` in either direction, so that old keys
 * do not look fresh after the clock is set back. */
static bool is_further_than(int64_t then_ms, int64_t now_ms, int64_t seconds) {
    return llabs(now_ms - then_ms) > seconds * 1000;
}

/* Drops the keys of a provider that no token has used for LIMIT_WEB_IDLE_S. Keeping them without
 * refreshing them would be unsafe, because the provider might withdraw a key. */
static void drop_if_idle(struct slot *slot, int64_t now_ms) {
    if (!slot->is_wanted && is_further_than(slot->used_ms, now_ms, LIMIT_WEB_IDLE_S)) {
        web_keys_free(slot->keys);
        *slot = (struct slot){.keys = NULL};
    }
}

/* Claims the next slot whose keys must be fetched, starting at index `*at`. */
static bool take_next(struct web_issuers *issuers, bool all, size_t *at, struct owner *ret) {
    const int64_t now_ms = world_wall_ms(world_system());
    bool found = false;

    lock(issuers);
    for (; *at < SLOTS && !found; (*at)++) {
        struct slot *slot = &issuers->slots[*at];
        drop_if_idle(slot, now_ms);
        found = slot->is_wanted || (all && slot->keys != NULL);
        if (found) {
            slot->is_read = true;
            slot->is_wanted = false;
            *ret = slot->owner;
        }
    }
    unlock(issuers);
    return found;
}

/* If a fetch fails, the old keys stay in use. If it succeeds, the new key set replaces the old keys
 * even if it is empty. */
void web_issuers_refresh(struct web_issuers *issuers, bool all, const atomic_bool *is_stopping) {
    struct owner owner;

    for (size_t at = 0; !(is_stopping != NULL && atomic_load(is_stopping)) &&
                        take_next(issuers, all, &at, &owner);) {
        struct slot *slot = &issuers->slots[at - 1];
        struct web_keys *keys = NULL;
        struct web_keys *former = NULL;
        struct err err;
        enum errc code = fetch_keys(issuers->hosts, &owner, is_stopping, &keys, &err);

        if (code == OK && web_keys_count(keys) == 0) {
            code = err_set(&err, ERR_CORRUPT, WEB_KEYS_NONE);
        }
        lock(issuers);
        if (keys != NULL) {
            former = slot->keys;
            slot->keys = keys;
        }
        slot->fetched_ms = world_wall_ms(world_system());
        slot->is_read = false;
        unlock(issuers);
        web_keys_free(former);
        if (code != OK) {
            LOG_WARN("identity.keys", F_STR("issuer", owner.url), F_STR("account", owner.account),
                     F_STR("error", err.message));
        }
    }
}

static bool describe(const Redoubt__OpenIdProvider *provider, struct owner *ret) {
    const bool fits = strlen(provider->account) <= LIMIT_ACCOUNT &&
                      strlen(provider->url) <= URL_MAX &&
                      provider->n_thumbprints <= THUMBPRINTS_MAX;

    if (!fits) {
        return false;
    }
    (void)snprintf(ret->account, sizeof(ret->account), "%s", provider->account);
    (void)snprintf(ret->url, sizeof(ret->url), "%s", provider->url);
    for (size_t i = 0; i < provider->n_thumbprints; i++) {
        (void)snprintf(ret->thumbprints[i], sizeof(ret->thumbprints[i]), "%s",
                       provider->thumbprints[i]);
    }
    ret->n_thumbprints = provider->n_thumbprints;
    ret->created_ms = provider->created_ms;
    return true;
}

static bool has_same_name(const struct owner *a, const struct owner *b) {
    return strcmp(a->account, b->account) == 0 && strcmp(a->url, b->url) == 0;
}

static bool has_same_trust(const struct owner *a, const struct owner *b) {
    bool same = a->created_ms == b->created_ms && a->n_thumbprints == b->n_thumbprints;

    for (size_t i = 0; same && i < a->n_thumbprints; i++) {
        same = strcmp(a->thumbprints[i], b->thumbprints[i]) == 0;
    }
    return same;
}

/* Clears the slot and assigns it to `owner`. Returns NULL if the slot's keys are being fetched. */
static struct slot *reassign(struct slot *slot, const struct owner *owner) {
    if (slot == NULL || slot->is_read) {
        return NULL;
    }
    web_keys_free(slot->keys);
    *slot = (struct slot){.owner = *owner};
    return slot;
}

/* Returns the provider's slot. If the provider has none, the least recently used slot is reassigned
 * to it. Returns NULL if a running fetch prevents the reassignment. */
static struct slot *slot_of(struct web_issuers *issuers, const struct owner *owner) {
    struct slot *oldest = NULL;

    for (size_t i = 0; i < SLOTS; i++) {
        struct slot *slot = &issuers->slots[i];
        if (has_same_name(&slot->owner, owner)) {
            return has_same_trust(&slot->owner, owner) ? slot : reassign(slot, owner);
        }
        if (!slot->is_read && (oldest == NULL || slot->used_ms < oldest->used_ms)) {
            oldest = slot;
        }
    }
    return reassign(oldest, owner);
}

/* Requests a fetch, subject to a rate limit. Returns whether a fetch is now pending or running. */
static bool are_coming(struct web_issuers *issuers, struct slot *slot, int64_t now_ms) {
    const int64_t since_ms = now_ms - slot->asked_ms;

    if (slot->is_wanted || slot->is_read) {
        return true;
    }
    if (issuers->wake == NULL || (since_ms >= 0 && since_ms < LIMIT_WEB_ASK_MS)) {
        return false;
    }
    slot->asked_ms = now_ms;
    slot->is_wanted = true;
    issuers->wake(issuers->wake_arg);
    return true;
}

enum errc web_issuers_ask(struct web_issuers *issuers, const Redoubt__OpenIdProvider *provider,
                          int64_t now_ms, const char *key_id, web_keys_fn *ask, void *arg) {
    char url[sizeof("https://") + URL_MAX];
    enum errc code = ERR_INVALID_IDENTITY_TOKEN;
    struct owner owner;
    const struct web_keys *keys = NULL;
    struct slot *slot;
    bool is_public;

    if (!describe(provider, &owner)) {
        return code;
    }
    (void)snprintf(url, sizeof(url), "https://%s", owner.url);
    if (issuers == NULL || !web_hosts_allow(issuers->hosts, url, &is_public)) {
        return ERR_ACCESS_DENIED;
    }
    lock(issuers);
    slot = slot_of(issuers, &owner);
    if (slot != NULL) {
        slot->used_ms = now_ms;
        keys = is_further_than(slot->fetched_ms, now_ms, LIMIT_WEB_STALE_S) ? NULL : slot->keys;
    }
    if (keys != NULL && ask(arg, keys)) {
        code = OK;
    } else if (slot == NULL ||
               ((keys == NULL || (key_id != NULL && !web_keys_know(keys, key_id))) &&
                are_coming(issuers, slot, now_ms))) {
        code = ERR_IDP_COMMUNICATION;
    }
    unlock(issuers);
    return code;
}
