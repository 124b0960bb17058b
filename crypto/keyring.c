#include "crypto/keyring.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/locked.h"
#include "crypto/digest.h"
#include "crypto/gcm.h"

#include <pthread.h>
#include <stddef.h>
#include <string.h>

/* Opened KMS keys, found by the digest of everything that opening them would check: a hit is as
 * strict as an opening. Sets of a few ways instead of one list, so that a look-up stays short. */
enum {
    CACHE_SETS = 64, /* a power of two; 256 keys in 40 KiB */
    CACHE_WAYS = 4,
    CACHE_TEXT = 512
};

struct cache_entry {
    uint8_t name[DIGEST_SIZE];
    uint8_t key[KEYRING_KEY];
    uint64_t used; /* 0: empty */
};

/* A root key as it is used: itself it is not kept. */
struct root {
    uint8_t id[KEYRING_ROOT_ID];
    uint8_t wrap_key[KEYRING_KEY];   /* of KMS keys */
    uint8_t origin_key[KEYRING_KEY]; /* of the region's origin */
    uint8_t own_key[KEYRING_KEY];    /* of the server's own secrets */
    uint8_t backup_key[KEYRING_KEY];
    uint8_t node_key[KEYRING_KEY]; /* authenticates calls between nodes */
};

struct keyring {
    const struct world *world;
    char region[LIMIT_REGION_NAME + 1];
    pthread_mutex_t lock;             /* guards what is below */
    size_t n_roots;                   /* 0: sealed */
    struct root roots[KEYRING_ROOTS]; /* the first is in force */
    uint8_t origin[KEYRING_KEY];
    uint8_t digest_key[KEYRING_KEY]; /* derived from the origin, as the one below */
    uint8_t token_key[KEYRING_KEY];
    uint8_t token_salt[KEYRING_SALT];
    uint64_t ticks;
    struct cache_entry cache[CACHE_SETS][CACHE_WAYS];
};

static void keyring_lock(struct keyring *keyring) {
    CHECK(pthread_mutex_lock(&keyring->lock) == 0);
}

static void keyring_unlock(struct keyring *keyring) {
    CHECK(pthread_mutex_unlock(&keyring->lock) == 0);
}

/* A copy of one of the keys above, which another thread may forget at any time. */
static enum errc take_key(struct keyring *keyring, const uint8_t key[KEYRING_KEY],
                          uint8_t out[KEYRING_KEY]) {
    bool is_sealed;

    keyring_lock(keyring);
    is_sealed = keyring->n_roots == 0;
    memcpy(out, key, KEYRING_KEY);
    keyring_unlock(keyring);
    return is_sealed ? ERR_SEALED : OK;
}

/* A copy of the root key of this id; NULL: of the one in force. ERR_CRYPTO: it is not here. To be
 * wiped. */
static enum errc take_root(struct keyring *keyring, const uint8_t *id, struct root *ret) {
    enum errc errc = ERR_CRYPTO;

    keyring_lock(keyring);
    if (keyring->n_roots == 0) {
        errc = ERR_SEALED;
    }
    for (size_t i = 0; errc == ERR_CRYPTO && i < keyring->n_roots; i++) {
        if (id == NULL || memcmp(keyring->roots[i].id, id, KEYRING_ROOT_ID) == 0) {
            *ret = keyring->roots[i];
            errc = OK;
        }
    }
    keyring_unlock(keyring);
    return errc;
}

/* Take back what was appended since `len`. */
static void undo_append(struct buf *buf, size_t len) {
    wipe(buf->data + len, buf->len - len);
    buf->len = len;
}

static struct gcm_binding kms_key_aad(const struct keyring *keyring, const char *account,
                                      const char *key_id, uint32_t number) {
    return (struct gcm_binding){"redoubt kms key", {account, keyring->region, key_id}, 3, number};
}

/* The number is bound through the KMS key itself, and in the data key. The value leaves it out: a
 * data key can be wrapped again under a newer KMS key without touching the value. */
static struct gcm_binding value_aad(const struct keyring *keyring, const struct keyring_binding *b,
                                    const char *label, uint32_t number) {
    return (struct gcm_binding){
        label, {b->account, keyring->region, b->arn, b->version_id, b->key_id}, 5, number};
}

/* --- sealed and unsealed --- */

void keyring_root_id(const uint8_t root[KEYRING_KEY], uint8_t out[KEYRING_ROOT_ID]) {
    uint8_t id[DIGEST_SIZE];

    digest_hkdf(root, KEYRING_KEY, "redoubt root key id", id);
    memcpy(out, id, KEYRING_ROOT_ID);
}

struct keyring *keyring_new_sealed(const char *region, const struct world *world) {
    struct keyring *keyring = locked_new(sizeof(*keyring));
    size_t region_len = strlen(region);

    if (keyring == NULL) {
        return NULL;
    }
    CHECK(region_len < sizeof(keyring->region));
    keyring->world = world;
    memcpy(keyring->region, region, region_len + 1);
    CHECK(pthread_mutex_init(&keyring->lock, NULL) == 0);
    return keyring;
}

struct keyring *keyring_new(const uint8_t root[KEYRING_KEY], const char *region,
                            const struct world *world) {
    struct keyring *keyring = keyring_new_sealed(region, world);
    struct root_keys keys = {.n = 1};

    if (keyring != NULL) {
        memcpy(keys.keys[0], root, KEYRING_KEY);
        CHECK(keyring_unseal(keyring, &keys, 0, NULL, 0) == OK);
        wipe(&keys, sizeof(keys));
    }
    return keyring;
}

void keyring_free(struct keyring *keyring) {
    if (keyring != NULL) {
        CHECK(pthread_mutex_destroy(&keyring->lock) == 0);
        locked_free(keyring, sizeof(*keyring));
    }
}

/* With the lock. */
static void forget(struct keyring *keyring) {
    const size_t from = offsetof(struct keyring, n_roots);

    wipe((uint8_t *)keyring + from, sizeof(*keyring) - from);
}

void keyring_forget(struct keyring *keyring) {
    keyring_lock(keyring);
    forget(keyring);
    keyring_unlock(keyring);
}

bool keyring_is_sealed(struct keyring *keyring) {
    bool is_sealed;

    if (keyring == NULL) {
        return true;
    }
    keyring_lock(keyring);
    is_sealed = keyring->n_roots == 0;
    keyring_unlock(keyring);
    return is_sealed;
}

static void root_derive(const uint8_t key[KEYRING_KEY], struct root *ret) {
    keyring_root_id(key, ret->id);
    digest_hkdf(key, KEYRING_KEY, "redoubt wrap kms keys", ret->wrap_key);
    digest_hkdf(key, KEYRING_KEY, "redoubt wrap origin", ret->origin_key);
    digest_hkdf(key, KEYRING_KEY, "redoubt own secrets", ret->own_key);
    digest_hkdf(key, KEYRING_KEY, "redoubt backups", ret->backup_key);
    digest_hkdf(key, KEYRING_KEY, "redoubt node proofs", ret->node_key);
}

static struct gcm_binding origin_aad(const struct keyring *keyring) {
    return (struct gcm_binding){"redoubt origin", {keyring->region}, 1, 0};
}

/* With the lock. */
static void take_roots(struct keyring *keyring, const struct root *roots, size_t n,
                       const uint8_t origin[KEYRING_KEY]) {
    forget(keyring); /* the cache too: it must not open what these would not */
    memcpy(keyring->roots, roots, n * sizeof(roots[0]));
    keyring->n_roots = n;
    memcpy(keyring->origin, origin, KEYRING_KEY);
    digest_hkdf(origin, KEYRING_KEY, "redoubt value digest", keyring->digest_key);
    digest_hkdf(origin, KEYRING_KEY, "redoubt tokens", keyring->token_key);
}

enum errc keyring_unseal(struct keyring *keyring, const struct root_keys *keys, size_t in_force,
                         const uint8_t *origin, size_t origin_len) {
    const struct gcm_binding aad = origin_aad(keyring);
    struct root roots[KEYRING_ROOTS];
    uint8_t opened[KEYRING_KEY];
    enum errc errc = OK;
    size_t n = 1;

    CHECK(in_force < keys->n && keys->n <= KEYRING_ROOTS);
    root_derive(keys->keys[in_force], &roots[0]);
    for (size_t i = 0; i < keys->n; i++) {
        if (i != in_force) {
            root_derive(keys->keys[i], &roots[n++]);
        }
    }
    if (origin_len == 0) {
        memcpy(opened, keys->keys[in_force], KEYRING_KEY);
    } else {
        errc = origin_len == KEYRING_ORIGIN
                   ? gcm_open(roots[0].origin_key, &aad, origin, origin_len, opened)
                   : ERR_CRYPTO;
    }
    if (errc == OK) {
        keyring_lock(keyring);
        take_roots(keyring, roots, n, opened);
        keyring_unlock(keyring);
    }
    wipe(roots, sizeof(roots));
    wipe(opened, sizeof(opened));
    return errc;
}

enum errc keyring_export(struct keyring *keyring, struct keyring_keys *ret) {
    _Static_assert(sizeof(ret->roots) == sizeof(keyring->roots), "struct root has changed");
    keyring_lock(keyring);
    ret->n_roots = keyring->n_roots;
    memcpy(ret->roots, keyring->roots, sizeof(ret->roots));
    memcpy(ret->origin, keyring->origin, sizeof(ret->origin));
    keyring_unlock(keyring);
    return ret->n_roots > 0 ? OK : ERR_SEALED;
}

void keyring_import(struct keyring *keyring, const struct keyring_keys *keys) {
    struct root roots[KEYRING_ROOTS];

    CHECK(keys->n_roots <= KEYRING_ROOTS);
    memcpy(roots, keys->roots, sizeof(roots));
    keyring_lock(keyring);
    take_roots(keyring, roots, keys->n_roots, keys->origin);
    keyring_unlock(keyring);
    wipe(roots, sizeof(roots));
}

size_t keyring_roots(struct keyring *keyring, uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID],
                     size_t *ret_in_force) {
    size_t n;

    keyring_lock(keyring);
    n = keyring->n_roots;
    for (size_t i = 0; i < n; i++) {
        memcpy(ids[i], keyring->roots[i].id, KEYRING_ROOT_ID);
    }
    keyring_unlock(keyring);
    *ret_in_force = 0;
    return n;
}

enum errc keyring_seal_origin(struct keyring *keyring, const uint8_t id[KEYRING_ROOT_ID],
                              struct buf *out) {
    const struct gcm_binding aad = origin_aad(keyring);
    uint8_t origin[KEYRING_KEY];
    struct root root;
    enum errc errc = take_root(keyring, id, &root);

    if (errc != OK) {
        return errc == ERR_CRYPTO ? ERR_INVALID_PARAMETER : errc; /* that root key is not here */
    }
    errc = take_key(keyring, keyring->origin, origin);
    if (errc == OK) {
        errc = gcm_seal(keyring->world, root.origin_key, &aad, origin, sizeof(origin), out);
    }
    wipe(&root, sizeof(root));
    wipe(origin, sizeof(origin));
    return errc;
}

enum errc keyring_derived_key(struct keyring *keyring, enum keyring_purpose purpose,
                              const uint8_t *id, uint8_t ret_id[KEYRING_ROOT_ID],
                              uint8_t out[KEYRING_KEY]) {
    struct root root;
    enum errc errc = take_root(keyring, id, &root);

    if (errc == OK) {
        memcpy(out, purpose == KEYRING_FOR_BACKUPS ? root.backup_key : root.node_key, KEYRING_KEY);
        if (ret_id != NULL) {
            memcpy(ret_id, root.id, KEYRING_ROOT_ID);
        }
    }
    wipe(&root, sizeof(root));
    return errc;
}

/* --- KMS keys --- */

static const char *key_account(const struct keyring_binding *b) {
    return b->key_account != NULL ? b->key_account : b->account;
}

enum errc keyring_wrap_key(struct keyring *keyring, const struct keyring_binding *binding,
                           const uint8_t material[KEYRING_KEY], struct buf *out,
                           uint8_t ret_root[KEYRING_ROOT_ID]) {
    const struct gcm_binding aad =
        kms_key_aad(keyring, key_account(binding), binding->key_id, binding->key_number);
    struct root root;
    enum errc errc = take_root(keyring, NULL, &root);

    if (errc == OK) {
        errc = gcm_seal(keyring->world, root.wrap_key, &aad, material, KEYRING_KEY, out);
    }
    if (errc == OK) {
        memcpy(ret_root, root.id, KEYRING_ROOT_ID);
    }
    wipe(&root, sizeof(root));
    return errc;
}

enum errc keyring_wrap_new_key(struct keyring *keyring, const char *account, const char *key_id,
                               uint32_t number, struct buf *out,
                               uint8_t ret_root[KEYRING_ROOT_ID]) {
    const struct keyring_binding binding = {
        .account = account, .key_id = key_id, .key_number = number};
    uint8_t key[KEYRING_KEY];

    world_random(keyring->world, key, sizeof(key));
    const enum errc errc = keyring_wrap_key(keyring, &binding, key, out, ret_root);

    wipe(key, sizeof(key));
    return errc;
}

/* With whichever root key opens it; *ret_root is its place. */
static enum errc unwrap(struct keyring *keyring, const struct gcm_binding *aad,
                        const uint8_t *wrapped, size_t len, uint8_t key[KEYRING_KEY],
                        size_t *ret_root) {
    uint8_t wrap_keys[KEYRING_ROOTS][KEYRING_KEY];
    enum errc errc = ERR_CRYPTO;
    size_t n;

    if (len != KEYRING_KEY + KEYRING_OVERHEAD) {
        return ERR_CRYPTO;
    }
    keyring_lock(keyring);
    n = keyring->n_roots;
    for (size_t i = 0; i < n; i++) {
        memcpy(wrap_keys[i], keyring->roots[i].wrap_key, KEYRING_KEY);
    }
    keyring_unlock(keyring);
    for (size_t i = 0; errc == ERR_CRYPTO && i < n; i++) {
        errc = gcm_open(wrap_keys[i], aad, wrapped, len, key);
        *ret_root = i;
    }
    wipe(wrap_keys, sizeof(wrap_keys));
    return n == 0 ? ERR_SEALED : errc;
}

enum errc keyring_wrap_again(struct keyring *keyring, const char *account, const char *key_id,
                             uint32_t number, const uint8_t *wrapped, size_t wrapped_len,
                             struct buf *out) {
    const struct gcm_binding aad = kms_key_aad(keyring, account, key_id, number);
    uint8_t key[KEYRING_KEY], wrap_key[KEYRING_KEY];
    size_t root = 0;
    enum errc errc = unwrap(keyring, &aad, wrapped, wrapped_len, key, &root);

    if (errc == OK && root > 0) {
        errc = take_key(keyring, keyring->roots[0].wrap_key, wrap_key);
        if (errc == OK) {
            errc = gcm_seal(keyring->world, wrap_key, &aad, key, sizeof(key), out);
        }
        wipe(wrap_key, sizeof(wrap_key));
    }
    wipe(key, sizeof(key));
    return errc;
}

/* Digested in one go: in pieces it took a tenth of what opening a value does. False: it is longer
 * than any key's; such a one is opened each time. */
static bool cache_name(const struct keyring_binding *b, uint8_t out[DIGEST_SIZE]) {
    uint8_t text[CACHE_TEXT];
    size_t account_len = strlen(key_account(b)) + 1; /* the ends keep them apart */
    size_t key_id_len = strlen(b->key_id) + 1;
    uint8_t *at = text;

    if (4 + account_len + key_id_len + b->wrapped_key_len > sizeof(text)) {
        return false;
    }
    put_le32(at, b->key_number);
    at = mempcpy(at + 4, key_account(b), account_len);
    at = mempcpy(at, b->key_id, key_id_len);
    at = mempcpy(at, b->wrapped_key, b->wrapped_key_len);
    digest_sha256(text, (size_t)(at - text), out);
    return true;
}

static struct cache_entry *cache_set(struct keyring *keyring, const uint8_t name[DIGEST_SIZE]) {
    return keyring->cache[name[0] % CACHE_SETS];
}

static bool cache_get(struct keyring *keyring, const uint8_t name[DIGEST_SIZE],
                      uint8_t key[KEYRING_KEY]) {
    struct cache_entry *set = cache_set(keyring, name);
    bool found = false;

    keyring_lock(keyring);
    for (size_t i = 0; i < CACHE_WAYS && !found; i++) {
        if (set[i].used != 0 && digest_equal(set[i].name, name, DIGEST_SIZE)) {
            set[i].used = ++keyring->ticks;
            memcpy(key, set[i].key, KEYRING_KEY);
            found = true;
        }
    }
    keyring_unlock(keyring);
    return found;
}

/* Takes the place of the entry that was not used for longest. Two threads that open the same key at
 * once may both put it: the second overwrites the first or wastes a way. What was opened before the
 * keyring was sealed does not come back into it. */
static void cache_put(struct keyring *keyring, const uint8_t name[DIGEST_SIZE],
                      const uint8_t key[KEYRING_KEY]) {
    struct cache_entry *set = cache_set(keyring, name);
    struct cache_entry *victim = &set[0];

    keyring_lock(keyring);
    for (size_t i = 1; i < CACHE_WAYS; i++) {
        if (set[i].used < victim->used) {
            victim = &set[i];
        }
    }
    if (keyring->n_roots > 0) {
        memcpy(victim->name, name, DIGEST_SIZE);
        memcpy(victim->key, key, KEYRING_KEY);
        victim->used = ++keyring->ticks;
    }
    keyring_unlock(keyring);
}

/* The KMS key of a binding. */
static enum errc open_kms_key(struct keyring *keyring, const struct keyring_binding *b,
                              uint8_t key[KEYRING_KEY]) {
    const struct gcm_binding aad = kms_key_aad(keyring, key_account(b), b->key_id, b->key_number);
    uint8_t name[DIGEST_SIZE];
    size_t root;
    bool has_name = cache_name(b, name);
    enum errc errc;

    if (has_name && cache_get(keyring, name, key)) {
        return OK;
    }
    errc = unwrap(keyring, &aad, b->wrapped_key, b->wrapped_key_len, key, &root);
    if (errc == OK && has_name) {
        cache_put(keyring, name, key);
    }
    return errc;
}

enum errc keyring_unwrap_key(struct keyring *keyring, const struct keyring_binding *binding,
                             uint8_t out[KEYRING_KEY]) {
    return open_kms_key(keyring, binding, out);
}

enum errc keyring_key_tag(struct keyring *keyring, const struct keyring_binding *binding,
                          const char *text, uint8_t out[KEYRING_TAG]) {
    static const char label[] = "redoubt kms key tag";
    const struct digest_piece pieces[] = {{label, sizeof(label)}, {text, strlen(text)}};
    uint8_t kms_key[KEYRING_KEY];
    uint8_t tag[DIGEST_SIZE];
    const enum errc errc = open_kms_key(keyring, binding, kms_key);

    if (errc == OK) {
        digest_hmac_pieces(kms_key, sizeof(kms_key), pieces, ARRAY_LEN(pieces), tag);
        memcpy(out, tag, KEYRING_TAG);
    }
    wipe(kms_key, sizeof(kms_key));
    return errc;
}

enum errc keyring_seal(struct keyring *keyring, const struct keyring_binding *binding,
                       const struct secret *value, struct buf *ret_wrapped_data_key,
                       struct buf *ret_ciphertext) {
    const struct gcm_binding data_key_aad =
        value_aad(keyring, binding, "redoubt data key", binding->key_number);
    const struct gcm_binding aad = value_aad(keyring, binding, "redoubt value", 0);
    uint8_t kms_key[KEYRING_KEY], data_key[KEYRING_KEY];
    size_t wrapped_before = ret_wrapped_data_key->len;
    enum errc errc;

    world_random(keyring->world, data_key, sizeof(data_key));
    errc = open_kms_key(keyring, binding, kms_key);
    if (errc != OK) {
        goto out;
    }
    errc = gcm_seal(keyring->world, kms_key, &data_key_aad, data_key, sizeof(data_key),
                    ret_wrapped_data_key);
    if (errc != OK) {
        goto out;
    }
    errc = gcm_seal(keyring->world, data_key, &aad, value->data, value->len, ret_ciphertext);
    if (errc != OK) {
        undo_append(ret_wrapped_data_key, wrapped_before);
    }
out:
    wipe(kms_key, sizeof(kms_key));
    wipe(data_key, sizeof(data_key));
    return errc;
}

enum errc keyring_open_value(struct keyring *keyring, const struct keyring_binding *binding,
                             const uint8_t *wrapped_data_key, size_t wrapped_len,
                             const uint8_t *ciphertext, size_t ciphertext_len, struct secret *ret) {
    const struct gcm_binding data_key_aad =
        value_aad(keyring, binding, "redoubt data key", binding->key_number);
    const struct gcm_binding aad = value_aad(keyring, binding, "redoubt value", 0);
    uint8_t kms_key[KEYRING_KEY], data_key[KEYRING_KEY];
    enum errc errc;

    if (wrapped_len != KEYRING_KEY + KEYRING_OVERHEAD) {
        return ERR_CRYPTO;
    }
    errc = open_kms_key(keyring, binding, kms_key);
    if (errc != OK) {
        goto out;
    }
    errc = gcm_open(kms_key, &data_key_aad, wrapped_data_key, wrapped_len, data_key);
    if (errc == OK) {
        errc = gcm_open_secret(data_key, &aad, ciphertext, ciphertext_len, ret);
    }
out:
    wipe(kms_key, sizeof(kms_key));
    wipe(data_key, sizeof(data_key));
    return errc;
}

static struct gcm_binding message_aad(const struct keyring *keyring,
                                      const struct keyring_binding *b, const char *context) {
    if (b->is_multi_region) {
        return (struct gcm_binding){
            "redoubt kms multi-region message", {b->account, b->key_id, context}, 3, b->key_number};
    }
    const char *region = b->message_region != NULL ? b->message_region : keyring->region;

    return (struct gcm_binding){
        "redoubt kms message", {b->account, region, b->key_id, context}, 4, b->key_number};
}

/* A key of its own for each message: a KMS key may seal any number of them. */
static enum errc message_key(struct keyring *keyring, const struct keyring_binding *b,
                             const uint8_t salt[KEYRING_SALT], uint8_t key[KEYRING_KEY]) {
    static const char label[] = "redoubt kms message key";
    const struct digest_piece pieces[] = {{label, sizeof(label)}, {salt, KEYRING_SALT}};
    uint8_t kms_key[KEYRING_KEY];
    enum errc errc = open_kms_key(keyring, b, kms_key);

    if (errc == OK) {
        digest_hmac_pieces(kms_key, sizeof(kms_key), pieces, ARRAY_LEN(pieces), key);
    }
    wipe(kms_key, sizeof(kms_key));
    return errc;
}

enum errc keyring_encrypt(struct keyring *keyring, const struct keyring_binding *binding,
                          const char *context, const struct secret *plain, struct buf *out) {
    const struct gcm_binding aad = message_aad(keyring, binding, context);
    uint8_t salt[KEYRING_SALT];
    uint8_t key[KEYRING_KEY];
    size_t before = out->len;
    enum errc errc;

    world_random(keyring->world, salt, sizeof(salt));
    errc = message_key(keyring, binding, salt, key);
    if (errc == OK) {
        buf_append(out, salt, sizeof(salt));
        errc = gcm_seal(keyring->world, key, &aad, plain->data, plain->len, out);
    }
    if (errc != OK) {
        undo_append(out, before);
    }
    wipe(key, sizeof(key));
    return errc;
}

enum errc keyring_decrypt(struct keyring *keyring, const struct keyring_binding *binding,
                          const char *context, const uint8_t *message, size_t len,
                          struct secret *ret) {
    const struct gcm_binding aad = message_aad(keyring, binding, context);
    uint8_t key[KEYRING_KEY];
    enum errc errc;

    if (len < KEYRING_MESSAGE_OVERHEAD) {
        return ERR_CRYPTO;
    }
    errc = message_key(keyring, binding, message, key);
    if (errc == OK) {
        errc = gcm_open_secret(key, &aad, message + KEYRING_SALT, len - KEYRING_SALT, ret);
    }
    wipe(key, sizeof(key));
    return errc;
}

enum errc keyring_value_digest(struct keyring *keyring, const char *account, const char *arn,
                               int kind, const struct secret *value, uint8_t out[32]) {
    uint8_t head[12];
    const struct digest_piece pieces[] = {{head, sizeof(head)},
                                          {account, strlen(account)},
                                          {arn, strlen(arn)},
                                          {value->data, value->len}};
    uint8_t key[KEYRING_KEY];
    enum errc errc = take_key(keyring, keyring->digest_key, key);

    if (errc == OK) {
        put_le32(head, (uint32_t)kind);
        put_le32(head + 4, (uint32_t)pieces[1].len);
        put_le32(head + 8, (uint32_t)pieces[2].len);
        digest_hmac_pieces(key, sizeof(key), pieces, ARRAY_LEN(pieces), out);
    }
    wipe(key, sizeof(key));
    return errc;
}

enum errc keyring_token_key(struct keyring *keyring, uint8_t out[32]) {
    static const uint8_t none[KEYRING_SALT];
    uint8_t key[KEYRING_KEY], salt[KEYRING_SALT];
    const enum errc errc = take_key(keyring, keyring->token_key, out);

    if (errc != OK) {
        return errc;
    }
    keyring_lock(keyring);
    memcpy(salt, keyring->token_salt, sizeof(salt));
    keyring_unlock(keyring);
    if (memcmp(salt, none, sizeof(salt)) != 0) {
        memcpy(key, out, sizeof(key));
        digest_hmac(key, sizeof(key), salt, sizeof(salt), out);
        wipe(key, sizeof(key));
    }
    return OK;
}

void keyring_set_token_salt(struct keyring *keyring, const uint8_t salt[KEYRING_SALT]) {
    keyring_lock(keyring);
    memcpy(keyring->token_salt, salt, KEYRING_SALT);
    keyring_unlock(keyring);
}

static struct gcm_binding own_binding(const struct keyring *keyring, const char *what,
                                      const char *id) {
    return (struct gcm_binding){"redoubt own secret", {keyring->region, what, id}, 3, 0};
}

enum errc keyring_seal_own(struct keyring *keyring, const char *what, const char *id,
                           const struct secret *value, struct buf *out) {
    const struct gcm_binding binding = own_binding(keyring, what, id);
    size_t before = out->len;
    struct root root;
    enum errc errc = take_root(keyring, NULL, &root);

    if (errc == OK) {
        buf_append(out, root.id, sizeof(root.id));
        errc = gcm_seal(keyring->world, root.own_key, &binding, value->data, value->len, out);
        if (errc != OK) {
            undo_append(out, before);
        }
    }
    wipe(&root, sizeof(root));
    return errc;
}

enum errc keyring_open_own(struct keyring *keyring, const char *what, const char *id,
                           const uint8_t *sealed, size_t len, struct secret *ret) {
    const struct gcm_binding binding = own_binding(keyring, what, id);
    struct root root;
    enum errc errc;

    if (len < KEYRING_OWN_OVERHEAD) {
        return keyring_is_sealed(keyring) ? ERR_SEALED : ERR_CRYPTO;
    }
    errc = take_root(keyring, sealed, &root);
    if (errc == OK) {
        errc = gcm_open_secret(root.own_key, &binding, sealed + KEYRING_ROOT_ID,
                               len - KEYRING_ROOT_ID, ret);
    }
    wipe(&root, sizeof(root));
    return errc;
}
