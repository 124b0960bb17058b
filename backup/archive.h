/* Sends the committed entries of the leader's log to the backup target, which makes point-in-time
 * restores possible. Use from one thread.
 *
 * Each send writes a new segment, within a budget that bounds the number of objects. When the
 * budget is used up, the newest segment grows instead. A name is never written twice within
 * LIMIT_TARGET_REWRITE_MS, because some object stores reorder or refuse such writes. */
#ifndef BACKUP_ARCHIVE_H
#define BACKUP_ARCHIVE_H

#include "backup/repository.h"
#include "storage/engine/engine.h"

struct archive;

/* Borrows both arguments. Returns owned, or NULL if memory runs out. */
struct archive *archive_new(struct repository *repository, struct engine *engine);
void archive_free(struct archive *archive);

/* Sends all applied entries that the target lacks. After a failure, the next call resumes. Returns
 * the errors of repository_put. */
MUSTCHECK enum errc archive_send(struct archive *archive, struct err *err);

/* Returns how long to wait before the next archive_send, until the newest segment may be rewritten.
 * An earlier send still works, but writes a new segment and exceeds the budget. */
uint64_t archive_wait_ms(const struct archive *archive);

/* Finds the series that a restore would replay on top of a backup taken by this node. That is the
 * newest series in the target, if this node has applied its last entry. Otherwise `ret` is "". */
MUSTCHECK enum errc archive_find_series(struct repository *repository, struct engine *engine,
                                        char ret[NUMBERED_NAME], struct err *err);

/* Makes the next archive_send begin a new series. Call this when the target has lost log data. */
void archive_begin_anew(struct archive *archive);

/* Returns the series that is being written, or "" before the first successful send. */
const char *archive_series(const struct archive *archive);
/* Returns the index of the last entry in the target. The node keeps its log from that index on. */
uint64_t archive_sent(const struct archive *archive);

#endif
