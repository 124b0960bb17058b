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

/* Returns true if the owner of `copy` has created it for `primary`, which belongs to `account`. */
bool account_copy_is_made_for(const Redoubt__Secret *copy, const char *account,
                              const Redoubt__Secret *primary);
/* Links `secret` to the copy that `ref` names, and writes the copy. If `copy` is NULL, the link is
 * detached. The caller stores `secret` after this function and after the next. */
void account_link_create(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, const Redoubt__SecretRef *ref,
                         Redoubt__Secret *copy);
void account_link_end(struct txn *txn, const char *account, Redoubt__Secret *secret);

/* Call this before storing a secret with a new revision. If the change affects the copy, the copy
 * is marked as pending. It is marked as failed instead if the permission check for the copy
 * (context->copy_leave) was refused. For a change from another member of the secret's failover
 * group (context->group is NULL), the copier checks the permissions (group_copies.h). */
void account_link_follow(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Secret *secret);

/* Turns the copy into a standalone secret and marks its primary's link as detached. */
void account_copy_promote(struct txn *txn, const char *account, Redoubt__Secret *copy,
                          int64_t now_ms);

#endif
