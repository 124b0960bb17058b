/* The associations of a group's secret with copies in other accounts.
 *
 * A copy exists in one member. Its association is part of the secret's group state, so every
 * primary knows it. The copy's member derives its AccountLink from that state. These functions
 * change the secret in memory, and the caller then stores it. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_COPIES_H
#define STATE_COMMANDS_GROUPS_GROUP_COPIES_H

#include "state/commands/command.h"

#include <stdbool.h>

/* Returns the association in the member `region`, or NULL. `grouped` may be NULL. */
Redoubt__GroupCopy *grouped_copy(const Redoubt__Grouped *grouped, const char *region);
bool group_copy_is(const Redoubt__GroupCopy *entry, const Redoubt__SecretRef *copy);

/* Records an association at the primary, or repeats it. A NULL `role_arn` keeps the former role.
 * Requires context->group. */
void group_copy_request(struct txn *txn, const struct apply_context *context,
                        Redoubt__Secret *secret, const char *region, const Redoubt__SecretRef *copy,
                        const char *role_arn);
void group_copy_remove(Redoubt__Grouped *grouped, const char *region);
/* Records the link of a secret that joins the group, and forgets the associations of removed
 * members. Returns true if the secret has changed. Requires context->group. */
bool group_review_copies(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, bool is_new);

/* Stores the caller of this change with the secret, so that the region of each cross-account copy
 * can check that caller's permissions. */
void group_note_writer(const struct apply_context *context, Redoubt__Secret *secret);
/* Makes this region's link match a secret that has arrived from another member. `former` is the
 * stored secret or NULL. `is_changed` says whether the copy would show their difference. */
void group_follow_copy(struct txn *txn, const struct apply_context *context, const char *account,
                       Redoubt__Secret *secret, const Redoubt__Secret *former, bool is_changed);

/* Checks the associations and the writer in a secret from another member. Any thread. */
bool group_copies_are_valid(const Redoubt__Grouped *grouped);

#endif
