/* The state of a whole deployment in one answer: regions, nodes, replication and problems. Pure but
 * for memory; any thread. */
#ifndef API_STATUS_OVERVIEW_H
#define API_STATUS_OVERVIEW_H

#include "api/status/replication_report.h"
#include "base/limits.h"
#include "model/json_struct.h"

enum {
    OVERVIEW_NODES = LIMIT_PEERS,
    OVERVIEW_REGIONS = LIMIT_PEERS + 1,
    OVERVIEW_VERSION = 32,
    OVERVIEW_WHY = 256,
    OVERVIEW_SENTENCE = 768,
    OVERVIEW_PROBLEMS = 256,
};

/* Facts that a node reports about itself. Releases up to 0.2.0 report none of them. */
struct overview_node_checks {
    bool is_there;
    char not_ready[OVERVIEW_WHY]; /* the reason of /readyz; "" if the node is ready */
    uint64_t disk_reserve;        /* bytes */
    uint64_t emergency_bytes;     /* allocated now (server/disk_reserve.h) */
    uint64_t emergency_target;    /* allocated when the disk has room */
    uint64_t store_errors;
    char refused_certificates[32]; /* names with commas */
    bool is_reload_refused;
    char failing_sinks[32];      /* audit sinks that failed in the last minute, with commas */
    uint64_t requests, unserved; /* in the last minute */
    uint64_t unrecorded;         /* requests, in the last 5 minutes */
    uint64_t records_missed;     /* by audit sinks, in the last 15 minutes */
    uint64_t leader_changes;     /* in the last 15 minutes */
};

/* Disk, certificates and release are known only if the node answers. */
struct overview_node {
    uint64_t id;
    char address[LIMIT_ADDRESS + 1];
    bool answers;
    bool is_voter, is_leader, is_sealed, is_disk_full, is_outdated, has_twin, is_installing;
    uint16_t level_max;
    char version[OVERVIEW_VERSION];
    uint64_t disk_free, disk_size; /* bytes; UINT64_MAX: not known */
    /* The first of its certificates that ends: "api", "peer", "authority"; seconds since 1970. */
    char certificate[16];
    int64_t ends_s; /* 0: none is known */
    struct overview_node_checks checks;
};

/* The results of a leader's checks of one peer. */
struct overview_peer {
    char region[LIMIT_REGION_NAME + 1];
    int64_t differences; /* replicas that need a decision; -1 if no comparison has ended */
    uint64_t duplicates; /* secrets that were promoted here, and are writable in the peer too */
    uint64_t kept;       /* further such secrets, of which both were kept by a decision */
    char duplicates_unchecked[OVERVIEW_WHY]; /* why the numbers may be wrong; "": they are right */
    bool is_cloud;                           /* the peer is AWS Secrets Manager */
    int64_t cloud_seen_ms;  /* its changes until this time have arrived; 0: none; -1: not read */
    int64_t cloud_delay_ms; /* the age that its settings allow */
};

/* Facts that only a region's leader reports. Releases up to 0.2.0 report none of them. */
struct overview_checks {
    bool is_there;
    int64_t counted_ms; /* when the secrets were counted; 0 if they were not */
    uint64_t promoted_elsewhere, rotations_failing, copies_failed;
    uint64_t locked, partly_locked;  /* by their policies, as in struct census_result */
    char locked_names[OVERVIEW_WHY]; /* "" in the answer to another region */
    bool is_overdue_known;
    bool compares;           /* [peer] compare_interval is not 0 */
    bool copies_identities;  /* another region is their home */
    int64_t identity_age_ms; /* -1 if this leader has never reached the home */
    bool has_backup_target;
    bool is_backup_known;    /* the target has listed its backups */
    int64_t first_backup_ms; /* the oldest one in the target */
    int64_t backup_interval_ms, verify_interval_ms;
    struct overview_peer peers[LIMIT_PEERS];
    size_t n_peers;
};

struct overview_region {
    char region[LIMIT_REGION_NAME + 1];
    bool answers;
    char why[OVERVIEW_WHY]; /* not */
    /* If it does not answer: a peer that finds it alive all the same (api/admin/witnesses.h). */
    char reached_by[LIMIT_REGION_NAME + 1];
    bool is_running; /* it sent an HTTP answer, but not its state */
    uint64_t leader; /* 0: none */
    uint16_t level;
    struct overview_node nodes[OVERVIEW_NODES];
    size_t n_nodes;
    struct replication_region *others; /* owned: what it sends them, if it has a leader */
    size_t n_others;
    struct backup_brief backup;
    uint64_t overdue; /* rotations */
    struct overview_checks checks;
};

enum problem_kind {
#define X(symbol, name, severity) PROBLEM_##symbol,
#include "api/status/overview_problems.def"
#undef X
    PROBLEM_KINDS
};
/* Returns the static name of the kind in the JSON. */
const char *problem_kind_name(enum problem_kind kind);

/* A problem or a notice. */
struct overview_problem {
    char kind[32];  /* a name of overview_problems.def; a later release may know more */
    bool is_urgent; /* something is not served, or can be lost */
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node; /* 0: of the region */
    char what[OVERVIEW_SENTENCE];
    char fix[OVERVIEW_SENTENCE]; /* a command, or what to do */
};

struct overview {
    char region[LIMIT_REGION_NAME + 1]; /* that was asked */
    int64_t now_ms;
    bool is_dev;                     /* `redoubt dev` runs it: things can be made to fail */
    struct overview_region *regions; /* owned: by name */
    size_t n_regions;
    struct overview_problem *problems; /* owned: urgent ones first */
    size_t n_problems;
    uint64_t n_omitted;               /* problems for which the list had no room */
    struct overview_problem *notices; /* owned: hints that are no failures */
    size_t n_notices;
    bool has_notices; /* false in the answer of a release up to 0.2.0 */
};

extern const struct json_struct overview_node_json, overview_region_json, overview_json;
void overview_region_fini(struct overview_region *region);
void overview_fini(struct overview *overview);

/* Fills `problems` and `notices` from the regions. ERR_NO_MEMORY. */
MUSTCHECK enum errc overview_judge(struct overview *overview);

#endif
