/* Decides whether a member of a failover group is current (GROUPS.md, "Current members"). The
 * functions do no I/O and read no clock. All times are monotonic, and 0 stands for "never". */
#ifndef REPLICATION_GROUPS_GROUP_CURRENCY_H
#define REPLICATION_GROUPS_GROUP_CURRENCY_H

#include "replication/groups/group_health.h"
#include "storage/groups/groups.h"

enum {
    CURRENCY_LAG_MS = 3000,        /* a member is current for this long after it has caught up */
    CURRENCY_FAILOVER_MS = 10000,  /* the limit while a majority misses the primary */
    CURRENCY_IDENTITY_COPY_ID = 0, /* stands for identities that are copied without a group */
};

/* The leader's finding about one group. */
struct group_verdict {
    uint64_t id;
    uint64_t stance;    /* the result of group_currency_stance for the record that was evaluated */
    uint64_t until_ms;  /* the member is current until this time, unless a flag is set */
    uint64_t fresh_ms;  /* the member has every change that was acknowledged before this time */
    bool is_incomplete; /* the member cannot store some items */
    bool is_cut_off;    /* no write through this member can succeed */
};

struct region_verdict {
    struct group_verdict groups[ALL_GROUPS_MAX + 1];
    size_t n_groups;
    char silent[LIMIT_PEERS][LIMIT_REGION_NAME + 1]; /* members that neither answer nor refuse */
    size_t n_silent;
};

/* group_currency_evaluate keeps this state for each group between calls. It starts as all zero. */
struct currency_watch {
    uint64_t began_ms;
    uint64_t served_ms;    /* when this region last heard of a primary that has a majority */
    uint64_t excused_ms;   /* when a majority last missed the primary */
    uint64_t caught_up_ms; /* when this region heard of the newest state that it has */
    uint64_t fresh_ms;
    struct { /* the state of the primary that this region is catching up with */
        uint64_t stance, head, heard_ms, fresh_ms;
    } target;
    int64_t complete_ms; /* GroupLog.complete_ms, of which only the changes matter */
};

/* Changes with the primary and with the configuration, either of which outdates `is_cut_off`. */
uint64_t group_currency_stance(const Redoubt__Group *group);

/* Updates `watch`, and adds what the other members need to an opinion of group_health_evaluate. */
struct group_verdict group_currency_evaluate(struct currency_watch *watch,
                                             const struct group_scene *scene,
                                             Redoubt__GroupOpinion *opinion);

#endif
