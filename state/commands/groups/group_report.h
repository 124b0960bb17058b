/* Builds what one member of a failover group tells another. Any thread may call these functions. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_REPORT_H
#define STATE_COMMANDS_GROUPS_GROUP_REPORT_H

#include "storage/groups/group_role.h"

#include <stdbool.h>

/* `message` borrows from the records and from this struct, which therefore must not move. */
struct group_report {
    Redoubt__GroupReport message;
    Redoubt__GroupPeer self;
    Redoubt__GroupMoment moment, no_moment;
    Redoubt__GroupPeer others[LIMIT_GROUP_MEMBERS];
    Redoubt__GroupPeer *other_ptrs[LIMIT_GROUP_MEMBERS];
};

/* Builds the report of `region` to the member `to`, without pending names. `known` is that member's
 * latest word about itself, or NULL. */
void group_report_init(struct group_report *report, const Redoubt__Group *group,
                       const Redoubt__GroupLog *log, const char *region, uint64_t head,
                       const char *to, const Redoubt__GroupPeer *known);

/* Adds this region's moment, whose log position is `index`, to a report. A response also gets the
 * latest known moment of `asker`, which is NULL in any other report. */
void group_report_add_moments(struct group_report *report, const Redoubt__Group *group,
                              const Redoubt__GroupLog *log, uint64_t index,
                              const Redoubt__GroupPeer *asker);
/* Builds the report of a region that is not a member. It borrows both texts. */
void group_report_refuse(struct group_report *report, uint64_t id, const char *region,
                         const char *refusal);

#endif
