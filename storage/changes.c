#include "storage/changes.h"

#include "base/limits.h"
#include "storage/view_inner.h"

#include <stdlib.h>
#include <string.h>

enum {
    FIRST_ROOM = 256,             /* a power of two */
    BYTES_KEPT = 4 * 1024 * 1024, /* memory that stays for the next entry */
};

void changes_init(struct changes *changes) {
    *changes = (struct changes){.n = 0};
    buf_init(&changes->bytes, LIMIT_STATE_CHANGES);
}

void changes_fini(struct changes *changes) {
    buf_fini(&changes->bytes);
    free(changes->items);
    free(changes->buckets);
    changes_init(changes);
}

void changes_reset(struct changes *changes) {
    if (changes->bytes.room > BYTES_KEPT || changes->room * sizeof(struct change) > BYTES_KEPT) {
        changes_fini(changes);
        return;
    }
    buf_reset(&changes->bytes);
    for (size_t i = 0; i < changes->n; i++) {
        changes->buckets[changes->items[i].hash & (changes->n_buckets - 1)] = 0;
    }
    changes->n = 0;
}

static void grow(struct changes *changes) {
    size_t room = changes->room > 0 ? changes->room * 2 : (size_t)FIRST_ROOM;

    free(changes->buckets);
    changes->items = reallocarray(changes->items, room, sizeof(*changes->items));
    changes->buckets = calloc(room, sizeof(*changes->buckets));
    if (changes->items == NULL || changes->buckets == NULL || room > UINT32_MAX) {
        storage_die("changing the state", ERR_NO_MEMORY, "");
    }
    changes->room = room;
    changes->n_buckets = room;
    for (size_t i = 0; i < changes->n; i++) {
        struct change *change = &changes->items[i];
        uint32_t *bucket = &changes->buckets[change->hash & (room - 1)];
        change->older = *bucket;
        *bucket = (uint32_t)i + 1;
    }
}

static const uint8_t *key_of(const struct changes *changes, const struct change *change) {
    return changes->bytes.data + change->at;
}

/* Names, tags and words come from clients: that they cannot choose those of one bucket, the place
 * in memory is random enough. */
static uint64_t hash_of(const struct changes *changes, const void *key, size_t key_len) {
    return key_hash((uint64_t)(uintptr_t)changes * 0x9e3779b97f4a7c15U, key, key_len);
}

/* The last change of the key that was not taken back. */
static struct change *newest(const struct changes *changes, uint64_t hash, const void *key,
                             size_t key_len) {
    uint32_t at = changes->n_buckets > 0 ? changes->buckets[hash & (changes->n_buckets - 1)] : 0;

    while (at != 0) {
        struct change *change = &changes->items[at - 1];
        if (change->hash == hash && change->kind != CHANGE_NONE && change->key_len == key_len &&
            memcmp(key_of(changes, change), key, key_len) == 0) {
            return change;
        }
        at = change->older;
    }
    return NULL;
}

static void add(struct changes *changes, enum change_kind kind, uint64_t hash, const void *key,
                size_t key_len, const void *value, size_t value_len) {
    uint32_t *bucket;

    if (changes->n == changes->room) {
        grow(changes);
    }
    bucket = &changes->buckets[hash & (changes->n_buckets - 1)];
    changes->items[changes->n] = (struct change){
        .at = changes->bytes.len,
        .hash = hash,
        .value_len = (uint32_t)value_len,
        .older = *bucket,
        .key_len = (uint16_t)key_len,
        .kind = (uint8_t)kind,
    };
    *bucket = (uint32_t)++changes->n;
    buf_append(&changes->bytes, key, key_len);
    buf_append(&changes->bytes, value, value_len);
    if (changes->bytes.failed) {
        storage_die("changing the state", ERR_NO_MEMORY, "");
    }
}

void changes_put(struct changes *changes, const void *key, size_t key_len, const void *value,
                 size_t value_len) {
    uint64_t hash = hash_of(changes, key, key_len);
    struct change *former = newest(changes, hash, key, key_len);

    if (former != NULL && former->kind != CHANGE_DELETE_SINGLE) {
        former->kind = CHANGE_NONE;
    }
    add(changes, CHANGE_PUT, hash, key, key_len, value, value_len);
}

void changes_delete(struct changes *changes, const void *key, size_t key_len,
                    enum change_kind kind) {
    uint64_t hash = hash_of(changes, key, key_len);
    struct change *former = newest(changes, hash, key, key_len);

    if (former != NULL && former->kind == CHANGE_PUT) {
        former->kind = CHANGE_NONE;
        if (kind == CHANGE_DELETE_SINGLE) {
            return; /* it was put where nothing was */
        }
    }
    add(changes, kind, hash, key, key_len, NULL, 0);
}

bool changes_find(const struct changes *changes, const struct key *key, const uint8_t **ret_data,
                  size_t *ret_len) {
    const struct change *change =
        newest(changes, hash_of(changes, key->data, key->len), key->data, key->len);

    if (change == NULL) {
        return false;
    }
    *ret_data = change->kind == CHANGE_PUT ? key_of(changes, change) + change->key_len : NULL;
    *ret_len = change->value_len;
    return true;
}

struct sorted {
    const uint8_t *key;
    const struct change *change;
};

/* Changes of one key stay in their order. */
static int compare(const void *a, const void *b) {
    const struct sorted *left = a;
    const struct sorted *right = b;
    int order = key_compare(left->key, left->change->key_len, right->key, right->change->key_len);

    return order != 0 ? order : left->change < right->change ? -1 : 1;
}

/* In order, the memory that holds new rows is walked once, not once a row. */
void changes_write(const struct changes *changes, rocksdb_writebatch_t *batch,
                   rocksdb_column_family_handle_t *family) {
    struct sorted *sorted = reallocarray(NULL, changes->n + 1, sizeof(*sorted));
    size_t n = 0;

    if (sorted == NULL) {
        storage_die("writing the state", ERR_NO_MEMORY, "");
    }
    for (size_t i = 0; i < changes->n; i++) {
        const struct change *change = &changes->items[i];
        if (change->kind != CHANGE_NONE) {
            sorted[n++] = (struct sorted){key_of(changes, change), change};
        }
    }
    qsort(sorted, n, sizeof(*sorted), compare);
    for (size_t i = 0; i < n; i++) {
        const struct change *change = sorted[i].change;
        const char *key = (const char *)sorted[i].key;
        if (change->kind == CHANGE_PUT) {
            rocksdb_writebatch_put_cf(batch, family, key, change->key_len, key + change->key_len,
                                      change->value_len);
        } else if (change->kind == CHANGE_DELETE) {
            rocksdb_writebatch_delete_cf(batch, family, key, change->key_len);
        } else {
            rocksdb_writebatch_singledelete_cf(batch, family, key, change->key_len);
        }
    }
    free(sorted);
}

bool changes_row(const struct changes *changes, size_t place, enum family family,
                 struct hot_row *ret) {
    const struct change *change = &changes->items[place];
    const uint8_t *key = key_of(changes, change);

    *ret = (struct hot_row){family, key, change->key_len,
                            change->kind == CHANGE_PUT ? key + change->key_len : NULL,
                            change->value_len};
    return change->kind != CHANGE_NONE;
}

void changes_announce(const struct changes *changes, enum family family, struct hot_records *hot) {
    struct hot_row row;

    for (size_t i = 0; i < changes->n; i++) {
        if (changes_row(changes, i, family, &row) && row_is_hot(family, row.key)) {
            hot_change(hot, &row);
        }
    }
}

rocksdb_writebatch_wi_t *changes_under(const struct changes *changes, const struct key *prefix,
                                       rocksdb_column_family_handle_t *family) {
    rocksdb_writebatch_wi_t *under = NULL;

    for (size_t i = 0; i < changes->n; i++) {
        const struct change *change = &changes->items[i];
        const char *key = (const char *)key_of(changes, change);
        if (change->kind == CHANGE_NONE || change->key_len < prefix->len ||
            memcmp(key, prefix->data, prefix->len) != 0) {
            continue;
        }
        if (under == NULL) {
            /* 1: of several changes of a key the last one counts, as merged iteration needs. */
            under = rocksdb_writebatch_wi_create(0, 1);
        }
        if (change->kind == CHANGE_PUT) {
            rocksdb_writebatch_wi_put_cf(under, family, key, change->key_len, key + change->key_len,
                                         change->value_len);
        } else {
            rocksdb_writebatch_wi_delete_cf(under, family, key, change->key_len);
        }
    }
    return under;
}
