/* Reads and checks the grants of KMS keys for other commands. Raft thread. */
#ifndef STATE_COMMANDS_GRANTS_H
#define STATE_COMMANDS_GRANTS_H

#include "storage/txn.h"

#include <stdbool.h>

/* The caller owns the result, which is NULL if there is no such grant. */
Redoubt__Grant *state_grant(struct txn *txn, const char *account, const char *key_id,
                            const char *grant_id);
/* `grant` may be NULL. */
bool grant_is_valid(const Redoubt__Grant *grant);

#endif
