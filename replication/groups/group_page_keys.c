#include "replication/groups/group_page_keys.h"

#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_key_hints.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

/* Beyond this size, values travel without their former keys, so that the page fits a command. */
enum { FORMER_BYTES_MAX = 8 * 1024 * 1024 };

enum key_kind { KEY_REGIONAL, KEY_DEFAULT, KEY_SHARED, KEY_DESTROYED };

struct page_key {
    struct page_key *next;
    char *id;
    enum key_kind kind;
    uint64_t stamp; /* 0 if the key has no row */
    bool is_sent;
    struct group_key_hints *hints; /* NULL until a version needs the key as its former key */
};

static char *account_of(const struct page_keys *keys) {
    return keys->message->group->config->account;
}

static void free_message(void *message) {
    protobuf_c_message_free_unpacked(message, NULL);
}

/* The arena takes `message`, which may be NULL. Returns `code` unless memory runs out. */
static enum errc keep(struct page_keys *keys, void *message, enum errc code) {
    return message == NULL || arena_at_end(&keys->arena, free_message, message) ? code
                                                                                : ERR_NO_MEMORY;
}

void page_keys_init(struct page_keys *keys, const struct group_message *message) {
    *keys = (struct page_keys){.message = message};
    arena_init(&keys->arena, LIMIT_COMMAND);
}

void page_keys_fini(struct page_keys *keys) {
    arena_fini(&keys->arena);
}

void page_keys_begin_item(struct page_keys *keys, Redoubt__WireItem *item, uint64_t known) {
    keys->item = item;
    keys->known = known;
    keys->newest = 0;
    /* A witness hands each item to a candidate that may have none of the others. */
    if (keys->message->is_to_witness) {
        keys->known = 0;
        for (struct page_key *key = keys->seen; key != NULL; key = key->next) {
            key->is_sent = false;
        }
    }
}

/* A key that the group has released counts as shared too, because a suspect secret may need it. */
static enum errc classify(const struct page_keys *keys, struct page_key *entry) {
    const struct view *view = keys->message->view;
    const uint64_t id = keys->message->group->id;
    const struct key_item_name name = key_item_of_key(entry->id);
    AUTO(key_release) Redoubt__Key *key = NULL;
    AUTO(group_pending_release) Redoubt__GroupPending *pending = NULL;
    enum errc code = view_key(view, account_of(keys), entry->id, &key);

    code = code == OK ? view_group_tombstone(view, id, name.text, &entry->stamp) : code;
    if (code == OK && key == NULL) {
        code = view_group_pending(view, id, name.text, &pending);
        entry->kind = entry->stamp != 0 || pending != NULL ? KEY_DESTROYED : KEY_REGIONAL;
    } else if (code == OK) {
        entry->kind = key_is_from_group(key, id) ? KEY_SHARED
                      : key->is_customers        ? KEY_REGIONAL
                                                 : KEY_DEFAULT;
    }
    return code;
}

static enum errc find_key(struct page_keys *keys, const char *id, struct page_key **ret) {
    for (*ret = keys->seen; *ret != NULL; *ret = (*ret)->next) {
        if (strcmp((*ret)->id, id) == 0) {
            return OK;
        }
    }
    *ret = arena_alloc(&keys->arena, sizeof(**ret));
    if (*ret == NULL) {
        return ERR_NO_MEMORY;
    }
    **ret = (struct page_key){.next = keys->seen, .id = arena_strdup(&keys->arena, id)};
    if ((*ret)->id == NULL) {
        return ERR_NO_MEMORY;
    }
    keys->seen = *ret;
    /* A key of another account is named by its ARN. */
    return strchr(id, ':') == NULL ? classify(keys, *ret) : OK;
}

/* Returns the record without this region's related key, if that has not joined the group yet. The
 * result borrows from `key`, and is NULL if memory runs out. */
static Redoubt__Key *without_unshared_part(struct page_keys *keys, Redoubt__Key *key) {
    if (key->n_related == 0 || !key_select(key, keys->message->region) || !key->is_unshared) {
        return key;
    }
    Redoubt__Key *shared = arena_alloc(&keys->arena, sizeof(*shared));

    key_swap_parts(key, key->related[key->n_related - 1]);
    if (shared != NULL) {
        *shared = *key;
        shared->n_related--;
    }
    return shared;
}

/* Adds `key` and its decrypted material to the item that is being written. The item only points to
 * `key`, so the page's arena must own that record. */
static enum errc attach(struct page_keys *keys, Redoubt__Key *key) {
    Redoubt__WireItem *item = keys->item;
    Redoubt__WireKey *wire = arena_alloc(&keys->arena, sizeof(*wire));
    Redoubt__WireKey **all = arena_alloc(&keys->arena, (item->n_keys + 1) * sizeof(void *));
    ProtobufCBinaryData *materials =
        arena_alloc(&keys->arena, key->n_versions * sizeof(*materials));
    uint8_t *bytes = arena_alloc(&keys->arena, key->n_versions * KEYRING_KEY);
    enum errc code = keys->arena.failed ? ERR_NO_MEMORY : OK;

    for (size_t i = 0; code == OK && i < key->n_versions; i++) {
        const struct keyring_binding binding = kms_binding(account_of(keys), key, key->versions[i]);

        materials[i] = (ProtobufCBinaryData){.len = KEYRING_KEY, .data = bytes + i * KEYRING_KEY};
        code = keyring_unwrap_key(keys->message->keyring, &binding, materials[i].data);
        key->versions[i]->has_wrapped = key->versions[i]->has_root = false;
    }
    if (code != OK) {
        return code;
    }
    redoubt__wire_key__init(wire);
    wire->key = without_unshared_part(keys, key);
    if (wire->key == NULL) {
        return ERR_NO_MEMORY;
    }
    wire->materials = materials;
    wire->n_materials = key->n_versions;
    for (size_t i = 0; i < item->n_keys; i++) {
        all[i] = item->keys[i];
    }
    all[item->n_keys++] = wire;
    item->keys = all;
    return OK;
}

/* Makes sure that the receiver has a shared key before it applies the item. */
static enum errc require(struct page_keys *keys, struct page_key *entry) {
    const uint64_t stamp = entry->stamp != 0 ? entry->stamp : UINT64_MAX;
    Redoubt__Key *key = NULL;

    keys->newest = stamp > keys->newest ? stamp : keys->newest;
    if (entry->is_sent || (entry->stamp != 0 && entry->stamp <= keys->known)) {
        return OK;
    }
    entry->is_sent = true;
    enum errc code = view_key(keys->message->view, account_of(keys), entry->id, &key);

    code = keep(keys, key, code);
    return code == OK ? attach(keys, key) : code;
}

/* --- keys, aliases and grants --- */

/* Makes the item an UPSERT that brings the key along, if the group owns that key. Unless `region`
 * is NULL, the group must also have that region's related key. */
static enum errc add_owned(struct page_keys *keys, const char *key_id, const char *region,
                           bool is_own_item, bool *ret) {
    const struct group_message *message = keys->message;
    AUTO(key_release) Redoubt__Key *key = NULL;
    struct page_key *entry = NULL;
    enum errc code = view_key(message->view, account_of(keys), key_id, &key);

    *ret = group_owns_key(message->group, key) &&
           (region == NULL || !group_lacks_key(message->group, key, region));
    if (code != OK || !*ret) {
        return code;
    }
    FIELD_SET(keys->item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    code = find_key(keys, key->id, &entry);
    if (code == OK && is_own_item) {
        entry->is_sent = false;
    }
    keys->known = 0; /* these items are rare, and have no way to ask for a missing key */
    return code == OK ? require(keys, entry) : code;
}

/* This region's target stays out of the item as long as it is a regional key. */
static enum errc fill_alias(struct page_keys *keys, const char *alias) {
    struct alias_targets targets;
    char text[ALIAS_TARGETS_TEXT];
    enum errc code = view_alias_targets(keys->message->view, account_of(keys), alias, &targets);
    size_t n = 0;

    for (size_t i = 0; code == OK && i < targets.n; i++) {
        const struct alias_target target = targets.items[i];
        const char *region = target.region[0] != '\0' ? target.region : keys->message->region;
        bool is_sent = true;

        code =
            target.key_id[0] != '\0' ? add_owned(keys, target.key_id, region, false, &is_sent) : OK;
        targets.items[n] = target;
        n += is_sent ? 1 : 0;
    }
    targets.n = n;
    if (code == OK && alias_targets_write(&targets, text)) {
        keys->item->dated_alias_target = arena_strdup(&keys->arena, text);
    }
    /* A member below LEVEL_OF_ALIAS_DATES would take the dates for a part of the key's id. */
    for (size_t i = 0; i < n; i++) {
        targets.items[i].dates = (struct alias_dates){0};
    }
    if (code == OK && alias_targets_write(&targets, text)) {
        keys->item->alias_target = arena_strdup(&keys->arena, text);
    }
    return keys->arena.failed ? ERR_NO_MEMORY : code;
}

static enum errc fill_grant(struct page_keys *keys, const struct key_item *place) {
    Redoubt__Grant *grant = NULL;
    bool is_owned = false;
    enum errc code =
        view_grant(keys->message->view, account_of(keys), place->name, place->grant_id, &grant);

    code = keep(keys, grant, code);
    code =
        code == OK && grant != NULL ? add_owned(keys, place->name, NULL, false, &is_owned) : code;
    keys->item->grant = is_owned ? grant : NULL;
    return code;
}

enum errc page_keys_fill_item(struct page_keys *keys) {
    Redoubt__WireItem *item = keys->item;
    struct key_item place;
    bool is_owned = false;

    FIELD_SET(item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE);
    if (item->generation == 0 || !key_item_parse(item->name, &place)) {
        return OK;
    }
    return place.kind == KEY_ITEM_ALIAS   ? fill_alias(keys, place.name)
           : place.kind == KEY_ITEM_GRANT ? fill_grant(keys, &place)
                                          : add_owned(keys, place.name, NULL, true, &is_owned);
}

/* --- values --- */

static void add_id(Redoubt__WireValue *value, const char *id) {
    for (size_t i = 0; i < value->n_key_ids; i++) {
        if (strcmp(value->key_ids[i], id) == 0) {
            return;
        }
    }
    value->key_ids[value->n_key_ids++] = (char *)(uintptr_t)id;
}

/* Sets *ret to the id of the key that only this member uses for the secret, if there is one. The
 * group may own that key too, but the other members must go on using their own. */
static enum errc find_members_key(const struct page_keys *keys, const Redoubt__Secret *secret,
                                  char **ret) {
    struct err unused;
    const enum errc code =
        secret->kms_key_id != NULL && !group_key_is_shared(secret->group, keys->message->region)
            ? vault_resolve_key(keys->message->view, account_of(keys), secret->kms_key_id, ret,
                                &unused)
            : OK;

    return errc_http_status(code) >= 500 ? code : OK;
}

enum errc page_keys_fill_value(struct page_keys *keys, const Redoubt__Secret *secret,
                               const Redoubt__Sealed *sealed, Redoubt__WireValue *value) {
    const char *own_id = secret->group->key_id;
    const char *destroyed = NULL;
    bool has_shared = own_id != NULL;
    AUTO(text_release) char *members_key = NULL;
    struct page_key regional = {.kind = KEY_REGIONAL};
    enum errc code = find_members_key(keys, secret, &members_key);

    value->key_ids = arena_alloc(&keys->arena, (sealed->n_others + 1) * sizeof(char *));
    for (size_t i = 0; code == OK && value->key_ids != NULL && i <= sealed->n_others; i++) {
        struct page_key *key = NULL;

        if (value->n_key_ids > 0 && keys->former_bytes > FORMER_BYTES_MAX) {
            break;
        }
        code = find_key(keys, (i == 0 ? sealed : sealed->others[i - 1])->key_id, &key);
        key = code == OK && texts_are_equal(key->id, members_key) ? &regional : key;
        if (code == OK && key->kind == KEY_REGIONAL && own_id != NULL) {
            code = find_key(keys, own_id, &key);
        }
        if (code == OK && key->kind == KEY_DESTROYED) {
            destroyed = key->id;
        } else if (code == OK) {
            keys->former_bytes += value->n_key_ids > 0 ? sealed->ciphertext.len : 0;
            add_id(value, key->kind == KEY_SHARED    ? key->id
                          : key->kind == KEY_DEFAULT ? VAULT_DEFAULT_ALIAS
                                                     : "");
            has_shared = has_shared || key->kind == KEY_SHARED;
            code = key->kind == KEY_SHARED ? require(keys, key) : OK;
        }
    }
    if (code != OK || value->key_ids == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (value->n_key_ids == 0) {
        add_id(value, destroyed);
        FIELD_SET(value, is_destroyed, true);
    } else if (!has_shared) {
        value->n_key_ids = 0;
    }
    return OK;
}

/* --- values under former keys --- */

static void free_hints(void *hints) {
    group_key_hints_fini(hints);
}

static enum errc add_hints(struct page_keys *keys, struct page_key *key,
                           Redoubt__WireValue *value) {
    enum errc code = OK;

    if (key->hints == NULL) {
        key->hints = arena_alloc(&keys->arena, sizeof(*key->hints));
        if (key->hints == NULL) {
            return ERR_NO_MEMORY;
        }
        key->hints->n = 0;
        code =
            arena_at_end(&keys->arena, free_hints, key->hints)
                ? group_key_hints_find(keys->message->view, account_of(keys), key->id, key->hints)
                : ERR_NO_MEMORY;
    }
    value->key_hints = key->hints->names;
    value->n_key_hints = key->hints->n;
    return code;
}

/* The value travels under the newest of its keys that still exists. */
enum errc page_keys_fill_former(struct page_keys *keys, const Redoubt__Sealed *sealed,
                                Redoubt__WireValue *value) {
    struct page_key *key = NULL;
    bool exists = false;
    enum errc code = OK;

    value->key_ids = arena_alloc(&keys->arena, sizeof(char *));
    for (size_t i = 0; code == OK && !exists && i <= sealed->n_others; i++) {
        code = find_key(keys, (i == 0 ? sealed : sealed->others[i - 1])->key_id, &key);
        code = code == OK ? view_has_key(keys->message->view, account_of(keys), key->id, &exists)
                          : code;
    }
    if (code != OK || value->key_ids == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (exists && key->kind == KEY_REGIONAL) {
        return add_hints(keys, key, value);
    }
    add_id(value, key->kind == KEY_DEFAULT ? VAULT_DEFAULT_ALIAS : key->id);
    value->has_is_destroyed = value->is_destroyed = !exists;
    return key->kind == KEY_SHARED ? require(keys, key) : OK;
}
