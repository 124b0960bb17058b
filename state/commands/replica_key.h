/* A replica's region can encrypt the replica with a KMS key other than the one that the primary's
 * link specifies. At LEVEL_OF_REPLICA_KEYS and above, it reports that key to the primary's region.
 * The report is used only to show the key in the secret's ReplicationStatus.
 *
 * Reports travel both in READ items and in the responses to replication batches, so they can arrive
 * out of order. They are ordered by their `revision` field, then by `choice`. The functions have no
 * side effects, and any thread may call them. */
#ifndef STATE_COMMANDS_REPLICA_KEY_H
#define STATE_COMMANDS_REPLICA_KEY_H

#include "model/levels.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

/* Describes the replica's KMS key in *ret, which borrows from `replica`. Returns false if there is
 * nothing to report, because the replica uses the key that the primary specified. */
bool replica_key_report(const Redoubt__Secret *replica, Redoubt__ReplicaKey *ret);
bool replica_key_is_valid(const Redoubt__ReplicaKey *report);
/* Returns an owned copy without unknown protobuf fields, or NULL if memory runs out. */
Redoubt__ReplicaKey *replica_key_copy(const Redoubt__ReplicaKey *report);

/* Stores a copy of the report in the link and returns true, unless the report is stale. */
bool link_take_replica_key(Redoubt__Link *link, const Redoubt__ReplicaKey *report);
/* Call this when the replica uses the key that `link` specifies, as of `revision`. Drops any older
 * report of a different key, so that the link's own key is shown again. */
void link_drop_replica_key(Redoubt__Link *link, uint64_t revision);
/* Returns the name of the replica's key as the API shows it, borrowed from the link or static. */
const char *link_key_name(const Redoubt__Link *link);

#endif
