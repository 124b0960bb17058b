/* The related keys of a multi-Region key that a failover group owns (replication/GROUPS.md).
 *
 * One record has the material, and for each region the fields that AWS keeps apart: state, policy,
 * tags, description and dates. The record itself has those fields of Key.region, and Key.related
 * has the others. Any region may be the selected one in a stored record. These functions are pure.
 */
#ifndef STORAGE_RELATED_KEYS_H
#define STORAGE_RELATED_KEYS_H

#include "storage/record.pb-c.h"

#include <stdbool.h>

/* Returns true for a multi-Region key whose regions exchange it by themselves (kms_regions.h). */
static inline bool key_is_exchanged(const Redoubt__Key *key) {
    return key->multi_region != NULL && key->region == NULL;
}

/* Every key has at least one part, which is the record itself. */
static inline size_t key_count_parts(const Redoubt__Key *key) {
    return 1 + key->n_related;
}

static inline Redoubt__Key *key_part_at(const Redoubt__Key *key, size_t index) {
    return index == 0 ? (Redoubt__Key *)(uintptr_t)key : key->related[index - 1];
}

/* Returns the fields of the region's related key, or NULL. Any other key is its own part in every
 * region. */
Redoubt__Key *key_part_of(const Redoubt__Key *key, const char *region);
/* Makes the record describe the region's related key. Returns false if there is none. */
bool key_select(Redoubt__Key *key, const char *region);
/* Exchanges the regional fields of two records. */
void key_swap_parts(Redoubt__Key *a, Redoubt__Key *b);
/* Returns true if the region has a related key that has not joined the group yet. */
bool key_awaits_part(const Redoubt__Key *key, const char *region);
/* Returns the region whose related key stands for that of `region` in a secret. That is the primary
 * key's region if `region` never had a key, or was lost before its key joined the group. */
const char *key_region_for_secrets(const Redoubt__Key *key, const char *region);
/* Returns true if the key is enabled in some region. */
bool key_is_enabled_somewhere(const Redoubt__Key *key);
/* Returns true if the grant belongs to the selected key. */
bool key_has_grant(const Redoubt__Key *key, const Redoubt__Grant *grant);

#endif
