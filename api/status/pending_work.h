/* Finds the work that a region has not finished yet, for the verb `wait` of `redoubt dev --test`
 * (docs/reference/test-mode.md). The leader calls these functions with a current view, on any
 * thread. */
#ifndef API_STATUS_PENDING_WORK_H
#define API_STATUS_PENDING_WORK_H

#include "api/request.h"

enum {
    PENDING_TEXT = 1200,
    PENDING_MARK = 24 + LIMIT_GROUPS * 42,
    PENDING_COUNTED = 100, /* a scan of an outbox ends here, so that polling a backlog is cheap */
};

/* An empty text means that the filter is off. Lists of regions are separated by commas. */
struct pending_query {
    const char *name;    /* the name of a secret */
    const char *region;  /* only the changes that this region has to receive count */
    const char *stopped; /* the regions that are killed or paused */
    const char *ignored; /* the regions that do not count */
    /* The `mark` of an earlier result. The changes made after that result do not count, so that
     * clients who keep writing cannot keep the caller waiting. */
    const char *mark;
    bool ignores_faults; /* held secrets, failed links and Failed replicas do not count */
    int64_t now_ms;
};

struct pending_work {
    size_t n;
    char first[PENDING_TEXT + 1];       /* a sentence about the first pending item */
    char region[LIMIT_REGION_NAME + 1]; /* the other region that this item concerns, or "" */
    char mark[PENDING_MARK + 1];
    bool has_secret;   /* this region has a secret of the query's name */
    bool has_keys;     /* a multi-Region key is among the items */
    bool has_key_uses; /* a report of the uses of access keys is among them */
};

/* Finds the changes of secrets, failover groups, multi-Region keys and copies that this region has
 * not passed on yet. The caller compares the regions' identities. */
MUSTCHECK enum errc pending_replication(const struct service *service, const struct view *view,
                                        const struct pending_query *query,
                                        struct pending_work *ret);
/* Finds the rotations of secrets that are due or under way in this region. */
MUSTCHECK enum errc pending_rotations(const struct service *service, const struct view *view,
                                      const struct pending_query *query, struct pending_work *ret);

#endif
