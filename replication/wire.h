/* Decoding what travels between regions, and the beginning of it: into memory that is wiped, and
 * never more of it than a budget.
 *
 * Plaintext values pass through here. Any thread; one struct wire_memory belongs to one message. */
#ifndef REPLICATION_WIRE_H
#define REPLICATION_WIRE_H

#include "base/buf.h"
#include "base/errc.h"
#include "replication/batch.pb-c.h"

#include <stddef.h>
#include <stdint.h>

/* The level of PROTOCOL.md that this release speaks, and those from which on something is said. */
enum { WIRE_LEVEL = 2, WIRE_LEVEL_OF_PARTS = 2 };

/* The bytes of a failover group's report. The largest configuration with the most pending names
 * takes about a third of this. */
enum { WIRE_REPORT_MAX = 1024 * 1024 };

#define WIRE_PATH         "/v1/replicate"
#define WIRE_CONTENT_TYPE "application/octet-stream"

/* A protobuf allocator with a budget. Must not move while a message lives from it. */
struct wire_memory {
    ProtobufCAllocator allocator;
    size_t left; /* bytes that may still be handed out; what is freed does not come back */
};

void wire_memory_init(struct wire_memory *memory, size_t budget);

/* Appends the encoded message to `out`. Returns false if `out` has failed. */
bool wire_append(struct buf *out, const ProtobufCMessage *message);

/* How much of the sender's region is at the receiver. */
struct wire_complete {
    int64_t complete_ms; /* every change made by then, by the sender's clock; 0: it is not said */
    uint64_t waiting;    /* entries that have not been acknowledged */
};
/* Append the beginning of a batch (look at out->failed); with no items behind it, it is a whole
 * one, which says how much is there, or asks whether the region takes anything. Borrows. */
void wire_write_head(struct buf *out, const char *from, const char *to,
                     const struct wire_complete *complete);

/* *ret is owned: free it with the generated function and &memory->allocator. ERR_MALFORMED also
 * when the budget does not suffice, or a report exceeds WIRE_REPORT_MAX. Borrows `data`. */
MUSTCHECK enum errc wire_read_batch(struct wire_memory *memory, const uint8_t *data, size_t len,
                                    Redoubt__WireBatch **ret);
MUSTCHECK enum errc wire_read_verdicts(struct wire_memory *memory, const uint8_t *data, size_t len,
                                       Redoubt__WireVerdicts **ret);

/* Returns the value of proposal.heartbeat_stream for a message of `region` that has no items.
 * `type` is the command's. `report` is NULL for a watermark. */
uint64_t wire_heartbeat_stream(unsigned type, const char *region,
                               const Redoubt__GroupReport *report);

#endif
