/* Changes the KMS keys of a failover group at its primary (replication/GROUPS.md, "KMS keys").
 *
 * The row of a key, an alias or a grant has the form of a deleted secret's row, so that the stamp
 * is stored apart from the record. The row only says that the item has changed. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_KEY_CHANGES_H
#define STATE_COMMANDS_GROUPS_GROUP_KEY_CHANGES_H

#include "state/commands/groups/group_work.h"
#include "storage/groups/owned_keys.h"

/* Returns the group that owns the key which the command changes, or NULL. If there is such a group,
 * *ret is the name of the changed key, alias or grant in the group's log. */
const Redoubt__Group *group_of_key_command(struct txn *txn, const Redoubt__Groups *groups,
                                           uint16_t type, const ProtobufCMessage *command,
                                           struct key_item_name *ret);

/* Records in the group's log that a key, an alias or a grant has been changed or deleted, so that
 * the other members receive it. `group` is NULL for a regional key, and nothing is logged then. */
void group_log_key_item(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, struct key_item_name name);

/* Returns false, with a refusal in `result`, if one of the order's keys cannot join the group. */
bool group_may_adopt_keys(struct txn *txn, const Redoubt__GroupOrder *order,
                          Redoubt__Result *result);
/* Makes the order's keys items of the group, with their aliases and grants. */
void group_adopt_keys(struct group_work *work, const Redoubt__GroupOrder *order);

#endif
