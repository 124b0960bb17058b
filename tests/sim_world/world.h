/* The simulated world: regions, each a Raft group with shippers, keys and a listener for batches,
 * and the network between them. Everything that happens follows from the seed. One thread.
 *
 * Real are the consensus driver, the state machine and its commands, the store, the shipper, what
 * it builds and what receives it, the keys and the bytes on the wire. */
#ifndef TESTS_SIM_WORLD_WORLD_H
#define TESTS_SIM_WORLD_WORLD_H

#include "client.h"
#include "cloud_calls.h"
#include "groups.h"
#include "ledger.h"
#include "majority.h"
#include "sim_server.h"
#include "tests/sim_kit/group.h"
#include "wan.h"

#include <stdbool.h>
#include <stdint.h>

enum {
    WORLD_REGIONS = 5, /* at most; the number behind the last one means a region that nobody knows,
                          the next one the service that is a peer (cloud_calls.h) */
    WORLD_COLUMNS = 8, /* of the trace, a region */
    VERDICTS = 19,
};

/* What happened; a long run in which one of these is zero has not been everywhere. */
#define WORLD_COUNTS(X)                                                                            \
    X(commands) /* of clients */                                                                   \
    X(refused)  /* of them */                                                                      \
    X(unsure)   /* likewise: nobody knows whether they were done */                                \
    X(batches)  /* between regions */                                                              \
    X(lost)     /* they, or their answers */                                                       \
    X(heard)    /* regions that were told how much of another is there */                          \
    X(compared) /* ranges of replicas */                                                           \
    X(hung)     /* of these: noticed only after the longest time of a call */                      \
    X(doubled)                                                                                     \
    X(slow)                                                                                        \
    X(prerequisites) /* a key had to be made first */                                              \
    X(batch_crashes) /* a node died with an answer in its hands */                                 \
    X(cuts)                                                                                        \
    X(one_way)                                                                                     \
    X(blackouts) /* all nodes of a region */                                                       \
    X(weeks)                                                                                       \
    X(crashes) /* of nodes */                                                                      \
    X(elections)                                                                                   \
    X(transfers)                                                                                   \
    X(installs)   /* of a snapshot */                                                              \
    X(opened)     /* values */                                                                     \
    X(in_sync)    /* states in which a link was */                                                 \
    X(overwrites) /* by force */                                                                   \
    X(promotions)                                                                                  \
    X(removals) /* of replicas */

/* Likewise, of the service that is a peer. */
#define CLOUD_COUNTS(X)                                                                            \
    X(cloud_calls)                                                                                 \
    X(cloud_looks)                                                                                 \
    X(cloud_lagged)  /* reads of single secrets that lagged */                                     \
    X(cloud_others)  /* who changed something there */                                             \
    X(cloud_synced)  /* states in which a link to it was in sync, and true */                      \
    X(cloud_brought) /* looks after which one of its secrets was here */

struct world_counts {
#define X(name) uint64_t name;
    WORLD_COUNTS(X)
    CLOUD_COUNTS(X)
    GROUP_COUNTS(X)
    MAJORITY_COUNTS(X)
    MAJORITY_RARE_COUNTS(X)
#undef X
    uint64_t returns;            /* of regions to a copy, in runs that have a past */
    uint64_t sure;               /* states with a link in sync after one */
    uint64_t verdicts[VERDICTS]; /* of receivers */
    uint64_t failures[VERDICTS]; /* recorded at links */
};

struct region {
    struct sim_group group;
    struct sim_world *world;
    unsigned id;
    bool is_new; /* of the newest level of commands, else of the oldest that there is */
    struct keyring *keyring;
    struct peer_regions *peers;                 /* all other regions */
    struct sim_server servers[GROUP_NODES + 1]; /* by node */
    struct proposals proposals;
    struct questions questions;
    struct client clients[REGION_CLIENTS];
    struct ledger ledger;
};

#define WORLD_OTHER_ALIAS "alias/other"
#define WORLD_RARE_ALIAS  "alias/rare"

struct sim_world {
    uint64_t seed;
    uint64_t now_us;
    struct dice dice;
    struct queue queue; /* faults between regions */
    struct trace trace;
    unsigned n_regions;
    struct region regions[WORLD_REGIONS];
    struct wan wan;
    struct past *past;          /* owned; NULL: no region goes back in time */
    struct cloud_side *cloud;   /* owned; NULL: no peer is AWS's service */
    struct group_watch *groups; /* owned; NULL: there is no failover group */
    struct majority *majority;  /* owned; NULL: the group needs no majority */
    const char *other_alias;    /* some secrets use this key instead of the default key */
    bool maps_keys;   /* a group's settings map the aliases; in some runs only after the faults */
    uint64_t next_id; /* of proposals, calls and deliveries */
    uint64_t next_token;
    unsigned pace_ms;        /* clients rest so long at most */
    unsigned lull;           /* multiplies the time between two faults */
    bool keeps_time;         /* all wall clocks of the world agree */
    uint64_t ambush_end_us;  /* the network stays as it is until this time */
    struct region *ambushed; /* loses its power before the next event; may be NULL */
    bool is_calm;
    bool is_told; /* the trace goes to stderr as it grows */
    struct world_counts counts;
};

extern const char *const region_names[WORLD_REGIONS + 2];
/* WORLD_REGIONS for a name that no region has. */
unsigned region_of_name(const char *name);
struct region *region_of(struct sim_group *group);

/* In the last two kinds of run the seed decides whether regions go back in time. */
enum world_kind { WORLD_PLAIN, WORLD_PAST, WORLD_GROUPS, WORLD_MAJORITY, WORLD_KINDS };

void world_init(struct sim_world *world, uint64_t seed, enum world_kind kind);
void world_fini(struct sim_world *world);
/* The lines of the trace from this number on, to stderr. */
void world_tell(const struct sim_world *world, uint64_t from);
/* What happens until then. */
void world_run(struct sim_world *world, uint64_t end_us);
/* Cuts the link in this direction, and in most cases also in the other one. */
void world_cut(struct sim_world *world, unsigned from, unsigned to);
void world_isolate(struct sim_world *world, unsigned region);
void world_mend(struct sim_world *world);
/* Cuts off a region that has just taken a switchover's offer. The former primary restarts before
 * the response arrives, and so does not know the outcome. */
void world_ambush(struct region *target, struct region *former);
/* No harm any more, from anything; what is broken is whole again. */
void world_heal(struct sim_world *world);

#endif
