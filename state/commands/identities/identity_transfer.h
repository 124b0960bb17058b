/* Applies the pages that bring the identities to a member of their group. A transfer of several
 * pages is staged, and becomes visible in one command, so no request sees half of a change. Raft
 * thread. */
#ifndef STATE_COMMANDS_IDENTITIES_IDENTITY_TRANSFER_H
#define STATE_COMMANDS_IDENTITIES_IDENTITY_TRANSFER_H

#include "state/commands/groups/group_work.h"

/* Applies or stages the part in `item`, which `sender` has sent. Returns true if the directory now
 * has the item's state. */
MUSTCHECK bool identities_receive(struct group_work *work, const Redoubt__GroupPeer *sender,
                                  const Redoubt__InboundItem *item);

/* Returns true if the part continues the staged transfer, or begins one in its place. */
MUSTCHECK bool identities_admit_part(struct group_work *work, const Redoubt__GroupPeer *sender,
                                     const Redoubt__IdentityPart *part);
/* Records how far the transfer has got with an admitted part. */
void identities_note_part(struct group_work *work, const Redoubt__GroupPeer *sender,
                          const Redoubt__IdentityPart *part);

/* Discards an unfinished transfer. Does nothing for a group of secrets. */
void identities_drop_transfer(struct group_work *work);

#endif
