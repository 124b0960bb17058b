/* Incarnations ("lives") of this region's state. A new incarnation begins after a full restart or a
 * restore, and assigns higher revisions and link generations than all earlier ones. See
 * replication/PROTOCOL.md, "When a region goes back in time". Raft thread. */
#ifndef STATE_COMMANDS_LIVES_H
#define STATE_COMMANDS_LIVES_H

#include "state/commands/command.h"
#include "storage/directory.h"
#include "storage/lives.h"
#include "storage/log_entry.h"

#include <stdint.h>

/* Starts a new incarnation at log entry `index`. */
void life_begin(struct txn *txn, uint64_t index, const struct core_life *begun);

/* Appends an incarnation and returns a borrowed pointer to it. Drops the oldest one if full. */
Redoubt__Life *lives_add(Redoubt__Lives *lives, uint64_t id, uint64_t since);
/* The caller owns the result, which is NULL if no incarnation has been recorded yet. */
Redoubt__Lives *state_lives(struct txn *txn);

/* Raises secret->revision for a new change. The first change in a new incarnation skips a range of
 * revisions, and that range is stored for the secret. */
void secret_raise_revision(struct txn *txn, const struct apply_context *context,
                           const char *account, Redoubt__Secret *secret);

/* Raises directory->revision to at least `revisions`, and records the skipped range. */
void directory_raise_revision(Redoubt__Directory *directory, uint64_t revisions);

/* Call this when a user forces replication of the secret to `region`. After this region is restored
 * from a backup, the replica may hold changes that the primary no longer has. This call allows
 * replication to overwrite those changes. Changes that a later restore removes from the primary
 * stay protected in the replica. */
void secret_discard_lost(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                         const char *region);

/* Returns the revision that follows `revision`. Pass 0 for a new secret. This function has no side
 * effects. */
uint64_t revision_after(const struct apply_context *context, uint64_t revision);

#endif
