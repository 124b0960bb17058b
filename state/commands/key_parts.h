/* Collects the aliases and the grants of a KMS key, so that a command can change them after the
 * scan. Raft thread. */
#ifndef STATE_COMMANDS_KEY_PARTS_H
#define STATE_COMMANDS_KEY_PARTS_H

#include "storage/txn.h"

#include <stddef.h>

/* The struct owns both lists. */
struct key_parts {
    char **aliases;
    size_t n_aliases;
    Redoubt__Grant **grants;
    size_t n_grants;
};

/* Reads the first LIMIT_GRANTS_AT_ONCE grants. */
struct key_parts key_parts_read_grants(struct txn *txn, const char *account,
                                       const Redoubt__Key *key);
/* Reads the aliases too, which takes a scan of all aliases of the account. */
struct key_parts key_parts_read(struct txn *txn, const char *account, const Redoubt__Key *key);
/* Replaces the grants by the ones that follow them. Returns false if there are no more. */
bool key_parts_next(struct txn *txn, const char *account, const Redoubt__Key *key,
                    struct key_parts *parts);
void key_parts_fini(struct key_parts *parts);

#endif
