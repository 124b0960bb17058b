/* Background jobs that detect failures which are visible only by scanning all secrets, or by
 * watching a counter over time. `redoubt status` and the metrics both report their results.
 *
 * On the leader, each scan (a "round") reads all secrets, and asks each peer whether the secrets
 * that were promoted in this region are writable in the peer too (primaries_endpoint.h). The pause
 * between rounds is proportional to their duration, so a large region gets older results rather
 * than a higher load. Every node samples the counters, and keeps their history (history.h).
 * Any thread may call the functions. */
#ifndef API_STATUS_CENSUS_H
#define API_STATUS_CENSUS_H

#include "api/request.h"
#include "api/status/exposure.h"
#include "api/status/failover_callers.h"
#include "api/status/group_read.h"
#include "base/limits.h"

enum { CENSUS_WHY = 160, CENSUS_NAMES = 256 };

struct census;
struct history_ring;

struct census_peer {
    char region[LIMIT_REGION_NAME + 1];
    /* The number of secrets that were promoted in this region and are writable in the peer too. If
     * the peer does not respond, this is an estimate: the last known number, or the number of
     * promotions that the peer has not been notified of, whichever is larger. */
    uint64_t duplicates;
    uint64_t kept;     /* further duplicates, which an administrator chose to keep */
    uint64_t replicas; /* the replicas outside failover groups whose primary is in the peer */
    char unchecked[CENSUS_WHY]; /* why `duplicates` may be wrong; "" if it is exact */
};

struct census_result {
    /* Wall-clock time of the last scan; 0 if none has succeeded since this node became leader. */
    int64_t counted_ms;
    uint64_t promoted_elsewhere; /* primaries whose replica another region has promoted */
    uint64_t lagging_machines;   /* see machine_is_lagging */
    struct exposure_report exposure;
    uint64_t rotations_failing;
    uint64_t copies_failed; /* failed copies of secrets to other accounts */
    uint64_t unreplicated;  /* writable secrets that no other region has a copy of */
    uint64_t secrets_at_risk, replicated, keys_at_risk; /* see at_risk.h */
    uint64_t keys_differ; /* secrets whose KMS keys differ between members (key_drift.h) */
    uint64_t ungrouped;   /* secrets under a group's prefix that this region has kept for itself */
    uint64_t misdated;    /* rotations that a wrong clock has scheduled too late */
    /* The secrets of `unguarded_group` that other members may have under the wrong KMS key. */
    uint64_t unguarded;
    char unguarded_group[LIMIT_GROUP_NAME + 1];
    struct failover_callers affected; /* the callers of this primary's first affected group */
    struct group_conflicts conflicts;
    /* The numbers of secrets whose resource policy denies reads to everybody (`locked`), or denies
     * only other actions to everybody (`partly_locked`). See lockout.h. */
    uint64_t locked, partly_locked;
    uint64_t keys_locked, keys_partly_locked; /* these count KMS keys in the same way */
    char locked_names[CENSUS_NAMES];          /* the first few names, comma-separated */
    struct census_peer peers[LIMIT_PEERS];
    size_t n_peers;
    bool has_promoted; /* a secret was promoted in this region, so the peers were asked */
};

/* The counters that census_increase supports. CENSUS_SINK_FAILURES is the first of three counters,
 * one for each audit sink, in the order of METRIC_BY_SINK. */
enum census_counter {
    CENSUS_LEADER_CHANGES,
    CENSUS_REQUESTS,
    CENSUS_UNSERVED,
    CENSUS_RECORDS_MISSED,
    CENSUS_UNRECORDED,
    CENSUS_SINK_FAILURES,
    CENSUS_COUNTERS = CENSUS_SINK_FAILURES + 3,
};

/* Borrows the service. The caller owns the result, which is NULL if memory runs out. */
struct census *census_new(const struct service *service);
/* No job or request may be running. Accepts NULL. */
void census_free(struct census *census);

/* The jobs CENSUS and SAMPLES. Their argument is the census. */
job_fn census_job, census_samples_job;

/* Requests a new scan of the secrets, unless the last scans were too slow to repeat yet. Callers
 * that poll get scans only within the processor share of the regular rounds. Returns a ticket for
 * scheduler_has_served. */
uint64_t census_refresh(struct census *census, bool is_polling);
void census_read(struct census *census, struct census_result *ret);

/* Returns how much the counter has risen in about the last `minutes`, which is at most 15. */
uint64_t census_increase(struct census *census, enum census_counter counter, unsigned minutes);

/* The result lives as long as the census. */
struct history_ring *census_history(struct census *census);

#endif
