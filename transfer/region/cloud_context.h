/* The context that the modules of a cloud region share. A cloud region is a peer region that is AWS
 * Secrets Manager; these modules call it "the service". */
#ifndef TRANSFER_REGION_CLOUD_CONTEXT_H
#define TRANSFER_REGION_CLOUD_CONTEXT_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "net/cloud_address.h"
#include "storage/engine/engine.h"
#include "transfer/aws/service_client.h"
#include "transfer/aws/service_lag.h"

/* All pointers are borrowed. */
struct cloud_context {
    const char *region; /* this node's region */
    const char *name;   /* the cloud region */
    const struct cloud_address *address;
    struct engine *engine;
    struct keyring *keyring;
    struct node *node;
    const struct world *world;
    struct service_client *client; /* belongs to the thread that uses this context */
    atomic_bool *has_listed;       /* set whenever a ListSecrets call succeeds */
};

/* Maps an account of the service to the local account that owns its replicas. */
static inline const char *cloud_account(const struct cloud_context *context, const char *there) {
    return context->address->account != NULL ? context->address->account : there;
}

/* Returns how long a read of a secret may keep returning the old state after a change. */
static inline uint64_t cloud_read_lag_ms(const struct cloud_context *context) {
    const uint64_t lag_ms = (uint64_t)context->address->lag_s * 1000;

    return lag_ms < SERVICE_LAG_MIN_MS   ? SERVICE_LAG_MIN_MS
           : lag_ms > SERVICE_LAG_MAX_MS ? SERVICE_LAG_MAX_MS
                                         : lag_ms;
}

#endif
