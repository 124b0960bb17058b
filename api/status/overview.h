/* The state of a whole deployment in one response: regions, nodes, replication and problems. The
 * functions do no I/O, and any thread may call them. */
#ifndef API_STATUS_OVERVIEW_H
#define API_STATUS_OVERVIEW_H

#include "api/protocol/cure.h"
#include "api/public_endpoint.h"
#include "api/rekey_order.h"
#include "api/serving/verdict.h"
#include "api/shared_settings.h"
#include "api/status/exposure.h"
#include "api/status/failover_callers.h"
#include "api/status/group_summary.h"
#include "api/status/history.h"
#include "api/status/replication_report.h"
#include "base/limits.h"
#include "model/json_struct.h"
#include "net/peer_regions.h"

enum {
    OVERVIEW_NODES = LIMIT_PEERS,
    OVERVIEW_REGIONS = LIMIT_PEERS + 1,
    OVERVIEW_VERSION = 32,
    OVERVIEW_WHY = 256,
    OVERVIEW_SENTENCE = 768,
    OVERVIEW_PROBLEMS = 256,
    OVERVIEW_NODE_NAME = LIMIT_ADDRESS + 32,
    OVERVIEW_LINKS = OVERVIEW_REGIONS * LIMIT_PEERS,
    OVERVIEW_PROBE_INTERVAL_MS = 5000, /* between the probes of a healthy link (link_probes.h) */
    OVERVIEW_PROBE_FAILURES = 2,       /* a link is down after so many failed probes in a row */
};

/* Facts that a node reports about itself. Releases 0.2.0 and earlier report none of them. */
struct overview_node_checks {
    bool is_there;                /* false if the node did not report */
    char not_ready[OVERVIEW_WHY]; /* the reason that /readyz gives; "" if the node is ready */
    uint64_t disk_reserve;        /* writes stop when fewer bytes than this are free */
    bool lacks_inodes;            /* only `free_inodes` more files fit on the disk */
    int64_t free_inodes;
    uint64_t emergency_bytes;  /* set aside in case the disk fills (server/disk_reserve.h) */
    uint64_t emergency_target; /* the intended size of `emergency_bytes` */
    uint64_t store_errors;
    bool is_stuck, is_damaged, is_disk_slow;
    bool is_store_unchecked;     /* the store is large, and its first check has not ended yet */
    bool has_store_check_failed; /* the latest background check ended with an error */
    bool has_wrong_clock;        /* the node is not ready because of its clock */
    int64_t clock_ahead_ms;      /* one of these two is 0 */
    int64_t clock_behind_ms;
    char refused_certificates[32]; /* comma-separated names */
    bool is_reload_refused;
    char failing_sinks[32];      /* audit sinks that failed in the last minute, comma-separated */
    uint64_t requests, unserved; /* all requests, and 5xx responses, in the last minute */
    /* Requests that were refused in the last 5 minutes because no audit sink worked. */
    uint64_t unrecorded;
    uint64_t records_missed; /* records that sinks missed in the last 15 minutes */
    uint64_t leader_changes; /* in the last 15 minutes */
    /* Releases 0.3.0 and earlier do not report the following members. */
    struct settings_report settings;
    bool is_backup_target_unusable;
    int64_t authority_ends_s; /* 0 if unknown */
    /* e472c3b1 does not report the following members either. */
    char state[SERVING_STATE];
    char awaited_regions[SERVING_SENTENCE]; /* their answers would end the region's recovery */
    bool is_newcomer;
    char copy_address[64]; /* a clone of the node has lately stopped itself there */
    uint64_t generation;
    bool has_ca_key;
    struct public_report endpoint;
    struct rekey_progress rekey;
    bool has_exposed_credentials;
};

/* The disk, certificate and version fields are valid only if `answers` is set. */
struct overview_node {
    uint64_t id;
    char address[LIMIT_ADDRESS + 1];
    char host[64 + 1];            /* the name of the machine */
    char url[LIMIT_ADDRESS + 16]; /* at which clients reach the node */
    bool answers;
    bool is_voter, is_leader, is_sealed, is_disk_full, is_outdated, has_twin, is_installing;
    uint16_t level_max;
    char version[OVERVIEW_VERSION];
    uint64_t disk_free, disk_size; /* bytes; UINT64_MAX: not known */
    /* The certificate that expires first: "api", "peer" or "authority". */
    char certificate[16];
    int64_t ends_s; /* its expiry in seconds since 1970; 0 if unknown */
    struct overview_node_checks checks;
};

/* The results of a leader's checks of one peer. */
struct overview_peer {
    char region[LIMIT_REGION_NAME + 1];
    int64_t differences; /* replicas that differ from their primary; -1 if not compared yet */
    uint64_t duplicates; /* promoted secrets that are writable in the peer too */
    uint64_t kept;       /* further duplicates, which an administrator chose to keep */
    char duplicates_unchecked[OVERVIEW_WHY]; /* why the counts may be wrong; "" if they are exact */
    bool has_no_replicas; /* a scan has found no replica whose primary is in the peer */
    bool is_cloud;        /* the peer is AWS Secrets Manager */
    /* Changes made in AWS before this time have arrived. 0 if AWS was never read; -1 if unknown. */
    int64_t cloud_seen_ms;
    int64_t cloud_delay_ms; /* the delay to expect, given the polling settings */
};

/* A region with which the leader cannot exchange multi-Region KMS keys. It need not be a peer. */
struct overview_key_failure {
    char region[LIMIT_REGION_NAME + 1];
    int64_t failing_ms; /* from the first failed attempt to the latest one */
};

/* Facts that only a region's leader reports. Releases 0.2.0 and earlier report none of them. */
struct overview_checks {
    bool is_there;      /* false if the leader did not report */
    int64_t counted_ms; /* when the secrets were last scanned; 0 if never */
    uint64_t promoted_elsewhere, rotations_failing, copies_failed;
    uint64_t unreplicated; /* writable secrets that no other region has a copy of */
    uint64_t locked, partly_locked, keys_differ,
        ungrouped; /* numbers of secrets; see struct census_result */
    uint64_t misdated, unguarded;
    char unguarded_group[LIMIT_GROUP_NAME + 1];
    struct failover_callers affected;
    uint64_t lagging_machines; /* they lack a new URL or authority */
    struct exposure_report exposure;
    struct region_risks risks;
    uint64_t keys_locked, keys_partly_locked;
    char locked_names[OVERVIEW_WHY]; /* left empty when reporting to another region */
    bool is_overdue_known;
    bool compares;           /* [peer] compare_interval is not 0 */
    bool copies_identities;  /* this region copies its IAM identities from a home region */
    int64_t identity_age_ms; /* the copy's age; -1 if this leader never reached the home region */
    char missing_home[LIMIT_REGION_NAME + 1]; /* the home region, if it is not a peer */
    struct identities_summary identities;
    bool has_backup_target;
    bool is_backup_known;    /* the list of backups has been read from the target */
    int64_t first_backup_ms; /* the time of the oldest backup in the target */
    int64_t backup_interval_ms, verify_interval_ms;
    struct overview_peer peers[LIMIT_PEERS];
    size_t n_peers;
    struct overview_key_failure key_failures[LIMIT_PEERS];
    size_t n_key_failures;
};

/* A region's probes of one peer, and that peer's probes of the region (link_probes.h). */
struct overview_probe {
    char region[LIMIT_REGION_NAME + 1];
    int64_t age_ms;        /* since the last probe ended; -1 if there was none */
    int64_t round_trip_ms; /* -1 if that probe failed */
    uint64_t failures;     /* in a row */
    bool is_refused;       /* the peer responds, but does not accept this region as its peer */
    char error[OVERVIEW_WHY];
    int64_t arrived_ms;        /* since the peer's last probe arrived; -1 if none has */
    bool is_arrival_retry;     /* the peer got no response to the probe before that one */
    struct region_risks risks; /* the peer's own report in that probe */
};

struct overview_region {
    char region[LIMIT_REGION_NAME + 1];
    bool is_witness; /* the region that has asked decides this, whatever the report says */
    bool answers;
    char why[OVERVIEW_WHY]; /* why the region did not answer */
    /* A peer that still reaches the region, although the region did not answer this request. */
    char reached_by[LIMIT_REGION_NAME + 1];
    bool is_running; /* the region responded, but did not report its state */
    uint64_t leader; /* 0: none */
    uint16_t level;
    struct overview_node nodes[OVERVIEW_NODES];
    size_t n_nodes;
    struct replication_region *others; /* owned: its outgoing replication, if it has a leader */
    size_t n_others;
    struct group_summary *groups; /* owned: its failover groups, if it has a leader */
    size_t n_groups;
    struct backup_brief backup;
    uint64_t overdue; /* the number of overdue rotations */
    struct overview_checks checks;
    struct overview_probe *probes; /* owned; releases 0.2.0 and earlier report none */
    size_t n_probes;
    struct history history; /* only if it was requested */
};

/* The parts of a node's report that its leader merges into the region's report. */
struct overview_node_samples {
    struct overview_probe *probes; /* owned */
    size_t n_probes;
    struct history history;
};

/* The states of a link, and the kinds of evidence. They are text, so that releases can add more. */
#define LINK_REACHABLE      "reachable"
#define LINK_UNREACHABLE    "unreachable"
#define LINK_UNKNOWN        "unknown"
#define LINK_BY_PROBE       "probe"       /* the outcome of the sender's probes */
#define LINK_BY_ARRIVAL     "arrival"     /* the receiver gets the sender's probes */
#define LINK_BY_STATUS      "status"      /* the outcome of the request for the receiver's status */
#define LINK_BY_REPLICATION "replication" /* the outcome of the sender's replication */
#define LINK_BY_SILENCE     "silence"     /* the sender's probes have stopped arriving */

/* One direction between two regions. */
struct overview_link {
    char from[LIMIT_REGION_NAME + 1], to[LIMIT_REGION_NAME + 1];
    char state[16], evidence[16];
    int64_t age_ms;        /* the evidence's age; -1 if there is none */
    int64_t round_trip_ms; /* -1 if it is unknown */
    bool is_unanswered;    /* requests arrive, but their responses are lost */
    char error[OVERVIEW_WHY];
};

enum problem_kind {
#define X(symbol, name, severity) PROBLEM_##symbol,
#include "api/status/overview_problems.def"
#undef X
    PROBLEM_KINDS
};
/* Returns the name that JSON output uses for `kind`, as a static string. */
const char *problem_kind_name(enum problem_kind kind);

struct overview_problem {
    char kind[32];  /* a name from overview_problems.def; later releases may add names */
    bool is_urgent; /* requests are failing, or data could be lost */
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node; /* 0 if the problem concerns the whole region */
    char what[OVERVIEW_SENTENCE];
    char fix[OVERVIEW_SENTENCE]; /* the cure as one paragraph */
    struct cure cure;            /* releases 0.3.0 and earlier report no steps */
};

/* The first things to read when a site is down. */
struct overview_summary {
    char happened[OVERVIEW_SENTENCE]; /* "" if every site answers */
    char clients[OVERVIEW_SENTENCE];  /* the effect on clients */
    char next[OVERVIEW_SENTENCE];     /* a cure, up to its first command */
    bool is_contained;                /* every failover group takes writes */
};

struct overview {
    char region[LIMIT_REGION_NAME + 1]; /* the region that produced this overview */
    int64_t now_ms;
    int64_t clock_offset_ms;         /* how far `redoubt dev --test` has advanced `now_ms` */
    bool is_dev;                     /* `redoubt dev` runs the node, so faults can be injected */
    struct overview_region *regions; /* owned; sorted by name */
    size_t n_regions;
    /* Owned: the reports of regions that did not answer, but that a witness (`reached_by`) could
     * query. These regions are in `regions` too, without their state. */
    struct overview_region *relayed;
    size_t n_relayed;
    struct overview_link *links; /* owned */
    size_t n_links;
    struct overview_problem *problems; /* owned; urgent problems come first */
    size_t n_problems;
    uint64_t n_omitted;               /* problems for which the list had no room */
    struct overview_problem *notices; /* owned: findings that are only informational */
    size_t n_notices;
    bool has_notices;                /* false in responses from releases 0.2.0 and earlier */
    struct overview_problem *losses; /* owned: what the loss of each region would cost */
    size_t n_losses;
    bool has_losses; /* false in responses from releases 0.3.0 and earlier */
    struct overview_summary summary;
};

/* Returns the time for comparisons with certificates and with outside services. */
static inline int64_t overview_real_ms(const struct overview *overview) {
    return overview->now_ms - overview->clock_offset_ms;
}

extern const struct json_struct overview_node_json, overview_region_json, overview_json;
extern const struct json_struct overview_node_samples_json;
void overview_node_samples_fini(struct overview_node_samples *samples);
void overview_region_fini(struct overview_region *region);
void overview_fini(struct overview *overview);

/* Returns the host of the node's address, or "-" for a lone node that has no address. */
const char *overview_node_host(const struct overview_node *node, char out[LIMIT_ADDRESS + 1]);
/* Returns "ID (HOST)", or only the id if the host is unknown. */
const char *overview_node_name(const struct overview_node *node, char out[OVERVIEW_NODE_NAME]);

/* Returns the report about `group` that counts: the one with the highest epoch, preferably by the
 * primary. Returns NULL if no region reports as a full member of the group. */
const struct group_summary *overview_group_source(const struct overview *overview,
                                                  const struct group_summary *group);
/* `group` must be a result of overview_group_source. */
bool overview_group_is_writable(const struct overview *overview, const struct group_summary *group);

/* These two functions accept a NULL region, and return NULL if it reports nothing about `peer`. */
const struct overview_probe *overview_find_probe(const struct overview_region *region,
                                                 const char *peer);
const struct replication_region *overview_find_replication(const struct overview_region *region,
                                                           const char *peer);
/* Returns the latest report of `region` that one of its peers has kept. */
struct region_risks overview_last_risks(const struct overview *overview, const char *region);
/* Adds the arrivals that another node of the region has seen. The latest arrival counts. */
void overview_merge_arrivals(struct overview_region *region, const struct overview_probe *probes,
                             size_t n);
/* Fills in `links` from `regions` and `relayed`. Can fail with ERR_NO_MEMORY. */
MUSTCHECK enum errc overview_conclude_links(struct overview *overview);

/* Evaluates `regions`, and fills in `problems`, `notices` and `losses`. Can fail with
 * ERR_NO_MEMORY. */
MUSTCHECK enum errc overview_judge(struct overview *overview);

#endif
