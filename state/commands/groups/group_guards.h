/* Keeps each signing region's access to a secret as it was, when the secret joins a failover group
 * with fixed regions (replication/GROUPS.md, "Fixed regions").
 *
 * All members store such a secret under one key. If a region had another key for it, that key
 * becomes the region's guard. These functions do nothing in other groups. They need context->group,
 * and change the record in memory. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_GUARDS_H
#define STATE_COMMANDS_GROUPS_GROUP_GUARDS_H

#include "state/commands/command.h"

/* Notes that the secret has existed in `region` by itself. The first such region is its home. */
void group_note_home(const struct apply_context *context, Redoubt__Secret *secret,
                     const char *region);

/* Gives the member of an ordinary secret's link the guard that its replica's key amounts to. */
void group_guard_replica(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, const Redoubt__Link *link);
/* Turns the keys that callers have named for other members into guards, as far as the group owns
 * them. Returns true if the secret has changed. */
bool group_guard_named_keys(struct txn *txn, const struct apply_context *context,
                            Redoubt__Secret *secret);
/* Prepares a secret whose members have keys of their own for the move to this region's key. Returns
 * false, and changes nothing, if some member's key cannot become a guard. */
bool group_guard_counterparts(struct txn *txn, const struct apply_context *context,
                              Redoubt__Secret *secret, const Redoubt__Key *own);

/* Gives a restored secret the homes that it had in `then`, which may be NULL. If the secret has its
 * former key again, it also gets its guards, and the region for which that key was named. */
void group_restore_regions(struct txn *txn, const struct apply_context *context,
                           Redoubt__Secret *secret, const Redoubt__Grouped *then);

/* Replaces the entry's guard by a copy of `guard`, which may be NULL. */
void replica_set_guard(Redoubt__GroupReplica *replica, const Redoubt__RegionKey *guard);

#endif
