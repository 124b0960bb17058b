/* Finds the KMS key that a group's secret has in a member region. The results are borrowed from the
 * arguments. Any thread may call these functions. */
#ifndef STORAGE_GROUPS_GROUP_KEYS_H
#define STORAGE_GROUPS_GROUP_KEYS_H

#include "storage/groups/groups.h"

#include <stdbool.h>

/* Returns the key id or the "alias/..." at the end of a key's ARN, and any other name unchanged. */
const char *group_key_short(const char *key);

/* Returns the name in `region` of the key that the group maps to `key` in `key_region`, or NULL. */
const char *group_key_mapped(const Redoubt__GroupConfig *config, const char *key_region,
                             const char *key, const char *region);

/* Sets *ret to the secret's key in `region`, or to NULL for the default key. The first of these
 * counts: the key that a caller named for that region, a key that the group owns, the group's
 * mapping, and the alias or the multi-Region id by which the secret names its key. Returns false if
 * the secret has a customer key and none of them applies. */
MUSTCHECK bool group_key_in(const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped,
                            const char *region, const char **ret);

/* Returns true if `name`, a result of group_key_in, was neither named nor mapped for `region`. */
bool group_key_is_implied(const Redoubt__Grouped *grouped, const char *region, const char *name);

/* Returns true if the secret's key in `region` is a key that the group owns. `grouped` may be NULL.
 */
bool group_key_is_shared(const Redoubt__Grouped *grouped, const char *region);

/* Returns the key that decides about reads which are signed for `region`, or NULL if the secret's
 * own key does. `grouped` may be NULL. */
const Redoubt__RegionKey *grouped_guard(const Redoubt__Grouped *grouped, const char *region);
/* Returns true if the members answer for `region`, and a customer key of that region's own decides
 * who reads the secret there. */
bool group_has_own_key(const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped,
                       const char *region);

/* Returns true if `region` stores the secret under an alias that neither the secret nor a mapping
 * names. */
bool group_key_is_unconfirmed(const Redoubt__GroupConfig *config, const Redoubt__Secret *secret,
                              const char *region);

/* Finds the key that `region` gets from a request for a replica with the key *key, which is NULL if
 * the request names none. A request without a key withdraws an earlier choice for that region.
 * Returns false if the key stays as it is. `grouped` is the state before the request, or NULL. */
MUSTCHECK bool group_key_requested(const Redoubt__GroupConfig *config,
                                   const Redoubt__Grouped *grouped, const char *region,
                                   const char **key);

#endif
