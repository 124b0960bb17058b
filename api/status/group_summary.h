/* The state of failover groups, as `redoubt status` and the metrics report it. A report names no
 * account, prefix or secret. Any thread may call these functions. */
#ifndef API_STATUS_GROUP_SUMMARY_H
#define API_STATUS_GROUP_SUMMARY_H

#include "api/status/group_votes.h"
#include "base/limits.h"
#include "model/json_struct.h"

enum {
    GROUP_SUMMARIES = 2 * LIMIT_GROUPS, /* current groups, and former groups that have conflicts */
    GROUP_SUMMARY_REFUSAL = 256,
};

/* The roles of the reporting region. They are text, because later releases may add roles. */
#define GROUP_IS_PRIMARY    "primary"
#define GROUP_IS_FENCED     "fenced"    /* it has stopped writing for a switchover */
#define GROUP_IS_CANDIDATE  "candidate" /* it is taking over */
#define GROUP_IS_RESTARTED  "restarted" /* it was the primary, and waits for a majority */
#define GROUP_IS_FOLLOWER   "follower"
#define GROUP_IS_LEAVING    "leaving"
#define GROUP_IS_LEFT       "left" /* only conflicts remain of the group */

/* The causes of a takeover. */
#define GROUP_BY_RESTART    "restart"
#define GROUP_BY_SWITCHOVER "switchover"
#define GROUP_BY_FAILOVER   "failover"
#define GROUP_BY_AUTOMATIC  "automatic"

/* Another member, as the primary sees it. */
struct group_member_summary {
    char region[LIMIT_REGION_NAME + 1];
    bool is_in_sync; /* the member answers and has every change */
    bool is_witness, is_joining, is_silent;
    bool is_recovering, awaits_answers;  /* see struct group_voter; only if a majority is needed */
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
    char acks[16];      /* "1" or "majority"; a release without this option reports "" */
    bool is_automatic;
    bool is_from_protect; /* the group has the name, the prefix and the keys that `protect` gives */
    bool has_whole_account;
    bool gathers;            /* `protect` has not finished */
    bool distrusts_restarts; /* the group needs a majority, and nobody has chosen its rule for
                                restarts */
    /* The following members are set only in a group that needs a majority. */
    uint64_t voters;
    bool is_joining, is_recovering; /* these and `failed` describe the reporting region */
    uint64_t failed;
    /* A primary concludes these from its members. The overview concludes them from all reports. */
    bool has_majority;
    uint64_t spare;     /* so many more regions can be lost without stopping a write */
    bool can_fail_over; /* the members would replace the primary by themselves */
    /* Only the primary reports why it took over, and the other members. */
    char cause[16]; /* "" if the group has not moved since it reached LEVEL_OF_MAJORITIES */
    char deposed[LIMIT_REGION_NAME + 1];
    struct group_member_summary members[LIMIT_GROUP_MEMBERS];
    size_t n_members;
};

/* The state of the identities in one region. */
struct identities_summary {
    bool is_grouped;
    struct group_summary group; /* valid with `is_grouped` */
    uint64_t lost_changes;
    uint64_t lost_withdrawals; /* the lost changes that may have withdrawn a right */
};

extern const struct json_struct group_summary_json;

bool group_summary_is(const struct group_summary *report, const char *role);
/* Returns true unless the region has left the group or is leaving it. */
bool group_summary_is_member(const struct group_summary *report);
bool group_summary_needs_majority(const struct group_summary *report);
/* Returns true if `region` is among the report's `members`, which only a primary lists. */
bool group_summary_lists(const struct group_summary *report, const char *region);

/* Counts the member if it is a voter that answers the primary. */
void group_member_add_vote(const struct group_member_summary *member, struct group_votes *votes);
/* Derives the report's `has_majority`, `spare` and `can_fail_over` from the available members.
 * `has_primary` is true if `votes` includes a working primary. */
void group_summary_conclude(struct group_summary *report, const struct group_votes *votes,
                            bool has_primary);

#endif
