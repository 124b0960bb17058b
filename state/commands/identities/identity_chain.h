/* Stores the identities in a witness, as a chain of sealed pages: one whole copy, and the
 * differences since (replication/GROUPS.md, "Witnesses"). Raft thread, unless a function says
 * otherwise. */
#ifndef STATE_COMMANDS_IDENTITIES_IDENTITY_CHAIN_H
#define STATE_COMMANDS_IDENTITIES_IDENTITY_CHAIN_H

#include "state/commands/groups/group_work.h"

/* Appends or stages the only part of `item`. Returns true if the chain now ends with the item's
 * state. */
MUSTCHECK bool identity_chain_extend(struct group_work *work, const Redoubt__GroupPeer *sender,
                                     const Redoubt__InboundItem *item);
void identity_chain_delete(struct group_work *work);

/* Returns true if the witness takes no more differences, and needs a whole copy with the next
 * change. Any thread may call this function. */
bool identity_chain_is_closed(const Redoubt__GroupLog *log);

#endif
