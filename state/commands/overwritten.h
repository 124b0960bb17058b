/* Saves a secret that replication is about to overwrite, so that an administrator can restore it.
 *
 * The record and the ciphertexts are saved unchanged, and can be restored only under the same ARN.
 * A restored value is therefore protected by the same resource policy, tags and KMS key as before.
 * Callers must check that the region has reached LEVEL_OF_OVERWRITTEN. Raft thread. */
#ifndef STATE_COMMANDS_OVERWRITTEN_H
#define STATE_COMMANDS_OVERWRITTEN_H

#include "state/commands/command.h"
#include "storage/overwritten.h"

#include <stdbool.h>
#include <stddef.h>

/* Returns true if the account has fewer than LIMIT_OVERWRITTEN overwritten secrets. */
bool overwritten_has_room(struct txn *txn, const char *account);

/* Saves a copy of the secret and its values. The caller then deletes or replaces the original.
 * `place` is the secret's index in its command. Returns the bytes of ciphertext copied. */
size_t overwritten_keep(struct txn *txn, const struct apply_context *context, const char *account,
                        const Redoubt__Secret *secret, const char *by_region, size_t place);

/* Saves the secret as a conflict of `group`, in the same way. A record without a revision, which
 * has only a name and a suffix, stands for a deletion. */
size_t conflict_keep(struct txn *txn, const struct apply_context *context,
                     const Redoubt__Group *group, const Redoubt__Secret *secret, size_t place);

#endif
