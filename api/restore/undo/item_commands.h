/* Turns the items of an undo into the commands of ordinary API calls, at the leader. Secrets and
 * key material arrive as plaintext, and are encrypted under this region's root key. */
#ifndef API_RESTORE_UNDO_ITEM_COMMANDS_H
#define API_RESTORE_UNDO_ITEM_COMMANDS_H

#include "api/operations/op.h"
#include "api/restore/undo/items.h"
#include "cluster/raft/node.h"

struct item_commands {
    Redoubt__DirectoryChange change; /* for entries of the directory; it borrows from the arena */
    struct proposal **items;         /* owned proposals: one for each item of any other kind */
    size_t n;
};
void item_commands_fini(struct item_commands *commands);

/* Checks what item_commands_build relies on. All items must be entries of the directory, or none.
 */
bool items_are_valid(const Redoubt__RestoreItems *request, bool are_entries);
/* `request` must be in the context's arena, and is changed. Returns ERR_OUTDATED if an item is not
 * as the request expects. */
MUSTCHECK enum errc item_commands_build(struct op_context *context,
                                        const struct item_source *source,
                                        Redoubt__RestoreItems *request, struct item_commands *ret);

#endif
