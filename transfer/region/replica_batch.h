/* Writes a replication batch to AWS, and returns the verdicts that a Redoubt region would return
 * (replication/PROTOCOL.md). One thread; calls block. */
#ifndef TRANSFER_REGION_REPLICA_BATCH_H
#define TRANSFER_REGION_REPLICA_BATCH_H

#include "base/buf.h"
#include "model/levels.h"
#include "transfer/region/cloud_context.h"
#include "transfer/region/replica_history.h"

/* The pointers are borrowed. */
struct replica_batch {
    const struct cloud_context *context;
    struct replica_history *history; /* also schedules the retries */
};

/* Appends the encoded WireVerdicts. ERR_MALFORMED means that the body is not a batch for this peer.
 * After any other error the batch's outcome is unknown, and it must be sent again. */
MUSTCHECK enum errc replica_batch_run(const struct replica_batch *batch, const struct buf *body,
                                      struct buf *out, struct err *err);

#endif
