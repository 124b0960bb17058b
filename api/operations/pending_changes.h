/* What several operations of IAM make of the directory one after the other, as one change.
 *
 * With pending changes in its context an operation finds the entries as those before it left them,
 * and its command is added to the changes instead of the log. In the end there is one command for
 * all: it rests on every entry that was looked at, so that either everything happens as it was
 * checked, or nothing. One thread at a time. */
#ifndef API_OPERATIONS_PENDING_CHANGES_H
#define API_OPERATIONS_PENDING_CHANGES_H

#include "base/arena.h"
#include "state/commands/command.h"
#include "storage/directory.h"

struct pending_changes;

/* Returns owned; NULL without memory. */
struct pending_changes *pending_changes_new(void);
/* Takes NULL too. */
void pending_changes_free(struct pending_changes *pending);

/* An entry with the pending changes, as view_directory_entry gives it. The view is always the same
 * one; `pending` NULL: the entry is as the view has it. ERR_LIMIT_EXCEEDED: more entries than one
 * command may look at. */
MUSTCHECK enum errc pending_changes_read(struct pending_changes *pending, const struct view *view,
                                         const char *name, Redoubt__DirectoryEntry **ret);
/* An operation's command, which rests on what it read from here. ERR_NO_MEMORY;
 * ERR_LIMIT_EXCEEDED: all together are too large for one command. */
MUSTCHECK enum errc pending_changes_take(struct pending_changes *pending,
                                         const Redoubt__DirectoryChange *change);
/* All of it as one command, in the arena; *ret NULL: nothing changes. ERR_NO_MEMORY. */
MUSTCHECK enum errc pending_changes_command(const struct pending_changes *pending, int64_t now_ms,
                                            struct arena *arena, Redoubt__DirectoryChange **ret);

#endif
