/* A secret's copy in another account of the region (docs/reference/aws.md 4.7): what the commands
 * on secrets have to do about it.
 *
 * Both secrets are in this state, so there is nothing to agree upon: the primary's AccountLink
 * alone says how far the copy is, and a row of the state (txn_put_copying) that it is behind, until
 * the leader has sealed the values anew (api/copies/copier.h) and COPY_PUT brings them. Raft
 * thread. */
#ifndef STATE_COMMANDS_ACCOUNT_LINKS_H
#define STATE_COMMANDS_ACCOUNT_LINKS_H

#include "state/commands/command.h"

#include <stdbool.h>

/* A change of a copy, which only its primary's owner can make. */
void refuse_copy(Redoubt__Result *result);
/* A secret with a copy cannot go. True with the refusal in `result`. */
bool account_link_refuses_deletion(const struct apply_context *context, const char *account,
                                   const Redoubt__Secret *secret, Redoubt__Result *result);

/* The secret, with its next revision, is about to be put: if the copy will have to change for it,
 * it is behind from now on, or has failed where context->copy_leave says so. */
void account_link_follow(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Secret *secret);

/* The copy becomes a secret like any other, and its primary's link says so. */
void account_copy_promote(struct txn *txn, const char *account, Redoubt__Secret *copy,
                          int64_t now_ms);

#endif
