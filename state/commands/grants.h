/* What a KMS key's end does to its grants. Raft thread. */
#ifndef STATE_COMMANDS_GRANTS_H
#define STATE_COMMANDS_GRANTS_H

#include "storage/txn.h"

#include <stdbool.h>

/* So many of the key's grants as one command may delete without holding up the others. True: there
 * is none left; else the key's record counts what is. */
MUSTCHECK bool grants_delete(struct txn *txn, const char *account, Redoubt__Key *key);

#endif
