/* Carriers are worker threads that upload and prefetch objects in the background, to hide the
 * target's latency. Each carrier opens the target for itself. A carrier starts on demand and
 * inherits the caller's priority. Use from one thread at a time. */
#ifndef BACKUP_TARGET_CARRIERS_H
#define BACKUP_TARGET_CARRIERS_H

#include "backup/target/target.h"

struct carriers;

/* Copies the options and their strings. Returns owned, or NULL if memory runs out. */
struct carriers *carriers_new(const struct target_options *options);
/* Waits for the running transfers. Accepts NULL. */
void carriers_free(struct carriers *carriers);

/* Starts to prefetch an object of at most `cap` bytes. Does nothing if all carriers are busy. */
void carriers_expect(struct carriers *carriers, const char *name, size_t cap);
/* Waits for a prefetched object, moves it into the empty buffer `ret`, and sets *ret_code to the
 * result of target_get. Returns false if the object was not prefetched. */
MUSTCHECK bool carriers_take(struct carriers *carriers, const char *name, struct buf *ret,
                             enum errc *ret_code, struct err *err);
/* Discards all prefetched objects. */
void carriers_forget(struct carriers *carriers);

/* Waits for a free carrier and starts an upload. Takes the content of `data`. If an earlier upload
 * has failed, returns that error instead. */
MUSTCHECK enum errc carriers_send(struct carriers *carriers, const char *name, struct buf *data,
                                  struct err *err);
/* Waits for all uploads, and returns the first error that was not reported yet. */
MUSTCHECK enum errc carriers_end(struct carriers *carriers, struct err *err);

#endif
