/* Tells which KMS keys a failover group owns, and names their items in the group's log
 * (replication/GROUPS.md, "KMS keys").
 *
 * An alias or a grant belongs to the group that owns its key. A key that no group owns is regional.
 * Any thread may call these functions. */
#ifndef STORAGE_GROUPS_OWNED_KEYS_H
#define STORAGE_GROUPS_OWNED_KEYS_H

#include "storage/grants.h"
#include "storage/groups/groups.h"

#include <string.h>

/* No secret's name has a colon. */
#define KEY_ITEM_PREFIX "kms:"

enum key_item_kind { KEY_ITEM_KEY, KEY_ITEM_ALIAS, KEY_ITEM_GRANT };

/* An item's name is "kms:key/ID", "kms:alias/NAME" or "kms:grant/GRANT_ID/ID". */
struct key_item {
    enum key_item_kind kind;
    const char *name; /* borrowed: the key's id, or the alias with its "alias/" */
    char grant_id[GRANT_ID + 1];
};

struct key_item_name {
    char text[sizeof(KEY_ITEM_PREFIX "grant//") + GRANT_ID + LIMIT_ALIAS];
};

static inline bool name_is_of_key_item(const char *name) {
    return strncmp(name, KEY_ITEM_PREFIX, strlen(KEY_ITEM_PREFIX)) == 0;
}

struct key_item_name key_item_of_key(const char *key_id);
struct key_item_name key_item_of_alias(const char *alias);
struct key_item_name key_item_of_grant(const char *key_id, const char *grant_id);
/* Returns false unless `name` is the valid name of an item. */
MUSTCHECK bool key_item_parse(const char *name, struct key_item *ret);

/* These functions borrow their results from `groups`, which may be NULL. */

/* Returns the group that owns KMS keys of the account, or NULL. An account has at most one. */
Redoubt__Group *groups_find_keys(const Redoubt__Groups *groups, const char *account);
/* Returns the group that owns the key, or NULL. `key` may be NULL. */
Redoubt__Group *groups_find_owner(const Redoubt__Groups *groups, const Redoubt__Key *key);
/* Returns the group whose log has, or would have, the name of a secret or of a key's item. */
Redoubt__Group *groups_find_item(const Redoubt__Groups *groups, const char *account,
                                 const char *name);

/* Returns true if the group with this id owns the key, or has owned it. `key` may be NULL. */
static inline bool key_is_from_group(const Redoubt__Key *key, uint64_t group_id) {
    return key != NULL && key->group != NULL && key->group->id == group_id;
}

/* Returns true if the group owns the key now. `group` and `key` may be NULL. */
bool group_owns_key(const Redoubt__Group *group, const Redoubt__Key *key);

/* Returns true if `here`, this region, has the key as a regional one. The related keys of a
 * multi-Region key join a group one by one. `group` may be NULL. */
bool group_lacks_key(const Redoubt__Group *group, const Redoubt__Key *key, const char *here);

/* Returns true if a new key of this kind belongs to the group. */
static inline bool group_takes_key(const Redoubt__GroupConfig *config, bool is_multi_region) {
    return config->takes_keys && (!is_multi_region || config->fixed_home != NULL);
}

/* Returns true if the group's aliases can have a target for each signing region. Every member of
 * such a group has LEVEL_OF_ALIAS_TARGETS. */
static inline bool group_has_alias_targets(const Redoubt__GroupConfig *config) {
    return config->marks_former_keys || config->fixed_home != NULL;
}

/* `name` is a key's id, ARN or alias, as a caller has named it for `region`. NULL is this region.
 * Sets *ret to that key if the group owns it, and otherwise to NULL. `group` and `name` may be
 * NULL. The caller owns *ret. */
MUSTCHECK enum errc view_owned_key(const struct view *view, const Redoubt__Group *group,
                                   const char *name, const char *region, Redoubt__Key **ret);
/* Works like view_owned_key, but finds only a key that a secret of that KmsKeyId has in all
 * members. Without fixed regions, an alias with several targets gives each member its own key.
 * `region` must not be NULL. */
MUSTCHECK enum errc view_common_key(const struct view *view, const Redoubt__Group *group,
                                    const char *name, const char *region, Redoubt__Key **ret);
/* Sets *ret to true if some group owns the key. */
MUSTCHECK enum errc view_key_is_owned(const struct view *view, const Redoubt__Key *key, bool *ret);

#endif
