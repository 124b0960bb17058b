/* What this region and another one know of each other's lives, inside apply. PROTOCOL.md, "When a
 * region goes back in time". Raft thread. */
#ifndef STATE_COMMANDS_CONTACT_H
#define STATE_COMMANDS_CONTACT_H

#include "state/commands/command.h"
#include "storage/lives.h"

#include <stdbool.h>
#include <stdint.h>

/* What `region` says of itself. NULL, or without lives: its release or its level has none, and
 * nothing can be concluded. False: it has begun another life since it said so, or may have, and
 * what came with it must not be taken. */
MUSTCHECK bool contact_hear(struct txn *txn, const struct apply_context *context,
                            const char *region, const Redoubt__Standing *standing);
/* The same of what came with an answer; NULL: there was none. Where the region says nothing of its
 * lives, the links to it are believed as those to a region at a former level. */
MUSTCHECK bool contact_answered(struct txn *txn, const struct apply_context *context,
                                const char *region, const Redoubt__Standing *standing);
/* All links to the region were compared after the command `compare` had found out that they have to
 * be. */
void contact_compared(struct txn *txn, const char *region, uint64_t compare);

#endif
