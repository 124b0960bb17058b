/* How replication stands, as it is told at the administrator's listener. Pure; any thread. */
#ifndef API_STATUS_REPLICATION_REPORT_H
#define API_STATUS_REPLICATION_REPORT_H

#include "api/status/backup_report.h"
#include "base/limits.h"
#include "model/json_struct.h"
#include "model/replication_status.h"
#include "state/commands/link_message.h"

enum {
    REPLICATION_ERROR = 256,
    REPLICATION_LINKS = 64,                /* of one answer */
    REPLICATION_REGIONS = 2 * LIMIT_PEERS, /* peers, and names that are none any more */
};

/* Another region, as this one's leader sees it. Ages and waits are in milliseconds; -1: there is
 * none. */
struct replication_region {
    char region[LIMIT_REGION_NAME + 1];
    bool is_peer;
    bool is_paused;
    bool is_unconfirmed; /* one of the two regions may have gone back in time, and what that one has
                            is being checked; no link to it is InSync */
    uint64_t waiting; /* secrets, removals included, of which it has not acknowledged the latest */
    uint64_t failed;  /* secrets that it cannot have until somebody acts */
    int64_t lag_ms;   /* age of the oldest change that waits; 0: it has all */
    char outage[16];  /* "": none; "unreachable", "refused", "unable" */
    int64_t outage_ms;
    int64_t retry_ms;
    char error[REPLICATION_ERROR + 1]; /* the last one, also when its outage is over */
    int64_t error_ms;
    /* Of a region that is AWS Secrets Manager; -1 of others. */
    int64_t seen_ms;     /* since all that had changed there was here */
    int64_t calls_today; /* of its API, since midnight UTC */
    uint64_t unreadable; /* secrets that it refuses to hand over or to describe */
};

/* A secret that a region which is AWS Secrets Manager refuses to hand over or to describe. */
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
    uint64_t acked, revision;       /* what the replica has, and what there is */
    int64_t lag_ms; /* since the oldest change that is not there, or since it failed; 0: none */
    /* Of one in progress to a region that has an outage: the region's. */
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
    int64_t lag_ms;                 /* as of a link */
};

struct replication_report {
    char region[LIMIT_REGION_NAME + 1];
    struct replication_region regions[REPLICATION_REGIONS]; /* in order of name */
    size_t n_regions;
    struct replication_link links[REPLICATION_LINKS]; /* the worst first */
    size_t n_links;
    uint64_t copies_waiting, copies_failed; /* in other accounts, with `links`; at most some 1000 */
    struct replication_copy copies[REPLICATION_LINKS]; /* what has failed first */
    size_t n_copies;
    struct replication_unreadable unreadable[REPLICATION_LINKS]; /* some of them */
    size_t n_unreadable;
    bool has_more;              /* links that are as bad were left out */
    struct backup_brief backup; /* of this region: with `regions` */
};

extern const struct json_struct replication_region_json;
extern const struct json_struct replication_json; /* struct replication_report */

struct service;
/* Reports for each other region which changes wait for it. *ret is too large for the stack. */
MUSTCHECK enum errc replication_regions_read(const struct service *service,
                                             struct replication_report *ret);

#endif
