/* Reads the health data of a node and of a region's leader for `redoubt status`. The metrics behind
 * the alert rules come from the same data, so alerts and status report the same failures. The
 * functions run on a worker thread. */
#ifndef API_STATUS_OVERVIEW_CHECKS_H
#define API_STATUS_OVERVIEW_CHECKS_H

#include "api/request.h"
#include "api/status/overview.h"

void overview_node_checks_read(const struct service *service, const struct node_status *status,
                               struct overview_node_checks *ret);

/* Tracks a request for fresh results from the leader's background checks. */
struct overview_refresh {
    uint64_t ticket; /* from census_refresh */
    int64_t
        comparisons[LIMIT_PEERS]; /* per peer: replica comparisons finished before the request */
    uint64_t began_ms;            /* monotonic */
    uint64_t until_ms;            /* monotonic; after this time the older results are used */
};
void overview_refresh_begin(const struct service *service, bool is_polling,
                            struct overview_refresh *ret);
/* True when the new results have arrived, or the wait for them has timed out. */
bool overview_refresh_is_over(const struct service *service,
                              const struct overview_refresh *refresh);

/* Fills in region->checks and region->groups for the leader's own region. The caller must have
 * filled in region->others. */
MUSTCHECK enum errc overview_region_checks_read(const struct service *service,
                                                struct overview_region *region);

/* Reads this node's probes, and its history unless `history_seconds` is 0. The caller releases
 * *ret with overview_node_samples_fini, also after an error. */
MUSTCHECK enum errc overview_node_samples_read(const struct service *service,
                                               int64_t history_until_ms, int64_t history_seconds,
                                               struct overview_node_samples *ret);
/* Returns what the leader's latest scan has counted. */
struct region_risks overview_own_risks(const struct service *service);

#endif
