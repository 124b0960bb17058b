/* What is left of deleted replicas and of deleted or overwritten promoted secrets, so that a late
 * message cannot bring them back.
 *
 * One record an ARN, with one tombstone a primary's region in it: the generations of two regions
 * cannot be compared. Raft thread. */
#ifndef STATE_COMMANDS_TOMBSTONES_H
#define STATE_COMMANDS_TOMBSTONES_H

#include "storage/txn.h"

#include <stdbool.h>
#include <stdint.h>

enum tombstone_verdict { TOMBSTONE_NONE, TOMBSTONE_DEAD, TOMBSTONE_PROMOTED };

/* Is the link `generation` of `region` dead here, and was it ended by a promotion? */
enum tombstone_verdict tombstone_judge(struct txn *txn, const char *account, const char *name,
                                       const char *suffix, const char *region, uint64_t generation);
/* Links of `region` up to `generation` are dead from now on. Never lowers what is there. */
void tombstone_raise(struct txn *txn, const char *account, const char *name, const char *suffix,
                     const char *region, uint64_t generation, bool promoted, int64_t now_ms);
/* A standalone secret goes away with its values, and its name is free; one that was promoted leaves
 * its tombstone. Its links must be gone before. */
void secret_bury(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                 int64_t now_ms);

#endif
