/* Connects the directory to its built-in failover group (replication/GROUPS.md, "The identities").
 *
 * The group has one item, the whole directory. Its row in the change log has the form of a deleted
 * secret's row, because it has no record that could hold its stamp. Raft thread. */
#ifndef STATE_COMMANDS_IDENTITIES_IDENTITY_GROUP_H
#define STATE_COMMANDS_IDENTITIES_IDENTITY_GROUP_H

#include "state/commands/groups/group_work.h"

/* Makes the directory's home and epoch follow the group. A primary also gives the item a new stamp
 * if the directory has changed. Call this function before a changed work is saved. It does nothing
 * for a group of secrets, or in a witness. */
void identities_sync(struct group_work *work);

/* Applies a command that can change the directory. */
void identities_gate_apply(struct txn *txn, const struct apply_context *context,
                           const struct command_kind *kind, const ProtobufCMessage *command,
                           Redoubt__Result *result);

/* Records that the directory now has the state of the item at `stamp`. */
void identities_mark(struct group_work *work, uint64_t stamp, uint64_t revision);
void identities_forget_marks(struct group_work *work);
/* Must be called before this region takes the configuration and the higher history of `report`. */
void identities_weigh_history(struct group_work *work, const Redoubt__GroupReport *report);
/* Must be called when a rewind makes the item suspect. */
void identities_rewind(struct group_work *work);

/* Ends this region's membership, because an administrator has moved the home out of the group. */
void identities_dissolve(struct txn *txn, const struct apply_context *context);

#endif
