/* Reads and stores the targets of KMS aliases (storage/alias_targets.h). Raft thread. */
#ifndef STATE_COMMANDS_ALIASES_H
#define STATE_COMMANDS_ALIASES_H

#include "storage/txn.h"

void state_alias_targets(struct txn *txn, const char *account, const char *alias,
                         struct alias_targets *ret);
/* Deletes the alias if none of the targets has a key. */
void alias_store(struct txn *txn, const char *account, const char *alias,
                 const struct alias_targets *targets);
/* Deletes the alias's targets that name the key. Unless `region` is NULL, only that region's target
 * is deleted. */
void alias_drop_key(struct txn *txn, const char *account, const char *alias, const char *key_id,
                    const char *region);

#endif
