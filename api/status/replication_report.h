/* The state of replication, as the administrative API reports it. */
#ifndef API_STATUS_REPLICATION_REPORT_H
#define API_STATUS_REPLICATION_REPORT_H

#include "api/status/backup_report.h"
#include "base/limits.h"
#include "model/json_struct.h"
#include "model/replication_status.h"
#include "state/commands/link_message.h"

enum {
    REPLICATION_ERROR = 256,
    REPLICATION_LINKS = 64,                /* the most rows in one response */
    REPLICATION_REGIONS = 2 * LIMIT_PEERS, /* current and former peers */
};

/* Replication to another region, as this region's leader sees it. Durations are in milliseconds,
 * and -1 if they do not apply. */
struct replication_region {
    char region[LIMIT_REGION_NAME + 1];
    bool is_peer;
    bool is_removed; /* `region remove` has ended its time as a peer */
    bool is_paused;
    /* One of the two regions may have been restored to an earlier state, so the replicas are being
     * verified. No link is InSync meanwhile. */
    bool is_unconfirmed;
    uint64_t waiting;      /* secrets and removals that the region has not acknowledged yet */
    uint64_t failed;       /* secrets whose replication has failed and needs an operator */
    uint64_t lost_changes; /* the failed replicas that have a change which this region has lost */
    int64_t lag_ms;        /* the age of the oldest waiting change; 0 if none is waiting */
    char outage[16];       /* "unreachable", "refused", "unable", or "" without an outage */
    int64_t outage_ms;
    int64_t retry_ms;
    char error[REPLICATION_ERROR + 1]; /* the last error; kept after the outage ends */
    int64_t error_ms;
    /* These members apply only if the region is AWS Secrets Manager. */
    int64_t seen_ms;     /* all changes in AWS that are older than this have arrived */
    int64_t calls_today; /* calls to AWS's API since midnight UTC */
    uint64_t unreadable; /* secrets that AWS refuses to return or describe */
};

/* A secret that AWS Secrets Manager refuses to return or describe. */
struct replication_unreadable {
    char region[LIMIT_REGION_NAME + 1];
    char name[LIMIT_NAME + 1];
    char reason[REPLICATION_ERROR + 1];
};

/* One secret's replication to one region. */
struct replication_link {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char region[LIMIT_REGION_NAME + 1];
    enum link_status status;
    char message[LINK_MESSAGE + 1]; /* StatusMessage of the API */
    uint64_t acked, revision;       /* the revisions of the replica and of the primary */
    int64_t lag_ms; /* the age of the oldest unsent change, or of the failure; else 0 */
    /* If the link is InProgress during an outage, the next two members are copied from its struct
     * replication_region. */
    char error[REPLICATION_ERROR + 1];
    int64_t retry_ms;
};

/* One secret's copy in another account of the region. */
struct replication_copy {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char to_account[LIMIT_ACCOUNT + 1];
    char to_name[LIMIT_NAME + 1];
    enum account_status status;
    char message[LINK_MESSAGE + 1]; /* StatusMessage of the API */
    int64_t lag_ms;                 /* see struct replication_link */
};

struct replication_report {
    char region[LIMIT_REGION_NAME + 1];
    struct replication_region regions[REPLICATION_REGIONS]; /* in order of name */
    size_t n_regions;
    struct replication_link links[REPLICATION_LINKS]; /* the worst first */
    size_t n_links;
    uint64_t copies_waiting, copies_failed;            /* capped at 4096; set along with `links` */
    struct replication_copy copies[REPLICATION_LINKS]; /* failed copies come first */
    size_t n_copies;
    struct replication_unreadable unreadable[REPLICATION_LINKS]; /* may be incomplete */
    size_t n_unreadable;
    bool has_more;              /* some links or copies did not fit */
    struct backup_brief backup; /* this region's backups */
};

/* Counts the changes for a region that is no peer, and that need an operator. The removals of
 * replicas wait in case that a removed region is added again, which is no problem. */
static inline uint64_t replication_region_stranded(const struct replication_region *region) {
    return region->is_peer ? 0 : region->failed + (region->is_removed ? 0 : region->waiting);
}

extern const struct json_struct replication_region_json;
extern const struct json_struct replication_json; /* struct replication_report */

struct service;
/* Fills in a report with the state of replication to every other region, but without individual
 * links and without failover groups. Allocate *ret on the heap: it is too large for the stack. */
MUSTCHECK enum errc replication_regions_read(const struct service *service,
                                             struct replication_report *ret);

#endif
