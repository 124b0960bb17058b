/* Tracks what this region and a peer know about each other's incarnations (lives.h), from the
 * incarnation headers (Redoubt__Standing) of their messages. See replication/PROTOCOL.md, "When a
 * region goes back in time". Raft thread. */
#ifndef STATE_COMMANDS_CONTACT_H
#define STATE_COMMANDS_CONTACT_H

#include "state/commands/command.h"
#include "storage/lives.h"

#include <stdbool.h>
#include <stdint.h>

/* Records the incarnation header that `region` sent. Returns false if the header may come from an
 * earlier incarnation; the caller must then discard the message. Returns true without a change if
 * the header is NULL or empty, which means that the peer's release or level has no incarnations. */
MUSTCHECK bool contact_hear(struct txn *txn, const struct apply_context *context,
                            const char *region, const Redoubt__Standing *standing);
/* Works like contact_hear for the header of a response. `standing` is NULL if no response arrived.
 * If the header lists no incarnations, the links to the region count as confirmed. */
MUSTCHECK bool contact_answered(struct txn *txn, const struct apply_context *context,
                                const char *region, const Redoubt__Standing *standing);
/* Records that the comparison of all links to `region` is complete. `compare` is the sequence
 * number of the command that required the comparison. */
void contact_compared(struct txn *txn, const char *region, uint64_t compare);

#endif
