/* The incarnation header ("standing") that regions exchange in every batch and response. See
 * PROTOCOL.md, "When a region goes back in time". Any thread may call these functions. */
#ifndef REPLICATION_STANDING_H
#define REPLICATION_STANDING_H

#include "base/buf.h"
#include "cluster/raft/node.h"
#include "storage/lives.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Appends this region's header to an encoded batch for the region `to`. `view` must be the snapshot
 * from which the batch was built. The caller checks out->failed. */
MUSTCHECK enum errc standing_write(const struct view *view, const char *to, struct buf *out);

/* Returns a copy that the caller owns, or NULL if memory runs out. If `standing` is NULL, the copy
 * is an empty header. */
Redoubt__Standing *standing_copy(const Redoubt__Standing *standing);

/* `answer` is an encoded WireVerdicts response from the region `from`. Returns a command that
 * records the response's incarnation header; the caller owns it. Returns NULL if the header has
 * nothing new or memory runs out. A dropped header is harmless: the next response repeats it. */
struct proposal *standing_heard(const struct view *view, const char *from, const uint8_t *answer,
                                size_t len, int64_t now_ms);

#endif
