/* The rules for rotating a secret of a failover group (replication/GROUPS.md): which region
 * rotates, and when a new password may be set. Any thread may call these
 * functions. */
#ifndef ROTATION_GROUP_RULES_H
#define ROTATION_GROUP_RULES_H

#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stdint.h>

/* Returns true if this region may run the next step of an attempt. */
bool group_lets_step(const struct group_lookup *lookup);
/* Returns true if this region may begin an attempt. A switchover waits for the running attempts, so
 * no further attempt begins once it has been ordered. */
bool group_lets_begin(const struct group_lookup *lookup);

enum second_region {
    SECOND_REGION_HAS_IT,  /* or the group has no other member */
    SECOND_REGION_AWAITED, /* a member may confirm the version soon */
    SECOND_REGION_SILENT,  /* no other member has answered for LIMIT_GROUP_SILENCE_MS */
};

/* Finds out whether a member other than the primary `self` answers and has the version
 * `version_id`. */
enum second_region group_second_region(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                       const char *self, const Redoubt__Secret *secret,
                                       const char *version_id, int64_t now_ms);
/* Returns true if so many members have been silent for LIMIT_GROUP_SILENCE_MS that the primary and
 * the remaining members are no majority. */
bool group_majority_is_silent(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                              int64_t now_ms);

#endif
