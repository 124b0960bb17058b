#include "api/access/used_keys.h"

#include "storage/engine/key.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { SHARDS = 128, SLOTS = USED_KEYS_MAX / SHARDS };

struct slot {
    struct used_key use;
    bool is_stored;
    uint64_t held_until_ms; /* monotonic; 0 until a use of the key has been stored */
};

struct shard {
    pthread_mutex_t lock;
    size_t n;
    uint64_t hashes[SLOTS];
    struct slot *slots; /* SLOTS of them; allocated at the first use */
};

struct used_keys {
    uint64_t serial; /* tells the tables of one process apart */
    _Atomic uint64_t dropped;
    struct shard shards[SHARDS];
};

/* The use that this thread has noted last. A busy key then takes a lock only once a second. */
static _Thread_local struct {
    uint64_t hash;
    int64_t second;
    enum aws_service_id service;
} latest;

struct used_keys *used_keys_new(void) {
    static _Atomic uint64_t serials;
    struct used_keys *keys = calloc(1, sizeof(*keys));

    if (keys == NULL) {
        return NULL;
    }
    keys->serial = atomic_fetch_add(&serials, 1);
    for (size_t i = 0; i < SHARDS; i++) {
        CHECK(pthread_mutex_init(&keys->shards[i].lock, NULL) == 0);
    }
    return keys;
}

void used_keys_free(struct used_keys *keys) {
    for (size_t i = 0; keys != NULL && i < SHARDS; i++) {
        (void)pthread_mutex_destroy(&keys->shards[i].lock);
        free(keys->shards[i].slots);
    }
    free(keys);
}

static uint64_t hash_of(const struct used_keys *keys, const char *id) {
    return key_hash(keys->serial, id, strlen(id));
}

static struct shard *lock_shard(struct used_keys *keys, uint64_t hash) {
    struct shard *shard = &keys->shards[hash % SHARDS];

    CHECK(pthread_mutex_lock(&shard->lock) == 0);
    return shard;
}

static void unlock_shard(struct shard *shard) {
    CHECK(pthread_mutex_unlock(&shard->lock) == 0);
}

static struct slot *find(const struct shard *shard, uint64_t hash, const char *id) {
    for (size_t i = 0; i < shard->n; i++) {
        if (shard->hashes[i] == hash && strcmp(shard->slots[i].use.id, id) == 0) {
            return &shard->slots[i];
        }
    }
    return NULL;
}

/* A full shard gives up a use that is already stored. Returns NULL if it has none. */
static struct slot *add(struct shard *shard, uint64_t hash, const char *id) {
    size_t at = shard->n < SLOTS ? shard->n : 0;

    if (shard->slots == NULL) {
        shard->slots = calloc(SLOTS, sizeof(*shard->slots));
    }
    while (shard->slots != NULL && at < shard->n && !shard->slots[at].is_stored) {
        at++;
    }
    if (shard->slots == NULL || at == SLOTS) {
        return NULL;
    }
    shard->n += at == shard->n ? 1 : 0;
    shard->hashes[at] = hash;
    shard->slots[at] = (struct slot){.use.used_ms = -1};
    memcpy(shard->slots[at].use.id, id, strlen(id) + 1);
    return &shard->slots[at];
}

void used_keys_note(struct used_keys *keys, const char *id, enum aws_service_id service,
                    int64_t now_ms) {
    if (keys == NULL) {
        return;
    }
    const uint64_t hash = hash_of(keys, id);

    if ((latest.hash == hash && latest.second == now_ms / 1000 && latest.service == service) ||
        strlen(id) > ACCESS_KEY_USE_ID_MAX) {
        return;
    }
    latest.hash = hash;
    latest.second = now_ms / 1000;
    latest.service = service;
    struct shard *shard = lock_shard(keys, hash);
    struct slot *slot = find(shard, hash, id);

    slot = slot != NULL ? slot : add(shard, hash, id);
    if (slot == NULL) {
        atomic_fetch_add(&keys->dropped, 1);
    } else if (now_ms >= slot->use.used_ms) {
        slot->use.used_ms = now_ms;
        slot->use.service = service;
        slot->is_stored = false;
    }
    unlock_shard(shard);
}

bool used_keys_find(struct used_keys *keys, const char *id, struct used_key *ret) {
    if (keys == NULL) {
        return false;
    }
    const uint64_t hash = hash_of(keys, id);
    struct shard *shard = lock_shard(keys, hash);
    const struct slot *slot = find(shard, hash, id);

    if (slot != NULL) {
        *ret = slot->use;
    }
    unlock_shard(shard);
    return slot != NULL;
}

size_t used_keys_due(struct used_keys *keys, uint64_t mono_ms, bool wants_all, struct used_key *out,
                     size_t max) {
    size_t n = 0;

    for (uint64_t index = 0; index < SHARDS && n < max; index++) {
        struct shard *shard = lock_shard(keys, index);
        /* A crowded shard holds nothing back, so that it keeps room for new keys. */
        const bool holds = !wants_all && shard->n <= SLOTS / 2;

        for (size_t i = shard->n; i-- > 0 && n < max;) {
            const struct slot *slot = &shard->slots[i];
            const bool is_held = mono_ms < slot->held_until_ms;

            if (!slot->is_stored && !(is_held && holds)) {
                out[n++] = slot->use;
            } else if (slot->is_stored && !is_held) {
                shard->n--;
                shard->hashes[i] = shard->hashes[shard->n];
                memmove(&shard->slots[i], &shard->slots[shard->n], sizeof(*slot));
            }
        }
        unlock_shard(shard);
    }
    return n;
}

void used_keys_stored(struct used_keys *keys, uint64_t mono_ms, const struct used_key *uses,
                      size_t n) {
    for (size_t i = 0; i < n; i++) {
        const uint64_t hash = hash_of(keys, uses[i].id);
        struct shard *shard = lock_shard(keys, hash);
        struct slot *slot = find(shard, hash, uses[i].id);

        if (slot != NULL) {
            slot->is_stored =
                slot->use.used_ms == uses[i].used_ms && slot->use.service == uses[i].service;
            slot->held_until_ms = mono_ms + USED_KEYS_HOLD_MS;
        }
        unlock_shard(shard);
    }
}

uint64_t used_keys_take_dropped(struct used_keys *keys) {
    return atomic_exchange(&keys->dropped, 0);
}
