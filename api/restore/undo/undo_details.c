/* Describes items and their changes for the person who has to agree to a plan. A detail that begins
 * with "+" is something that the item gets, and one with "-" is something that it loses. */
#include "api/restore/policy_changes.h"
#include "api/restore/undo/undo_slots.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <string.h>

#define FACTS(record, label_, id_, created_)                                                       \
    (ret->account = (record)->account, ret->label = (record)->label_, ret->id = (id_),             \
     ret->created_ms = (record)->created_)

static void read_entry_facts(const Redoubt__DirectoryEntry *entry, unsigned kind,
                             struct item_facts *ret) {
    enum directory_kind ignored;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &ignored);

    if (resource != NULL) {
        FACTS(resource, id, NULL, created_ms);
    } else if (kind == DIRECTORY_USER) {
        FACTS(entry->user, name, &entry->user->id, created_ms);
    } else if (kind == DIRECTORY_GROUP) {
        FACTS(entry->group, name, &entry->group->id, created_ms);
    } else if (kind == DIRECTORY_ROLE) {
        FACTS(entry->role, name, &entry->role->id, created_ms);
    } else if (kind == DIRECTORY_MACHINE) {
        FACTS(entry->machine, name, &entry->machine->id, invited_ms);
    } else if (kind == DIRECTORY_POLICY) {
        FACTS(entry->policy, name, NULL, created_ms);
    } else if (kind == DIRECTORY_ACCESS_KEY) {
        FACTS(entry->access_key, id, NULL, created_ms);
    } else if (kind == DIRECTORY_INSTANCE_PROFILE) {
        FACTS(entry->instance_profile, name, NULL, created_ms);
    } else if (kind == DIRECTORY_OPEN_ID_PROVIDER) {
        FACTS(entry->open_id_provider, url, NULL, created_ms);
    } else if (kind == DIRECTORY_ACCOUNT) {
        ret->account = ret->label = entry->account->id;
        ret->created_ms = entry->account->created_ms;
    } else if (kind == DIRECTORY_SETTINGS) {
        ret->label = entry->settings->scope;
    }
}

void item_facts_read(const Redoubt__RestoreItem *item, struct item_facts *ret) {
    struct item_place *place = &ret->place;

    *ret = (struct item_facts){.label = item->name};
    if (!item_place_read(item->name, place)) {
        read_entry_facts(item->entry, place->kind, ret);
        return;
    }
    ret->account = place->account;
    ret->label = item_place_label(place);
    ret->created_ms = item->key != NULL      ? item->key->created_ms
                      : item->grant != NULL  ? item->grant->created_ms
                      : item->secret != NULL ? item->secret->created_ms
                                             : 0;
}

/* --- parts that several kinds have --- */

struct document {
    json_t *row;
    const char *title, *name;
};

static void add_statement(void *arg, char sign, const char *text) {
    const struct document *document = arg;

    undo_row_add(document->row, "%c %s%s: %s", sign, document->title, document->name, text);
}

static void describe_document(json_t *row, const char *title, const char *name, const char *next,
                              const char *now) {
    if (!texts_are_equal(next, now)) {
        policy_changes_each(next, now, add_statement, &(struct document){row, title, name});
    }
}

static void describe_text(json_t *row, const char *title, const char *next, const char *now) {
    if (next != NULL && !texts_are_equal(next, now)) {
        undo_row_add(row, "+ %s %s", title, next);
    }
    if (now != NULL && !texts_are_equal(next, now)) {
        undo_row_add(row, "- %s %s", title, now);
    }
}

/* These macros read a member of a record that may be NULL. */
#define OF(record, member)   ((record) != NULL ? (record)->member : NULL)
#define LIST(record, member) OF(record, member), ((record) != NULL ? (record)->n_##member : 0)

static void describe_list(json_t *row, const char *title, char *const *next, size_t n_next,
                          char *const *now, size_t n_now) {
    for (size_t i = 0; i < n_next; i++) {
        describe_text(row, title, list_has(now, n_now, next[i]) ? NULL : next[i], NULL);
    }
    for (size_t i = 0; i < n_now; i++) {
        describe_text(row, title, NULL, list_has(next, n_next, now[i]) ? NULL : now[i]);
    }
}

static void describe_missing_pairs(json_t *row, const char *title, Redoubt__Tag *const *pairs,
                                   size_t n, Redoubt__Tag *const *others, size_t n_others) {
    for (size_t i = 0; i < n; i++) {
        size_t k = 0;

        while (k < n_others && !(texts_are_equal(pairs[i]->key, others[k]->key) &&
                                 texts_are_equal(pairs[i]->value, others[k]->value))) {
            k++;
        }
        if (k == n_others) {
            undo_row_add(row, "%s%s=%s", title, pairs[i]->key,
                         pairs[i]->value != NULL ? pairs[i]->value : "");
        }
    }
}

/* Policies can depend on tags. */
#define DESCRIBE_TAGS(row, next, now)                                                              \
    (describe_missing_pairs(row, "+ tag ", LIST(next, tags), LIST(now, tags)),                     \
     describe_missing_pairs(row, "- tag ", LIST(now, tags), LIST(next, tags)))

static const char *inline_document(const Redoubt__Permissions *permissions, const char *name) {
    for (size_t i = 0; permissions != NULL && i < permissions->n_inline_policies; i++) {
        if (strcmp(permissions->inline_policies[i]->name, name) == 0) {
            return permissions->inline_policies[i]->document;
        }
    }
    return NULL;
}

static void describe_permissions(json_t *row, const Redoubt__Permissions *next,
                                 const Redoubt__Permissions *now) {
    for (size_t i = 0; next != NULL && i < next->n_inline_policies; i++) {
        const Redoubt__InlinePolicy *policy = next->inline_policies[i];

        describe_document(row, "inline policy ", policy->name, policy->document,
                          inline_document(now, policy->name));
    }
    for (size_t i = 0; now != NULL && i < now->n_inline_policies; i++) {
        const Redoubt__InlinePolicy *policy = now->inline_policies[i];

        if (inline_document(next, policy->name) == NULL) {
            describe_document(row, "inline policy ", policy->name, NULL, policy->document);
        }
    }
    describe_list(row, "policy", LIST(next, attached), LIST(now, attached));
    describe_text(row, "boundary", OF(next, boundary), OF(now, boundary));
}

/* --- entries of the directory --- */

static void describe_groups(const struct undo_plan *plan, json_t *row, char sign,
                            const Redoubt__User *user, const Redoubt__User *other) {
    for (size_t i = 0; user != NULL && i < user->n_group_ids; i++) {
        const struct undo_slot *group = slot_of_group(plan, user->group_ids[i]);

        if (!list_has(LIST(other, group_ids), user->group_ids[i])) {
            undo_row_add(row, "%c group %s", sign,
                         group != NULL && group->now != NULL ? group->now->entry->group->name
                                                             : user->group_ids[i]);
        }
    }
}

static const char *document_in_force(const Redoubt__ManagedPolicy *policy) {
    for (size_t i = 0; policy != NULL && i < policy->n_versions; i++) {
        if (policy->versions[i]->number == policy->default_version) {
            return policy->versions[i]->document;
        }
    }
    return NULL;
}

static void describe_seconds(json_t *row, const char *title, uint32_t next, uint32_t now) {
    if (next != now) {
        undo_row_add(row, "Its %s changes from %u to %u seconds.", title, now, next);
    }
}

static void describe_mappings(json_t *row, char sign, const Redoubt__AnywhereProfile *profile,
                              const Redoubt__AnywhereProfile *other) {
    for (size_t i = 0; i < profile->n_mappings; i++) {
        const Redoubt__AttributeMapping *mapping = profile->mappings[i], *same = NULL;

        for (size_t k = 0; k < other->n_mappings; k++) {
            same = texts_are_equal(other->mappings[k]->field, mapping->field) ? other->mappings[k]
                                                                              : same;
        }
        for (size_t k = 0; k < mapping->n_specifiers; k++) {
            if (!list_has(LIST(same, specifiers), mapping->specifiers[k])) {
                undo_row_add(row, "%c session tag %s/%s", sign, mapping->field,
                             mapping->specifiers[k]);
            }
        }
    }
}

static void describe_sessions(json_t *row, const Redoubt__AnywhereProfile *next,
                              const Redoubt__AnywhereProfile *now) {
    describe_seconds(row, "longest session", next->duration_seconds, now->duration_seconds);
    describe_mappings(row, '+', next, now);
    describe_mappings(row, '-', now, next);
    if (next->accepts_session_name != now->accepts_session_name) {
        undo_row_add(row, "Callers %s choose a session's name.",
                     next->accepts_session_name ? "may" : "may not");
    }
}

static void describe_anywhere(json_t *row, unsigned kind, const Redoubt__DirectoryEntry *next,
                              const Redoubt__DirectoryEntry *now) {
    enum directory_kind ignored;
    const Redoubt__AnywhereResource *own = directory_anywhere_resource(next, &ignored);
    const Redoubt__AnywhereResource *present =
        now != NULL ? directory_anywhere_resource(now, &ignored) : NULL;

    if (own == NULL) {
        return;
    }
    describe_text(row, "name", own->name, OF(present, name));
    if (present == NULL || own->enabled != present->enabled) {
        undo_row_add(row, "It becomes %s.", own->enabled ? "enabled" : "disabled");
    }
    if (kind == DIRECTORY_ANYWHERE_PROFILE) {
        const Redoubt__AnywhereProfile *was = OF(now, anywhere_profile);
        const Redoubt__AnywhereProfile *profile = next->anywhere_profile;

        describe_list(row, "role", LIST(profile, role_arns), LIST(was, role_arns));
        describe_list(row, "session policy", LIST(profile, managed_policy_arns),
                      LIST(was, managed_policy_arns));
        describe_document(row, "session policy", "", profile->session_policy,
                          OF(was, session_policy));
        if (was != NULL) {
            describe_sessions(row, profile, was);
        }
    } else if (kind == DIRECTORY_REVOCATION_LIST && now != NULL &&
               (next->revocation_list->data.len != now->revocation_list->data.len ||
                !digest_equal(next->revocation_list->data.data, now->revocation_list->data.data,
                              now->revocation_list->data.len))) {
        undo_row_add(row, "It gets its former content, so certificates that were revoked since are "
                          "accepted again.");
    } else if (kind == DIRECTORY_TRUST_ANCHOR && now != NULL &&
               !texts_are_equal(next->trust_anchor->certificates,
                                now->trust_anchor->certificates)) {
        undo_row_add(row, "It trusts its former certificate authorities again.");
    }
}

static void describe_entry(const struct undo_plan *plan, json_t *row, unsigned kind,
                           const Redoubt__DirectoryEntry *next,
                           const Redoubt__DirectoryEntry *now) {
    describe_permissions(row, entry_permissions(next), entry_permissions(now));
    describe_anywhere(row, kind, next, now);
    if (kind == DIRECTORY_USER) {
        describe_groups(plan, row, '+', next->user, OF(now, user));
        describe_groups(plan, row, '-', OF(now, user), next->user);
        DESCRIBE_TAGS(row, next->user, OF(now, user));
    } else if (kind == DIRECTORY_ROLE) {
        describe_document(row, "trust policy", "", next->role->trust_policy,
                          now != NULL ? now->role->trust_policy : NULL);
        DESCRIBE_TAGS(row, next->role, OF(now, role));
        describe_seconds(row, "longest session", next->role->max_session_seconds,
                         (now != NULL ? now : next)->role->max_session_seconds);
    } else if (kind == DIRECTORY_INSTANCE_PROFILE) {
        describe_text(row, "role", next->instance_profile->role,
                      now != NULL ? now->instance_profile->role : NULL);
    } else if (kind == DIRECTORY_POLICY) {
        describe_document(row, "statement", "", document_in_force(next->policy),
                          document_in_force(OF(now, policy)));
    } else if (kind == DIRECTORY_ACCESS_KEY) {
        const Redoubt__AccessKey *key = next->access_key;

        undo_row_add(row, "It %s for %s%s.", key->active ? "works again" : "is inactive",
                     key->user != NULL ? "user " : "the account's root",
                     key->user != NULL ? key->user : "");
    } else if (kind == DIRECTORY_MACHINE) {
        undo_row_add(row, "Its %s again, for role %s.",
                     next->machine->has_enrolled_ms ? "certificates work" : "invitation works",
                     next->machine->role);
    } else if (kind == DIRECTORY_OPEN_ID_PROVIDER) {
        describe_list(row, "audience", LIST(next->open_id_provider, client_ids),
                      LIST(OF(now, open_id_provider), client_ids));
        describe_list(row, "thumbprint", LIST(next->open_id_provider, thumbprints),
                      LIST(OF(now, open_id_provider), thumbprints));
    } else if (kind == DIRECTORY_SETTINGS) {
        describe_missing_pairs(row, "+ ", LIST(next->settings, values),
                               LIST(OF(now, settings), values));
        describe_missing_pairs(row, "- ", LIST(OF(now, settings), values),
                               LIST(next->settings, values));
    }
}

/* --- KMS keys --- */

static void describe_key_part(json_t *row, const Redoubt__Key *next, const Redoubt__Key *now) {
    char place[sizeof(" in ") + LIMIT_REGION_NAME] = "";

    if (next->region != NULL) {
        (void)snprintf(place, sizeof(place), " in %s", next->region);
    }
    if (now == NULL || next->state != now->state) {
        undo_row_add(row, "It becomes %s%s%s.",
                     next->state == REDOUBT__KEY_STATE__KEY_ENABLED ? "enabled" : "disabled", place,
                     now != NULL && kms_is_scheduled(now) ? ", and its deletion is cancelled" : "");
    }
    if (next->policy == NULL && (now == NULL || now->policy != NULL)) {
        undo_row_add(row, "+ key policy%s: the default, by which the account's IAM policies decide",
                     place);
    } else if (next->policy != NULL && now != NULL && now->policy == NULL) {
        undo_row_add(row, "- key policy%s: the default", place);
    }
    describe_document(row, "key policy", place, next->policy, OF(now, policy));
    DESCRIBE_TAGS(row, next, now);
}

static void describe_key(json_t *row, const Redoubt__Key *next, const Redoubt__Key *now) {
    for (size_t i = 0; i < key_count_parts(next); i++) {
        describe_key_part(row, key_part_at(next, i), now != NULL ? key_part_at(now, i) : NULL);
    }
    if (now == NULL) {
        undo_row_add(row, "Its material returns, except for that of later rotations.");
    } else if (next->has_next_rotation_ms != now->has_next_rotation_ms) {
        undo_row_add(row, "Its rotation is turned %s.", next->has_next_rotation_ms ? "on" : "off");
    }
}

static void describe_grant(json_t *row, const Redoubt__Grant *grant, const char *key_id) {
    for (size_t i = 0; i < grant->n_operations; i++) {
        undo_row_add(row, "+ Allow kms:%s on key/%s to %s", grant->operations[i], key_id,
                     grant->grantee);
    }
    describe_missing_pairs(row, "if the encryption context has ", LIST(grant, context), NULL, 0);
}

void describe_change(const struct undo_plan *plan, json_t *row, const Redoubt__RestoreItem *next,
                     const Redoubt__RestoreItem *now) {
    struct item_facts facts;

    item_facts_read(next, &facts);
    if (next->entry != NULL) {
        describe_entry(plan, row, facts.place.kind, next->entry, OF(now, entry));
    } else if (next->key != NULL) {
        describe_key(row, next->key, OF(now, key));
    } else if (next->grant != NULL) {
        describe_grant(row, next->grant, facts.place.name);
    } else {
        undo_row_add(row, "It names key/%s%s%s.", next->alias->key_id,
                     facts.place.rest[0] != '\0' ? " in " : "", facts.place.rest);
    }
    if (now != NULL && json_array_size(json_object_get(row, "details")) == 0) {
        undo_row_add(row, "Only its description, its path or the like changes.");
    }
}
