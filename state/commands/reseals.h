/* Stores the values that a command has encrypted under a secret's new KMS key. Raft thread. */
#ifndef STATE_COMMANDS_RESEALS_H
#define STATE_COMMANDS_RESEALS_H

#include "state/commands/command.h"

#include <stdbool.h>

/* Only the versions with AWSCURRENT, AWSPENDING and AWSPREVIOUS are encrypted again. */
enum { RESEALS_MAX = 3 };

bool reseals_are_valid(Redoubt__Reseal *const *reseals, size_t n);
/* Writes the values, and keeps their former ciphertexts so that either key decrypts them. The
 * caller then stores `secret`. */
void reseals_apply(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                   Redoubt__Reseal *const *reseals, size_t n);

#endif
