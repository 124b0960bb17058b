/* The parts that the commands of the directory share. Raft thread only. */
#ifndef STATE_COMMANDS_DIRECTORY_INNER_H
#define STATE_COMMANDS_DIRECTORY_INNER_H

#include "state/commands/command.h"
#include "storage/directory.h"

/* Returns the stored directory record, or a new record with this region as the home. The caller
 * owns the record and must store it after a change. */
Redoubt__Directory *state_directory(struct txn *txn, const struct apply_context *context);
/* The caller owns the result, which is NULL if the entry does not exist. */
Redoubt__DirectoryEntry *state_directory_entry(struct txn *txn, const char *name);
/* Stores the entry under the directory's next revision. */
void directory_put(struct txn *txn, Redoubt__Directory *directory,
                   const Redoubt__DirectoryEntry *entry);
/* Makes `home` the region that this region copies from, or the home if it names this region. */
void directory_set_home(Redoubt__Directory *directory, const char *region, const char *home);

/* Stores the entries of a change at the home, and records its deactivations and reactivations. */
void directory_put_changed(struct txn *txn, const struct apply_context *context,
                           Redoubt__Directory *directory, const Redoubt__DirectoryChange *change);
/* Stores copied entries. An access key whose deactivation is in force is stored as inactive. */
void directory_put_copied(struct txn *txn, Redoubt__Directory *directory,
                          const Redoubt__DirectoryCopy *copy);

/* Applies the deletions of a copy, and then its entries. */
void directory_take_copied(struct txn *txn, Redoubt__Directory *directory,
                           const Redoubt__DirectoryCopy *copy);
/* Checks the entries and the deleted names of one page. */
bool directory_copied_are_valid(Redoubt__DirectoryEntry *const *puts, size_t n_puts,
                                char *const *deletes, size_t n_deletes);
/* Returns false if an entry has a new secret that is encrypted under a previous root key. */
bool directory_secrets_may_come(struct txn *txn, Redoubt__DirectoryEntry *const *entries, size_t n);

/* Either place may be NULL. */
bool directory_places_are_equal(const Redoubt__DirectoryPlace *a, const Redoubt__DirectoryPlace *b);
/* Sets this region's cursor into the home's directory to a copy of `place`, which may be NULL. */
void directory_set_place(Redoubt__Directory *directory, const Redoubt__DirectoryPlace *place);

#endif
