/* Lets a watcher move between the members of a failover group.
 *
 * A position in a region's Raft log means nothing in another region, but the stamps of a group's
 * log are the same in all members. A member that gets another member's cursor therefore reads the
 * group's log up to its end, and then continues with its own recent changes. Worker threads. */
#ifndef API_FEED_WATCH_GROUP_H
#define API_FEED_WATCH_GROUP_H

#include "api/feed/watch_scan.h"

/* Reads a few milliseconds' worth of the group's log, and advances *position. When the scan is
 * complete, scan->walk.position is this region's own position. scan->is_unconfirmed is also set
 * while this member does not know the position's epoch. */
MUSTCHECK enum errc watch_group_scan(struct watch_scan *scan, struct group_position *position);

/* Returns true if a failover may have discarded a change up to `position`. This member's own
 * changes do not show that if the watcher has seen the change in another member. */
bool watch_group_has_lost(const struct watch_scan *scan, struct group_position position);

/* Finds the position for the next cursor. *position is the watcher's former one, and gets the
 * group 0 unless all watched secrets belong to one group. With `is_reset` the watcher is about to
 * read all its secrets. */
MUSTCHECK enum errc watch_group_advance(const struct watch_scan *scan, bool is_reset,
                                        struct group_position *position);

#endif
