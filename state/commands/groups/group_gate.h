/* The fence of failover groups. Every command passes through it. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_GATE_H
#define STATE_COMMANDS_GROUPS_GROUP_GATE_H

#include "state/commands/command.h"

/* Applies the command. If it changes a secret or a KMS key of a group, this sets context->group, or
 * refuses the command with ERR_NOT_PRIMARY unless this region may write. */
void group_gate_apply(struct txn *txn, struct apply_context *context,
                      const struct command_kind *kind, const ProtobufCMessage *command,
                      Redoubt__Result *result);

/* Returns true, with a refusal in `result`, if the name is under the prefix of a group. */
bool group_refuses_name(struct txn *txn, const char *account, const char *name,
                        Redoubt__Result *result);

#endif
