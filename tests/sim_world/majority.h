/* Runs whose failover group acknowledges a write only when a majority of its members has stored it
 * (--majority). They add to the runs of groups.h. README.md lists the claims. One thread. */
#ifndef TESTS_SIM_WORLD_MAJORITY_H
#define TESTS_SIM_WORLD_MAJORITY_H

#include "client.h"
#include "storage/groups/group_role.h"
#include "wish.h"

#include <stdbool.h>
#include <stdint.h>

struct region;
struct sim_node;
struct sim_world;

/* The fixed list of seeds must have each of these events. */
#define MAJORITY_COUNTS(X)                                                                         \
    X(acknowledged) /* writes */                                                                   \
    X(reads)        /* linearizable reads that were answered */                                    \
    X(undecided)    /* requests whose region lost the right to collect receipts */                 \
    X(unstorable)   /* requests for a secret that no majority can store */                         \
    X(automatic)    /* takeovers without an order */                                               \
    X(wipes)        /* regions that have started again with empty disks */                         \
    X(harmless)     /* scenes with a fault that must not cause a failover */                       \
    X(losses)       /* scenes in which a region was lost */                                        \
    X(primary_losses)

/* These events are too rare for the fixed list. */
#define MAJORITY_RARE_COUNTS(X) X(forced)

/* The options of a run, and the state of its parts. */
struct majority {
    bool is_automatic;
    bool has_preference;
    bool begins_asynchronous; /* the group is created with --acks 1, and updated later */
    bool is_armed;            /* every region has had the group with its final options */
    bool has_clients;         /* clients go on although the world is calm */
    unsigned avoided_name;    /* a scene does not write this name; may be WORLD_NAMES */
    uint64_t acknowledged_us[WORLD_NAMES]; /* when the last acknowledged write of each name began */
    struct ancestry *ancestry;             /* owned */
    struct request *requests;              /* owned; a list */
    struct plot *plot;                     /* owned */
};

/* --- majority_ancestry.c: the checks of safety --- */

enum { STATES_MAX = 2048 };

/* A set of the states that one name has had. */
struct states {
    uint64_t bits[STATES_MAX / 64];
};

/* A write or a linearizable read that is about to be answered. */
struct claim {
    unsigned name;
    bool is_read;
    uint64_t began_us;
    uint64_t index;         /* the answer shows the region's state at this index of its log */
    struct states required; /* the states that were acknowledged or read before `began_us` */
};

struct ancestry *ancestry_new(void);
void ancestry_free(struct ancestry *ancestry);
/* Records the region's newest state. A digest is 0 if the group has no secret of that name. */
void ancestry_see(struct region *region, const Redoubt__Group *group,
                  const uint64_t digests[WORLD_NAMES], bool is_by_client);
/* Returns true if the region's group needed a majority at that index. */
bool ancestry_needs_majority(const struct region *region, uint64_t index);
struct claim ancestry_begin(const struct sim_world *world, unsigned name, bool is_read);
/* Checks the answer. All later answers must agree with it. */
void ancestry_acknowledge(struct region *region, const struct claim *claim);
/* Checks that the final primary has everything that was acknowledged. */
void ancestry_judge(const struct region *primary);

/* --- majority_clients.c --- */

/* Chooses the options from the seed. */
struct majority *majority_new(uint64_t seed);
void majority_free(struct majority *majority);
unsigned majority_regions(uint64_t seed);
/* Sets the options in a configuration whose members are complete. */
void majority_configure(const struct sim_world *world, Redoubt__GroupConfig *config,
                        bool is_creation);
/* Sends a client's or an administrator's next request to a node that believes that it leads. */
void majority_client_turn(struct region *region, struct sim_node *node);
void majority_write(struct region *region, struct sim_node *node, enum wish_kind kind,
                    unsigned name);
/* Orders a failover after the healing, if the manual says that the group needs one. */
void majority_rescue(struct sim_world *world);
/* Answers the requests whose tickets the node's new state decides. */
void majority_applied(struct region *region, struct sim_node *node);
/* Drops the requests of a node that stops. */
void majority_closed(struct region *region, struct sim_node *node);

/* --- majority_faults.c --- */

struct plot *plot_new(void);
/* Plays the next fault. Returns the time until the one after it, or 0 if the caller should choose
 * an ordinary fault instead. */
uint64_t majority_fault(struct sim_world *world);
/* The region has just become the primary. */
void majority_took_over(struct region *region);
/* The region has just adopted the epoch of another region. */
void majority_followed(struct region *region);

/* --- majority_scenes.c: the checks of availability --- */

/* Plays single faults in a world that is healed and at rest. */
void majority_scenes(struct sim_world *world);

#endif
