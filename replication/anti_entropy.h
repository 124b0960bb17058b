/* The leader's rounds: again and again, all replicas in each other region are compared with what
 * this one takes them for (replication/compare.h), and what differs is sent again.
 *
 * One question at a time, a few a second at most, for all regions together; those that cannot be
 * reached, are paused or have much to take wait. Runs in the shipper's tick, on the peer client's
 * thread. Nothing is kept that matters: another leader begins anew. */
#ifndef REPLICATION_ANTI_ENTROPY_H
#define REPLICATION_ANTI_ENTROPY_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "net/peer_client.h"
#include "replication/ship_board.h"
#include "storage/engine/engine.h"

#include <stdbool.h>
#include <stdint.h>

struct anti_entropy;

struct anti_entropy_options {
    const char *region; /* all borrowed for the anti-entropy's life */
    struct engine *engine;
    struct peer_client *client;
    struct peer_regions *regions; /* that are compared; NULL: none */
    const struct world *world;
    uint64_t interval_ms;     /* between the beginnings of two rounds with a region; 0: none */
    struct ship_board *board; /* carries the requests of `redoubt status`; may be NULL */
    /* Nothing but what is shipped shall go to this region now. Client's thread. */
    bool (*is_busy)(void *arg, const char *region);
    /* One of the two regions had gone back, and all was compared: links to this one that have
     * failed may have no reason any more. Client's thread. */
    void (*try_again)(void *arg, const char *region);
    void *arg;
};

/* Returns owned; NULL without memory. */
struct anti_entropy *anti_entropy_new(const struct anti_entropy_options *options);
/* After the client's last tick; waits for a proposal that the node still has. Takes NULL too. */
void anti_entropy_free(struct anti_entropy *anti_entropy);
/* Does what is due, some milliseconds at most. `node` NULL: this node does not lead. Returns in how
 * many milliseconds it wants to run again; UINT64_MAX: whenever. */
uint64_t anti_entropy_tick(struct anti_entropy *anti_entropy, struct node *node);

#endif
