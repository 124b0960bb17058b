/* Newer versions of stored rows that exist only in memory (storage/soft_state.h). Private to
 * storage/. Any thread.
 *
 * Each version belongs to the stored bytes from which it was derived. It therefore expires by
 * itself when a command changes the row, or when the store is replaced. */
#ifndef STORAGE_ENGINE_SOFT_ROWS_H
#define STORAGE_ENGINE_SOFT_ROWS_H

#include "storage/engine/hot_records.h"

struct soft_rows;

/* Returns owned, or NULL if memory runs out. */
struct soft_rows *soft_rows_new(void);
/* Accepts NULL. */
void soft_rows_free(struct soft_rows *rows);

/* Keeps a copy of `data` as the newer version of the row `stored`. Returns false if memory runs
 * out. A full table drops the version that was written least recently. */
MUSTCHECK bool soft_rows_put(struct soft_rows *rows, const struct hot_row *stored,
                             const uint8_t *data, size_t len);
/* Returns an owned copy of the newer version of `stored`, or NULL if there is none. */
uint8_t *soft_rows_find(struct soft_rows *rows, const struct hot_row *stored, size_t *ret_len);

#endif
