/* Decides which entries of the directory return, and in which form (undo_plan.h). */
#include "api/restore/undo/undo_slots.h"
#include "base/iso_time.h"
#include "net/public_urls.h"

#include <string.h>

#define NAME_IT "To restore it anyway, name it: "

static const Redoubt__Withdrawal *withdrawal_of(const struct undo_plan *plan, const char *id) {
    const struct undo_slot *slot = slot_find(plan, "withdrawal/%s", id);

    return slot != NULL && slot->now != NULL ? slot->now->withdrawal : NULL;
}

/* The withdrawals that the backed-up log reports are in the place of `then`. They cover those that
 * the home has forgotten. */
static bool was_withdrawn(const struct undo_plan *plan, const char *id, int64_t since_ms) {
    const struct undo_slot *slot = slot_find(plan, "withdrawal/%s", id);

    return slot != NULL && (slot->then != NULL || slot->now->withdrawal->withdrawn_ms > since_ms);
}

struct undo_slot *identity_parent(const struct undo_plan *plan, const struct undo_slot *slot) {
    return slot_of_parent(plan, (slot->then != NULL ? slot->then : slot->now)->entry);
}

/* --- an entry's dependencies --- */

bool identity_is_original(const struct undo_slot *slot) {
    struct item_facts then, now;

    if (slot == NULL || slot->now == NULL || slot->then == NULL) {
        return false;
    }
    item_facts_read(slot->then, &then);
    item_facts_read(slot->now, &now);
    return then.id == NULL || strcmp(*then.id, *now.id) == 0;
}

bool identity_gives_way(const struct undo_plan *plan, const struct undo_slot *slot) {
    struct item_facts now;

    if (slot->then == NULL || slot->now == NULL || slot->original != NULL ||
        identity_is_original(slot)) {
        return false;
    }
    item_facts_read(slot->now, &now);
    return undo_choice_removes(plan->choice, now.created_ms, plan->moment_ms);
}

/* Returns the slot that has the needed entry in the planned state, or NULL after a refusal. */
static struct undo_slot *need(struct undo_plan *plan, struct undo_slot *slot,
                              struct undo_slot *needed) {
    if (identity_is_original(needed)) {
        return needed;
    }
    if (needed != NULL && needed->holder != NULL) {
        return needed->holder;
    }
    return slot_pull(plan, slot, needed) ? needed : NULL;
}

/* The path is a part of a policy's ARN. */
static bool need_policy(struct undo_plan *plan, struct undo_slot *slot, const char *arn) {
    struct undo_slot *policy = slot_of_policy(plan, arn);

    if (policy == NULL) {
        return strstr(arn, "::aws:") != NULL || slot_pull(plan, slot, NULL);
    }
    return (identity_is_original(policy) &&
            texts_are_equal(policy->then->entry->policy->path, policy->now->entry->policy->path)) ||
           slot_pull(plan, slot, policy);
}

static bool need_permissions(struct undo_plan *plan, struct undo_slot *slot,
                             const Redoubt__Permissions *permissions) {
    for (size_t i = 0; i < permissions->n_attached; i++) {
        if (!need_policy(plan, slot, permissions->attached[i])) {
            return false;
        }
    }
    return permissions->boundary == NULL || need_policy(plan, slot, permissions->boundary);
}

/* A group that the user needs may be a namesake with another id. */
static bool need_groups(struct undo_plan *plan, struct undo_slot *slot, Redoubt__User *user) {
    for (size_t i = 0; i < user->n_group_ids; i++) {
        const struct undo_slot *index =
            slot_of_entry(plan, DIRECTORY_GROUP_ID, "", user->group_ids[i]);

        if (index != NULL && index->now != NULL) {
            continue;
        }
        const struct undo_slot *group = need(plan, slot, slot_of_group(plan, user->group_ids[i]));

        if (group == NULL) {
            return false;
        }
        text_set(&user->group_ids[i], group->now->entry->group->id);
    }
    return true;
}

static bool need_owner(struct undo_plan *plan, struct undo_slot *slot, Redoubt__AccessKey *key) {
    const struct undo_slot *owner = need(plan, slot, slot_of_owner(plan, key));

    if (owner == NULL) {
        return false;
    }
    const Redoubt__DirectoryEntry *entry = owner->now->entry;
    const bool is_of_user = key->user != NULL;

    if (is_of_user && slot->match != MATCH_NAMED && owner->match != MATCH_NAMED &&
        was_withdrawn(plan, entry->user->id, plan->moment_ms)) {
        return slot_leave(plan, slot, UNDO_KEPT,
                          "Its user was signed out later. " NAME_IT "access-key/%s", key->id);
    }
    if ((is_of_user ? entry->user->n_access_key_ids : entry->account->n_access_key_ids) >=
        LIMIT_ACCESS_KEYS) {
        return slot_leave(plan, slot, UNDO_REFUSED,
                          "%s has %d access keys already. Delete one of them first.",
                          is_of_user ? entry->user->name : "The account's root", LIMIT_ACCESS_KEYS);
    }
    if (is_of_user) {
        text_set(&key->user, entry->user->name);
    }
    return true;
}

/* A machine whose role had been deleted at that time returns without one. */
static bool need_role(struct undo_plan *plan, struct undo_slot *slot, Redoubt__Machine *machine) {
    struct undo_slot *role = slot_of_entry(plan, DIRECTORY_ROLE, machine->account, machine->role);

    if (role == NULL || role->then == NULL ||
        strcmp(role->then->entry->role->id, machine->role_id) != 0) {
        return true;
    }
    if (need(plan, slot, role) == NULL) {
        return false;
    }
    text_set(&machine->role_id, role->now->entry->role->id);
    return true;
}

/* Plans everything that `entry` refers to, and adapts `entry` to the result. */
static bool meet_needs(struct undo_plan *plan, struct undo_slot *slot,
                       Redoubt__DirectoryEntry *entry) {
    if (entry_permissions(entry) != NULL &&
        !need_permissions(plan, slot, entry_permissions(entry))) {
        return false;
    }
    switch (slot->kind) {
    case DIRECTORY_USER:
        return need_groups(plan, slot, entry->user);
    case DIRECTORY_ACCESS_KEY:
        return slot->now != NULL || need_owner(plan, slot, entry->access_key);
    case DIRECTORY_MACHINE:
        return need_role(plan, slot, entry->machine);
    case DIRECTORY_INSTANCE_PROFILE: {
        const Redoubt__InstanceProfile *profile = entry->instance_profile;
        struct undo_slot *role =
            profile->role != NULL
                ? slot_of_entry(plan, DIRECTORY_ROLE, profile->account, profile->role)
                : NULL;

        return profile->role == NULL || (role != NULL && role->now != NULL) ||
               slot_pull(plan, slot, role);
    }
    case DIRECTORY_REVOCATION_LIST:
        return need(plan, slot, identity_parent(plan, slot)) != NULL;
    default:
        return true;
    }
}

/* --- the restored form --- */

/* Leaves the members that record use, or that the server maintains, as they are now. */
static void keep_bookkeeping(const struct undo_slot *slot, Redoubt__DirectoryEntry *entry,
                             const Redoubt__DirectoryEntry *present) {
    enum directory_kind kind;
    Redoubt__AnywhereResource *resource =
        (Redoubt__AnywhereResource *)(uintptr_t)directory_anywhere_resource(entry, &kind);

    if (resource != NULL) {
        resource->updated_ms = directory_anywhere_resource(present, &kind)->updated_ms;
    } else if (slot->kind == DIRECTORY_SETTINGS) {
        text_set(&entry->settings->authority, present->settings->authority);
    } else if (slot->kind == DIRECTORY_POLICY) {
        const uint32_t last = present->policy->last_version;

        entry->policy->changed_ms = present->policy->changed_ms;
        entry->policy->last_version =
            last > entry->policy->last_version ? last : entry->policy->last_version;
    }
}

/* A namesake keeps its id and its date, so that its own sessions and machines go on working. */
static void keep_identity(const struct undo_slot *slot, Redoubt__RestoreItem *item) {
    struct item_facts next, now;

    item_facts_read(item, &next);
    item_facts_read(slot->now, &now);
    text_set(next.id, *now.id);
    *(slot->kind == DIRECTORY_USER   ? &item->entry->user->created_ms
      : slot->kind == DIRECTORY_ROLE ? &item->entry->role->created_ms
                                     : &item->entry->group->created_ms) = now.created_ms;
}

/* Returns the owned item that would replace the slot's. An access key that exists changes only its
 * status, and a machine that exists does not change. */
static Redoubt__RestoreItem *restored_form(const struct undo_plan *plan,
                                           const struct undo_slot *slot) {
    const Redoubt__RestoreItem *present = slot->now;
    const bool is_same = identity_is_original(slot);

    if (is_same && (slot->kind == DIRECTORY_ACCESS_KEY || slot->kind == DIRECTORY_MACHINE)) {
        Redoubt__RestoreItem *item = message_copy(&present->base);

        if (slot->kind == DIRECTORY_ACCESS_KEY) {
            item->entry->access_key->active = slot->then->entry->access_key->active;
        }
        return item;
    }
    Redoubt__RestoreItem *item = message_copy(&slot->then->base);

    entry_keep_references(item->entry, present != NULL ? present->entry : NULL);
    if (present != NULL) {
        keep_bookkeeping(slot, item->entry, present->entry);
    }
    if (present != NULL && !is_same && slot->kind != DIRECTORY_MACHINE &&
        !identity_gives_way(plan, slot)) {
        keep_identity(slot, item);
    }
    return item;
}

/* --- rights that stay withdrawn --- */

static bool key_may_return(struct undo_plan *plan, struct undo_slot *slot) {
    const Redoubt__AccessKey *key = slot->then->entry->access_key;

    if (key->active && (slot->now != NULL || was_withdrawn(plan, key->id, 0))) {
        return slot_leave(plan, slot, UNDO_KEPT,
                          "It was deactivated later. " NAME_IT "access-key/%s", key->id);
    }
    return !key->active || !plan->doubts_unrecorded_keys || withdrawal_of(plan, key->id) != NULL ||
           slot_leave(plan, slot, UNDO_KEPT,
                      "It may have been deactivated before its deletion, because the backed-up log "
                      "is incomplete. " NAME_IT "access-key/%s",
                      key->id);
}

bool identity_may_return(struct undo_plan *plan, struct undo_slot *slot) {
    const Redoubt__DirectoryEntry *then = slot->then->entry;

    if (slot->match == MATCH_NAMED) {
        return true;
    }
    if (slot->kind == DIRECTORY_ACCESS_KEY) {
        return key_may_return(plan, slot);
    }
    if (slot->kind == DIRECTORY_USER && was_withdrawn(plan, then->user->id, plan->moment_ms)) {
        return slot_leave(plan, slot, UNDO_KEPT, "It was signed out later. " NAME_IT "user/%s",
                          then->user->name);
    }
    const bool is_taken = slot->now != NULL && !identity_gives_way(plan, slot);

    if (slot->kind == DIRECTORY_MACHINE && (is_taken || !then->machine->has_enrolled_ms)) {
        return slot_leave(plan, slot, UNDO_KEPT, "%s " NAME_IT "machine/%s",
                          is_taken ? "Another machine has this name now."
                                   : "It had not enrolled, so its invitation would be valid again.",
                          then->machine->name);
    }
    if (slot->kind == DIRECTORY_REVOCATION_LIST && slot->now != NULL &&
        !bytes_are_equal(&then->revocation_list->data, &slot->now->entry->revocation_list->data)) {
        return slot_leave(plan, slot, UNDO_KEPT,
                          "The newer list may revoke more certificates. " NAME_IT "crl/%s",
                          then->revocation_list->resource->id);
    }
    return true;
}

static bool is_in_use(const struct undo_slot *slot) {
    const Redoubt__DirectoryEntry *entry = slot->now->entry;

    switch (slot->kind) {
    case DIRECTORY_POLICY:
        return entry->policy->attachments + entry->policy->boundaries > 0;
    case DIRECTORY_GROUP:
        return entry->group->members > 0;
    case DIRECTORY_ROLE:
        return entry->role->instance_profiles > 0;
    case DIRECTORY_TRUST_ANCHOR:
        return entry->trust_anchor->n_crl_ids > 0;
    default:
        return false;
    }
}

/* A namesake that is older than the restored time suggests that the backed-up member was behind.
 * The backup's entry may then be outdated, or may never have been acknowledged. */
static bool refuse_namesake(struct undo_plan *plan, struct undo_slot *slot) {
    struct item_facts now;
    char time[ISO_TIME];

    item_facts_read(slot->now, &now);
    iso_time(now.created_ms, time);
    return slot_leave(plan, slot, UNDO_REFUSED,
                      "Another %s has this name now. It was created at %s%s. Add --into-namesakes "
                      "to give it the former permissions, or --remove all to replace it.",
                      undo_kind_word(slot->kind), time,
                      now.created_ms < plan->moment_ms
                          ? ", but the backup lacks it at the restored time, so try another "
                            "member's backups first"
                          : "");
}

static bool name_is_free(struct undo_plan *plan, struct undo_slot *slot) {
    if (slot->now == NULL || slot->kind == DIRECTORY_MACHINE) {
        return true;
    }
    if (slot->kind == DIRECTORY_POLICY && is_in_use(slot) &&
        !texts_are_equal(slot->then->entry->policy->path, slot->now->entry->policy->path)) {
        return slot_leave(plan, slot, UNDO_REFUSED,
                          "A policy with another path has this name now. Detach it first.");
    }
    if (slot->original != NULL) {
        return slot_leave(plan, slot, UNDO_REFUSED,
                          "Another %s has been renamed to this name. Restore or rename that one "
                          "first.",
                          undo_kind_word(slot->kind));
    }
    return identity_is_original(slot) || plan->choice->takes_namesakes ||
           identity_gives_way(plan, slot) || refuse_namesake(plan, slot);
}

/* --- the steps --- */

static void describe_deletion(const struct undo_plan *plan, json_t *row, const char *key_id) {
    const Redoubt__Withdrawal *record = withdrawal_of(plan, key_id);
    char time[ISO_TIME];

    if (record != NULL && record->has_deleted_ms) {
        iso_time(record->deleted_ms, time);
        undo_row_add(row, "It was deleted at %s.", time);
    }
}

/* An anchor returns with all its CRLs, whatever the selection is. */
static void restore_lists(struct undo_plan *plan, const struct undo_slot *slot) {
    const Redoubt__TrustAnchor *anchor = slot->then->entry->trust_anchor;

    for (size_t i = 0; i < anchor->n_crl_ids; i++) {
        struct undo_slot *list = slot_of_entry(plan, DIRECTORY_REVOCATION_LIST,
                                               anchor->resource->account, anchor->crl_ids[i]);

        if (list != NULL && list->then != NULL && list->now == NULL) {
            slots_may_flush(plan);
            slot_restore(plan, list);
        }
    }
}

/* Returns true if the settings name no authority other than the default, the deployment's. */
static bool has_default_authority(const Redoubt__Settings *settings) {
    for (size_t i = 0; settings != NULL && i < settings->n_values; i++) {
        const char *name = settings->values[i]->key;

        if (setting_is_authority(name) &&
            strcmp(name, SETTING_AUTHORITY AUTHORITY_DEPLOYMENT) != 0) {
            return false;
        }
    }
    return true;
}

/* Returns true if `settings` has the URLs and names of `other`, and optionally its authorities. */
static bool has_endpoint_settings_of(const Redoubt__Settings *settings,
                                     const Redoubt__Settings *other, bool with_authorities) {
    for (size_t i = 0; other != NULL && i < other->n_values; i++) {
        const Redoubt__Tag *pair = other->values[i];
        bool has = !(with_authorities && setting_is_authority(pair->key)) &&
                   strcmp(pair->key, SETTING_PUBLIC_URL) != 0 &&
                   strcmp(pair->key, SETTING_TLS_NAMES) != 0;

        for (size_t k = 0; !has && settings != NULL && k < settings->n_values; k++) {
            has = strcmp(settings->values[k]->key, pair->key) == 0 &&
                  strcmp(settings->values[k]->value, pair->value) == 0;
        }
        if (!has) {
            return false;
        }
    }
    return true;
}

/* Only ChangeSettings checks that the machines and the nodes can do without a name or an authority.
 * `next` is NULL if the entry would be removed. */
static bool keeps_endpoint(struct undo_plan *plan, struct undo_slot *slot,
                           const Redoubt__RestoreItem *next) {
    if (slot->kind != DIRECTORY_SETTINGS) {
        return true;
    }
    const Redoubt__Settings *present = slot->now != NULL ? slot->now->entry->settings : NULL;
    const Redoubt__Settings *former = next != NULL ? next->entry->settings : NULL;

    return (has_endpoint_settings_of(present, former, true) &&
            has_endpoint_settings_of(former, present, !has_default_authority(present))) ||
           slot_leave(plan, slot, UNDO_REFUSED,
                      "Its public URL, names or authorities would change, which can lock clients "
                      "out. Set these back first with `redoubt config set` and `redoubt "
                      "authority`, which check that. The audit trail has the former values.");
}

void identity_restore(struct undo_plan *plan, struct undo_slot *slot) {
    AUTO(item_release) Redoubt__RestoreItem *item = restored_form(plan, slot);
    const bool is_recreated = slot->now == NULL;

    if (!is_recreated && items_are_equal(item, slot->now) && slot->original == NULL &&
        (identity_is_original(slot) || plan->choice->takes_namesakes)) {
        return;
    }
    if (!name_is_free(plan, slot) || !identity_may_return(plan, slot) ||
        !keeps_endpoint(plan, slot, item) || !meet_needs(plan, slot, item->entry) ||
        (!is_recreated && items_are_equal(item, slot->now))) {
        return;
    }
    json_t *row = slot_report(plan, slot, is_recreated ? UNDO_RECREATED : UNDO_CHANGED);

    if (identity_gives_way(plan, slot)) {
        undo_row_add(row, "It replaces another %s of this name.", undo_kind_word(slot->kind));
    }
    describe_change(plan, row, item, slot->now);
    if (slot->kind == DIRECTORY_ACCESS_KEY && is_recreated) {
        describe_deletion(plan, row, item->entry->access_key->id);
    }
    slot->is_new = (slot->kind == DIRECTORY_ACCESS_KEY || slot->kind == DIRECTORY_MACHINE) &&
                   !identity_is_original(slot);
    entry_replace(plan, slot, item);
    item = NULL;
    if (slot->kind == DIRECTORY_TRUST_ANCHOR && is_recreated) {
        restore_lists(plan, slot);
    }
}

void identity_remove(struct undo_plan *plan, struct undo_slot *slot) {
    if (is_in_use(slot)) {
        (void)slot_leave(plan, slot, UNDO_REFUSED,
                         "It cannot be removed, because other identities still use it.");
        return;
    }
    if (!keeps_endpoint(plan, slot, NULL)) {
        return;
    }
    while (slot->kind == DIRECTORY_USER && slot->now->entry->user->n_access_key_ids > 0) {
        struct undo_slot *key = slot_of_entry(plan, DIRECTORY_ACCESS_KEY, "",
                                              slot->now->entry->user->access_key_ids[0]);

        if (key == NULL || key->now == NULL) {
            (void)slot_leave(plan, slot, UNDO_REFUSED, "It is changing. Run the command again.");
            return;
        }
        (void)slot_report(plan, key, UNDO_REMOVED);
        entry_replace(plan, key, NULL);
    }
    json_t *row = slot_report(plan, slot, UNDO_REMOVED);

    if (slot->kind == DIRECTORY_SETTINGS) {
        AUTO(item_release) Redoubt__RestoreItem *none = message_copy(&slot->now->base);
        const size_t n = none->entry->settings->n_values;

        none->entry->settings->n_values = 0;
        describe_change(plan, row, none, slot->now);
        none->entry->settings->n_values = n;
    }
    entry_replace(plan, slot, NULL);
}
