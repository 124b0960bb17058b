/* Moves a region's multi-Region key into the record of a failover group, and out of it
 * (storage/related_keys.h). The caller owns the records, and stores them. `here` is this region.
 * Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_RELATED_KEYS_H
#define STATE_COMMANDS_GROUPS_GROUP_RELATED_KEYS_H

#include "storage/record.pb-c.h"

#include <stdbool.h>

/* Makes this region's key a part of the group's record, and selects it. key->group must be set. */
void related_key_share(Redoubt__Key *key, const char *here);
/* `key` has arrived from another member. If it lacks this region's key, which `local` has, that key
 * stays as an unshared part, and the function returns true. */
bool related_key_keep(Redoubt__Key *key, const Redoubt__Key *local, const char *here);
/* Leaves only this region's key, which the regions then exchange by themselves again. A region
 * without one gets a replica key, because its secrets may need the material. */
void related_key_release(Redoubt__Key *key, const char *here);

#endif
