/* What a node's process has above its state machine: the shipper, and what the shipper and the
 * listener take for the node and the peer client. One life of a process is one life of this. One
 * thread. */
#ifndef TESTS_SIM_WORLD_SIM_SERVER_H
#define TESTS_SIM_WORLD_SIM_SERVER_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "net/peer_client.h"
#include "replication/anti_entropy.h"
#include "replication/shipper.h"
#include "threads.h"
#include "transfer/region/cloud_regions.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct region;
struct sim_group;
struct sim_node;
struct event;

/* The real ones are opaque; these are theirs as far as the code under test can tell. */
struct node {
    struct region *region;
    struct sim_node *life;
};

struct pending_call {
    uint64_t id;
    struct peer_call *call;
    bool is_lost; /* no answer will come, and nobody has noticed yet */
};

struct peer_client {
    struct sim_server *server;
    void (*tick)(void *arg, unsigned *ret_wait_ms);
    void *arg;
    uint64_t tick_us; /* when the next one is due */
    uint64_t tick_number;
    struct pending_call *calls; /* owned */
    size_t n_calls;
    size_t room;
};

struct sim_server {
    struct node node;
    struct node *node_pointer; /* for shipper_options */
    struct peer_client client;
    struct world clock;      /* the node's, and the seed's randomness */
    struct shipper *shipper; /* NULL: closed */
    struct scheduler *scheduler;
    struct anti_entropy_options comparisons;
    /* The peer that is AWS's service (cloud_calls.h). */
    struct cloud_region *cloud; /* NULL: there is none */
    struct cloud_regions_options cloud_options;
    struct world cloud_clock;
    struct sim_threads threads;
};

/* Proposals that a node has. */
struct waiting_proposal {
    uint64_t id;
    unsigned node;
    struct proposal *proposal;
};
struct proposals {
    struct waiting_proposal *items; /* owned */
    size_t n;
    size_t room;
};
/* And questions to it. */
struct question {
    uint64_t id;
    unsigned node;
    struct ticket *ticket;
};
struct questions {
    struct question *items; /* owned */
    size_t n;
    size_t room;
};

/* The server's node must be set. */
struct world sim_server_clock(struct sim_server *server);
void sim_server_open(struct region *region, struct sim_node *node);
/* Everything that waits is answered that it will not be; nothing of it leaves the server. */
void sim_server_close(struct region *region, struct sim_node *node);

/* As node_propose. The answer comes through the proposal's callback. */
enum errc sim_server_propose(struct region *region, struct sim_node *node,
                             struct proposal *proposal);
/* The proposal behind an id, or NULL. Borrowed. */
const struct proposal *proposal_of(const struct region *region, uint64_t id);
/* It is over. Borrows the result; NULL with an error. */
void proposal_end(struct region *region, uint64_t id, enum errc code, const Redoubt__Result *result,
                  uint64_t index);

/* The question of this number is answered: OK, the node's state may be read. False: there is none.
 */
bool sim_server_readable(struct region *region, uint64_t id, enum errc code);

/* EVENT_TICK: the peer client's ticker, or an answer to one of its calls. */
void sim_server_tick(struct region *region, struct sim_node *node, const struct event *event);

#endif
