/* Decides whether this region has the secrets that a decoded request asks for, as a member of their
 * failover groups. Private to the pipeline. */
#ifndef API_ROUTING_REQUEST_COVERAGE_H
#define API_ROUTING_REQUEST_COVERAGE_H

#include "api/pipeline/request_state.h"
#include "storage/groups/group_role.h"

/* The values are in ascending order. */
enum coverage {
    COVERAGE_NONE,     /* only the signed region can answer */
    COVERAGE_LACKING,  /* like COVERAGE_FALLBACK, because this view lacks a secret's state */
    COVERAGE_FALLBACK, /* the signed region may know more; this region answers if it is silent */
    COVERAGE_FULL,
};

/* Finds the coverage of a request that is signed for request->signed_region. */
MUSTCHECK enum errc request_coverage(struct request *request, const struct view *view,
                                     enum coverage *ret);

/* Finds the group of the secret or key that a write changes. The role is GROUP_OUTSIDE for a write
 * that is local to a region, unless that region is the primary. *ret_name is in the arena. The
 * caller ends *ret, also after an error. */
MUSTCHECK enum errc request_group_of_write(struct request *request, const struct view *view,
                                           struct group_lookup *ret, const char **ret_name);

/* Visits the secrets that a read can show. The callback gets each secret that the request names,
 * with its group or NULL. For a list, `name` is NULL: the callback gets each group that the filters
 * reach, and NULL if they reach beyond the groups. */
typedef void group_read_fn(void *arg, const Redoubt__Group *group, const char *name);
MUSTCHECK enum errc request_each_group_read(const struct request *request, const struct view *view,
                                            const Redoubt__Groups *groups, group_read_fn *visit,
                                            void *arg);

/* Returns an error with status 503 if the request lists secrets, and the list could omit a group's
 * secret that this region has not received. The same holds for a read of a group's KMS keys. */
MUSTCHECK enum errc request_check_list(struct request *request, const struct view *view);

#endif
