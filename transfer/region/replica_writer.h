/* Makes a secret in AWS equal to its primary in versions, labels, description and tags. The primary
 * is given as a replication item (replication/PROTOCOL.md).
 *
 * A write is idempotent and can be interrupted anywhere: the mark shows that a change is under way,
 * and the next attempt continues. Changes by others are overwritten only if the item has `force`.
 * One thread; calls block. */
#ifndef TRANSFER_REGION_REPLICA_WRITER_H
#define TRANSFER_REGION_REPLICA_WRITER_H

#include "base/world.h"
#include "replication/batch.pb-c.h"
#include "transfer/aws/service_client.h"
#include "transfer/region/replica_history.h"

/* All pointers are borrowed. */
struct replica_write {
    struct service_client *client;
    const char *region;            /* the primary's region */
    const Redoubt__WireItem *item; /* an UPSERT with its secret, or a REMOVE */
    bool was_there;                /* the service has acknowledged this link before */
    bool is_copy; /* write a standalone secret, which keeps no mark, instead of a replica */
    /* A replica needs the next three members, and a copy does not. */
    struct replica_memo *memo; /* persists between attempts */
    const struct world *world;
    uint64_t lag_ms; /* how long after a change a read may lack it */
    /* An optional callback that sets the resource policy. replica_write calls it at least once,
     * after the secret exists at the destination and before writing a value. If the callback fails,
     * no value is written. After ERR_RESOURCE_NOT_FOUND it is called again. */
    enum errc (*protect)(void *arg, struct err *err);
    void *arg;
};

/* Returns a verdict in *ret. For a copy, STALE means that it exists already, and NAME_TAKEN that
 * another secret has the name. LATER means that AWS's reads lag and that the item should be retried
 * soon; for a copy the call waits instead.
 *
 * An error means that the service is unreachable or rejects the credentials. The outcome is then
 * unknown, and the item must be retried. */
MUSTCHECK enum errc replica_write(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                                  struct err *err);

#endif
