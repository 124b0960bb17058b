/* The work that a member of a failover group does by itself: scans over its secrets, and the
 * transitions that follow from a timeout. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_STEP_H
#define STATE_COMMANDS_GROUPS_GROUP_STEP_H

#include "state/commands/groups/group_work.h"

#include <stdbool.h>
#include <stdint.h>

/* Does a bounded amount of the work that is due. Raft thread. */
void group_advance(struct group_work *work);

/* Returns true if GROUP_STEP would change something. Any thread may call this function. */
bool group_step_is_due(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                       const char *region, int64_t now_ms);
/* Returns true while this region neither sends nor applies pages. Any thread may call it. */
bool group_is_busy(const Redoubt__Group *group, const Redoubt__GroupLog *log);

#endif
