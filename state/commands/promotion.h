/* A replica's promotion, whoever asks for it, and what the former primary keeps of it.
 *
 * Where the primary's region was lost and comes back, it holds a secret that lives on elsewhere. It
 * keeps a Successor for each region that promoted, until somebody has decided what becomes of the
 * primary (PROTOCOL.md). Raft thread. */
#ifndef STATE_COMMANDS_PROMOTION_H
#define STATE_COMMANDS_PROMOTION_H

#include "state/commands/command.h"

#include <stdint.h>

/* Regions of a lower level give no names away. */
enum { LEVEL_OF_GIFTS = 7 };

/* Records that `told->region` has promoted its replica of the primary `secret`, or completes the
 * record of that promotion. `has_ended` says that the promotion has just ended a link. Without it
 * no successor is added, because a late notice must not undo a decision. The secret is written if
 * anything changes. Borrows `told`. */
void successor_note(struct txn *txn, const struct apply_context *context, const char *account,
                    Redoubt__Secret *secret, const Redoubt__Successor *told, bool has_ended);
/* The replica in `region` follows this primary again, so that region is no successor any more. The
 * secret is written if anything changes. */
void successor_remove(struct txn *txn, const char *account, Redoubt__Secret *secret,
                      const char *region);
/* Records whether the deletion that begins gives the secret's name to the first successor
 * (storage/origin.h, name_is_given). The secret is not written. */
void successor_give(const struct apply_context *context, Redoubt__Secret *secret, bool is_given);

#endif
