/* Finds the changes of identities that a takeover has undone, while a member replaces its suspect
 * state. They are logged, and kept until an administrator has seen them. Raft thread. */
#ifndef STATE_COMMANDS_IDENTITIES_IDENTITY_LOSSES_H
#define STATE_COMMANDS_IDENTITIES_IDENTITY_LOSSES_H

#include "state/commands/command.h"
#include "storage/groups/groups.h"

struct identity_losses {
    uint64_t after;             /* later revisions of this region are from the lost history */
    Redoubt__LostChanges *lost; /* owned; includes earlier losses */
    char **deleted;             /* owned; the sorted names that were deleted after `after` */
    size_t n_deleted;
    uint64_t n_deletions, n_writes; /* the losses of this comparison */
};

/* With an `after` of UINT64_MAX nothing counts as lost. */
void identity_losses_begin(struct identity_losses *losses, struct txn *txn, uint64_t after);
/* Notes that a stored entry is replaced by another one, or is removed. */
void identity_losses_note_change(struct identity_losses *losses, const char *name,
                                 const Redoubt__DirectoryEntry *entry, bool is_removed);
/* Notes that an entry arrives which this region does not have. */
void identity_losses_note_return(struct identity_losses *losses, const char *name);
void identity_losses_end(struct identity_losses *losses, struct txn *txn);

/* A region that has lost the group of the identities may have acted as their home until it heard of
 * the group. This function records the changes of its present incarnation as lost, if it is still
 * the home. */
void identity_losses_note_incarnation(struct txn *txn, const struct apply_context *context);

#endif
