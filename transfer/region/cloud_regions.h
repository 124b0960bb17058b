/* Manages the peer regions that are AWS Secrets Manager (net/cloud_address.h).
 *
 * The rest of Redoubt treats them like any other region. The peer client hands their batches to
 * this module, which turns them into AWS calls. Changes in AWS are polled, and applied as if the
 * region had sent them. Each region has two threads, which work only on the leader. The module
 * stores nothing of its own. */
#ifndef TRANSFER_REGION_CLOUD_REGIONS_H
#define TRANSFER_REGION_CLOUD_REGIONS_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "net/peer_client.h"
#include "replication/ship_board.h"
#include "replication/shipper.h"
#include "storage/engine/engine.h"

/* All pointers are borrowed until cloud_regions_free. */
struct cloud_regions_options {
    const char *region; /* this node's region */
    struct engine *engine;
    struct keyring *keyring;
    struct node *const *node; /* must be set before cloud_regions_start */
    struct peer_client *client;
    struct peer_regions *regions;
    struct ship_board *board;
    const struct world *world;
    struct shipper *shipper; /* is notified when retries are due */
};

struct cloud_regions;

/* Call before peer_client_start. The caller owns the result, which is NULL if memory runs out. */
struct cloud_regions *cloud_regions_new(const struct cloud_regions_options *options);
void cloud_regions_start(struct cloud_regions *regions);
/* Cancels the calls to AWS without waiting. Accepts NULL. */
void cloud_regions_stop(struct cloud_regions *regions);
/* Hands all pending calls back to the peer client, and refuses new ones. Call before node_stop. */
void cloud_regions_join(struct cloud_regions *regions);
/* Call after the peer client's thread has ended. Accepts NULL. */
void cloud_regions_free(struct cloud_regions *regions);

#endif
