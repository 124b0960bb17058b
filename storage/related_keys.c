#include "storage/related_keys.h"

#include "storage/kms_regions.h"

#include <string.h>

Redoubt__Key *key_part_of(const Redoubt__Key *key, const char *region) {
    for (size_t i = 0; i < key_count_parts(key); i++) {
        if (key->region == NULL || strcmp(key_part_at(key, i)->region, region) == 0) {
            return key_part_at(key, i);
        }
    }
    return NULL;
}

static void copy_part(Redoubt__Key *to, const Redoubt__Key *from) {
    to->region = from->region;
    to->has_is_unshared = to->is_unshared = from->is_unshared;
    to->has_state = from->has_state;
    to->state = from->state;
    to->description = from->description;
    to->policy = from->policy;
    to->tags = from->tags;
    to->n_tags = from->n_tags;
    to->has_created_ms = from->has_created_ms;
    to->created_ms = from->created_ms;
    to->has_deletion_ms = from->has_deletion_ms;
    to->deletion_ms = from->deletion_ms;
    to->has_pending_window_days = from->has_pending_window_days;
    to->pending_window_days = from->pending_window_days;
}

void key_swap_parts(Redoubt__Key *a, Redoubt__Key *b) {
    const Redoubt__Key former = *a;

    copy_part(a, b);
    copy_part(b, &former);
}

bool key_select(Redoubt__Key *key, const char *region) {
    Redoubt__Key *part = key_part_of(key, region);

    if (part != NULL && part != key) {
        key_swap_parts(key, part);
    }
    return part != NULL;
}

bool key_awaits_part(const Redoubt__Key *key, const char *region) {
    const Redoubt__KeyRegion *entry =
        key_part_of(key, region) == NULL ? kms_region_find(key, region) : NULL;

    return entry != NULL && !entry->is_deleted;
}

const char *key_region_for_secrets(const Redoubt__Key *key, const char *region) {
    if (key_part_of(key, region) != NULL ||
        (kms_region_find(key, region) != NULL && !key_awaits_part(key, region))) {
        return region;
    }
    const char *chosen = key->region;

    /* Every member must choose alike, whichever part its record has selected. */
    for (size_t i = 0; i < key->n_related; i++) {
        chosen = strcmp(key->related[i]->region, chosen) < 0 ? key->related[i]->region : chosen;
    }
    return key_part_of(key, key->multi_region->primary) != NULL ? key->multi_region->primary
                                                                : chosen;
}

bool key_is_enabled_somewhere(const Redoubt__Key *key) {
    for (size_t i = 0; i < key_count_parts(key); i++) {
        const Redoubt__Key *part = key_part_at(key, i);

        if (part->has_state && part->state == REDOUBT__KEY_STATE__KEY_ENABLED) {
            return true;
        }
    }
    return false;
}

bool key_has_grant(const Redoubt__Key *key, const Redoubt__Grant *grant) {
    return key->region == NULL ||
           (grant->region != NULL ? strcmp(grant->region, key->region) == 0 : key->is_unshared);
}
