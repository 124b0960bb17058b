/* Reads every row of a store, so that RocksDB verifies the checksum of every block. */
#ifndef STORAGE_ENGINE_SCRUBBER_H
#define STORAGE_ENGINE_SCRUBBER_H

#include "storage/engine/engine.h"

struct scrubber;

/* Starts a thread that checks a node's store slowly, again and again, and reports what it finds
 * with engine_note_damage. engine_metrics shows whether a pass has completed, and whether the
 * latest one has failed. Borrows `engine`. Returns owned, or NULL if memory runs out. */
struct scrubber *scrubber_start(struct engine *engine);
/* Waits for the thread, and frees the scrubber. Accepts NULL. */
void scrubber_stop(struct scrubber *scrubber);

/* Checks a whole store at full speed. Only blocks that are not in its cache are read. `goes_on` is
 * asked now and then, and may be NULL. If it returns false, the result is ERR_UNAVAILABLE. */
MUSTCHECK enum errc engine_verify(struct engine *engine, bool (*goes_on)(void *arg), void *arg,
                                  struct err *err);

#endif
