/* The failure detector of automatic failover groups (GROUPS.md, "Automatic failover"). For all
 * groups, it also decides whether this region is current, and audits the takeovers.
 *
 * The detector runs in the shipper's tick, acts only on the leader, and keeps its observations in
 * memory. It only proposes candidacies, so a wrong suspicion cannot lose a write. */
#ifndef REPLICATION_GROUPS_GROUP_DETECTOR_H
#define REPLICATION_GROUPS_GROUP_DETECTOR_H

#include "base/buf.h"
#include "replication/groups/group_currency.h"
#include "replication/shipper.h"

#define GROUP_PROBE_PATH "/v1/groups/probe"

enum { GROUP_PROBE_PATH_MAX = 48 };

/* Writes `path` with a query that names the digest `known` (group_probe.proto), unless that is 0.
 */
void group_probe_path(char out[GROUP_PROBE_PATH_MAX], const char *path, uint32_t known);
/* Returns the digest that such a target names, or 0. */
uint32_t group_probe_known(const char *target, size_t len);

struct group_detector;

/* Borrows `options` for the detector's life. wake(arg) must make the tick run soon. Returns NULL if
 * memory runs out. */
struct group_detector *group_detector_new(const struct shipper_options *options,
                                          void (*wake)(void *arg), void *arg);
/* Waits for the proposals that the node still has. All calls must be back. Accepts NULL. */
void group_detector_free(struct group_detector *detector);

/* `leader` is NULL unless this node leads. `has_changed` is true if a change of a group was
 * announced since the last tick. Returns the longest time until the next tick. */
unsigned group_detector_tick(struct group_detector *detector, struct node *leader,
                             bool has_changed);

/* Answers a probe of the region `from`, and returns the HTTP status. With 200, `out` has a
 * GroupOpinions, which is short if its digest is `known`. 403 means that the two regions share no
 * group, and 503 that this node is not a leader that can serve. May be called from any thread. */
int group_detector_answer(struct group_detector *detector, const char *from, uint32_t known,
                          struct buf *out);
/* The verdict is empty unless this node leads. May be called from any thread. */
void group_detector_read_verdict(struct group_detector *detector, struct region_verdict *ret);

#endif
