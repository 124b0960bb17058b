#include "api/iam/apply/identity_export.h"

#include "api/access/user_groups.h"
#include "api/iam/apply/identity_anywhere.h"
#include "api/iam/iam_resources.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

enum { PAGE_BYTES = 256 * 1024 }; /* soft: of entries */

static const enum directory_kind kinds[] = {
    DIRECTORY_ACCOUNT,      DIRECTORY_POLICY,           DIRECTORY_GROUP,
    DIRECTORY_ROLE,         DIRECTORY_INSTANCE_PROFILE, DIRECTORY_USER,
    DIRECTORY_TRUST_ANCHOR, DIRECTORY_ANYWHERE_PROFILE, DIRECTORY_OPEN_ID_PROVIDER};
static const char *const sections[DIRECTORY_KINDS] = {
    [DIRECTORY_POLICY] = "policies", [DIRECTORY_GROUP] = "groups",
    [DIRECTORY_ROLE] = "roles",      [DIRECTORY_INSTANCE_PROFILE] = "instance_profiles",
    [DIRECTORY_USER] = "users",      [DIRECTORY_OPEN_ID_PROVIDER] = PROVIDERS_SECTION};

struct page {
    const struct view *view;
    const struct identity_choice *choice;
    json_t *accounts;
    size_t bytes;
    struct directory_name last;
    bool is_full;
    bool no_memory;
    enum errc code; /* the first failure to read the store */
};

/* --- members --- */

static void put(struct page *page, json_t *object, const char *member, json_t *value) {
    if (json_object_set_new(object, member, value) != 0) {
        page->no_memory = true;
    }
}

/* What is as it would be without being said is not said. */
static void put_text(struct page *page, json_t *object, const char *member, const char *text,
                     const char *usual) {
    if (text != NULL && strcmp(text, usual) != 0) {
        put(page, object, member, json_string(text));
    }
}

static void put_document(struct page *page, json_t *object, const char *member, const char *text) {
    put(page, object, member, json_guard_load(text, strlen(text), 0, NULL));
}

static void put_tags(struct page *page, json_t *object, Redoubt__Tag *const *tags, size_t n) {
    json_t *out = n > 0 ? json_object() : NULL;

    for (size_t i = 0; i < n; i++) {
        put(page, out, tags[i]->key, json_string(tags[i]->value));
    }
    if (n > 0) {
        put(page, object, "tags", out);
    }
}

static int by_text(const void *a, const void *b) {
    return strcmp(json_string_value(*(json_t *const *)a), json_string_value(*(json_t *const *)b));
}

/* In order of their texts, so that two regions that are the same look the same. */
static void put_attached(struct page *page, json_t *object, const Redoubt__Permissions *from) {
    json_t *sorted[LIMIT_ATTACHED_POLICIES] = {NULL};
    size_t n = from->n_attached < ARRAY_LEN(sorted) ? from->n_attached : ARRAY_LEN(sorted);
    json_t *attached = json_array();

    for (size_t i = 0; i < n; i++) {
        sorted[i] = json_string(from->attached[i]);
        page->no_memory = page->no_memory || sorted[i] == NULL;
    }
    if (!page->no_memory) {
        qsort(sorted, n, sizeof(sorted[0]), by_text);
    }
    for (size_t i = 0; i < n; i++) {
        if (json_array_append_new(attached, sorted[i]) != 0) {
            page->no_memory = true;
        }
    }
    put(page, object, "attached", attached);
}

static void put_permissions(struct page *page, json_t *object, const Redoubt__Permissions *from) {
    json_t *own;

    if (from == NULL) {
        return;
    }
    put_text(page, object, "permissions_boundary", from->boundary, "");
    if (from->n_inline_policies > 0) {
        own = json_object();
        for (size_t i = 0; i < from->n_inline_policies; i++) {
            put_document(page, own, from->inline_policies[i]->name,
                         from->inline_policies[i]->document);
        }
        put(page, object, "policies", own);
    }
    if (from->n_attached > 0) {
        put_attached(page, object, from);
    }
}

/* In order of their names, as two regions that are the same have them. */
static void put_groups(struct page *page, json_t *object, const Redoubt__User *user) {
    json_t *sorted[LIMIT_USER_GROUPS] = {NULL};
    json_t *groups = user->n_group_ids > 0 ? json_array() : NULL;
    size_t n = 0;

    for (size_t i = 0; i < user->n_group_ids && n < ARRAY_LEN(sorted); i++) {
        Redoubt__DirectoryEntry *group = NULL;
        if (group_find_by_id(NULL, page->view, user->group_ids[i], &group) == OK && group != NULL) {
            sorted[n] = json_string(group->group->name);
            n += sorted[n] != NULL ? 1 : 0;
        }
        redoubt__directory_entry__free_unpacked(group, NULL);
    }
    qsort(sorted, n, sizeof(sorted[0]), by_text);
    for (size_t i = 0; i < n; i++) {
        page->no_memory = json_array_append_new(groups, sorted[i]) != 0 || page->no_memory;
    }
    if (groups != NULL) {
        put(page, object, "groups", groups);
    }
}

static void put_absent(struct page *page, json_t *object, const Redoubt__Role *role) {
    AUTO(json_text_release) json_t *absent = json_array();

    page->code =
        page->code == OK ? identity_find_absent(page->view, NULL, role, absent) : page->code;
    if (json_array_size(absent) > 0) {
        put(page, object, ABSENT_MEMBER, json_incref(absent));
    }
}

/* --- entries --- */

static json_t *entry_out(struct page *page, const Redoubt__DirectoryEntry *entry,
                         const struct iam_resource *from) {
    json_t *out = json_object();

    put_text(page, out, "path", from->path, "/");
    if (from->kind == DIRECTORY_ROLE) {
        put_text(page, out, "description", entry->role->description, "");
        put_document(page, out, "trust", entry->role->trust_policy);
        put_absent(page, out, entry->role);
        if (entry->role->max_session_seconds != 3600) {
            put(page, out, "max_session", json_integer(entry->role->max_session_seconds));
        }
    } else if (from->kind == DIRECTORY_POLICY) {
        put_text(page, out, "description", entry->policy->description, "");
    }
    for (size_t i = 0; from->kind == DIRECTORY_POLICY && i < entry->policy->n_versions; i++) {
        if (entry->policy->versions[i]->number == entry->policy->default_version) {
            put_document(page, out, "document", entry->policy->versions[i]->document);
        }
    }
    if (from->tags != NULL) {
        put_tags(page, out, *from->tags, *from->n_tags);
    }
    put_permissions(page, out, from->permissions);
    if (from->kind == DIRECTORY_USER) {
        put_groups(page, out, entry->user);
    } else if (from->kind == DIRECTORY_INSTANCE_PROFILE) {
        put_text(page, out, "role", entry->instance_profile->role, "");
    } else if (from->kind == DIRECTORY_OPEN_ID_PROVIDER) {
        const Redoubt__OpenIdProvider *provider = entry->open_id_provider;

        put(page, out, "client_ids", identity_texts(provider->client_ids, provider->n_client_ids));
        put(page, out, "thumbprints",
            identity_texts(provider->thumbprints, provider->n_thumbprints));
    }
    return out;
}

/* The object of that name, made where there is none. Borrowed. */
static json_t *object_in(struct page *page, json_t *object, const char *member) {
    if (json_object_get(object, member) == NULL) {
        put(page, object, member, json_object());
    }
    return json_object_get(object, member);
}

static void add_anywhere(struct page *page, const Redoubt__DirectoryEntry *entry) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);
    const char *list;
    json_t *description = identity_anywhere_describe(entry, &list);
    json_t *account = object_in(page, page->accounts, resource->account);

    put(page, object_in(page, object_in(page, account, ANYWHERE_SECTION), list), resource->id,
        description);
}

static void add(struct page *page, const Redoubt__DirectoryEntry *entry) {
    const struct iam_resource from = identity_resource_of(entry);

    if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_TRUST_ANCHOR ||
        entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ANYWHERE_PROFILE) {
        if (page->choice->has_anywhere) {
            add_anywhere(page, entry);
        }
    } else if (entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCOUNT) {
        const char *name = entry->account->name;
        put(page, object_in(page, page->accounts, entry->account->id), "name",
            json_string(name != NULL ? name : ""));
    } else if (from.kind != DIRECTORY_KINDS &&
               (from.kind != DIRECTORY_OPEN_ID_PROVIDER || page->choice->has_anywhere)) {
        put(page,
            object_in(page, object_in(page, page->accounts, from.account), sections[from.kind]),
            from.name, entry_out(page, entry, &from));
    }
}

/* --- pages --- */

static bool add_next(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct page *page = arg;

    if (page->bytes >= PAGE_BYTES) {
        page->is_full = true;
        return false;
    }
    add(page, entry);
    page->bytes += redoubt__directory_entry__get_packed_size(entry);
    memcpy(page->last.text, name, strlen(name) + 1);
    return !page->no_memory;
}

static enum errc add_kind(const struct view *view, struct page *page, enum directory_kind kind,
                          const char *after) {
    const char *account = page->choice->account;
    struct directory_name prefix;

    /* An account's own entry begins with its id, which nothing else does. */
    if (kind == DIRECTORY_ACCOUNT && account != NULL) {
        return directory_name(&prefix, kind, "", account)
                   ? view_each_directory_entry(view, prefix.text, after, add_next, page)
                   : OK;
    }
    if (!directory_prefix(&prefix, kind, account != NULL ? account : "000000000000")) {
        return OK;
    }
    if (account == NULL) {
        strchr(prefix.text, '/')[1] = '\0';
    }
    return view_each_directory_entry(view, prefix.text, after, add_next, page);
}

static enum errc fill(const struct view *view, struct page *page) {
    const char *after = page->choice->after;
    enum directory_kind from = directory_kind_of(after);
    bool is_behind = after[0] == '\0';
    enum errc code = OK;

    for (size_t i = 0; i < ARRAY_LEN(kinds) && code == OK && !page->is_full; i++) {
        bool is_first = !is_behind && kinds[i] == from;
        if (is_behind || is_first) {
            code = add_kind(view, page, kinds[i], is_first ? after : "");
            is_behind = true;
        }
    }
    return code;
}

static enum errc fill_with_one(const struct view *view, struct page *page) {
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = view_directory_entry(view, page->choice->entry, &entry);

    if (entry != NULL) {
        add(page, entry);
        redoubt__directory_entry__free_unpacked(entry, NULL);
    }
    return code;
}

enum errc identity_export(const struct view *view, const struct identity_choice *choice,
                          struct buf *out) {
    struct page page = {.view = view, .choice = choice};
    AUTO(json_text_release) json_t *answer = NULL;
    enum errc code;

    json_guard_setup();
    answer = json_pack("{s:{s:{}}}", "document", "accounts");
    page.accounts = json_object_get(json_object_get(answer, "document"), "accounts");
    if (answer == NULL) {
        return ERR_NO_MEMORY;
    }
    code = choice->entry != NULL ? fill_with_one(view, &page) : fill(view, &page);
    code = code == OK ? page.code : code;
    if (code == OK && page.is_full) {
        put(&page, answer, "next", json_string(page.last.text));
    }
    if (code == OK && (page.no_memory || !json_text_write(out, answer, JSON_COMPACT))) {
        return ERR_NO_MEMORY;
    }
    return code;
}
