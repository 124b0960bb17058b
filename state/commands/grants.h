/* Deletes the grants of a KMS key that is being purged. Raft thread. */
#ifndef STATE_COMMANDS_GRANTS_H
#define STATE_COMMANDS_GRANTS_H

#include "storage/txn.h"

#include <stdbool.h>

/* Deletes a bounded number of the key's grants, so that other commands are not held up, and updates
 * the count in the key's record. Returns true if no grant is left. */
MUSTCHECK bool grants_delete(struct txn *txn, const char *account, Redoubt__Key *key);

#endif
