/* The primary's side of a failover group that needs a majority: the members' receipts, and the
 * tickets of requests. See replication/GROUPS.md, "Majority acknowledgements". Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_MAJORITY_H
#define STATE_COMMANDS_GROUPS_GROUP_MAJORITY_H

#include "state/commands/groups/group_work.h"

#include <stdbool.h>
#include <stdint.h>

/* Makes the receipts match the epoch and the configuration. Has no effect unless this region is the
 * primary. */
void group_receipts_sync(struct group_work *work);
/* Records a member's response, which agrees with this primary's epoch. */
void group_receipt_put(struct group_work *work, const Redoubt__GroupPeer *peer);
/* Clears GroupConfig.removing if a majority has the configuration. Only the primary calls it. */
void group_confirm_removal(struct group_work *work);

/* Sets result->group_ticket after a command about the secret `name` has succeeded. `former_head` is
 * the group's latest stamp from before the command. */
void group_ticket_for_write(struct txn *txn, const struct apply_context *context,
                            const Redoubt__Group *group, const char *name, uint64_t former_head,
                            Redoubt__Result *result);

#endif
