/* A secret whose values are too many for one batch goes to its replica in parts: what the link
 * remembers of them, so that the next part goes on where the last one ended, whoever leads by then.
 * Pure. */
#ifndef STATE_COMMANDS_PARTS_H
#define STATE_COMMANDS_PARTS_H

#include "state/commands/command.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* From this level of the region on. */
enum { LEVEL_OF_PARTS = 7 };

/* The replica has yet to get the value of this version of the link's secret. */
bool link_lacks(const Redoubt__Link *link, const Redoubt__Version *version);
/* The replica has `revision`, but for the values of these versions. Copies. */
void link_note_part(Redoubt__Link *link, uint64_t revision, char *const *lacks, size_t n);
/* The replica has all of `revision`. */
void link_end_parts(Redoubt__Link *link, uint64_t revision);
/* Nothing that the replica has counts any more: every value is sent again. */
void link_forget_acked(Redoubt__Link *link);

#endif
