/* Runs with a failover group (--groups): its clients and administrators, and the claims that must
 * hold. README.md lists them. One thread. */
#ifndef TESTS_SIM_WORLD_GROUPS_H
#define TESTS_SIM_WORLD_GROUPS_H

#include "client.h"
#include "cluster/raft/node.h"
#include "storage/groups/group_role.h"
#include "tests/sim_kit/queue.h"
#include "wish.h"

#include <stdbool.h>
#include <stdint.h>

struct region;
struct sim_node;
struct sim_world;

/* Each kind of run adds to the one before it. */
enum group_run {
    RUN_SWITCHOVERS, /* nothing may be lost */
    RUN_FAILOVERS,   /* and changes of members */
    RUN_RESTORES,
    GROUP_RUNS,
};

/* The fixed list of seeds must have each of these events. */
#define GROUP_COVERAGE(X)                                                                          \
    X(creations)                                                                                   \
    X(group_writes)                                                                                \
    X(switchovers)                                                                                 \
    X(failovers)                                                                                   \
    X(rounds)     /* takeovers after a restart */                                                  \
    X(conflicts)  /* values that were replaced and kept */                                         \
    X(joins)      /* a member was added later */                                                   \
    X(departures) /* a removed member has left */                                                  \
    X(deletions)  /* a group was deleted */                                                        \
    X(partial_pages)                                                                               \
    X(ambushes) /* see world_ambush */

/* A split is a run in which administrators have contradicted each other. */
#define GROUP_COUNTS(X) GROUP_COVERAGE(X) X(splits)

struct group_watch;

/* --- group_watch.c --- */

/* Chooses the kind of run and the small limits from the seed. */
struct group_watch *group_watch_new(uint64_t seed, bool has_majority);
void group_watch_free(struct group_watch *watch);
enum group_run group_watch_run(const struct group_watch *watch);
bool group_watch_may_delete(const struct group_watch *watch);
/* Returns the region that creates the next group: the first one, or the last that deleted a group.
 */
unsigned group_watch_founder(const struct group_watch *watch);
/* Returns true if orders that did not know of each other have left regions that only an
 * administrator can bring together again. */
bool group_watch_is_split(const struct sim_world *world);
/* Returns true if the region has a name that it cannot store. */
bool group_watch_has_failed(const struct region *region);
/* Returns true if the region has a copy, and knows that a restore has erased nothing important. */
bool group_watch_has_recovered(const struct region *region);
bool group_watch_uses_key(const struct region *region, unsigned name, const char *alias);
/* Returns a kind of write that succeeds in the region's newest state. */
enum wish_kind group_watch_next_wish(const struct region *region, unsigned name);
/* Returns the writable primary with the highest epoch, or NULL. */
struct region *group_watch_primary(struct sim_world *world);
/* Returns the group in the region's newest state, or NULL. */
const Redoubt__Group *group_watch_group(const struct region *region);
/* Checks a new state of the region. `type` is the command that has led to it, or 0. */
void group_watch_see(struct region *region, const struct view *view, uint16_t type);
void group_watch_went_back(struct region *region);
/* Returns NULL if one primary writes and all members equal it, and otherwise what is missing. */
const char *group_watch_unrest(const struct sim_world *world);
/* Checks the claims about the final state. */
void group_watch_judge(const struct sim_world *world);

/* --- group_clients.c --- */

/* Returns a client's or an administrator's next command, or NULL. The caller owns it. */
struct proposal *group_client_next(struct region *region, struct sim_node *node);
enum wish_kind group_any_wish(struct dice *dice);
/* Returns the region's leader if it can take commands, or NULL. */
struct sim_node *group_usable_leader(struct region *region);
/* Creates the group, or adds or removes the region `other`. WORLD_REGIONS keeps the members. */
void group_order_members(struct region *region, struct sim_node *node, unsigned other);
void group_order_any_members(struct region *region, struct sim_node *node);
void group_order_switchover(struct region *region, struct sim_node *node);
void group_order_failover(struct region *region, struct sim_node *node);
void group_order_forced_failover(struct region *region, struct sim_node *node);
/* Waits after the healing until the group is at rest, and checks the final state. */
void group_clients_settle(struct sim_world *world);

#endif
