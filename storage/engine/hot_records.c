#include "storage/engine/hot_records.h"

#include "storage/engine/key.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum {
    WAYS = 4,             /* rows in a bucket */
    BYTES_A_BUCKET = 512, /* cache bytes per hash bucket; low, so that few buckets fill up */
    SHARE_MAX = 256,      /* a row larger than budget / SHARE_MAX is not cached */
    LOCKS = 64,
    CACHE_LINE = 64,
};

struct record {
    uint32_t len;
    uint16_t key_len;
    uint8_t family;
    bool is_there;
    bool is_used;    /* the CLOCK reference bit: set by a hit, cleared by the hand */
    uint8_t bytes[]; /* the key, followed by the value */
};

struct bucket {
    uint64_t changed;             /* the epoch of the last write to any key of this bucket */
    uint16_t tags[WAYS];          /* hash bits that avoid loading the records of other keys */
    struct record *records[WAYS]; /* owned */
};

struct hot_records {
    struct bucket *buckets; /* owned */
    size_t n_buckets;
    size_t bytes_max;
    atomic_uint_fast64_t epoch;
    atomic_size_t bytes;
    atomic_size_t hand; /* the CLOCK hand: the next bucket to evict from */
    union {
        pthread_mutex_t mutex;
        char line[CACHE_LINE];
    } locks[LOCKS];
};

/* A key's location in the cache. The bucket stays locked until leave() is called. */
struct place {
    struct bucket *bucket;
    pthread_mutex_t *lock;
    uint16_t tag;
    size_t way; /* WAYS if the key is not cached */
};

struct hot_records *hot_new(size_t bytes_max) {
    struct hot_records *hot = calloc(1, sizeof(*hot));

    if (hot == NULL) {
        return NULL;
    }
    hot->bytes_max = bytes_max;
    hot->n_buckets = bytes_max / BYTES_A_BUCKET + 1;
    hot->buckets = calloc(hot->n_buckets, sizeof(*hot->buckets));
    if (hot->buckets == NULL) {
        free(hot);
        return NULL;
    }
    for (size_t i = 0; i < LOCKS; i++) {
        CHECK(pthread_mutex_init(&hot->locks[i].mutex, NULL) == 0);
    }
    return hot;
}

void hot_free(struct hot_records *hot) {
    if (hot == NULL) {
        return;
    }
    hot_forget(hot);
    for (size_t i = 0; i < LOCKS; i++) {
        CHECK(pthread_mutex_destroy(&hot->locks[i].mutex) == 0);
    }
    free(hot->buckets);
    free(hot);
}

static struct place enter_bucket(struct hot_records *hot, size_t number) {
    const struct place place = {.bucket = &hot->buckets[number],
                                .lock = &hot->locks[number % LOCKS].mutex};

    CHECK(pthread_mutex_lock(place.lock) == 0);
    return place;
}

static void leave(const struct place *place) {
    CHECK(pthread_mutex_unlock(place->lock) == 0);
}

static bool holds(const struct record *record, const struct hot_row *row) {
    return record != NULL && record->family == row->family && record->key_len == row->key_len &&
           memcmp(record->bytes, row->key, row->key_len) == 0;
}

/* The hash is seeded with the cache's address, so that clients cannot choose names that all fall
 * into one bucket. */
static struct place enter(struct hot_records *hot, const struct hot_row *row) {
    const uint64_t hash = key_hash((uintptr_t)hot + row->family, row->key, row->key_len);
    struct place place = enter_bucket(hot, (uint32_t)hash * hot->n_buckets >> 32);

    place.tag = (uint16_t)(hash >> 48);
    while (place.way < WAYS && (place.bucket->tags[place.way] != place.tag ||
                                !holds(place.bucket->records[place.way], row))) {
        place.way++;
    }
    return place;
}

static size_t size_of(size_t key_len, size_t len) {
    return sizeof(struct record) + key_len + len;
}

static void drop(struct hot_records *hot, struct record **record) {
    if (*record != NULL) {
        (void)atomic_fetch_sub(&hot->bytes, size_of((*record)->key_len, (*record)->len));
        free(*record);
        *record = NULL;
    }
}

/* Replaces the record at `place`. Drops the old record even if the new row cannot be cached. */
static void store(struct hot_records *hot, const struct place *place, const struct hot_row *row) {
    const size_t len = row->data != NULL ? row->len : 0, size = size_of(row->key_len, len);
    struct record *record = size <= hot->bytes_max / SHARE_MAX ? malloc(size) : NULL;

    drop(hot, &place->bucket->records[place->way]);
    if (record == NULL) {
        return;
    }
    record->len = (uint32_t)len;
    record->key_len = (uint16_t)row->key_len;
    record->family = (uint8_t)row->family;
    record->is_there = row->data != NULL;
    record->is_used = false;
    memcpy(record->bytes, row->key, row->key_len);
    if (len > 0) {
        memcpy(record->bytes + row->key_len, row->data, len);
    }
    place->bucket->records[place->way] = record;
    place->bucket->tags[place->way] = place->tag;
    (void)atomic_fetch_add(&hot->bytes, size);
}

/* Chooses the slot (way) of the bucket for a new row: an empty slot if possible, or else one
 * without a recent hit. A scan over all secrets therefore does not evict frequently read rows. */
static size_t free_way(const struct place *place) {
    size_t found = place->tag % WAYS;

    for (size_t way = 0; way < WAYS; way++) {
        const struct record *record = place->bucket->records[way];
        if (record == NULL) {
            return way;
        }
        if (!record->is_used) {
            found = way;
        }
    }
    return found;
}

/* Evicts records until the cache fits its budget. The caller must hold no bucket lock. */
static void make_room(struct hot_records *hot) {
    while (atomic_load(&hot->bytes) > hot->bytes_max) {
        const struct place place =
            enter_bucket(hot, atomic_fetch_add(&hot->hand, 1) % hot->n_buckets);
        for (size_t way = 0; way < WAYS; way++) {
            struct record **record = &place.bucket->records[way];
            if (*record != NULL && (*record)->is_used) {
                (*record)->is_used = false;
            } else {
                drop(hot, record);
            }
        }
        leave(&place);
    }
}

uint64_t hot_epoch(struct hot_records *hot) {
    return atomic_load(&hot->epoch);
}

bool hot_find(struct hot_records *hot, uint64_t epoch, const struct hot_row *row,
              uint8_t **ret_data, size_t *ret_len) {
    const struct place place = enter(hot, row);
    bool is_known = place.way < WAYS && place.bucket->changed <= epoch;

    *ret_data = NULL;
    if (is_known) {
        struct record *record = place.bucket->records[place.way];
        if (!record->is_used) { /* an unconditional write would contend for the cache line */
            record->is_used = true;
        }
        *ret_data = record->is_there ? malloc(record->len + 1U) : NULL;
        is_known = !record->is_there || *ret_data != NULL;
        if (*ret_data != NULL) {
            memcpy(*ret_data, record->bytes + record->key_len, record->len);
            *ret_len = record->len;
        }
    }
    leave(&place);
    return is_known;
}

void hot_keep(struct hot_records *hot, uint64_t epoch, const struct hot_row *row) {
    struct place place = enter(hot, row);

    if (place.way == WAYS && place.bucket->changed <= epoch) {
        place.way = free_way(&place);
        store(hot, &place, row);
    }
    leave(&place);
    make_room(hot);
}

void hot_change(struct hot_records *hot, const struct hot_row *row) {
    const struct place place = enter(hot, row);

    place.bucket->changed = hot_epoch(hot) + 1;
    if (place.way < WAYS) {
        store(hot, &place, row);
    }
    leave(&place);
    make_room(hot);
}

void hot_written(struct hot_records *hot) {
    (void)atomic_fetch_add(&hot->epoch, 1);
}

void hot_forget(struct hot_records *hot) {
    for (size_t number = 0; number < hot->n_buckets && atomic_load(&hot->bytes) > 0; number++) {
        for (size_t way = 0; way < WAYS; way++) {
            drop(hot, &hot->buckets[number].records[way]);
        }
    }
}
