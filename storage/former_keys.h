/* Finds the versions of a secret that are under another KMS key than the secret names.
 *
 * A caller may change a secret's key without a right to decrypt its versions, which then stay under
 * their former key. Code that copies such a value must not encrypt it under the secret's key,
 * because that caller could then read it. In a failover group, Version.former_key therefore names
 * the key that each member has to find a counterpart for. Any thread may call these functions. */
#ifndef STORAGE_FORMER_KEYS_H
#define STORAGE_FORMER_KEYS_H

#include "storage/view.h"

/* The two keys with which a secret's versions are compared. Each id is owned, and is NULL if this
 * region has no such key. */
struct secret_keys {
    char *present;
    char *by_default;
};

/* The caller zeroes *ret first, and finishes it also after an error. */
MUSTCHECK enum errc view_secret_keys(const struct view *view, const char *account,
                                     const Redoubt__Secret *secret, struct secret_keys *ret);
void secret_keys_fini(struct secret_keys *keys);

/* Returns NULL if the secret's key decrypts the version, or if the version has no value. Otherwise
 * it returns the id of the version's newest key, or VAULT_DEFAULT_ALIAS for the default key. */
const char *version_former_key(const struct secret_keys *keys, const Redoubt__Version *version);

/* Sets *ret to true if this region has the key, in any state. `name` is as in Version.key_id. */
MUSTCHECK enum errc view_has_key(const struct view *view, const char *account, const char *name,
                                 bool *ret);

/* Sets *ret to the version's former key if the version lacks its mark, and otherwise to NULL. The
 * other members of a group from below LEVEL_OF_FORMER_KEYS have such a version under the secret's
 * key. A deleted key does not count, because those members have the only readable copies. */
MUSTCHECK enum errc view_unmarked_key(const struct view *view, const char *account,
                                      const struct secret_keys *keys,
                                      const Redoubt__Version *version, const char **ret);

/* Returns the group state that the secret would have if it named the version's former key. The
 * result borrows from both arguments. */
Redoubt__Grouped grouped_under_former_key(const Redoubt__Grouped *grouped,
                                          const Redoubt__Version *version);

#endif
