/* A replica's region can choose another KMS key for it than the link asks for. From
 * LEVEL_OF_REPLICA_KEYS on it reports that key to the primary's region, which shows it in the
 * secret's ReplicationStatus. The report changes nothing else.
 *
 * Reports travel in READ items and in verdicts, which can overtake each other. They are ordered by
 * the replica's revision, and within a revision by the number of the choice. Pure, any thread. */
#ifndef STATE_COMMANDS_REPLICA_KEY_H
#define STATE_COMMANDS_REPLICA_KEY_H

#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

enum { LEVEL_OF_REPLICA_KEYS = 8 };

/* Fills *ret, which borrows from `replica`. Returns false if the replica has the link's key. */
bool replica_key_report(const Redoubt__Secret *replica, Redoubt__ReplicaKey *ret);
bool replica_key_is_valid(const Redoubt__ReplicaKey *report);
/* Returns owned, without fields of later releases; NULL without memory. */
Redoubt__ReplicaKey *replica_key_copy(const Redoubt__ReplicaKey *report);

/* Stores a copy of the report, unless the link has newer knowledge. Returns true if it did. */
bool link_take_replica_key(Redoubt__Link *link, const Redoubt__ReplicaKey *report);
/* Records that the replica used the link's key at `revision`, by dropping any older report. */
void link_drop_replica_key(Redoubt__Link *link, uint64_t revision);
/* Returns the name of the replica's key as the API shows it, borrowed from the link or static. */
const char *link_key_name(const Redoubt__Link *link);

#endif
