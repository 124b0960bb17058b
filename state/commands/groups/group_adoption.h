/* Moves one existing secret into a failover group, or out of it. Both moves write the secret.
 * Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_ADOPTION_H
#define STATE_COMMANDS_GROUPS_GROUP_ADOPTION_H

#include "state/commands/command.h"

/* Returns true if the primary has yet to take over a replica outside the group from an earlier
 * epoch. group_adopt_secret does that. */
bool group_must_claim(const Redoubt__Group *group, const Redoubt__Secret *secret);

/* Stamps a secret of the primary, and drops its links to members. A secret that is in the group
 * already changes only if a change of members or of the primary concerns its replicas or copies. */
void group_adopt_secret(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, Redoubt__Secret *secret);

/* Turns a group's secret into an ordinary primary with links, or into an ordinary replica. */
void group_release_secret(struct txn *txn, const struct apply_context *context,
                          const Redoubt__Group *group, Redoubt__Secret *secret);

#endif
