/* Sends the committed entries of the leader's log to the backup target, which makes point-in-time
 * restores possible. Use from one thread.
 *
 * Each send normally writes a new log segment. New segments are rate-limited, to bound the number
 * of objects. When the limit is reached, the newest segment is rewritten with more entries instead.
 * No object is written twice within LIMIT_TARGET_REWRITE_MS, because some object stores reorder or
 * refuse such writes. */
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

/* Returns true if the target lacks only heartbeats (heartbeats.h), and fewer than
 * LIMIT_HEARTBEATS_WAITING bytes of them. Sets *ret_through to the last of those entries. */
bool archive_may_wait(struct archive *archive, uint64_t *ret_through);

/* Returns how long the caller should wait before the next archive_send, so that the newest segment
 * may be rewritten. An earlier call works too, but writes a new segment despite the rate limit. */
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
