/* The state of a whole deployment in one answer: regions, nodes, replication and problems. Pure but
 * for memory; any thread. */
#ifndef API_ADMIN_OVERVIEW_WIRE_H
#define API_ADMIN_OVERVIEW_WIRE_H

#include "api/admin/replication_wire.h"
#include "api/protocol/json_struct.h"
#include "base/limits.h"

enum {
    OVERVIEW_NODES = LIMIT_PEERS,
    OVERVIEW_REGIONS = LIMIT_PEERS + 1,
    OVERVIEW_VERSION = 32,
    OVERVIEW_WHY = 256,
    OVERVIEW_SENTENCE = 768,
    OVERVIEW_PROBLEMS = 256,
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
};

struct overview_region {
    char region[LIMIT_REGION_NAME + 1];
    bool answers;
    char why[OVERVIEW_WHY]; /* not */
    /* If it does not answer: a peer that finds it alive all the same (api/admin/witnesses.h). */
    char reached_by[LIMIT_REGION_NAME + 1];
    uint64_t leader; /* 0: none */
    uint16_t level;
    struct overview_node nodes[OVERVIEW_NODES];
    size_t n_nodes;
    struct replication_region *others; /* owned: what it sends them, if it has a leader */
    size_t n_others;
    struct backup_brief backup;
    uint64_t overdue; /* rotations */
};

struct overview_problem {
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
};

extern const struct json_struct overview_node_json, overview_region_json, overview_json;
void overview_region_fini(struct overview_region *region);
void overview_fini(struct overview *overview);

/* Finds `problems` of all that is there. ERR_NO_MEMORY. */
MUSTCHECK enum errc overview_judge(struct overview *overview);

#endif
