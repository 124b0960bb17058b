#include "storage/directory.h"

#include "storage/access_key_uses.h"
#include "storage/txn_inner.h"

#include <stdio.h>
#include <string.h>

struct kind_row {
    const char *word;
    bool has_account;
    unsigned level;
};

static const struct kind_row kinds[DIRECTORY_KINDS] = {
#define X(symbol, field, type, text, account, since) {(text), (account), (since)},
#include "storage/directory.def"
#undef X
};

/* --- names --- */

bool directory_prefix(struct directory_name *out, enum directory_kind kind, const char *account) {
    const struct kind_row *row = &kinds[kind];
    int len;

    if (!row->has_account) {
        (void)snprintf(out->text, sizeof(out->text), "%s/", row->word);
        return true;
    }
    len = snprintf(out->text, sizeof(out->text), "%s/%s/", row->word, account);
    return strnlen(account, LIMIT_ACCOUNT + 1) == LIMIT_ACCOUNT && strchr(account, '/') == NULL &&
           len > 0;
}

bool directory_name(struct directory_name *out, enum directory_kind kind, const char *account,
                    const char *name) {
    size_t len;
    size_t at;

    if (!directory_prefix(out, kind, account)) {
        return false;
    }
    at = strlen(out->text);
    len = strnlen(name, sizeof(out->text));
    if (len == 0 || len >= sizeof(out->text) - at) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        bool is_large = kinds[kind].has_account && name[i] >= 'A' && name[i] <= 'Z';
        if (name[i] == '/') {
            return false;
        }
        out->text[at + i] = (char)(is_large ? name[i] - 'A' + 'a' : name[i]);
    }
    out->text[at + len] = '\0';
    return true;
}

/* What an entry holds, as the parts of its name. */
struct parts {
    enum directory_kind kind;
    const char *account;
    const char *name;
};

const Redoubt__AnywhereResource *directory_anywhere_resource(const Redoubt__DirectoryEntry *entry,
                                                             enum directory_kind *ret_kind) {
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_TRUST_ANCHOR) {
        *ret_kind = DIRECTORY_TRUST_ANCHOR;
        return entry->trust_anchor->resource;
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ANYWHERE_PROFILE) {
        *ret_kind = DIRECTORY_ANYWHERE_PROFILE;
        return entry->anywhere_profile->resource;
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_REVOCATION_LIST) {
        *ret_kind = DIRECTORY_REVOCATION_LIST;
        return entry->revocation_list->resource;
    }
    return NULL;
}

size_t directory_entry_max(const Redoubt__DirectoryEntry *entry) {
    enum directory_kind kind;

    return directory_anywhere_resource(entry, &kind) != NULL ? DIRECTORY_LARGE_ENTRY
                                                             : LIMIT_DIRECTORY_ENTRY;
}

static void newer_parts_of(const Redoubt__DirectoryEntry *entry, struct parts *ret) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);

    if (resource != NULL) {
        *ret = (struct parts){kind, resource->account, resource->id};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_GROUP) {
        *ret = (struct parts){DIRECTORY_GROUP, entry->group->account, entry->group->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_GROUP_ID) {
        *ret = (struct parts){DIRECTORY_GROUP_ID, "", entry->group_id->id};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE) {
        *ret = (struct parts){DIRECTORY_INSTANCE_PROFILE, entry->instance_profile->account,
                              entry->instance_profile->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_OPEN_ID_PROVIDER) {
        *ret = (struct parts){DIRECTORY_OPEN_ID_PROVIDER, entry->open_id_provider->account,
                              entry->open_id_provider->id};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE) {
        *ret = (struct parts){DIRECTORY_MACHINE, entry->machine->account, entry->machine->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_INCIDENT) {
        *ret = (struct parts){DIRECTORY_INCIDENT, "", INCIDENT_ID};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS) {
        *ret = (struct parts){DIRECTORY_SETTINGS, "", entry->settings->scope};
    }
}

static bool parts_of(const Redoubt__DirectoryEntry *entry, char number[16], struct parts *ret) {
    *ret = (struct parts){.kind = DIRECTORY_KINDS};
    newer_parts_of(entry, ret);
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCOUNT) {
        *ret = (struct parts){DIRECTORY_ACCOUNT, "", entry->account->id};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_USER) {
        *ret = (struct parts){DIRECTORY_USER, entry->user->account, entry->user->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
        *ret = (struct parts){DIRECTORY_ACCESS_KEY, "", entry->access_key->id};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE) {
        *ret = (struct parts){DIRECTORY_ROLE, entry->role->account, entry->role->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_POLICY) {
        *ret = (struct parts){DIRECTORY_POLICY, entry->policy->account, entry->policy->name};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY) {
        (void)snprintf(number, 16, "%u", (unsigned)entry->session_key->number);
        *ret = (struct parts){DIRECTORY_SESSION_KEY, "", number};
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY) {
        (void)snprintf(number, 16, "%u", (unsigned)witness_key_number(entry->witness_key));
        *ret = (struct parts){DIRECTORY_WITNESS_KEY, "", number};
    }
    return ret->kind != DIRECTORY_KINDS && ret->account != NULL && ret->name != NULL;
}

bool directory_name_of(struct directory_name *out, const Redoubt__DirectoryEntry *entry) {
    struct parts parts;
    char number[16];

    return parts_of(entry, number, &parts) &&
           directory_name(out, parts.kind, parts.account, parts.name);
}

/* --- what comes from elsewhere --- */

static bool tags_are_whole(Redoubt__Tag *const *tags, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (tags[i]->key == NULL || tags[i]->value == NULL) {
            return false;
        }
    }
    return true;
}

static bool permissions_are_whole(const Redoubt__Permissions *permissions) {
    for (size_t i = 0; permissions != NULL && i < permissions->n_inline_policies; i++) {
        const Redoubt__InlinePolicy *policy = permissions->inline_policies[i];
        if (policy->name == NULL || policy->document == NULL) {
            return false;
        }
    }
    return true;
}

static bool versions_are_whole(const Redoubt__ManagedPolicy *policy) {
    bool has_default = false;

    for (size_t i = 0; i < policy->n_versions; i++) {
        if (policy->versions[i]->document == NULL) {
            return false;
        }
        has_default = has_default || policy->versions[i]->number == policy->default_version;
    }
    return has_default;
}

static bool user_is_whole(const Redoubt__User *user) {
    return user->path != NULL && user->id != NULL && permissions_are_whole(user->permissions) &&
           tags_are_whole(user->tags, user->n_tags);
}

static bool role_is_whole(const Redoubt__Role *role) {
    return role->path != NULL && role->id != NULL && role->trust_policy != NULL &&
           permissions_are_whole(role->permissions) && tags_are_whole(role->tags, role->n_tags);
}

static bool policy_is_whole(const Redoubt__ManagedPolicy *policy) {
    return policy->path != NULL && policy->id != NULL && versions_are_whole(policy) &&
           tags_are_whole(policy->tags, policy->n_tags);
}

static bool group_is_whole(const Redoubt__UserGroup *group) {
    return group->path != NULL && group->id != NULL && permissions_are_whole(group->permissions);
}

static bool group_id_is_whole(const Redoubt__GroupId *group_id) {
    return group_id->account != NULL && group_id->name != NULL;
}

static bool profile_is_whole(const Redoubt__InstanceProfile *profile) {
    return profile->path != NULL && profile->id != NULL &&
           tags_are_whole(profile->tags, profile->n_tags);
}

static bool open_id_provider_is_whole(const Redoubt__OpenIdProvider *provider) {
    return provider->url != NULL && tags_are_whole(provider->tags, provider->n_tags);
}

static bool machine_is_whole(const Redoubt__Machine *machine) {
    return machine->id != NULL && machine->role != NULL && machine->role_id != NULL &&
           machine->region != NULL;
}

/* Returns true for an entry of any other kind. */
static bool anywhere_is_whole(const Redoubt__DirectoryEntry *entry) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);

    if (resource == NULL) {
        return true;
    }
    if (resource->arn == NULL || resource->name == NULL ||
        !tags_are_whole(resource->tags, resource->n_tags)) {
        return false;
    }
    if (kind == DIRECTORY_TRUST_ANCHOR) {
        return entry->trust_anchor->certificates != NULL;
    }
    if (kind == DIRECTORY_REVOCATION_LIST) {
        const Redoubt__RevocationList *list = entry->revocation_list;

        return list->trust_anchor_id != NULL && list->trust_anchor_arn != NULL && list->has_data;
    }
    for (size_t i = 0; i < entry->anywhere_profile->n_mappings; i++) {
        if (entry->anywhere_profile->mappings[i]->field == NULL) {
            return false;
        }
    }
    return entry->anywhere_profile->has_duration_seconds;
}

bool directory_entry_is_whole(const Redoubt__DirectoryEntry *entry) {
    const Redoubt__DirectoryEntry__WhoCase who = entry->who_case;
    struct directory_name name;

    return directory_name_of(&name, entry) && anywhere_is_whole(entry) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY ||
            entry->access_key->account != NULL) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_USER || user_is_whole(entry->user)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_ROLE || role_is_whole(entry->role)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_POLICY || policy_is_whole(entry->policy)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_GROUP || group_is_whole(entry->group)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_GROUP_ID || group_id_is_whole(entry->group_id)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS ||
            tags_are_whole(entry->settings->values, entry->settings->n_values)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_INCIDENT ||
            (entry->incident->stolen != NULL && entry->incident->regions != NULL)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE || machine_is_whole(entry->machine)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE ||
            profile_is_whole(entry->instance_profile)) &&
           (who != REDOUBT__DIRECTORY_ENTRY__WHO_OPEN_ID_PROVIDER ||
            open_id_provider_is_whole(entry->open_id_provider));
}

enum directory_kind directory_kind_of(const char *name) {
    for (size_t i = 0; i < DIRECTORY_KINDS; i++) {
        size_t len = strlen(kinds[i].word);
        if (strncmp(name, kinds[i].word, len) == 0 && name[len] == '/') {
            return (enum directory_kind)i;
        }
    }
    return DIRECTORY_KINDS;
}

unsigned directory_kind_level(enum directory_kind kind) {
    return kinds[kind].level;
}

const char *const directory_secret_prefixes[DIRECTORY_SECRET_KINDS] = {
    "access-key/", "session-key/", "machine/", "witness-key/"};

bool directory_secret(const Redoubt__DirectoryEntry *entry, struct directory_secret *ret) {
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
        ret->what = "access key";
        ret->id = entry->access_key->id;
        ret->sealed = &entry->access_key->secret;
        return true;
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SESSION_KEY) {
        (void)snprintf(ret->digits, sizeof(ret->digits), "%u",
                       (unsigned)entry->session_key->number);
        ret->what = "session key";
        ret->id = ret->digits;
        ret->sealed = &entry->session_key->secret;
        return true;
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_MACHINE) {
        ret->what = "machine authority";
        ret->id = entry->machine->id;
        ret->sealed = &entry->machine->authority;
        return true;
    }
    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_WITNESS_KEY) {
        (void)snprintf(ret->digits, sizeof(ret->digits), "%u",
                       (unsigned)witness_key_number(entry->witness_key));
        ret->what = "witness key";
        ret->id = ret->digits;
        ret->sealed = &entry->witness_key->secret;
        return true;
    }
    return false;
}

/* --- reading --- */

enum errc view_directory(const struct view *view, Redoubt__Directory **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_DIRECTORY);
    *ret = view_get(view, true, &key, RECORD_DIRECTORY, &code);
    return code;
}

enum errc view_directory_entry(const struct view *view, const char *name,
                               Redoubt__DirectoryEntry **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_directory_entry(&key, name), &key, RECORD_DIRECTORY_ENTRY, &code);
    return code;
}

/* "d" and the name, with an end that keys do not have. */
static bool name_of_key(const uint8_t *key, size_t len, struct directory_name *ret) {
    if (len < 2 || len > LIMIT_DIRECTORY_NAME + 1) {
        return false;
    }
    memcpy(ret->text, key + 1, len - 1);
    ret->text[len - 1] = '\0';
    return true;
}

enum errc view_each_directory_entry(const struct view *view, const char *prefix, const char *after,
                                    bool (*each)(void *arg, const char *name,
                                                 const Redoubt__DirectoryEntry *entry),
                                    void *arg) {
    struct key begin;
    struct key from;
    struct scan scan;

    key_begin(&begin, KEY_SPACE_ENTRY);
    if ((prefix[0] != '\0' && !key_directory_entry(&begin, prefix)) ||
        (after[0] != '\0' && !key_directory_entry(&from, after))) {
        return OK;
    }
    scan_begin(&scan, view, &begin, after[0] != '\0' ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        Redoubt__DirectoryEntry *entry = scan_message(&scan, RECORD_DIRECTORY_ENTRY);
        struct directory_name name;
        if (!name_of_key(scan.key, scan.key_len, &name)) {
            scan.code = ERR_CORRUPT;
        } else if (entry != NULL) {
            scan.is_over = !each(arg, name.text, entry);
        }
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    return scan_outcome(&scan, "reading the directory's entries");
}

enum errc view_each_directory_change(const struct view *view, uint64_t after, bool is_deleted,
                                     bool (*each)(void *arg, uint64_t revision, const char *name),
                                     void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    if (after == UINT64_MAX) {
        return OK;
    }
    key_directory_changes(&prefix, is_deleted);
    key_directory_change(&from, is_deleted, after + 1);
    scan_begin(&scan, view, &prefix, &from);
    while (scan_row(&scan)) {
        Redoubt__DirectoryRow *row = scan_message(&scan, RECORD_DIRECTORY_ROW);
        uint64_t revision;
        if (!key_parse_directory_change(scan.key, scan.key_len, &revision)) {
            scan.code = ERR_CORRUPT;
        } else if (row != NULL) {
            scan.is_over = !each(arg, revision, row->name);
        }
        redoubt__directory_row__free_unpacked(row, NULL);
    }
    return scan_outcome(&scan, "reading the directory's changes");
}

/* --- writing --- */

void txn_put_directory(struct txn *txn, const Redoubt__Directory *directory) {
    struct key key;

    key_begin(&key, KEY_SPACE_DIRECTORY);
    txn_put(txn, &key, RECORD_DIRECTORY, &directory->base);
}

static void put_row(struct txn *txn, bool is_deleted, uint64_t revision, const char *name) {
    Redoubt__DirectoryRow row = REDOUBT__DIRECTORY_ROW__INIT;
    struct directory_name copy;
    struct key key;

    (void)snprintf(copy.text, sizeof(copy.text), "%s", name);
    row.name = copy.text;
    key_directory_change(&key, is_deleted, revision);
    txn_put(txn, &key, RECORD_DIRECTORY_ROW, &row.base);
}

/* The row of the entry's last change goes: each entry has one. */
static void drop_row(struct txn *txn, const char *name) {
    Redoubt__DirectoryEntry *former = NULL;
    struct key key;

    CHECK(view_directory_entry(&txn->view, name, &former) == OK);
    if (former != NULL) {
        key_directory_change(&key, false, former->revision);
        txn_delete(txn, &key);
        redoubt__directory_entry__free_unpacked(former, NULL);
    }
}

void txn_put_directory_entry(struct txn *txn, const Redoubt__DirectoryEntry *entry) {
    struct directory_name name;
    struct key key;

    CHECK(entry->has_revision && directory_name_of(&name, entry));
    drop_row(txn, name.text);
    CHECK(key_directory_entry(&key, name.text));
    txn_put(txn, &key, RECORD_DIRECTORY_ENTRY, &entry->base);
    put_row(txn, false, entry->revision, name.text);
}

void txn_delete_directory_entry(struct txn *txn, const char *name, uint64_t revision) {
    struct key key;

    drop_row(txn, name);
    CHECK(key_directory_entry(&key, name));
    txn_delete(txn, &key);
    put_row(txn, true, revision, name);
    if (directory_kind_of(name) == DIRECTORY_ACCESS_KEY) {
        txn_delete_access_key_use(txn, strchr(name, '/') + 1);
    } else if (directory_kind_of(name) == DIRECTORY_ROLE) {
        txn_delete_access_key_use(txn, name);
    }
}

void txn_forget_directory_deletion(struct txn *txn, uint64_t revision) {
    struct key key;

    key_directory_change(&key, true, revision);
    txn_delete(txn, &key);
}
