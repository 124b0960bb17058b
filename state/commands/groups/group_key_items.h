/* Stores the KMS keys, aliases and grants that arrive in a failover group's page
 * (replication/GROUPS.md, "KMS keys").
 *
 * No caller of KMS can cause an item that fails, and so keep a member from taking over. A key never
 * loses a version, except by its own deletion. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_KEY_ITEMS_H
#define STATE_COMMANDS_GROUPS_GROUP_KEY_ITEMS_H

#include "state/commands/groups/group_work.h"

/* Stores the keys that accompany an item, as far as this region lacks them or their versions. This
 * must precede the item, also if the item turns out to be old. Returns false if the root key has
 * changed since the command was prepared, and the page has to be sent again. */
MUSTCHECK bool group_keys_attach(struct group_work *work, const Redoubt__InboundItem *item);

/* Applies an item whose name is that of a key, an alias or a grant. The caller writes its row.
 * `is_suspect` says that this region's own state of the item is from a lost history. */
Redoubt__Verdict group_key_item_apply(struct group_work *work, const Redoubt__InboundItem *item,
                                      bool is_suspect);

/* Ends a page. It deletes the aliases of the keys that the page has deleted, and the regional
 * aliases of the keys that it has brought back into the group. One scan serves all these keys. */
void group_key_aliases_sweep(struct group_work *work);

/* Makes a key regional when this region erases the key's row, because it has left the group. */
void group_key_item_release(struct group_work *work, const char *name);

#endif
