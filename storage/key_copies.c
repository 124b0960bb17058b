#include "storage/key_copies.h"

#include "storage/grants.h"
#include "storage/groups/owned_keys.h"
#include "storage/lives.h"
#include "storage/txn_inner.h"

#include <stdlib.h>
#include <string.h>

static bool are_pairs(Redoubt__Tag *const *tags, size_t n) {
    bool are = true;

    for (size_t i = 0; are && i < n; i++) {
        are = tags[i]->key != NULL && tags[i]->value != NULL;
    }
    return are;
}

static bool copy_is_valid(const Redoubt__KeyCopy *copy, size_t n_policies) {
    bool is_valid = copy->account != NULL && copy->id != NULL &&
                    (!copy->has_policy || copy->policy < n_policies) &&
                    copy->n_tags <= LIMIT_KEY_TAGS && are_pairs(copy->tags, copy->n_tags);

    for (size_t i = 0; is_valid && i < copy->n_grants; i++) {
        const Redoubt__Grant *grant = copy->grants[i];

        is_valid = grant->grantee != NULL && are_pairs(grant->context, grant->n_context);
    }
    return is_valid;
}

static bool key_of(struct key *out, const char *region) {
    key_begin(out, KEY_SPACE_KEY_COPIES);
    return region != NULL && key_add_text(out, region, LIMIT_REGION_NAME);
}

bool key_copies_are_valid(const Redoubt__KeyCopies *copies) {
    struct key key;
    bool is_valid = copies != NULL && key_of(&key, copies->region) &&
                    redoubt__key_copies__get_packed_size(copies) <= KEY_COPIES_BYTES_MAX;

    for (size_t i = 0; is_valid && i < copies->n_keys; i++) {
        is_valid = copy_is_valid(copies->keys[i], copies->n_policies);
    }
    return is_valid;
}

const Redoubt__KeyCopy *key_copies_find(const Redoubt__KeyCopies *copies, const char *account,
                                        const char *name) {
    for (size_t i = 0; copies != NULL && i < copies->n_keys; i++) {
        const Redoubt__KeyCopy *copy = copies->keys[i];
        bool has_name = strcmp(copy->id, name) == 0;

        for (size_t k = 0; !has_name && k < copy->n_aliases; k++) {
            has_name = strcmp(copy->aliases[k], name) == 0;
        }
        if (has_name && strcmp(copy->account, account) == 0) {
            return copy;
        }
    }
    return NULL;
}

/* --- describing this region's keys --- */

/* An upper bound for the tag and the length that protobuf puts before a field. */
enum { FIELD_OVERHEAD = 5 };
/* An upper bound for the fields that key_copies_date adds. */
enum { DATE_BYTES = 64 * (LIVES_MAX + 2) };

struct collector {
    const struct view *view;
    const Redoubt__Groups *groups; /* may be NULL */
    struct arena *arena;
    Redoubt__KeyCopies *copies;
    size_t bytes;
    const char *account; /* the owner of the aliases that are being read */
    enum errc code;
};

/* Returns false, and marks the copies as too large, if `bytes` more would not fit. */
static bool has_room(struct collector *collector, size_t bytes) {
    Redoubt__KeyCopies *copies = collector->copies;

    collector->bytes += bytes + FIELD_OVERHEAD;
    copies->is_too_large = copies->has_is_too_large = collector->bytes > KEY_COPIES_BYTES_MAX;
    return !copies->is_too_large && !collector->arena->failed;
}

/* Returns `items` with room for one more pointer. The capacity doubles at each power of two. */
static void *grown(struct arena *arena, void *items, size_t n) {
    if ((n & (n - 1)) != 0) {
        return items;
    }
    void *more = arena_alloc(arena, (n == 0 ? 1 : 2 * n) * sizeof(void *));

    return more != NULL && n > 0 ? memcpy(more, items, n * sizeof(void *)) : more;
}

#define APPEND(arena, message, list, item)                                                         \
    do {                                                                                           \
        void *items_ = grown(arena, (message)->list, (message)->n_##list);                         \
        if (items_ != NULL) {                                                                      \
            (message)->list = items_;                                                              \
            (message)->list[(message)->n_##list++] = (item);                                       \
        }                                                                                          \
    } while (0)

static Redoubt__Tag *copy_pair(struct arena *arena, const Redoubt__Tag *pair) {
    Redoubt__Tag *copy = arena_alloc(arena, sizeof(*copy));

    if (copy != NULL) {
        redoubt__tag__init(copy);
        copy->key = arena_strdup(arena, pair->key);
        copy->value = arena_strdup(arena, pair->value != NULL ? pair->value : "");
    }
    return copy;
}

struct grant_scan {
    struct collector *collector;
    Redoubt__KeyCopy *key;
};

static char *copy_text(struct arena *arena, const char *text) {
    return text != NULL ? arena_strdup(arena, text) : NULL;
}

static bool take_grant(void *arg, const Redoubt__Grant *grant) {
    const struct grant_scan *scan = arg;
    struct arena *arena = scan->collector->arena;
    Redoubt__Grant *copy = arena_alloc(arena, sizeof(*copy));

    if (copy == NULL) {
        return false;
    }
    redoubt__grant__init(copy);
    copy->grantee = arena_strdup(arena, grant->grantee);
    copy->grantee_id = copy_text(arena, grant->grantee_id);
    if (scan->key->primary != NULL) {
        copy->id = copy_text(arena, grant->id);
        copy->name = copy_text(arena, grant->name);
        copy->retiring = copy_text(arena, grant->retiring);
        copy->retiring_id = copy_text(arena, grant->retiring_id);
        copy->issuer = copy_text(arena, grant->issuer);
        FIELD_SET(copy, created_ms, grant->created_ms);
    }
    copy->has_is_whole = copy->is_whole = grant->is_whole;
    for (size_t i = 0; i < grant->n_operations; i++) {
        APPEND(arena, copy, operations, arena_strdup(arena, grant->operations[i]));
    }
    for (size_t i = 0; i < grant->n_context; i++) {
        APPEND(arena, copy, context, copy_pair(arena, grant->context[i]));
    }
    APPEND(arena, scan->key, grants, copy);
    return !arena->failed && has_room(scan->collector, redoubt__grant__get_packed_size(copy));
}

/* Many keys have the same policy, so each text is stored once. */
static bool take_policy(struct collector *collector, const char *policy, Redoubt__KeyCopy *copy) {
    Redoubt__KeyCopies *copies = collector->copies;

    copy->has_policy = true;
    while (copy->policy < copies->n_policies &&
           strcmp(copies->policies[copy->policy], policy) != 0) {
        copy->policy++;
    }
    if (copy->policy == copies->n_policies && has_room(collector, strlen(policy))) {
        APPEND(collector->arena, copies, policies, arena_strdup(collector->arena, policy));
    }
    return !copies->is_too_large && !collector->arena->failed;
}

static bool take_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct collector *collector = arg;
    struct arena *arena = collector->arena;
    const bool is_regional = groups_find_owner(collector->groups, key) == NULL;
    Redoubt__KeyCopy *copy =
        key->is_customers && is_regional ? arena_alloc(arena, sizeof(*copy)) : NULL;

    if (copy == NULL) {
        return !arena->failed;
    }
    redoubt__key_copy__init(copy);
    copy->account = arena_strdup(arena, account);
    copy->id = arena_strdup(arena, key->id);
    FIELD_SET(copy, state, key->state);
    if (key->multi_region != NULL) {
        copy->primary = arena_strdup(arena, key->multi_region->primary);
        copy->description = copy_text(arena, key->description);
        FIELD_SET(copy, created_ms, key->created_ms);
    }
    for (size_t i = 0; i < key->n_tags; i++) {
        APPEND(arena, copy, tags, copy_pair(arena, key->tags[i]));
    }
    if (arena->failed || (key->policy != NULL && !take_policy(collector, key->policy, copy)) ||
        !has_room(collector, redoubt__key_copy__get_packed_size(copy))) {
        return false;
    }
    if (key->grants > 0) {
        collector->code = view_each_grant(collector->view, account, key->id, "", "", take_grant,
                                          &(struct grant_scan){collector, copy});
    }
    APPEND(arena, collector->copies, keys, copy);
    return collector->code == OK && has_room(collector, 0);
}

static int compare_keys(const void *left, const void *right) {
    const Redoubt__KeyCopy *a = *(Redoubt__KeyCopy *const *)left;
    const Redoubt__KeyCopy *b = *(Redoubt__KeyCopy *const *)right;
    const int order = strcmp(a->account, b->account);

    return order != 0 ? order : strcmp(a->id, b->id);
}

Redoubt__KeyCopy *key_copies_find_id(const Redoubt__KeyCopies *copies, const char *account,
                                     const char *key_id) {
    const Redoubt__KeyCopy wanted = {.account = (char *)(uintptr_t)account,
                                     .id = (char *)(uintptr_t)key_id};
    Redoubt__KeyCopy **found = copies->n_keys > 0
                                   ? bsearch(&(const Redoubt__KeyCopy *){&wanted}, copies->keys,
                                             copies->n_keys, sizeof(void *), compare_keys)
                                   : NULL;

    return found != NULL ? *found : NULL;
}

static bool take_alias(void *arg, const char *alias, const char *key_id) {
    struct collector *collector = arg;
    Redoubt__KeyCopy *found = key_copies_find_id(collector->copies, collector->account, key_id);

    if (found != NULL && has_room(collector, strlen(alias))) {
        APPEND(collector->arena, found, aliases, arena_strdup(collector->arena, alias));
    }
    return !collector->copies->is_too_large && !collector->arena->failed;
}

enum errc key_copies_of_own_keys(const struct view *view, const char *region, struct arena *arena,
                                 Redoubt__KeyCopies *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(view, &groups);
    struct collector collector = {.view = view,
                                  .groups = groups,
                                  .arena = arena,
                                  .copies = ret,
                                  .bytes = strlen(region) + 2 * FIELD_OVERHEAD + DATE_BYTES};

    redoubt__key_copies__init(ret);
    ret->region = arena_strdup(arena, region);
    code = code == OK ? view_each_key(view, NULL, "", take_key, &collector) : code;
    code = code == OK ? collector.code : code;
    for (size_t i = 0; code == OK && !ret->is_too_large && !arena->failed && i < ret->n_keys; i++) {
        if (i == 0 || strcmp(ret->keys[i]->account, collector.account) != 0) {
            collector.account = ret->keys[i]->account;
            code = view_each_alias(view, collector.account, "", take_alias, &collector);
        }
    }
    /* A part would be unsafe: a key without its aliases could pass a Deny that names them. */
    if (ret->is_too_large) {
        ret->n_keys = ret->n_policies = 0;
    }
    return code == OK && arena->failed ? ERR_NO_MEMORY : code;
}

static void free_lives(void *lives) {
    redoubt__lives__free_unpacked(lives, NULL);
}

enum errc key_copies_date(const struct view *view, struct arena *arena,
                          Redoubt__KeyCopies *copies) {
    Redoubt__Moment *moment = arena_alloc(arena, sizeof(*moment));
    Redoubt__Region *region = NULL;
    Redoubt__Lives *lives = NULL;
    enum errc code = moment != NULL ? view_lives(view, &lives) : ERR_NO_MEMORY;

    if (code != OK || (lives != NULL && !arena_at_end(arena, free_lives, lives))) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    redoubt__moment__init(moment);
    FIELD_SET(moment, life, lives_present(lives));
    moment->has_index = true;
    code = view_applied(view, &moment->index);
    code = code == OK ? view_region(view, &region) : code;
    copies->moment = moment;
    copies->lives = lives != NULL ? lives->items : NULL;
    copies->n_lives = lives != NULL ? lives->n_items : 0;
    FIELD_SET(copies, began_ms, region != NULL ? region->began_ms : 0);
    redoubt__region__free_unpacked(region, NULL);
    return code;
}

/* --- rows --- */

enum errc view_key_copies(const struct view *view, const char *region, Redoubt__KeyCopies **ret) {
    struct key key;
    enum errc code = OK;

    *ret = view_get(view, key_of(&key, region), &key, RECORD_KEY_COPIES, &code);
    return code;
}

void key_copies_release(Redoubt__KeyCopies **copies) {
    redoubt__key_copies__free_unpacked(*copies, NULL);
}

void txn_put_key_copies(struct txn *txn, const Redoubt__KeyCopies *copies) {
    struct key key;

    CHECK(key_of(&key, copies->region));
    txn_put(txn, &key, RECORD_KEY_COPIES, &copies->base);
}
