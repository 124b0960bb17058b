/* Lets a linearizable read that a member forwards to its primary do without a barrier
 * (replication/GROUPS.md, "Majority acknowledgements").
 *
 * A barrier shows that a majority has promised no later primary when the read began. If the primary
 * and one member are a majority, that member can say so when it forwards the read. Its statement is
 * a *vouch*. Each view must be linearizable as of a time after the client's request arrived. Any
 * thread may call these functions. */
#ifndef STORAGE_GROUPS_GROUP_VOUCH_H
#define STORAGE_GROUPS_GROUP_VOUCH_H

#include "base/limits.h"
#include "storage/groups/group_role.h"

/* Returns the vouch of `region`, the own one, for the primary of the group `id`. Returns 0 if this
 * region's receipts would not count, or the state cannot be read. */
uint64_t view_group_vouch(const struct view *view, uint64_t id, const char *region);

/* A read that the primary has run. */
struct vouched_read {
    uint64_t vouch;
    const Redoubt__GroupEpoch *epoch; /* borrowed; the group's epoch before the read */
    uint64_t id;
    char *const *names; /* borrowed; at most LIMIT_GROUP_BARRIER_NAMES */
    size_t n_names;
    bool shows_one_secret; /* the read has returned one secret, and depends on no other */
};

/* Returns true if the vouch replaces a barrier in `region`, the own one. It then sets the stamps
 * and names of *ticket, whose array `names` must have room for read->n_names. A majority must still
 * confirm that ticket, but has usually done so before the read. */
bool view_vouched_ticket(const struct view *view, const struct vouched_read *read,
                         const char *region, Redoubt__GroupTicket *ticket);

#endif
