/* Tombstones record deleted replicas, and promoted secrets that were deleted or overwritten, so
 * that a late message cannot recreate them.
 *
 * Each ARN has one record with one tombstone per primary region, because the generations of two
 * regions cannot be compared. Raft thread. */
#ifndef STATE_COMMANDS_TOMBSTONES_H
#define STATE_COMMANDS_TOMBSTONES_H

#include "storage/txn.h"

#include <stdbool.h>
#include <stdint.h>

enum tombstone_verdict { TOMBSTONE_NONE, TOMBSTONE_DEAD, TOMBSTONE_PROMOTED };

/* Returns whether the link with this `generation` from `region` has ended, and if so, whether it
 * ended by a promotion. A link of a failover group (`epoch_ms` is not 0) has also ended if a link
 * of a later epoch has. */
enum tombstone_verdict tombstone_judge(struct txn *txn, const char *account, const char *name,
                                       const char *suffix, const char *region, uint64_t generation,
                                       int64_t epoch_ms);
/* Marks all links from `region` with a generation of at most `generation` as ended. Never lowers
 * the generation of an existing tombstone. */
void tombstone_raise(struct txn *txn, const char *account, const char *name, const char *suffix,
                     const char *region, uint64_t generation, int64_t epoch_ms, bool promoted,
                     int64_t now_ms);
/* Deletes a standalone secret and its values. A secret that was promoted leaves a tombstone. The
 * caller must remove the secret's links first. */
void secret_bury(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                 int64_t now_ms);

#endif
