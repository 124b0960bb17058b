/* Sends the messages of this region's failover groups, records the responses, and proposes the
 * steps of their local work. See GROUPS.md.
 *
 * The driver runs in the shipper's tick, and acts only on the leader. It derives every message from
 * the state, and keeps only timers and the messages in flight in memory (group_lane.h). */
#ifndef REPLICATION_GROUPS_GROUP_DRIVER_H
#define REPLICATION_GROUPS_GROUP_DRIVER_H

#include "replication/shipper.h"

struct group_driver;

/* Borrows `options` for the driver's life. wake(arg) must make the tick run soon, and is called
 * from any thread. Returns NULL if memory runs out. */
struct group_driver *group_driver_new(const struct shipper_options *options,
                                      void (*wake)(void *arg), void *arg);
/* Waits for the proposals that the node still has. All calls must be back. Accepts NULL. */
void group_driver_free(struct group_driver *driver);

/* `leader` is NULL unless this node leads. `has_changed` is true if a change of a group was
 * announced since the last tick. Returns the longest time until the next tick. */
unsigned group_driver_tick(struct group_driver *driver, struct node *leader, bool has_changed);
/* Returns false if a write to a group's secret needs no tick, because a response or a timer will
 * cause one before the write can be sent to any member. May be called from any thread. */
bool group_driver_awaits_writes(const struct group_driver *driver);
/* Ends the delays after failed or fruitless messages. */
void group_driver_resume(struct group_driver *driver);

#endif
