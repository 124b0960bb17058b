/* The words of a link's failure: derived, as its status is, so that a release may find better ones.
 * Pure; any thread. */
#ifndef STATE_COMMANDS_LINK_MESSAGE_H
#define STATE_COMMANDS_LINK_MESSAGE_H

#include "storage/record.pb-c.h"

#include <stdbool.h>

enum { LINK_MESSAGE = 1024 }; /* the service's bound; the name of a key may have to be cut */

/* What the service says of a link in sync. */
#define LINK_MESSAGE_IN_SYNC "Replication succeeded"

/* Returns true if the link has failed because the replica has a change, or a removal, that this
 * region has lost. */
bool link_has_lost_change(const Redoubt__Link *link);

/* StatusMessage of the API for a link of the secret `name` that has failed. "" when it has not. */
void link_failure_message(const char *name, const Redoubt__Link *link, char out[LINK_MESSAGE + 1]);
/* Works like link_failure_message(), for a secret that a member of a failover group cannot store.
 */
void group_failure_message(const char *name, const Redoubt__Link *link, char out[LINK_MESSAGE + 1]);

#endif
