/* Writes a failover group's change log. Commands store and delete a primary secret through this
 * header, so that no change of a group's secret goes without a stamp. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_CHANGES_H
#define STATE_COMMANDS_GROUPS_GROUP_CHANGES_H

#include "state/commands/command.h"

#include <stdint.h>

/* Writes the secret's record. In a group (context->group), the change gets the next stamp. */
void secret_store(struct txn *txn, const struct apply_context *context, const char *account,
                  Redoubt__Secret *secret);
/* Deletes the secret for good. In a group, the deletion gets the next stamp. */
void secret_erase(struct txn *txn, const struct apply_context *context, const char *account,
                  const Redoubt__Secret *secret);

/* Returns a row for the log. It borrows `name`. */
Redoubt__GroupChange group_change_of(const char *name, int64_t changed_ms, bool is_deleted);
/* Returns the stamp of the name's row in the log, or 0. `secret` has that name, or is NULL. */
uint64_t group_stamp_of(struct txn *txn, uint64_t id, const char *name,
                        const Redoubt__Secret *secret);
/* Puts `change` into the log at `stamp`, in place of the name's former row. `secret` is the name's
 * state before the change, or NULL. */
void group_log_put(struct txn *txn, uint64_t id, uint64_t stamp, const Redoubt__GroupChange *change,
                   const Redoubt__Secret *secret);
/* Removes the name's row from the log, if it has one. `secret` has that name, or is NULL. */
void group_log_remove(struct txn *txn, uint64_t id, const char *name,
                      const Redoubt__Secret *secret);
/* Puts `change` at the end of the log. Unless it is a deletion, this also sets the stamps of
 * `secret`, which the caller then writes. */
void group_log_append(struct txn *txn, uint64_t id, const Redoubt__GroupChange *change,
                      Redoubt__Secret *secret);

/* Returns the secret's state in its group, and creates it if there is none. */
Redoubt__Grouped *grouped_of(Redoubt__Secret *secret);
/* Removes the stamps of the versions, so that their values are sent again. */
void group_unstamp_versions(Redoubt__Secret *secret);
/* Removes everything from the record that belongs to a group. */
void group_strip(Redoubt__Secret *secret);

#endif
