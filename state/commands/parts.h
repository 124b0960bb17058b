/* A secret whose values do not fit into one batch is replicated in parts. The link records the
 * progress, so that any leader can continue with the next part. The functions have no side effects.
 */
#ifndef STATE_COMMANDS_PARTS_H
#define STATE_COMMANDS_PARTS_H

#include "model/levels.h"
#include "state/commands/command.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns true if the replica has not received this version's value yet. */
bool link_lacks(const Redoubt__Link *link, const Redoubt__Version *version);
/* Records that the replica has `revision` except for the values of the versions in `lacks`. */
void link_note_part(Redoubt__Link *link, uint64_t revision, char *const *lacks, size_t n);
/* Records that the replica has all values of `revision`. */
void link_end_parts(Redoubt__Link *link, uint64_t revision);
/* Forgets everything that the replica has acknowledged, so that every value is sent again. */
void link_forget_acked(Redoubt__Link *link);

#endif
