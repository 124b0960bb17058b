/* Finds the users and roles whose access depends on which member is a failover group's primary.
 * That can be so only in a group without fixed regions. Any thread. */
#ifndef API_STATUS_FAILOVER_CALLERS_H
#define API_STATUS_FAILOVER_CALLERS_H

#include "storage/groups/groups.h"

enum { FAILOVER_CALLERS_TEXT = 256 };

struct failover_callers {
    uint64_t n;
    char names[FAILOVER_CALLERS_TEXT]; /* the first few, as in "user/deploy, role/app" */
    char group[LIMIT_GROUP_NAME + 1];
    bool has_whole_account; /* `redoubt protect` is the command that fixes the group's regions */
};

MUSTCHECK enum errc failover_callers_find(const struct view *view, const char *region,
                                          const Redoubt__GroupConfig *config,
                                          struct failover_callers *ret);

#endif
