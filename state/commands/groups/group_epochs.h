/* The transitions between the epochs of a failover group: promises, histories, takeovers and
 * handovers. See replication/GROUPS.md. Raft thread, unless a function says otherwise. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_EPOCHS_H
#define STATE_COMMANDS_GROUPS_GROUP_EPOCHS_H

#include "state/commands/groups/group_work.h"

#include <stdbool.h>
#include <stdint.h>

/* A restart of all nodes and a restore both begin a new life. */
enum term_origin { TERM_AFTER_ELECTION, TERM_AFTER_RESTART, TERM_AFTER_RESTORE };

/* Tells all groups that a Raft leader has begun `term` in the life `life`. */
void groups_begin_term(struct txn *txn, uint64_t term, uint64_t life, enum term_origin origin);

/* Makes this region unconfirmed, and perhaps recovering. A primary becomes a candidate. */
void group_restart(struct group_work *work, bool is_restored);

/* Raises the number and the time of `epoch` above those of `other`, which may be NULL. */
void group_epoch_rise_above(Redoubt__GroupEpoch *epoch, const Redoubt__GroupEpoch *other);

/* Makes this region read the logs of the other members again. */
void group_reset_cursors(struct group_work *work);

/* Raises the promise to `epoch`, if that is higher. */
void group_promise(struct group_work *work, const Redoubt__GroupEpoch *epoch);
/* Makes this region a candidate for primary in `epoch`. The epoch gets this region's current
 * Life.revisions and Raft term. */
void group_seek(struct group_work *work, Redoubt__GroupEpoch epoch, Redoubt__GroupCause cause);
/* Gives the log the fields of LEVEL_OF_MAJORITIES, if the region has just reached that level or has
 * just joined the group. */
void group_raise_log(struct group_work *work);
/* Ends this region's recovery if `page`, the primary's last page, allows that. */
void group_end_recovery(struct group_work *work, const Redoubt__GroupPage *page);
/* Ends a rewind whose last rows have left the log. */
void group_end_rewind(struct group_work *work);
/* Adopts another member's history, whose last epoch is higher, and begins to rewind. */
void group_adopt_history(struct group_work *work, Redoubt__GroupBranch *const *history, size_t n);
/* Notes that `region` can reach this region. A candidate then keeps waiting for its last page. */
void group_prolong_pull(struct group_work *work, const char *region);
/* Makes this region the primary in the epoch that it has promised. */
void group_take_over(struct group_work *work);
/* Ends a handover without a new primary. `reason` is a sentence for the administrator. */
void group_end_handover(struct group_work *work, const char *reason);
/* Begins to turn the group's secrets into ordinary ones. */
void group_leave(struct group_work *work);
/* Marks the group as deleted, so that every member leaves it. */
void group_delete(struct group_work *work);

/* The remaining functions only read, and any thread may call them. */
/* Returns false if the row that `epoch` had at `stamp` is from a lost history. */
bool group_history_has_row(const Redoubt__GroupLog *log, const Redoubt__GroupEpoch *epoch,
                           uint64_t stamp);
/* Returns true if a takeover by this region must keep every acknowledged write. */
bool group_needs_quorum(const Redoubt__Group *group, const Redoubt__GroupLog *log);
bool group_may_take_over(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                         const char *region, int64_t now_ms);
bool group_may_confirm(const Redoubt__Group *group, const Redoubt__GroupLog *log, int64_t now_ms);

#endif
