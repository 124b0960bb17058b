/* The time that a region goes by where a wrong clock would do harm that lasts: what is removed for
 * good, and the dates that this depends on.
 *
 * It is the latest time that the clocks of a majority of the voters have reached. One node's wrong
 * clock moves it nowhere, whoever leads. Of its own clock a node tells what was true for an hour: a
 * wall clock that jumps ahead of the monotonic one does not count before; one that goes back counts
 * at once, since that only delays. At its start a node believes its clock, so that one that was
 * down for weeks knows it.
 *
 * In a shifted world (base/shifted_world.h) all nodes read the same clock, and its jumps are
 * intended. The region's time is then simply the wall clock. */
#ifndef CLUSTER_RAFT_REGION_CLOCK_H
#define CLUSTER_RAFT_REGION_CLOCK_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "net/peer_client.h"

struct region_clock;

/* All borrowed for its life. Returns owned; NULL without memory. */
struct region_clock *region_clock_new(struct node *node, struct peer_client *peers,
                                      const struct world *world);
/* Takes NULL too. */
void region_clock_free(struct region_clock *clock);

/* Asks the voters; one thread, which waits, for some seconds at most. Milliseconds since 1970, as
 * everywhere here. False: too few have answered. */
MUSTCHECK bool region_clock_ask(struct region_clock *clock, int64_t *ret_ms);
/* What this node tells those who ask. Any thread. */
int64_t region_clock_own_ms(struct region_clock *clock);
/* The date of what happens now: by this node's wall clock, but not before the region's time as it
 * was when it was last asked for. A leader whose clock is days behind would else date the end of a
 * recovery window into the past. Any thread, cheap. */
int64_t region_clock_date_ms(const struct region_clock *clock);
/* Returns true if the region's time has reached this date, or nearly so. Any thread, cheap. */
bool region_clock_reaches(const struct region_clock *clock, int64_t date_ms);
/* Returns true if the region's time has reached the date, and no recent jump of the clock is in
 * doubt. Call it before deleting anything because of its age. Any thread, cheap. */
bool region_clock_may_remove(const struct region_clock *clock, int64_t date_ms);
/* The expiry job reports whether it trusts the region's time (jobs/clock_guard.h). Until the first
 * report, region_clock_may_remove refuses, unless all nodes share one test clock. */
void region_clock_allow_removals(struct region_clock *clock, bool is_believed);

/* POST /v1/clock of the peer listener: no body; the answer's are these bytes, the time big-endian.
 */
enum { REGION_CLOCK_ANSWER = 8 };

#endif
