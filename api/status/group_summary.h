/* The state of failover groups, as `redoubt status` and the metrics report it. A report names no
 * account, prefix or secret. Any thread may call these functions. */
#ifndef API_STATUS_GROUP_SUMMARY_H
#define API_STATUS_GROUP_SUMMARY_H

#include "base/limits.h"
#include "model/json_struct.h"

enum {
    GROUP_SUMMARIES = 2 * LIMIT_GROUPS, /* current groups, and former groups that have conflicts */
    GROUP_SUMMARY_REFUSAL = 256,
};

/* The roles of the reporting region. They are text, because later releases may add roles. */
#define GROUP_IS_PRIMARY   "primary"
#define GROUP_IS_FENCED    "fenced"    /* it has stopped writing for a switchover */
#define GROUP_IS_CANDIDATE "candidate" /* it is taking over */
#define GROUP_IS_RESTARTED "restarted" /* it was the primary, and waits for a majority */
#define GROUP_IS_FOLLOWER  "follower"
#define GROUP_IS_LEAVING   "leaving"
#define GROUP_IS_LEFT      "left" /* only conflicts remain of the group */

/* Another member, as the primary sees it. */
struct group_member_summary {
    char region[LIMIT_REGION_NAME + 1];
    bool is_in_sync; /* the member answers and has every change */
    bool is_joining, is_silent;
    char refusal[GROUP_SUMMARY_REFUSAL]; /* why the member takes no changes; "" if it does */
    uint64_t failed;                     /* secrets that the member could not apply */
    int64_t lag_ms;
};

/* One group, as one region's leader sees it. */
struct group_summary {
    char name[LIMIT_GROUP_NAME + 1];
    uint64_t id;
    char role[16];
    /* The next three members describe the highest epoch that the region has heard of. */
    char primary[LIMIT_REGION_NAME + 1];
    uint64_t epoch;
    int64_t began_ms;
    bool is_writable; /* the region is a writable primary, or hears from its primary */
    char switching_to[LIMIT_REGION_NAME + 1];
    uint64_t conflicts; /* in this region */
    /* Only the primary reports the other members. */
    struct group_member_summary members[LIMIT_GROUP_MEMBERS];
    size_t n_members;
};

extern const struct json_struct group_summary_json;

bool group_summary_is(const struct group_summary *report, const char *role);
/* Returns true unless the region has left the group or is leaving it. */
bool group_summary_is_member(const struct group_summary *report);

#endif
