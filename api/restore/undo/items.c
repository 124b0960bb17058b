#include "api/restore/undo/items.h"

#include "base/wipe.h"
#include "model/secret_id.h"
#include "state/commands/state.h"
#include "storage/grants.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/sign_outs.h"
#include "storage/view_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALIAS "alias/"

/* --- names --- */

unsigned item_kind_of(const char *name) {
    static const char *const prefixes[] = {"key/", ALIAS, "grant/", "secret/"};

    for (unsigned i = 0; i < ARRAY_LEN(prefixes); i++) {
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0) {
            return ITEM_KEY + i;
        }
    }
    const enum directory_kind kind = directory_kind_of(name);

    return kind != DIRECTORY_KINDS ? (unsigned)kind : (unsigned)ITEM_KINDS;
}

bool item_place_read(const char *name, struct item_place *ret) {
    *ret = (struct item_place){.kind = item_kind_of(name)};
    if (ret->kind < ITEM_KEY || ret->kind == ITEM_KINDS) {
        return false;
    }
    const char *account = strchr(name, '/') + 1;

    (void)snprintf(ret->account, sizeof(ret->account), "%s", account);
    if (!account_is_valid(ret->account) || account[LIMIT_ACCOUNT] != '/') {
        return false;
    }
    const char *own = account + LIMIT_ACCOUNT + 1;
    const char *end = ret->kind == ITEM_ALIAS   ? strrchr(own, '@')
                      : ret->kind == ITEM_GRANT ? strrchr(own, '/')
                                                : own + strlen(own);

    if (end == NULL || end == own || (ret->kind != ITEM_SECRET && end - own > LIMIT_ALIAS)) {
        return false;
    }
    return (size_t)snprintf(ret->name, sizeof(ret->name), "%s%.*s",
                            ret->kind == ITEM_ALIAS ? ALIAS : "", (int)(end - own),
                            own) < sizeof(ret->name) &&
           (size_t)snprintf(ret->rest, sizeof(ret->rest), "%s", *end != '\0' ? end + 1 : "") <
               sizeof(ret->rest);
}

const char *item_place_label(const struct item_place *place) {
    return place->kind == ITEM_GRANT   ? place->rest
           : place->kind == ITEM_ALIAS ? place->name + strlen(ALIAS)
                                       : place->name;
}

/* --- messages --- */

void item_release(Redoubt__RestoreItem **item) {
    redoubt__restore_item__free_unpacked(*item, NULL);
    *item = NULL;
}

bool item_is_deletion(const Redoubt__RestoreItem *item) {
    return item->entry == NULL && item->key == NULL && item->alias == NULL && item->grant == NULL &&
           item->secret == NULL;
}

void item_digest(const ProtobufCMessage *message, uint8_t ret[DIGEST_SIZE]) {
    uint8_t *bytes = must_calloc(protobuf_c_message_get_packed_size(message) + 1, 1);

    digest_sha256(bytes, protobuf_c_message_pack(message, bytes), ret);
    free(bytes);
}

void items_encode(struct buf *out, const Redoubt__RestoreItems *items) {
    uint8_t *bytes = wipe_malloc(redoubt__restore_items__get_packed_size(items) + 1);

    if (bytes != NULL) {
        base64_encode(out, bytes, redoubt__restore_items__pack(items, bytes));
    }
    out->failed = out->failed || bytes == NULL;
    wipe_free(bytes);
}

Redoubt__RestoreItems *items_decode(const char *text, ProtobufCAllocator *allocator) {
    const size_t len = strlen(text);
    uint8_t *bytes = wipe_malloc(len + 1);
    size_t n = 0;
    Redoubt__RestoreItems *items = bytes != NULL && base64_decode(text, len, bytes, &n)
                                       ? redoubt__restore_items__unpack(allocator, n, bytes)
                                       : NULL;

    wipe_free(bytes);
    return items;
}

const Redoubt__Group *item_owner(const struct item_source *source, const Redoubt__Group *group) {
    return group != NULL && group_role(group, source->region, NULL) != GROUP_OUTSIDE ? group : NULL;
}

/* --- walks --- */

struct walk {
    const struct item_source *source;
    item_fn *each;
    void *arg;
    struct item_place after; /* zeroed at the start of a section */
    char account[LIMIT_ACCOUNT + 1];
    const Redoubt__Key *key; /* the key whose grants are walked */
    char name[ITEM_NAME];
    bool is_stopped;
    enum errc code;
};

static bool goes_on(const struct walk *walk) {
    return !walk->is_stopped && walk->code == OK;
}

/* Passes `item`, which may be NULL, to the callback under the name walk->name. */
static bool emit(struct walk *walk, Redoubt__RestoreItem *item, const Redoubt__Group *group,
                 bool is_last_of_record) {
    if (item != NULL) {
        item->name = walk->name;
    }
    walk->is_stopped = !walk->each(walk->arg, item, item_owner(walk->source, group),
                                   is_last_of_record ? walk->name : NULL);
    return goes_on(walk);
}

#define NAME_ITEM(walk, ...) (void)snprintf((walk)->name, sizeof((walk)->name), __VA_ARGS__)

static bool visit_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    const enum directory_kind kind = directory_kind_of(name);
    struct walk *walk = arg;
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *copy = message_copy(&entry->base);
    struct directory_secret secret;

    copy->has_revision = copy->has_epoch = false;
    if (directory_secret(copy, &secret)) {
        secret.sealed->len = 0;
    }
    item.entry = copy;
    NAME_ITEM(walk, "%s", name);
    return emit(walk, !directory_kind_is_internal(kind) ? &item : NULL, NULL, true);
}

static bool visit_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct walk *walk = arg;
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
    AUTO(key_release) Redoubt__Key *copy = message_copy(&key->base);

    copy->has_revision = copy->has_grants = false;
    copy->grants = 0;
    for (size_t i = 0; i < copy->n_versions; i++) {
        copy->versions[i]->has_wrapped = copy->versions[i]->has_root = false;
    }
    item.key = copy;
    NAME_ITEM(walk, "key/%s/%s", account, key->id);
    return emit(walk, key->is_customers ? &item : NULL,
                groups_find_owner(walk->source->groups, key), true);
}

static bool visit_grant(void *arg, const Redoubt__Grant *grant) {
    struct walk *walk = arg;
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;

    item.grant = (Redoubt__Grant *)(uintptr_t)grant;
    NAME_ITEM(walk, "grant/%s/%s/%s", walk->account, walk->key->id, grant->id);
    return emit(walk, &item, groups_find_owner(walk->source->groups, walk->key), true);
}

static bool visit_grants(struct walk *walk, const char *account, const Redoubt__Key *key,
                         const char *after) {
    (void)snprintf(walk->account, sizeof(walk->account), "%s", account);
    walk->key = key;
    if (key != NULL && key->grants > 0) {
        walk->code =
            view_each_grant(walk->source->view, account, key->id, "", after, visit_grant, walk);
    }
    return goes_on(walk);
}

static bool visit_all_grants(void *arg, const char *account, const Redoubt__Key *key) {
    return visit_grants(arg, account, key, "");
}

/* The one target of a regional alias is named after its region, because that is the name which it
 * keeps when its key joins a group. */
static void visit_targets(struct walk *walk, const char *alias) {
    const struct item_source *source = walk->source;
    struct alias_targets targets;

    walk->code = view_alias_targets(source->view, walk->account, alias, &targets);
    for (size_t i = 0; goes_on(walk) && i < targets.n; i++) {
        struct alias_target *target = &targets.items[i];
        Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
        Redoubt__AliasItem own = REDOUBT__ALIAS_ITEM__INIT;
        AUTO(key_release) Redoubt__Key *key = NULL;

        if (target->key_id[0] != '\0') {
            walk->code = view_key(source->view, walk->account, target->key_id, &key);
        }
        const Redoubt__Group *owner = item_owner(source, groups_find_owner(source->groups, key));

        own.key_id = target->key_id;
        FIELD_SET(&own, is_default, i == 0);
        own.created_ms = target->dates.created_ms;
        own.updated_ms = target->dates.updated_ms;
        own.has_created_ms = own.created_ms != 0;
        own.has_updated_ms = own.updated_ms != 0;
        item.alias = &own;
        NAME_ITEM(walk, ALIAS "%s/%s@%s", walk->account, alias + strlen(ALIAS),
                  target->region[0] != '\0' || owner != NULL ? target->region : source->region);
        (void)emit(walk, key != NULL && key->is_customers ? &item : NULL, owner,
                   i + 1 == targets.n);
    }
}

/* The store reports an alias once for each of its targets. */
static bool visit_alias(void *arg, const char *alias, const char *key_id) {
    struct walk *walk = arg;

    if (strcmp(alias, walk->after.name) != 0 && strncmp(alias, ALIAS, strlen(ALIAS)) == 0) {
        (void)snprintf(walk->after.name, sizeof(walk->after.name), "%s", alias);
        visit_targets(walk, alias);
    }
    return goes_on(walk);
}

/* An account has aliases only if it has keys. */
static bool visit_aliases(void *arg, const char *account, const Redoubt__Key *key) {
    struct walk *walk = arg;
    char after[sizeof(walk->after.name)];

    if (strcmp(account, walk->account) <= 0) {
        return true;
    }
    (void)snprintf(walk->account, sizeof(walk->account), "%s", account);
    if (strcmp(account, walk->after.account) != 0) {
        walk->after.name[0] = '\0';
    }
    memcpy(after, walk->after.name, sizeof(after));
    const enum errc code =
        view_each_alias_in(walk->source->view, account, EVERY_REGION, after, visit_alias, walk);

    walk->code = walk->code == OK ? code : walk->code;
    return goes_on(walk);
}

static void add_text(struct digest_stream *stream, const char *text) {
    digest_stream_add(stream, text != NULL ? text : "", text != NULL ? strlen(text) + 1 : 1);
}

static void add_rotation(struct digest_stream *stream, const Redoubt__Rotation *rotation) {
    const int64_t days =
        rotation->schedule_expression == NULL ? rotation->automatically_after_days : 0;

    add_text(stream, rotation->enabled ? "enabled" : "");
    add_text(stream, rotation->function_arn);
    add_text(stream, rotation->external_role_arn);
    add_text(stream, rotation->schedule_expression);
    add_text(stream, rotation->duration);
    digest_stream_add(stream, &days, sizeof(days));
}

/* The digest leaves out what differs between the members of a group, such as their own keys. */
static void digest_secret(const Redoubt__Secret *secret, const struct view_links *links,
                          uint8_t ret[DIGEST_SIZE]) {
    const Redoubt__Grouped *grouped = secret->group;
    struct digest_stream *stream = digest_stream_new();

    add_text(stream, secret->description);
    add_text(stream, secret->type);
    add_text(stream, secret->policy);
    add_text(stream, grouped == NULL        ? secret->kms_key_id
                     : grouped->key != NULL ? grouped->key->name
                                            : NULL);
    for (size_t i = 0; i < secret->n_tags; i++) {
        add_text(stream, secret->tags[i]->key);
        add_text(stream, secret->tags[i]->value);
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        add_text(stream, secret->versions[i]->id);
        for (size_t k = 0; k < secret->versions[i]->n_stages; k++) {
            add_text(stream, secret->versions[i]->stages[k]);
        }
    }
    if (secret->rotation != NULL) {
        add_rotation(stream, secret->rotation);
    }
    for (size_t i = 0; i < (grouped != NULL ? grouped->n_replicas : links->n); i++) {
        add_text(stream, grouped != NULL ? grouped->replicas[i]->region : links->items[i]->region);
    }
    digest_stream_end(stream, ret);
    digest_stream_free(stream);
}

static bool has_outside_replica(const Redoubt__Grouped *grouped) {
    for (size_t i = 0; grouped != NULL && i < grouped->n_replicas; i++) {
        if (grouped->replicas[i]->via != NULL) {
            return true;
        }
    }
    return false;
}

/* Replicas and copies follow their primaries, so they are no items. */
static bool visit_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct walk *walk = arg;
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
    Redoubt__SecretItem own = REDOUBT__SECRET_ITEM__INIT;
    struct view_links links = {.n = 0};
    uint8_t digest[DIGEST_SIZE];
    const bool is_item =
        !secret->has_deletion_ms && secret->replica_of == NULL && secret->account_origin == NULL;

    if (is_item && secret->group == NULL) {
        walk->code = view_links(walk->source->view, place->account, place->name, &links);
    }
    digest_secret(secret, &links, digest);
    own.suffix = secret->suffix;
    FIELD_SET(&own, created_ms, secret->created_ms);
    FIELD_SET(&own, digest, ((ProtobufCBinaryData){.data = digest, .len = DIGEST_SIZE / 2}));
    FIELD_SET(&own, has_replicas, links.n > 0 || has_outside_replica(secret->group));
    view_links_free(&links);
    item.secret = &own;
    NAME_ITEM(walk, "secret/%s/%s", place->account, place->name);
    return emit(walk, is_item ? &item : NULL,
                groups_find_secret(walk->source->groups, place->account, place->name), true);
}

static bool emit_withdrawal(struct walk *walk, const char *id, int64_t withdrawn_ms,
                            int64_t deleted_ms) {
    Redoubt__RestoreItem item = REDOUBT__RESTORE_ITEM__INIT;
    Redoubt__Withdrawal own = REDOUBT__WITHDRAWAL__INIT;

    own.has_withdrawn_ms = (own.withdrawn_ms = withdrawn_ms) != 0;
    own.has_deleted_ms = (own.deleted_ms = deleted_ms) != 0;
    item.withdrawal = &own;
    NAME_ITEM(walk, "withdrawal/%s", id);
    return emit(walk, &item, NULL, true);
}

static enum errc walk_deactivations(struct walk *walk, const char *after) {
    Redoubt__Deactivations *all = NULL;
    const enum errc code = view_deactivations(walk->source->view, &all);

    for (size_t i = 0; all != NULL && goes_on(walk) && i < all->n_items; i++) {
        const Redoubt__Deactivation *record = all->items[i];

        if (strcmp(record->key_id, after) > 0) {
            (void)emit_withdrawal(walk, record->key_id,
                                  record->stamp > record->lifted ? (int64_t)record->stamp : 0,
                                  record->is_deleted ? (int64_t)record->deletion : 0);
        }
    }
    redoubt__deactivations__free_unpacked(all, NULL);
    return code;
}

static bool visit_sign_outs(void *arg, const Redoubt__SignOuts *row) {
    struct sign_out record = {.began_ms = 0};

    return !sign_outs_find(&row->records, SIGN_OUT_ALL, SIGN_OUT_ALL, &record) ||
           emit_withdrawal(arg, row->identity, record.began_ms, 0);
}

static enum errc walk_grants(struct walk *walk) {
    const struct item_place *after = &walk->after;
    const struct view *view = walk->source->view;
    AUTO(key_release) Redoubt__Key *key = NULL;

    if (after->account[0] == '\0') {
        return view_each_key(view, NULL, "", visit_all_grants, walk);
    }
    const enum errc code = view_key(view, after->account, after->name, &key);

    return code == OK && visit_grants(walk, after->account, key, after->rest)
               ? view_each_key_behind(view, after->account, after->name, visit_all_grants, walk)
               : code;
}

static enum errc walk_regional(struct walk *walk, const char *section) {
    const struct view *view = walk->source->view;
    const struct item_place after = walk->after;
    const bool is_first = after.account[0] == '\0';
    struct name_place place;

    if (strcmp(section, "keys") == 0) {
        return is_first ? view_each_key(view, NULL, "", visit_key, walk)
                        : view_each_key_behind(view, after.account, after.name, visit_key, walk);
    }
    if (strcmp(section, "grants") == 0) {
        return walk_grants(walk);
    }
    if (strcmp(section, "aliases") == 0) {
        return is_first || visit_aliases(walk, after.account, NULL)
                   ? view_each_key(view, NULL, "", visit_aliases, walk)
                   : OK;
    }
    memcpy(place.account, after.account, sizeof(place.account));
    memcpy(place.name, after.name, sizeof(place.name));
    return strcmp(section, "secrets") == 0
               ? view_each_name(view, is_first ? NULL : &place, visit_secret, walk)
               : ERR_MALFORMED;
}

bool items_are_at_home(const char *section) {
    return strcmp(section, "directory") == 0 || strcmp(section, "deactivations") == 0 ||
           strcmp(section, "sign-outs") == 0;
}

enum errc items_walk(const struct item_source *source, const char *section, const char *after,
                     item_fn *each, void *arg) {
    struct walk walk = {.source = source, .each = each, .arg = arg};
    const char *id = strchr(after, '/') != NULL ? strchr(after, '/') + 1 : "";
    enum errc code;

    if (strcmp(section, "directory") == 0) {
        code = strlen(after) <= LIMIT_DIRECTORY_NAME
                   ? view_each_directory_entry(source->view, "", after, visit_entry, &walk)
                   : ERR_MALFORMED;
    } else if (strcmp(section, "deactivations") == 0) {
        code = walk_deactivations(&walk, id);
    } else if (strcmp(section, "sign-outs") == 0) {
        code = strlen(id) <= SIGN_OUT_IDENTITY_MAX
                   ? view_each_sign_outs(source->view, id, visit_sign_outs, &walk)
                   : ERR_MALFORMED;
    } else {
        code = after[0] == '\0' || item_place_read(after, &walk.after)
                   ? walk_regional(&walk, section)
                   : ERR_MALFORMED;
    }
    return code == OK ? walk.code : code;
}

/* --- one item --- */

struct search {
    const char *name;
    Redoubt__RestoreItem *found;
};

static bool keep_match(void *arg, const Redoubt__RestoreItem *item, const Redoubt__Group *owner,
                       const char *cursor) {
    struct search *search = arg;

    if (item != NULL && search->found == NULL && strcmp(item->name, search->name) == 0) {
        search->found = message_copy(&item->base);
    }
    return true;
}

static enum errc visit_place(struct walk *walk, const struct item_place *place) {
    const struct view *view = walk->source->view;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(grant_release) Redoubt__Grant *grant = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;
    struct name_place name;
    enum errc code = OK;

    memcpy(walk->account, place->account, sizeof(walk->account));
    if (place->kind == ITEM_ALIAS) {
        visit_targets(walk, place->name);
    } else if (place->kind == ITEM_SECRET) {
        memcpy(name.account, place->account, sizeof(name.account));
        memcpy(name.name, place->name, sizeof(name.name));
        code = view_secret(view, place->account, place->name, &secret);
        (void)(secret != NULL && visit_secret(walk, &name, secret));
    } else {
        code = view_key(view, place->account, place->name, &key);
    }
    walk->key = key;
    if (key != NULL && place->kind == ITEM_KEY) {
        (void)visit_key(walk, place->account, key);
    } else if (key != NULL && grant_id_is_valid(place->rest)) {
        code = view_grant(view, place->account, key->id, place->rest, &grant);
        (void)(grant != NULL && visit_grant(walk, grant));
    }
    return code;
}

enum errc item_read(const struct item_source *source, const char *name,
                    Redoubt__RestoreItem **ret) {
    struct search search = {.name = name};
    struct walk walk = {.source = source, .each = keep_match, .arg = &search};
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    struct item_place place;
    enum errc code = ERR_MALFORMED;

    if (item_place_read(name, &place)) {
        code = visit_place(&walk, &place);
    } else if (place.kind < ITEM_KEY && strlen(name) <= LIMIT_DIRECTORY_NAME) {
        code = view_directory_entry(source->view, name, &entry);
        (void)(entry != NULL && visit_entry(&walk, name, entry));
    }
    *ret = search.found;
    return code == OK ? walk.code : code;
}
