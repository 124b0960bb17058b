/* Makes a secret in AWS equal to its primary in versions, labels, description and tags. The primary
 * is given as a replication item (replication/PROTOCOL.md).
 *
 * A write is idempotent and can be interrupted anywhere: a tag on the secret (replica_mark.h) shows
 * that a change is unfinished, and the next attempt continues it. Changes by others are overwritten
 * only if the item has `force`. One thread; calls block. */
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
    bool is_copy;                  /* write a standalone secret instead of a replica */
    /* The next three members are ignored if `is_copy` is set. */
    struct replica_memo *memo; /* persists between attempts */
    const struct world *world;
    uint64_t lag_ms; /* how long a read may return the old state after a change */
    /* An optional callback that sets the resource policy. replica_write calls it at least once,
     * after the secret exists at the destination and before writing a value. If the callback fails,
     * no value is written. After ERR_RESOURCE_NOT_FOUND it is called again. */
    enum errc (*protect)(void *arg, struct err *err);
    void *arg;
};

/* Returns a verdict in *ret. LATER means that AWS's reads are stale and that the item should be
 * retried soon. With `is_copy`, the call waits instead of returning LATER; STALE then means that an
 * identical secret exists, and NAME_TAKEN that a different secret has the name.
 *
 * An error means that the service is unreachable or rejects the credentials. The outcome is then
 * unknown, and the item must be retried. */
MUSTCHECK enum errc replica_write(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                                  struct err *err);

#endif
