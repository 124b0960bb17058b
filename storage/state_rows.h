/* Exports the state as raw rows for a backup, and loads such rows into a new store. */
#ifndef STORAGE_STATE_ROWS_H
#define STORAGE_STATE_ROWS_H

#include "storage/view.h"

#include <stdint.h>

/* Adding all rows in key order to STATE_HASH_EMPTY yields the result of view_state_hash. */
#define STATE_HASH_EMPTY 0xcbf29ce484222325U
uint64_t state_hash_add(uint64_t hash, const uint8_t *key, size_t key_len, const uint8_t *value,
                        size_t len);

/* Iterates over the view's rows without filling the block cache. Borrows the view. Returns owned,
 * or NULL if memory runs out. */
struct state_rows;
struct state_rows *state_rows_new(const struct view *view);
/* Gets the next row, which is valid until the next call. Returns false at the end or after an
 * error. state_rows_free returns that error. */
MUSTCHECK bool state_rows_next(struct state_rows *rows, const uint8_t **ret_key,
                               size_t *ret_key_len, const uint8_t **ret_value, size_t *ret_len);
MUSTCHECK enum errc state_rows_free(struct state_rows *rows, struct err *err);

/* Loads rows, in key order, into a new store that nothing else uses. The rows are stored once
 * state_loader_end succeeds. The caller must then close and reopen the store, which builds its
 * index (storage/open.h).
 *
 * Borrows the engine. `path` is the store's folder. Returns owned, or NULL if memory runs out. */
struct state_loader;
struct state_loader *state_loader_new(struct engine *engine, const char *path);
MUSTCHECK enum errc state_loader_put(struct state_loader *loader, const uint8_t *key,
                                     size_t key_len, const uint8_t *value, size_t len,
                                     struct err *err);
/* *ret_hash is the hash of all loaded rows, as view_state_hash computes it. */
MUSTCHECK enum errc state_loader_end(struct state_loader *loader, uint64_t *ret_hash,
                                     struct err *err);
void state_loader_free(struct state_loader *loader);

#endif
