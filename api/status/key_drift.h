/* Finds the secrets of failover groups whose KMS keys decide differently in different members.
 *
 * Mapped keys and multi-Region keys have a state and a policy in each region. Behind one load
 * balancer, a change in one region then affects only some of the requests. Any thread. */
#ifndef API_STATUS_KEY_DRIFT_H
#define API_STATUS_KEY_DRIFT_H

#include "storage/groups/groups.h"

/* Initialize the struct with zeros. It reads each member's copies once, and owns them. */
struct key_drift_checker {
    struct {
        char region[LIMIT_REGION_NAME + 1];
        Redoubt__KeyCopies *copies; /* NULL until the member has reported its keys */
    } members[LIMIT_PEERS];
    size_t n_members;
};

void key_drift_checker_fini(struct key_drift_checker *checker);

/* Sets *ret to true if another member's key for the secret differs from this region's key in its
 * state or its policy. `here` is this region, and the secret belongs to the group of `config`. */
MUSTCHECK enum errc key_drift_check(struct key_drift_checker *checker, const struct view *view,
                                    const char *here, const Redoubt__GroupConfig *config,
                                    const Redoubt__Secret *secret, bool *ret);

#endif
