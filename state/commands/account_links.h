/* Helpers for commands on a secret that has a copy in another account of the same region
 * (docs/reference/aws.md 4.7).
 *
 * Both secrets are in the same state, so no protocol is needed. The primary's AccountLink records
 * the revision that the copy has reached. A separate row (txn_put_copying) marks the copy as
 * pending until the leader has re-encrypted the values (api/copies/copier.h) and COPY_PUT has
 * stored them. Raft thread. */
#ifndef STATE_COMMANDS_ACCOUNT_LINKS_H
#define STATE_COMMANDS_ACCOUNT_LINKS_H

#include "state/commands/command.h"

#include <stdbool.h>

/* Refuses a change to a copy, because a copy is read-only. */
void refuse_copy(Redoubt__Result *result);
/* Returns true, with the refusal in `result`, if the secret has a copy and so cannot be deleted. */
bool account_link_refuses_deletion(const struct apply_context *context, const char *account,
                                   const Redoubt__Secret *secret, Redoubt__Result *result);

/* Call this before storing a secret with a new revision. If the change affects the copy, the copy
 * is marked as pending. It is marked as failed instead if the permission check for the copy
 * (context->copy_leave) was refused, or if the link has no role and the change comes from another
 * member of the secret's failover group (context->group is NULL). */
void account_link_follow(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Secret *secret);

/* Turns the copy into a standalone secret and marks its primary's link as detached. */
void account_copy_promote(struct txn *txn, const char *account, Redoubt__Secret *copy,
                          int64_t now_ms);

#endif
