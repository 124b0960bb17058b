/* Peer regions that are AWS Secrets Manager itself (net/cloud_address.h).
 *
 * To everything else they are regions like any other. What is sent to them takes a detour from the
 * peer client to here, and becomes calls of the service's API; what changes there is looked for now
 * and then, and arrives as if the region had sent it. Each has two threads, which do something
 * where the node leads. Nothing is stored that the state or the service does not have. */
#ifndef TRANSFER_REGION_CLOUD_REGIONS_H
#define TRANSFER_REGION_CLOUD_REGIONS_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "net/peer_client.h"
#include "replication/ship_board.h"
#include "replication/shipper.h"
#include "storage/engine/engine.h"

/* All borrowed for the regions' life. */
struct cloud_regions_options {
    const char *region; /* own */
    struct engine *engine;
    struct keyring *keyring;
    struct node *const *node; /* set by the time of the start */
    struct peer_client *client;
    struct peer_regions *regions;
    struct ship_board *board;
    const struct world *world;
    struct shipper *shipper; /* is asked to send items again */
};

struct cloud_regions;

/* Before peer_client_start. Returns owned; NULL without memory. */
struct cloud_regions *cloud_regions_new(const struct cloud_regions_options *options);
void cloud_regions_start(struct cloud_regions *regions);
/* Calls to services are cancelled. Does not wait; takes NULL too. */
void cloud_regions_stop(struct cloud_regions *regions);
/* Every call is back with the peer client, and none is taken any more. Before the node stops. */
void cloud_regions_join(struct cloud_regions *regions);
/* After the peer client's thread has ended. Takes NULL too. */
void cloud_regions_free(struct cloud_regions *regions);

#endif
