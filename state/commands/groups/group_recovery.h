/* Decides what a member of a failover group may do after it has restarted, or has lost data
 * (replication/GROUPS.md, "Restarts and restores"). Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_RECOVERY_H
#define STATE_COMMANDS_GROUPS_GROUP_RECOVERY_H

#include "state/commands/groups/group_work.h"

/* Returns true if `a` is later than `b`. NULL is earlier than every moment. */
bool group_moment_is_later(const Redoubt__GroupMoment *a, const Redoubt__GroupMoment *b);

/* Reads a member's response. An unconfirmed region becomes recovering if the
 * member knows a later state of it, or is too old to say. `seen` is NULL in the second case. */
void group_hear_seen(struct group_work *work, const Redoubt__GroupMoment *seen);

/* Makes this region a returning voter: a voter that has lost the group in a restore or a rebuild.
 * `work` must have the group's history already. */
void group_return(struct group_work *work);
/* Marks a secret as suspect, so that the primary's state replaces it. A returning voter calls this
 * function for each secret that it has under the group's prefix. */
void group_suspect_secret(struct group_work *work, Redoubt__Secret *secret);

/* Asks `peer` to take over, if this region is a candidate only because it has restarted. Call this
 * function when the peer has a state that this region cannot store. */
void group_yield(struct group_work *work, const Redoubt__GroupPeer *peer);
/* Makes this region a candidate if `peer`, the present candidate, has asked for that. */
void group_inherit(struct group_work *work, const Redoubt__GroupPeer *peer);

#endif
