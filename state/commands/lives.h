/* The lives of this region's state, and the numbers that each gives out, inside apply. PROTOCOL.md,
 * "When a region goes back in time". Raft thread. */
#ifndef STATE_COMMANDS_LIVES_H
#define STATE_COMMANDS_LIVES_H

#include "state/commands/command.h"
#include "storage/directory.h"
#include "storage/lives.h"
#include "storage/log_entry.h"

#include <stdint.h>

/* A new life begins with the log entry `index`. */
void life_begin(struct txn *txn, uint64_t index, const struct core_life *begun);

/* Behind the others; the first one goes where there are LIVES_MAX. Borrowed. */
Redoubt__Life *lives_add(Redoubt__Lives *lives, uint64_t id, uint64_t since);
/* NULL where the region is in its first life. Owned by the caller. */
Redoubt__Lives *state_lives(struct txn *txn);
void lives_release(Redoubt__Lives **lives);

/* For the secret's next change. Where a life has begun since the last one, the secret gets a gap.
 */
void secret_raise_revision(struct txn *txn, const struct apply_context *context,
                           const char *account, Redoubt__Secret *secret);

/* To `revisions`, where a life begins, or higher. What lies between becomes a gap. */
void directory_raise_revision(Redoubt__Directory *directory, uint64_t revisions);

/* The replica of the secret in `region` may be overwritten, whatever it has of a time that was
 * lost: somebody has just forced that. A force of before that time did not mean it. */
void secret_discard_lost(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                         const char *region);

/* The revision of the next change of a secret that is at `revision` (0: a new one). Pure. */
uint64_t revision_after(const struct apply_context *context, uint64_t revision);

#endif
