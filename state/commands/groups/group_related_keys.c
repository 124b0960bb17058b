#include "state/commands/groups/group_related_keys.h"

#include "state/commands/state.h"
#include "storage/groups/groups.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <string.h>

/* Lists the region among those that have the key. The list is in the order of the names. */
static void list_region(Redoubt__Key *key, const char *region) {
    Redoubt__MultiRegion *shared = key->multi_region;
    Redoubt__KeyRegion *entry = kms_region_find(key, region);

    if (entry == NULL && shared->n_regions < LIMIT_KEY_REGIONS) {
        size_t at = shared->n_regions++;

        shared->regions =
            must_realloc(shared->regions, shared->n_regions, sizeof(Redoubt__KeyRegion *));
        for (; at > 0 && strcmp(shared->regions[at - 1]->name, region) > 0; at--) {
            shared->regions[at] = shared->regions[at - 1];
        }
        entry = shared->regions[at] = message_new(&redoubt__key_region__descriptor);
        text_set(&entry->name, region);
        entry->is_deleted = true;
    }
    if (entry != NULL && entry->is_deleted) {
        FIELD_SET(entry, generation, entry->generation + 1);
        FIELD_SET(entry, is_deleted, false);
    }
}

void related_key_share(Redoubt__Key *key, const char *here) {
    const Redoubt__KeyVersion *pending = kms_pending_version(key);

    if (pending != NULL) {
        FIELD_SET(key->group, pending_version, pending->number);
    }
    if (key->region == NULL) {
        text_set(&key->region, here);
    }
    CHECK(key_select(key, here));
    key->has_is_unshared = key->is_unshared = false;
    if (key->state == REDOUBT__KEY_STATE__KEY_CREATING) {
        key->state = REDOUBT__KEY_STATE__KEY_ENABLED;
    }
    list_region(key, here);
}

bool related_key_keep(Redoubt__Key *key, const Redoubt__Key *local, const char *here) {
    if (key->region == NULL || key_part_of(key, here) != NULL || key_part_of(local, here) == NULL ||
        (kms_region_find(key, here) != NULL && !key_awaits_part(key, here))) {
        return false;
    }
    AUTO(key_release) Redoubt__Key *copy = message_copy(&local->base);
    Redoubt__Key *part = message_new(&redoubt__key__descriptor);

    key_swap_parts(part, key_part_of(copy, here));
    text_set(&part->region, here);
    FIELD_SET(part, is_unshared, true);
    key->related = must_realloc(key->related, key->n_related + 1, sizeof(Redoubt__Key *));
    key->related[key->n_related++] = part;
    return true;
}

void related_key_release(Redoubt__Key *key, const char *here) {
    if (key->region == NULL) {
        return;
    }
    /* A region that has deleted its key must not get a usable one back. */
    if (!key_select(key, key_region_for_secrets(key, here))) {
        key->state = REDOUBT__KEY_STATE__KEY_DISABLED;
        key->has_deletion_ms = key->has_pending_window_days = false;
    }
    while (key->n_related > 0) {
        key_release(&key->related[--key->n_related]);
    }
    text_set(&key->region, NULL);
    key->has_is_unshared = key->is_unshared = false;
    key->group->has_pending_version = false;
    list_region(key, here);
}
