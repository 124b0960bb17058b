/* The network between regions, and the listeners where batches arrive.
 *
 * A call is one request and one answer, as over HTTP. On the way either can be lost, late, or cut
 * off in one direction; a request can arrive twice. What is lost is noticed soon, as a broken
 * connection is, or only when the call has taken too long. One thread. */
#ifndef TESTS_SIM_WORLD_WAN_H
#define TESTS_SIM_WORLD_WAN_H

#include "base/buf.h"
#include "cluster/raft/node.h"
#include "net/peer_client.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sim_world;
struct region;
struct sim_node;
struct event;
struct sim_server;

enum { WAN_REGIONS = 5 };

/* These take the place of an HTTP status when a call fails. */
enum { STATUS_LOST = 0, STATUS_REFUSED = 1 };

struct wire {
    bool is_cut;
    uint64_t slow_us;
    uint64_t slow_until_us;
};

/* A batch from when it is sent to its answer. */
struct delivery {
    uint64_t id;
    struct region *from;
    unsigned from_node;
    uint64_t from_epoch;
    uint64_t call; /* the sender's */
    struct region *to;
    bool is_comparison; /* any node answers it */
    bool is_probe;      /* the leader answers a probe from memory */
    uint32_t known;     /* the digest that a probe names */
    unsigned node;      /* that has taken it; 0: none yet */
    struct buf body;
    struct proposal *proposal; /* owned unless `is_proposed` */
    bool is_proposed;
    bool is_prerequisite;
};

struct wan {
    struct wire wires[WAN_REGIONS][WAN_REGIONS]; /* [from][to] */
    unsigned loss_per_mille;
    unsigned double_per_mille;
    bool is_silent; /* only its timeout ends a call that was lost */
    /* [from][to]: when `to` made its latest response to `from` that was not lost. */
    uint64_t answered_us[WAN_REGIONS][WAN_REGIONS];
    struct delivery **deliveries; /* owned */
    size_t n;
    size_t room;
};

void wan_fini(struct wan *wan);
/* What nobody had noticed is noticed. */
void wan_heal(struct sim_world *world);

/* A region's server calls another region. */
void wan_call(struct sim_server *server, uint64_t id, unsigned to, const struct peer_call *call);
/* EVENT_REQUEST: a batch arrives at a node, alive or not. */
void wan_arrive(struct region *region, struct sim_node *node, const struct event *event);
/* The node's state is current enough for the batch. */
void wan_readable(struct region *region, struct sim_node *node, uint64_t id);
/* EVENT_REPLY: it has waited too long for that. */
void wan_deadline(struct region *region, uint64_t id);
/* The node is gone, and with it the connections to its listener. */
void wan_close(struct region *region, unsigned node);

#endif
