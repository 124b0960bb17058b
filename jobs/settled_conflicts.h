/* Finds the conflicts of failover groups that need no decision. */
#ifndef JOBS_SETTLED_CONFLICTS_H
#define JOBS_SETTLED_CONFLICTS_H

#include "storage/view.h"

/* Returns true if the secret has every value of the conflict, and the conflict has no policy,
 * deletion or later choice of AWSCURRENT that the secret lacks. The same holds if a client has
 * deleted the secret later, in a group that has never lost an acknowledged change. A conflict that
 * has been restored stays until it is discarded. A failed read returns false. */
bool conflict_is_settled(const struct view *view, const Redoubt__Overwritten *conflict);

#endif
