/* Compacts the store after many deletions. RocksDB drops deleted rows and their tombstones only
 * during compactions, and only writes trigger compactions. In an idle store the tombstones would
 * keep using disk space and slow down every scan. The tidier therefore compacts a column family
 * that has enough tombstones, at a time when there are few writes. */
#ifndef STORAGE_ENGINE_TIDIER_H
#define STORAGE_ENGINE_TIDIER_H

#include "storage/engine/engine.h"

#include <stdbool.h>

/* Compacts the column families that have enough tombstones, and returns whether there were any.
 * Blocks until the compactions end. */
bool engine_tidy(struct engine *engine);

/* Starts a thread that calls engine_tidy periodically while the store is idle. Borrows the engine.
 * Returns NULL if memory runs out. */
struct tidier;
struct tidier *tidier_start(struct engine *engine);
/* Cancels a running compaction. Accepts NULL. */
void tidier_stop(struct tidier *tidier);

#endif
