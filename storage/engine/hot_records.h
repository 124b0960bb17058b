/* A cache of recently read rows, shared by all views and the write transaction. Private to
 * storage/. Any thread.
 *
 * A view's epoch is the number of writes that had completed when the view began. Before the writer
 * changes a row, it stores the next epoch in the row's hash bucket. A view ignores a bucket whose
 * epoch is higher than its own, so the cache always agrees with the view's snapshot.
 *
 * Only reads add rows to the cache. The CLOCK algorithm evicts rows that were not used recently. */
#ifndef STORAGE_ENGINE_HOT_RECORDS_H
#define STORAGE_ENGINE_HOT_RECORDS_H

#include "base/check.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hot_records;

/* All pointers are borrowed. */
struct hot_row {
    unsigned family;
    const uint8_t *key;
    size_t key_len;
    const uint8_t *data; /* NULL if the store has no such row */
    size_t len;
};

/* The writer uses this epoch, because it always sees the latest state. */
#define HOT_LATEST UINT64_MAX

/* Returns owned, or NULL if memory runs out. */
struct hot_records *hot_new(size_t bytes_max);
/* Accepts NULL. */
void hot_free(struct hot_records *hot);

/* Returns the current epoch. Call this before taking a snapshot of the store. */
uint64_t hot_epoch(struct hot_records *hot);
/* Returns true on a cache hit for the key of `row`. The caller frees *ret_data, which is NULL if
 * the store has no such row. */
MUSTCHECK bool hot_find(struct hot_records *hot, uint64_t epoch, const struct hot_row *row,
                        uint8_t **ret_data, size_t *ret_len);
/* Caches a row that a view with this epoch has read. Does nothing if memory runs out. */
void hot_keep(struct hot_records *hot, uint64_t epoch, const struct hot_row *row);

/* The writer calls hot_change for each row before it writes a batch, and hot_written afterwards. */
void hot_change(struct hot_records *hot, const struct hot_row *row);
void hot_written(struct hot_records *hot);
/* Empties the cache after the store was changed outside a transaction. No reader may be active. */
void hot_forget(struct hot_records *hot);

#endif
