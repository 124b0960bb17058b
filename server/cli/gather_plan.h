/* Plans how the primaries of secrets that are in no failover group move to one region.
 *
 * Only a switchover moves a primary without a gap in its writes, and a switchover needs a group.
 * Each move therefore creates a temporary group for a prefix under which one region has all
 * primaries, switches that group over, and deletes it. */
#ifndef SERVER_CLI_GATHER_PLAN_H
#define SERVER_CLI_GATHER_PLAN_H

#include "server/cli/group_plan.h"

/* All members are borrowed. */
struct gathering {
    /* The objects have the members "name", "region" and perhaps "key". An object without a region
     * is the prefix of a group. */
    const json_t *secrets;
    const json_t *wanted; /* the description of the group that will adopt the secrets */
    const char *name;     /* the temporary group's name */
    const char *region;   /* the destination */
    json_t *plan;
};

MUSTCHECK enum errc gather_plan(const struct gathering *gathering, struct err *err);

#endif
