/* Keeps a region's takeovers of a failover group in its state until they are in the audit trail, so
 * that neither a crash nor an election loses a record. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_TAKEOVERS_H
#define STATE_COMMANDS_GROUPS_GROUP_TAKEOVERS_H

#include "state/commands/groups/group_work.h"

/* The oldest takeover is dropped if the audit trail has failed for so many. */
enum { GROUP_UNAUDITED_MAX = 8 };

/* Must be called before the promised epoch begins. */
void group_takeover_note(struct group_work *work);
/* Removes the takeovers that the audit trail has recorded from GroupLog.unaudited. `audited` is the
 * epoch of the latest recorded takeover. If it is NULL, nothing is removed. */
void group_takeovers_drop(struct group_work *work, const Redoubt__GroupEpoch *audited);

#endif
