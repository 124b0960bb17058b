/* Combines the changes of several IAM operations into one atomic command.
 *
 * An operation whose op_context.pending is set sees the effects of the earlier operations, and its
 * command is collected instead of proposed. The combined command carries the revision of every
 * directory entry that was read, so it fails as a whole if any entry has changed. Not
 * thread-safe. */
#ifndef API_OPERATIONS_PENDING_CHANGES_H
#define API_OPERATIONS_PENDING_CHANGES_H

#include "base/arena.h"
#include "state/commands/command.h"
#include "storage/directory.h"

struct pending_changes;

/* Returns owned; NULL without memory. */
struct pending_changes *pending_changes_new(void);
/* Accepts NULL. */
void pending_changes_free(struct pending_changes *pending);

/* Works like view_directory_entry(), but includes the changes in `pending`, which may be NULL.
 * Every call must pass the same view. Returns ERR_LIMIT_EXCEEDED if the entries read so far do not
 * fit in one command. */
MUSTCHECK enum errc pending_changes_read(struct pending_changes *pending, const struct view *view,
                                         const char *name, Redoubt__DirectoryEntry **ret);
/* Adds an operation's command. The operation must have read its entries through `pending`. Returns
 * ERR_NO_MEMORY, or ERR_LIMIT_EXCEEDED if the changes do not fit in one command. */
MUSTCHECK enum errc pending_changes_take(struct pending_changes *pending,
                                         const Redoubt__DirectoryChange *change);
/* Builds the combined command in the arena. *ret is NULL if nothing changes. ERR_NO_MEMORY. */
MUSTCHECK enum errc pending_changes_command(const struct pending_changes *pending, int64_t now_ms,
                                            struct arena *arena, Redoubt__DirectoryChange **ret);

#endif
