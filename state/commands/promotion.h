/* The promotion of replicas, and the records that the former primary keeps about it.
 *
 * When a lost region comes back, its primaries may have been promoted in other regions. Each
 * primary keeps a Successor for every region that promoted it, until an operator decides what to do
 * with the primary (replication/PROTOCOL.md). Raft thread. */
#ifndef STATE_COMMANDS_PROMOTION_H
#define STATE_COMMANDS_PROMOTION_H

#include "model/levels.h"
#include "state/commands/command.h"

#include <stdint.h>

/* Records that `told->region` has promoted its replica of the primary `secret`, or completes an
 * existing record of that promotion. A new record is added only if the promotion has just ended a
 * link (`has_ended`). Otherwise a late notice could bring back a record that an operator has
 * already resolved. Stores the secret, and returns true, if anything changes. */
bool successor_note(struct txn *txn, const struct apply_context *context, const char *account,
                    Redoubt__Secret *secret, const Redoubt__Successor *reported, bool has_ended);
/* Removes the successor for `region`, whose secret is a replica of this primary again. The secret
 * is written if anything changes. */
void successor_remove(struct txn *txn, const char *account, Redoubt__Secret *secret,
                      const char *region);
/* Records whether the first successor's region may overwrite this secret with a replica while it is
 * scheduled for deletion (name_is_given in storage/origin.h). Does not store the secret. */
void successor_give(const struct apply_context *context, Redoubt__Secret *secret, bool is_given);

#endif
