#include "storage/engine/soft_rows.h"

#include "base/limits.h"
#include "storage/engine/key.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Each group has one such row, and each peer has two. */
enum { ROWS_MAX = LIMIT_GROUPS + 1 + 2 * LIMIT_PEERS };

struct soft_row {
    uint64_t key, base; /* hashes of the key, and of the key with the stored bytes */
    uint64_t written;   /* the value of `writes` after this version was put */
    uint8_t *data;      /* owned */
    size_t len;
};

struct soft_rows {
    pthread_mutex_t lock;
    struct soft_row items[ROWS_MAX];
    size_t n;
    uint64_t writes;
};

struct soft_rows *soft_rows_new(void) {
    struct soft_rows *rows = calloc(1, sizeof(*rows));

    CHECK(rows == NULL || pthread_mutex_init(&rows->lock, NULL) == 0);
    return rows;
}

void soft_rows_free(struct soft_rows *rows) {
    if (rows == NULL) {
        return;
    }
    for (size_t i = 0; i < rows->n; i++) {
        free(rows->items[i].data);
    }
    CHECK(pthread_mutex_destroy(&rows->lock) == 0);
    free(rows);
}

static uint8_t *copy_of(const uint8_t *data, size_t len) {
    uint8_t *copy = malloc(len);

    return copy != NULL ? memcpy(copy, data, len) : NULL;
}

/* The caller holds the lock. */
static struct soft_row *find(struct soft_rows *rows, uint64_t key) {
    for (size_t i = 0; i < rows->n; i++) {
        if (rows->items[i].key == key) {
            return &rows->items[i];
        }
    }
    return NULL;
}

/* The caller holds the lock. */
static struct soft_row *make_room(struct soft_rows *rows) {
    struct soft_row *oldest = rows->items;

    if (rows->n < ROWS_MAX) {
        return &rows->items[rows->n++];
    }
    for (size_t i = 1; i < rows->n; i++) {
        oldest = rows->items[i].written < oldest->written ? &rows->items[i] : oldest;
    }
    return oldest;
}

bool soft_rows_put(struct soft_rows *rows, const struct hot_row *stored, const uint8_t *data,
                   size_t len) {
    const uint64_t key = key_hash(0, stored->key, stored->key_len);
    struct soft_row version = {.key = key,
                               .base = key_hash(key, stored->data, stored->len),
                               .data = copy_of(data, len),
                               .len = len};

    if (version.data == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&rows->lock) == 0);
    struct soft_row *row = find(rows, key);

    row = row != NULL ? row : make_room(rows);
    free(row->data);
    version.written = ++rows->writes;
    *row = version;
    CHECK(pthread_mutex_unlock(&rows->lock) == 0);
    return true;
}

uint8_t *soft_rows_find(struct soft_rows *rows, const struct hot_row *stored, size_t *ret_len) {
    const uint64_t key = key_hash(0, stored->key, stored->key_len);
    const uint64_t base = key_hash(key, stored->data, stored->len);
    uint8_t *copy = NULL;

    CHECK(pthread_mutex_lock(&rows->lock) == 0);
    const struct soft_row *row = find(rows, key);

    if (row != NULL && row->base == base) {
        copy = copy_of(row->data, row->len);
        *ret_len = row->len;
    }
    CHECK(pthread_mutex_unlock(&rows->lock) == 0);
    return copy;
}
