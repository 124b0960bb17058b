/* Keeps the references between directory entries consistent, as the operations of IAM do. An entry
 * counts or lists the entries that refer to it. */
#include "api/restore/undo/undo_slots.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IS(entry, KIND) ((entry)->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_##KIND)

const Redoubt__Permissions *entry_permissions(const Redoubt__DirectoryEntry *entry) {
    return entry == NULL      ? NULL
           : IS(entry, USER)  ? entry->user->permissions
           : IS(entry, ROLE)  ? entry->role->permissions
           : IS(entry, GROUP) ? entry->group->permissions
                              : NULL;
}

struct undo_slot *slot_of_policy(const struct undo_plan *plan, const char *arn) {
    const char *owner = strstr(arn, "::"), *slash = strrchr(arn, '/');
    char account[LIMIT_ACCOUNT + 1];

    (void)snprintf(account, sizeof(account), "%s", owner != NULL ? owner + 2 : "");
    return account_is_valid(account) && slash != NULL
               ? slot_of_entry(plan, DIRECTORY_POLICY, account, slash + 1)
               : NULL;
}

static struct undo_slot *slot_named_by(const struct undo_plan *plan,
                                       const Redoubt__RestoreItem *item) {
    return item != NULL ? slot_of_entry(plan, DIRECTORY_GROUP, item->entry->group_id->account,
                                        item->entry->group_id->name)
                        : NULL;
}

struct undo_slot *slot_of_group(const struct undo_plan *plan, const char *id) {
    const struct undo_slot *slot = slot_of_entry(plan, DIRECTORY_GROUP_ID, "", id);

    return slot != NULL ? slot_named_by(plan, slot->now != NULL ? slot->now : slot->then) : NULL;
}

struct undo_slot *slot_of_owner(const struct undo_plan *plan, const Redoubt__AccessKey *key) {
    return key->user != NULL ? slot_of_entry(plan, DIRECTORY_USER, key->account, key->user)
                             : slot_of_entry(plan, DIRECTORY_ACCOUNT, "", key->account);
}

/* --- an entry's own counts and lists --- */

static void list_add(char ***texts, size_t *n, const char *text) {
    *texts = must_realloc(*texts, *n + 1, sizeof(char *));
    (*texts)[(*n)++] = text_dup(text);
}

static void list_copy(char ***texts, size_t *n, char *const *from, size_t n_from) {
    texts_free(texts, n);
    for (size_t i = 0; i < n_from; i++) {
        list_add(texts, n, from[i]);
    }
}

#define KEEP(kind, field)                                                                          \
    (entry->kind->has_##field = present == NULL || present->kind->has_##field,                     \
     entry->kind->field = present != NULL ? present->kind->field : 0)
#define KEEP_LIST(kind, field)                                                                     \
    list_copy(&entry->kind->field, &entry->kind->n_##field,                                        \
              present != NULL ? present->kind->field : NULL,                                       \
              present != NULL ? present->kind->n_##field : 0)

/* A trust anchor that returns keeps its former list of CRLs. It refuses every certificate until all
 * of them have returned too. */
void entry_keep_references(Redoubt__DirectoryEntry *entry, const Redoubt__DirectoryEntry *present) {
    if (IS(entry, ACCOUNT)) {
        KEEP_LIST(account, access_key_ids);
    } else if (IS(entry, USER)) {
        KEEP_LIST(user, access_key_ids);
    } else if (IS(entry, ROLE)) {
        KEEP(role, instance_profiles);
    } else if (IS(entry, GROUP)) {
        KEEP(group, members);
    } else if (IS(entry, POLICY)) {
        KEEP(policy, attachments);
        KEEP(policy, boundaries);
    } else if (IS(entry, TRUST_ANCHOR) && present != NULL) {
        KEEP_LIST(trust_anchor, crl_ids);
    }
}

/* --- the entries that it refers to --- */

/* Returns the slot's planned entry for a change, or NULL if there is none. */
static Redoubt__DirectoryEntry *edit(struct undo_plan *plan, struct undo_slot *slot) {
    if (slot == NULL || slot->now == NULL) {
        return NULL;
    }
    slot_touch(plan, slot);
    return slot->now->entry;
}

#define COUNT_IN(slot, kind, field)                                                                \
    do {                                                                                           \
        Redoubt__DirectoryEntry *other = edit(plan, slot);                                         \
        if (other != NULL && (by > 0 || other->kind->field > 0)) {                                 \
            FIELD_SET(other->kind, field, other->kind->field + (uint32_t)by);                      \
        }                                                                                          \
    } while (0)

void list_change(char ***texts, size_t *n, const char *text, int by) {
    const size_t at = iam_text_index(*texts, *n, text);

    if (by > 0 && at == *n) {
        list_add(texts, n, text);
    } else if (by < 0 && at < *n) {
        free((*texts)[at]);
        memmove(*texts + at, *texts + at + 1, (--*n - at) * sizeof(char *));
    }
}

static void count_permissions(struct undo_plan *plan, const Redoubt__Permissions *permissions,
                              int by) {
    for (size_t i = 0; i < permissions->n_attached; i++) {
        COUNT_IN(slot_of_policy(plan, permissions->attached[i]), policy, attachments);
    }
    if (permissions->boundary != NULL) {
        COUNT_IN(slot_of_policy(plan, permissions->boundary), policy, boundaries);
    }
}

static void count_references(struct undo_plan *plan, const Redoubt__DirectoryEntry *entry, int by) {
    if (entry_permissions(entry) != NULL) {
        count_permissions(plan, entry_permissions(entry), by);
    }
    for (size_t i = 0; IS(entry, USER) && i < entry->user->n_group_ids; i++) {
        COUNT_IN(slot_of_group(plan, entry->user->group_ids[i]), group, members);
    }
    if (IS(entry, INSTANCE_PROFILE) && entry->instance_profile->role != NULL) {
        COUNT_IN(slot_of_entry(plan, DIRECTORY_ROLE, entry->instance_profile->account,
                               entry->instance_profile->role),
                 role, instance_profiles);
    }
}

struct undo_slot *slot_of_parent(const struct undo_plan *plan,
                                 const Redoubt__DirectoryEntry *entry) {
    if (IS(entry, ACCESS_KEY)) {
        return slot_of_owner(plan, entry->access_key);
    }
    return IS(entry, REVOCATION_LIST) ? slot_of_entry(plan, DIRECTORY_TRUST_ANCHOR,
                                                      entry->revocation_list->resource->account,
                                                      entry->revocation_list->trust_anchor_id)
                                      : NULL;
}

static void list_references(struct undo_plan *plan, const Redoubt__DirectoryEntry *entry, int by) {
    Redoubt__DirectoryEntry *other = edit(plan, slot_of_parent(plan, entry));

    if (other != NULL && IS(other, USER)) {
        list_change(&other->user->access_key_ids, &other->user->n_access_key_ids,
                    entry->access_key->id, by);
    } else if (other != NULL && IS(other, ACCOUNT)) {
        list_change(&other->account->access_key_ids, &other->account->n_access_key_ids,
                    entry->access_key->id, by);
    } else if (other != NULL) {
        list_change(&other->trust_anchor->crl_ids, &other->trust_anchor->n_crl_ids,
                    entry->revocation_list->resource->id, by);
    }
}

static void index_group(struct undo_plan *plan, const Redoubt__UserGroup *group, bool exists) {
    struct undo_slot *slot = slot_of_entry(plan, DIRECTORY_GROUP_ID, "", group->id);
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__GroupId id = REDOUBT__GROUP_ID__INIT;

    id.id = group->id;
    id.account = group->account;
    id.name = group->name;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP_ID;
    entry.group_id = &id;
    item.entry = &entry;
    if (slot != NULL) {
        item.name = slot->name;
        slot_replace(plan, slot, exists ? message_copy(&item.base) : NULL);
    }
}

/* An access key names its user, so the keys follow a user who gets the former name back. */
static void rename_keys(struct undo_plan *plan, const Redoubt__User *user) {
    for (size_t i = 0; i < user->n_access_key_ids; i++) {
        struct undo_slot *key =
            slot_of_entry(plan, DIRECTORY_ACCESS_KEY, "", user->access_key_ids[i]);

        if (key != NULL && key->now != NULL &&
            !texts_are_equal(key->now->entry->access_key->user, user->name)) {
            text_set(&edit(plan, key)->access_key->user, user->name);
        }
    }
}

void entry_replace(struct undo_plan *plan, struct undo_slot *slot, Redoubt__RestoreItem *item) {
    const Redoubt__DirectoryEntry *was = slot->now != NULL ? slot->now->entry : NULL;
    const Redoubt__DirectoryEntry *next = item != NULL ? item->entry : NULL;

    if (was != NULL) {
        count_references(plan, was, -1);
    }
    if (next != NULL) {
        count_references(plan, next, 1);
    }
    if (was == NULL && next != NULL) {
        list_references(plan, next, 1);
    } else if (was != NULL && next == NULL) {
        list_references(plan, was, -1);
    }
    if (slot->kind == DIRECTORY_GROUP && (next != NULL || was != NULL)) {
        index_group(plan, (next != NULL ? next : was)->group, next != NULL);
    }
    slot_replace(plan, slot, item);
    if (next != NULL && IS(next, USER)) {
        rename_keys(plan, next->user);
    }
}
