#include "cluster/root_key/root_key_manager.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/locked.h"
#include "base/log.h"
#include "base/wipe.h"
#include "cluster/root_key/root_key_manager_inner.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ASKS = 16,
    TURN_MS = 1000, /* interval for checking which root key the region uses */
    ID_TEXT = 2 * KEYRING_ROOT_ID + 1,
};

struct root_key_cache {
    struct root_keys keys;
    bool is_closed;
};

struct root_key_manager {
    struct root_key_manager_options options;
    struct mailbox *box;
    atomic_bool stopping;
    pthread_t thread;
    bool has_thread;
    /* Only the manager's thread uses the remaining members. */
    struct root_duties duties;
    char why[ROOT_WHY];
    uint64_t try_at_ms;
    unsigned backoff_ms;
    bool was_sealed;
};

struct root_key_cache *root_key_cache_new(void) {
    return locked_new(sizeof(struct root_key_cache));
}

void root_key_cache_free(struct root_key_cache *cache) {
    locked_free(cache, sizeof(*cache));
}

/* --- identifying the region's root key --- */

struct sample {
    const struct root_key_manager_options *options;
    const struct root_keys *keys;
    size_t opens; /* index of the root key that decrypts the first KMS key; keys->n if none does */
};

static bool try_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct sample *sample = arg;
    const struct root_key_manager_options *options = sample->options;
    const Redoubt__KeyVersion *version = key->n_versions > 0 ? key->versions[0] : NULL;
    enum errc code = ERR_CRYPTO;

    if (version == NULL) {
        return true;
    }
    for (size_t i = 0; code != OK && i < sample->keys->n; i++) {
        struct keyring *keyring =
            keyring_new(sample->keys->keys[i], options->region, options->world);
        struct buf none;
        buf_init(&none, 0);
        code = keyring == NULL
                   ? ERR_NO_MEMORY
                   : keyring_wrap_again(keyring, account, key->id, version->number,
                                        version->wrapped.data, version->wrapped.len, &none);
        keyring_free(keyring);
        sample->opens = i;
    }
    sample->opens = code == OK ? sample->opens : sample->keys->n;
    return false;
}

/* Finds the root key that decrypts a stored KMS key. Used until the region has a Root record. */
static enum errc find_by_use(const struct root_key_manager *manager, const struct view *view,
                             const struct root_keys *keys, size_t *ret, struct err *err) {
    struct sample sample = {.options = &manager->options, .keys = keys};
    enum errc code = view_each_key(view, NULL, "", try_key, &sample);

    *ret = sample.opens;
    if (code != OK) {
        return err_default(err, code);
    }
    return sample.opens < keys->n ? OK
                                  : err_set(err, ERR_CRYPTO,
                                            "that is not the region's root key: it does not "
                                            "decrypt the region's KMS keys");
}

static enum errc find_by_id(const Redoubt__Root *root, const struct root_keys *keys, size_t *ret,
                            struct err *err) {
    uint8_t id[KEYRING_ROOT_ID];
    char wanted[ID_TEXT], given[ID_TEXT];

    CHECK(root->id.len == KEYRING_ROOT_ID); /* validated by the command that stored it */
    for (size_t i = 0; i < keys->n; i++) {
        keyring_root_id(keys->keys[i], id);
        if (memcmp(id, root->id.data, sizeof(id)) == 0) {
            *ret = i;
            return OK;
        }
    }
    hex_encode(root->id.data, root->id.len, wanted);
    hex_encode(id, sizeof(id), given);
    return err_set(err, ERR_CRYPTO,
                   "that is not the region's root key: its id is %s, but the region uses %s", given,
                   wanted);
}

/* Unseals the keyring if `keys` includes the region's root key. Otherwise nothing changes. */
static enum errc unseal_with(const struct root_key_manager *manager, const struct root_keys *keys,
                             struct err *err) {
    struct view *view = view_new(manager->options.engine);
    Redoubt__Root *root = NULL;
    size_t in_force = 0;
    enum errc code = view == NULL ? ERR_NO_MEMORY : view_root(view, &root);

    if (code != OK) {
        (void)err_default(err, code);
    } else if (root != NULL) {
        code = find_by_id(root, keys, &in_force, err);
    } else {
        code = find_by_use(manager, view, keys, &in_force, err);
    }
    if (code == OK) {
        code = keyring_unseal(manager->options.keyring, keys, in_force,
                              root != NULL ? root->origin.data : NULL,
                              root != NULL ? root->origin.len : 0);
        if (code != OK) {
            (void)err_set(err, code,
                          "the root key does not decrypt the region's stored key material");
        }
    }
    redoubt__root__free_unpacked(root, NULL);
    view_free(view);
    return code;
}

/* Returns true if the keyring is unsealed with the key that the region's Root record names. */
static bool is_in_order(const struct root_key_manager *manager) {
    struct view *view = view_new(manager->options.engine);
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    Redoubt__Root *root = NULL;
    size_t in_force;
    size_t n = keyring_roots(manager->options.keyring, ids, &in_force);
    enum errc code = view == NULL ? ERR_NO_MEMORY : view_root(view, &root);
    bool is = n > 0 && (code != OK || root == NULL ||
                        memcmp(root->id.data, ids[in_force], KEYRING_ROOT_ID) == 0);

    redoubt__root__free_unpacked(root, NULL);
    view_free(view);
    return is;
}

/* --- fetching root keys --- */

static void note_why(struct root_key_manager *manager, const char *why) {
    if (why[0] != '\0' && strcmp(why, manager->why) != 0) {
        LOG_WARN("root.missing", F_STR("reason", why));
    }
    (void)snprintf(manager->why, sizeof(manager->why), "%.*s", ROOT_WHY - 1, why);
}

static bool has_key(const struct root_keys *keys, const uint8_t key[KEYRING_KEY]) {
    for (size_t i = 0; i < keys->n; i++) {
        if (memcmp(keys->keys[i], key, KEYRING_KEY) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_all(const struct root_keys *keys, const struct root_keys *wanted) {
    for (size_t i = 0; i < wanted->n; i++) {
        if (!has_key(keys, wanted->keys[i])) {
            return false;
        }
    }
    return true;
}

/* Appends the cached root keys to `to` while it has room. The active root key goes first. */
static void add_held(const struct root_key_manager *manager, struct root_keys *to) {
    const struct root_keys *held = &manager->options.cache->keys;
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID], id[KEYRING_ROOT_ID];
    size_t in_force = 0;
    bool is_open = keyring_roots(manager->options.keyring, ids, &in_force) > 0;

    for (int others = 0; others < 2; others++) {
        for (size_t i = 0; i < held->n; i++) {
            bool is_first;
            keyring_root_id(held->keys[i], id);
            is_first = is_open && memcmp(id, ids[in_force], sizeof(id)) == 0;
            if (is_first == (others == 0) && to->n < KEYRING_ROOTS && !has_key(to, held->keys[i])) {
                memcpy(to->keys[to->n++], held->keys[i], KEYRING_KEY);
            }
        }
    }
}

/* Counts the keys that are still wrapped by a previous root key that this node holds. */
static uint64_t count_behind(const struct root_key_manager *manager) {
    struct root_key_status status = {.keys = 0};

    if (!keyring_is_sealed(manager->options.keyring)) {
        root_count_keys(&manager->options, &status);
    }
    return status.behind;
}

/* Adds a cached root key back to `keys` if the source has dropped it but it still wraps other keys.
 * If there is no room for both that key and a new root key, the new key is ignored for now. */
static void keep_needed(const struct root_key_manager *manager, struct root_keys *keys) {
    const struct root_keys *held = &manager->options.cache->keys;
    uint64_t behind = has_all(keys, held) ? 0 : count_behind(manager);

    if (behind == 0) {
        return;
    }
    add_held(manager, keys);
    if (!has_all(keys, held)) {
        *keys = *held;
    }
    LOG_WARN("root.still_needed", F_U64("keys", behind),
             F_STR("detail", "a root key was removed from its source, but it still encrypts some "
                             "keys. Put it back until they are re-encrypted"));
}

/* Fetches the source's root keys, and caches them if they include the region's root key. */
static enum errc ask_source(struct root_key_manager *manager) {
    struct root_keys *keys = locked_new(sizeof(*keys));
    struct err err = {.message = ""};
    enum errc code =
        keys == NULL ? err_default(&err, ERR_NO_MEMORY)
                     : root_source_fetch(manager->options.source, &manager->stopping, keys, &err);

    if (code == OK) {
        keep_needed(manager, keys);
        code = unseal_with(manager, keys, &err);
    }
    if (code == OK) {
        manager->options.cache->keys = *keys;
    }
    note_why(manager, code == OK || atomic_load(&manager->stopping) ? "" : err.message);
    locked_free(keys, sizeof(*keys));
    return code;
}

static void try_source(struct root_key_manager *manager) {
    uint64_t now_ms = world_mono_ms(manager->options.world);

    if (manager->options.cache->is_closed || now_ms < manager->try_at_ms) {
        return;
    }
    if (ask_source(manager) == OK) {
        manager->backoff_ms = 0;
        return;
    }
    manager->backoff_ms =
        manager->backoff_ms == 0 ? LIMIT_ROOT_RETRY_MS_MIN : 2 * manager->backoff_ms;
    if (manager->backoff_ms > LIMIT_ROOT_RETRY_MS_MAX) {
        manager->backoff_ms = LIMIT_ROOT_RETRY_MS_MAX;
    }
    manager->try_at_ms = world_mono_ms(manager->options.world) + manager->backoff_ms;
}

static void note_change(struct root_key_manager *manager) {
    bool is_sealed = keyring_is_sealed(manager->options.keyring);

    if (is_sealed && !manager->was_sealed) {
        LOG_WARN("root.sealed", F_STR("reason", manager->why));
    } else if (!is_sealed && manager->was_sealed) {
        LOG_INFO("root.unsealed");
    }
    manager->was_sealed = is_sealed;
}

/* Unseals with the cached root keys. Returns false if the region's root key is not among them. */
static bool use_held(const struct root_key_manager *manager) {
    const struct root_keys *held = &manager->options.cache->keys;
    struct err err;

    return is_in_order(manager) || (held->n > 0 && unseal_with(manager, held, &err) == OK);
}

/* Unseals with the cached root keys, or else with the source's. If both fail, the node seals
 * itself, so that it never continues with a root key that the region has replaced. */
static void put_in_order(struct root_key_manager *manager) {
    if (use_held(manager)) {
        note_change(manager);
        return;
    }
    try_source(manager);
    if (!is_in_order(manager)) {
        keyring_forget(manager->options.keyring);
    }
    note_change(manager);
}

/* --- requests --- */

/* Adds the entered key to the cached root keys instead of replacing them, because during a root key
 * change the operator enters both the old and the new key. */
static enum errc unseal(struct root_key_manager *manager, const char *typed, struct err *err) {
    struct root_key_cache *cache = manager->options.cache;
    const struct secret text = {.data = (uint8_t *)(uintptr_t)typed, .len = strlen(typed)};
    struct root_keys *keys = locked_new(sizeof(*keys));
    enum errc code = keys == NULL ? err_default(err, ERR_NO_MEMORY)
                                  : root_source_take(manager->options.source, &text, keys, err);

    (void)use_held(manager); /* the region may have switched to another root key */
    if (code == OK) {
        add_held(manager, keys);
        code = !has_all(keys, &cache->keys) && count_behind(manager) > 0
                   ? err_set(err, ERR_INVALID_REQUEST,
                             "cannot add a third root key while a previous root key still encrypts "
                             "some keys. Wait until they are re-encrypted")
                   : unseal_with(manager, keys, err);
    }
    if (code == OK) {
        cache->keys = *keys;
        cache->is_closed = false;
        note_why(manager, "");
    }
    locked_free(keys, sizeof(*keys));
    return code;
}

static void seal(struct root_key_manager *manager) {
    struct root_key_cache *cache = manager->options.cache;

    wipe(&cache->keys, sizeof(cache->keys));
    cache->is_closed = true;
    keyring_forget(manager->options.keyring);
    (void)snprintf(manager->why, sizeof(manager->why), "sealed by hand");
}

static void look_again(struct root_key_manager *manager) {
    if (!manager->options.cache->is_closed && !root_source_is_typed(manager->options.source)) {
        (void)ask_source(manager);
    }
}

static void fill_ids(const struct root_key_cache *cache, struct root_key_status *ret) {
    ret->n_roots = cache->keys.n;
    for (size_t i = 0; i < cache->keys.n; i++) {
        keyring_root_id(cache->keys.keys[i], ret->ids[i]);
    }
}

/* Encryption happens on the manager's thread, so that no other thread sees a root key. */
static enum errc seal_for_recovery(const struct root_key_manager *manager, struct root_ask *ask) {
    const struct root_key_cache *cache = manager->options.cache;
    enum errc code = OK;

    ask->status = (struct root_key_status){.is_sealed = cache->keys.n == 0};
    fill_ids(cache, &ask->status);
    for (size_t i = 0; code == OK && i < cache->keys.n; i++) {
        buf_init(&ask->sealed[i], RECOVERY_SEALED_MAX);
        code = recovery_key_seal(ask->recovery_key, manager->options.region, cache->keys.keys[i],
                                 &ask->sealed[i]);
    }
    return code;
}

void root_key_look(const struct root_key_manager_options *options, struct root_key_status *ret) {
    struct view *view = view_new(options->engine);
    Redoubt__Root *root = NULL;

    if (view != NULL && view_root(view, &root) == OK && root != NULL) {
        ret->is_named = true;
        memcpy(ret->in_force, root->id.data, KEYRING_ROOT_ID);
    }
    redoubt__root__free_unpacked(root, NULL);
    view_free(view);
    root_count_keys(options, ret);
}

static void fill_picture(const struct root_key_manager *manager, struct root_key_status *ret) {
    const struct root_key_cache *cache = manager->options.cache;

    *ret = (struct root_key_status){.is_sealed = keyring_is_sealed(manager->options.keyring),
                                    .is_closed = cache->is_closed};
    (void)snprintf(ret->why, sizeof(ret->why), "%s", manager->why);
    fill_ids(cache, ret);
    root_key_look(&manager->options, ret);
}

static void answer(struct root_key_manager *manager, struct root_ask *ask) {
    struct err err = {.message = ""};

    if (ask->kind == ROOT_RECOVERY) {
        ask->code = seal_for_recovery(manager, ask);
        ask->done_cb(ask);
        return;
    }
    ask->code = OK;
    if (ask->kind == ROOT_UNSEAL) {
        ask->code = unseal(manager, ask->typed, &err);
    } else if (ask->kind == ROOT_SEAL) {
        seal(manager);
    } else {
        /* Try the cache first: the source may take seconds, which would delay new KMS keys. */
        (void)use_held(manager);
        look_again(manager);
    }
    put_in_order(manager);
    fill_picture(manager, &ask->status);
    if (ask->code != OK) {
        (void)snprintf(ask->status.why, sizeof(ask->status.why), "%.*s", ROOT_WHY - 1, err.message);
    }
    ask->done_cb(ask);
}

static void answer_all(struct root_key_manager *manager) {
    struct message *message = mailbox_drain(manager->box);

    while (message != NULL) {
        struct root_ask *ask = CONTAINER_OF(message, struct root_ask, message);
        message = message->next;
        if (atomic_load(&manager->stopping)) {
            ask->code = ERR_UNAVAILABLE;
            ask->done_cb(ask);
        } else {
            answer(manager, ask);
        }
    }
}

enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask) {
    return mailbox_push(manager->box, &ask->message);
}

/* --- the thread --- */

static void *run(void *arg) {
    struct root_key_manager *manager = arg;
    struct pollfd box = {.fd = mailbox_fd(manager->box), .events = POLLIN};

    while (!atomic_load(&manager->stopping)) {
        answer_all(manager);
        put_in_order(manager);
        if (node_is_leader(manager->options.node)) {
            if (keyring_is_sealed(manager->options.keyring)) {
                root_duty_hand_over(&manager->duties);
            } else {
                root_duty_name(&manager->duties);
                root_duty_wrap(&manager->duties);
                root_duty_bind(&manager->duties);
            }
        }
        (void)poll(&box, 1, TURN_MS);
    }
    mailbox_close(manager->box);
    answer_all(manager);
    return NULL;
}

struct root_key_manager *root_key_manager_new(const struct root_key_manager_options *options) {
    struct root_key_manager *manager = calloc(1, sizeof(*manager));

    if (manager == NULL) {
        return NULL;
    }
    manager->options = *options;
    manager->was_sealed = true;
    manager->duties =
        (struct root_duties){.options = &manager->options, .stopping = &manager->stopping};
    CHECK(sem_init(&manager->duties.done, 0, 0) == 0);
    manager->box = mailbox_new(ASKS);
    if (manager->box == NULL) {
        root_key_manager_free(manager);
        return NULL;
    }
    return manager;
}

void root_key_manager_start(struct root_key_manager *manager) {
    if (manager->options.source->kind == ROOT_FILE || manager->options.cache->keys.n > 0) {
        put_in_order(manager);
    }
    CHECK(pthread_create(&manager->thread, NULL, run, manager) == 0);
    (void)pthread_setname_np(manager->thread, "root-key");
    manager->has_thread = true;
}

void root_key_manager_stop(struct root_key_manager *manager) {
    if (manager != NULL) {
        atomic_store(&manager->stopping, true);
        mailbox_wake(manager->box);
    }
}

void root_key_manager_join(struct root_key_manager *manager) {
    if (manager != NULL && manager->has_thread) {
        CHECK(pthread_join(manager->thread, NULL) == 0);
        manager->has_thread = false;
    }
}

void root_key_manager_free(struct root_key_manager *manager) {
    if (manager != NULL) {
        CHECK(sem_destroy(&manager->duties.done) == 0);
        if (manager->box != NULL) {
            mailbox_free(manager->box);
        }
        free(manager);
    }
}
