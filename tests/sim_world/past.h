/* Regions that go back in time: all nodes of one stop, and start from copies of their stores that
 * were taken earlier in the run. In runs that ask for it alone.
 *
 * Acknowledged writes of after the copy are gone in that region then. What other regions have of
 * them stays, until somebody decides; and what is called in sync is equal. One thread. */
#ifndef TESTS_SIM_WORLD_PAST_H
#define TESTS_SIM_WORLD_PAST_H

#include "ledger.h"

#include <stdbool.h>

struct past;
struct region;
struct sim_world;

struct past *past_new(void);
void past_free(struct past *past);

/* Now and then, instead of a fault between regions: a region is copied, or goes back. False: it was
 * neither. */
bool past_fault(struct sim_world *world);

void past_copy(struct region *region);
/* Takes the region back to its last copy. Returns false if there is none. */
bool past_restore(struct region *region);
/* Copies a region that has not applied anything yet, for past_wipe. */
void past_copy_blank(struct region *region);
/* Replaces the region by a new one of the same name. */
void past_wipe(struct region *region);

/* The name is now this in the region's newest state, and was that. Nothing without a past. */
void past_see(struct region *region, const struct view *view, unsigned name,
              const struct sight *was, const struct sight *now);

/* In its newest state the region can believe the links that were in sync. */
bool past_is_settled(const struct region *region, const struct view *view);
/* That has a change of the name which its primary's region has lost. */
bool past_is_lost(const struct region *region, unsigned name);

#endif
