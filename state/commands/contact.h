/* Tracks what this region and a peer know about each other's incarnations (lives.h), from the
 * incarnation headers (Redoubt__Standing) of their messages. See replication/PROTOCOL.md, "When a
 * region goes back in time". Raft thread. */
#ifndef STATE_COMMANDS_CONTACT_H
#define STATE_COMMANDS_CONTACT_H

#include "state/commands/command.h"
#include "storage/lives.h"

#include <stdbool.h>
#include <stdint.h>

/* Records the incarnation header `standing` that `region` sent. Returns false if the header may
 * come from an earlier incarnation; the caller must then discard the message. A NULL or empty
 * header means that the peer does not track incarnations yet: the function returns true. */
MUSTCHECK bool contact_hear(struct txn *txn, const struct apply_context *context,
                            const char *region, const Redoubt__Standing *standing);
/* Like contact_hear, but for the header of a response. `standing` is NULL if no response arrived. A
 * peer that lists no incarnations is treated as having confirmed this region's current one. */
MUSTCHECK bool contact_answered(struct txn *txn, const struct apply_context *context,
                                const char *region, const Redoubt__Standing *standing);
/* Records that all replicas in `region` have been compared with their primaries. `compare` is the
 * sequence number of the command that triggered the comparison. */
void contact_compared(struct txn *txn, const char *region, uint64_t compare);

#endif
