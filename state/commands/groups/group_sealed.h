/* Stores the items of a failover group in a witness, which cannot read them
 * (replication/GROUPS.md, "Witnesses"). Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_SEALED_H
#define STATE_COMMANDS_GROUPS_GROUP_SEALED_H

#include "state/commands/groups/group_work.h"

/* Stores an item of the primary's page. The caller writes its row. `is_suspect` says that the
 * stored item of that name is from a lost history. */
Redoubt__Verdict group_sealed_apply(struct group_work *work, const Redoubt__GroupPeer *sender,
                                    const Redoubt__InboundItem *item, bool is_suspect);

/* Deletes an item with its parts. Does nothing in a full member. */
void group_sealed_delete(struct group_work *work, const char *name);

#endif
