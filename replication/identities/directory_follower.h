/* The leader's part in the directory across regions: it keeps the state at what the settings say
 * about the home, and where another region is the home, it copies what changes there.
 *
 * One question at a time, about one a second. Runs in the shipper's tick, on the peer client's
 * thread. Nothing is kept that matters: how far a copy has got is state, and another leader goes on
 * from there. */
#ifndef REPLICATION_IDENTITIES_DIRECTORY_FOLLOWER_H
#define REPLICATION_IDENTITIES_DIRECTORY_FOLLOWER_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "net/peer_client.h"
#include "replication/ship_board.h"
#include "storage/engine/engine.h"

#include <stdint.h>

struct directory_follower;

struct directory_follower_options {
    const char *region; /* all borrowed for the directory follower's life */
    const char *home;   /* as the settings say; NULL: this region, which shares nothing */
    struct engine *engine;
    struct keyring *keyring;
    struct peer_client *client;
    struct peer_regions *regions; /* among which a later home may be; NULL: none */
    const struct world *world;
    struct ship_board *board; /* a decision on the board interrupts a wait; may be NULL */
};

/* Returns owned; NULL without memory. */
struct directory_follower *directory_follower_new(const struct directory_follower_options *options);
/* After the client's last tick; waits for a proposal that the node still has. Takes NULL too. */
void directory_follower_free(struct directory_follower *follower);
/* Ends the current pause in the next tick. Any thread may call this function. */
void directory_follower_hurry(struct directory_follower *follower);
/* Returns the monotonic time at which the copy was last up to date, or 0. Any thread. */
uint64_t directory_follower_current_ms(const struct directory_follower *follower);
/* Does what is due. `node` NULL: this node does not lead. Returns in how many milliseconds it wants
 * to run again; UINT64_MAX: whenever. */
uint64_t directory_follower_tick(struct directory_follower *follower, struct node *node);

#endif
