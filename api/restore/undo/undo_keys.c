/* Decides which KMS keys, aliases and grants return, and in which form (undo_plan.h).
 *
 * An undo never drops key material and never schedules a key's deletion, because the key may be the
 * only way to decrypt something. A key that should not exist is disabled instead. */
#include "api/restore/undo/undo_slots.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <stdlib.h>
#include <string.h>

struct undo_slot *key_parent(const struct undo_plan *plan, const struct undo_slot *slot) {
    const Redoubt__RestoreItem *item = slot->then != NULL ? slot->then : slot->now;
    struct item_place place;

    if ((slot->kind != ITEM_ALIAS && slot->kind != ITEM_GRANT) ||
        !item_place_read(slot->name, &place)) {
        return NULL;
    }
    return slot_find(plan, "key/%s/%s", place.account,
                     slot->kind == ITEM_ALIAS ? item->alias->key_id : place.name);
}

bool undo_plan_revives_key(const struct undo_plan *plan, const char *name) {
    const struct undo_slot *slot = slot_find(plan, "%s", name);

    return slot != NULL && slot->is_revived && key_is_enabled_somewhere(slot->now->key);
}

/* --- keys --- */

static void copy_tags(Redoubt__Key *part, const Redoubt__Key *then) {
    for (size_t i = 0; i < part->n_tags; i++) {
        redoubt__tag__free_unpacked(part->tags[i], NULL);
    }
    part->tags = must_realloc(part->tags, then->n_tags + 1, sizeof(Redoubt__Tag *));
    for (part->n_tags = 0; part->n_tags < then->n_tags; part->n_tags++) {
        part->tags[part->n_tags] = message_copy(&then->tags[part->n_tags]->base);
    }
}

/* Returns true if the key stays disabled although it was enabled. */
static bool restore_state(Redoubt__Key *part, const Redoubt__Key *then, bool is_named) {
    const bool was_enabled = then->state == REDOUBT__KEY_STATE__KEY_ENABLED;

    if (part->state == REDOUBT__KEY_STATE__KEY_CREATING ||
        then->state == REDOUBT__KEY_STATE__KEY_CREATING ||
        (kms_is_scheduled(part) && kms_is_scheduled(then))) {
        return false;
    }
    if (was_enabled && part->state == REDOUBT__KEY_STATE__KEY_DISABLED && !is_named) {
        return true;
    }
    part->state = was_enabled ? then->state : REDOUBT__KEY_STATE__KEY_DISABLED;
    part->has_deletion_ms = part->has_pending_window_days = false;
    return false;
}

/* Returns the former fields of one region's key, or NULL. Before a multi-Region key joined a group,
 * the backup had only the fields of its own region. */
static const Redoubt__Key *former_part(const struct undo_plan *plan, const Redoubt__Key *then,
                                       const Redoubt__Key *part) {
    const char *region = part->region != NULL ? part->region : plan->region;

    return then->region != NULL || strcmp(region, plan->region) == 0 ? key_part_of(then, region)
                                                                     : NULL;
}

/* The regions of an exchanged key agree on its rotation by themselves, so that is left alone. */
static void restore_rotation(Redoubt__Key *key, const Redoubt__Key *then) {
    if (!key_is_exchanged(key) &&
        (key->has_next_rotation_ms != then->has_next_rotation_ms ||
         (then->has_next_rotation_ms && key->rotation_days != then->rotation_days))) {
        key->has_next_rotation_ms = then->has_next_rotation_ms;
        key->next_rotation_ms = then->next_rotation_ms;
        key->has_rotation_days = then->has_rotation_days;
        key->rotation_days = then->rotation_days;
    }
}

static void change_key(struct undo_plan *plan, struct undo_slot *slot) {
    AUTO(item_release) Redoubt__RestoreItem *item = message_copy(&slot->now->base);
    bool stays_disabled = false;

    for (size_t i = 0; i < key_count_parts(item->key); i++) {
        Redoubt__Key *part = key_part_at(item->key, i);
        const Redoubt__Key *then = former_part(plan, slot->then->key, part);

        if (then != NULL) {
            text_set(&part->policy, then->policy);
            text_set(&part->description, then->description);
            copy_tags(part, then);
            stays_disabled |= restore_state(part, then, slot->match == MATCH_NAMED);
        }
    }
    restore_rotation(item->key, slot->then->key);
    if (!items_are_equal(item, slot->now)) {
        describe_change(plan, slot_report(plan, slot, UNDO_CHANGED), item, slot->now);
        slot->is_revived = true;
        slot_replace(plan, slot, item);
        item = NULL;
    }
    if (stays_disabled) {
        undo_row_add(slot_report(plan, slot, UNDO_KEPT),
                     "It was disabled later. To enable it again, name it: key/%s",
                     slot->then->key->id);
    }
    for (size_t i = 0; slot->now->key->region != NULL && i < key_count_parts(slot->then->key);
         i++) {
        const Redoubt__Key *then = key_part_at(slot->then->key, i);

        if (then->region != NULL && !kms_is_scheduled(then) &&
            key_part_of(slot->now->key, then->region) == NULL) {
            undo_row_add(slot_report(plan, slot, UNDO_REFUSED),
                         "Its replica key in %s has been deleted. Call ReplicateKey, and run this "
                         "command again.",
                         then->region);
        }
    }
}

/* A primary key is deleted only after all its replica keys, so it returns without them. */
static void recreate_key(struct undo_plan *plan, struct undo_slot *slot) {
    const Redoubt__Key *then = slot->then->key;

    if (kms_is_scheduled(then)) {
        return;
    }
    if (key_is_exchanged(then) && !kms_is_primary(then, plan->region)) {
        (void)slot_leave(plan, slot, UNDO_REFUSED,
                         "It was a replica key. Call ReplicateKey in %s, and run this command "
                         "again.",
                         then->multi_region->primary);
        return;
    }
    Redoubt__RestoreItem *item = message_copy(&slot->then->base);

    for (size_t i = 0; key_is_exchanged(then) && i < then->multi_region->n_regions; i++) {
        Redoubt__KeyRegion *entry = item->key->multi_region->regions[i];

        FIELD_SET(entry, is_deleted, strcmp(entry->name, plan->region) != 0);
    }
    describe_change(plan, slot_report(plan, slot, UNDO_RECREATED), item, NULL);
    slot->is_new = slot->is_revived = true;
    slot_replace(plan, slot, item);
}

/* --- aliases and grants --- */

static const Redoubt__Key *planned_part(const struct undo_slot *key, const char *region) {
    return key == NULL || key->now == NULL ? NULL
           : region == NULL                ? key->now->key
                                           : key_part_of(key->now->key, region);
}

static void restore_key_part(struct undo_plan *plan, struct undo_slot *slot) {
    struct undo_slot *key = key_parent(plan, slot);
    const bool is_alias = slot->kind == ITEM_ALIAS;
    const char *region = is_alias ? NULL : slot->then->grant->region;
    const Redoubt__Key *part = planned_part(key, region);

    if (slot->now != NULL &&
        (!is_alias || strcmp(slot->then->alias->key_id, slot->now->alias->key_id) == 0)) {
        return;
    }
    if (part == NULL || kms_is_scheduled(part)) {
        /* The deletion of a key that was due anyway has taken its aliases and grants along. */
        if ((key != NULL && key->then != NULL && kms_is_scheduled(key->then->key)) ||
            !slot_pull(plan, slot, key)) {
            return;
        }
        part = planned_part(key, region);
    }
    if (part == NULL || (!is_alias && part->state != REDOUBT__KEY_STATE__KEY_ENABLED)) {
        (void)slot_leave(plan, slot, UNDO_REFUSED, "Its key is not enabled. Enable the key first.");
        return;
    }
    if (slot->now != NULL && !texts_are_equal(slot->group, key->group)) {
        (void)slot_leave(plan, slot, UNDO_REFUSED,
                         "An alias cannot move between a regional key and a key of a failover "
                         "group. Delete the alias first.");
        return;
    }
    describe_change(plan,
                    slot_report(plan, slot, slot->now != NULL ? UNDO_CHANGED : UNDO_RECREATED),
                    slot->then, slot->now);
    slot->group = key->group;
    key->is_revived = key->is_revived || is_alias;
    slot_replace(plan, slot, message_copy(&slot->then->base));
}

void key_item_restore(struct undo_plan *plan, struct undo_slot *slot) {
    if (slot->kind != ITEM_KEY) {
        restore_key_part(plan, slot);
    } else {
        (slot->now != NULL ? change_key : recreate_key)(plan, slot);
    }
}

void key_item_remove(struct undo_plan *plan, struct undo_slot *slot) {
    if (slot->kind == ITEM_SECRET && slot->now->secret->has_replicas) {
        (void)slot_leave(plan, slot, UNDO_REFUSED,
                         "It has replicas. Call RemoveRegionsFromReplication first.");
        return;
    }
    if (slot->kind != ITEM_KEY) {
        json_t *row = slot_report(plan, slot, UNDO_REMOVED);

        if (slot->kind == ITEM_SECRET) {
            undo_row_add(row, "RestoreSecret can recover it for %d days.", UNDO_RECOVERY_DAYS);
        }
        slot_replace(plan, slot, NULL);
        return;
    }
    AUTO(item_release) Redoubt__RestoreItem *item = message_copy(&slot->now->base);

    for (size_t i = 0; i < key_count_parts(item->key); i++) {
        Redoubt__Key *part = key_part_at(item->key, i);

        part->state = part->state == REDOUBT__KEY_STATE__KEY_ENABLED
                          ? REDOUBT__KEY_STATE__KEY_DISABLED
                          : part->state;
    }
    if (!items_are_equal(item, slot->now)) {
        undo_row_add(slot_report(plan, slot, UNDO_CHANGED),
                     "It did not exist at that time, so it is disabled. Its material stays.");
        slot_replace(plan, slot, item);
        item = NULL;
    }
}
