#include "state/commands/groups/group_key_items.h"

#include "state/commands/aliases.h"
#include "state/commands/grants.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_related_keys.h"
#include "state/commands/key_parts.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/owned_keys.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <stdlib.h>

static const char *account_of(const struct group_work *work) {
    return work->group->config->account;
}

static bool has_row(const struct group_work *work, struct key_item_name name) {
    return group_stamp_of(work->txn, work->group->id, name.text, NULL) != 0;
}

/* Returns true if the group's log has the name. A rewind removes the name's row and makes the name
 * pending, so a pending name counts too. */
static bool is_item(const struct group_work *work, struct key_item_name name) {
    AUTO(group_pending_release)
    Redoubt__GroupPending *pending = group_pending_get(work, name.text);

    return pending != NULL || has_row(work, name);
}

static void store(const struct group_work *work, Redoubt__Key *key) {
    FIELD_SET(key, revision, key->revision + 1);
    txn_put_key(work->txn, account_of(work), key);
}

/* --- keys --- */

/* Deletes a key's grants, except perhaps for the items of the group, and leaves its aliases to the
 * sweep. The caller stores the key, which has the new number of grants. */
static void drop_parts(struct group_work *work, Redoubt__Key *key, bool keeps_items) {
    const char *account = account_of(work);
    AUTO(key_parts_fini) struct key_parts parts = key_parts_read_grants(work->txn, account, key);

    work->swept_keys = must_realloc(work->swept_keys, work->n_swept_keys + 1, sizeof(char *));
    work->swept_keys[work->n_swept_keys++] = text_dup(key->id);
    do {
        for (size_t i = 0; i < parts.n_grants; i++) {
            if (!keeps_items || !is_item(work, key_item_of_grant(key->id, parts.grants[i]->id))) {
                txn_delete_grant(work->txn, account, key->id, parts.grants[i]);
                key->grants--;
            }
        }
    } while (key_parts_next(work->txn, account, key, &parts));
}

/* Adds the versions of `other` that `key` lacks. Returns true if there were any. */
static bool add_versions(Redoubt__Key *key, const Redoubt__Key *other) {
    const size_t before = key->n_versions;

    for (size_t i = 0; i < other->n_versions; i++) {
        if (vault_key_version(key, other->versions[i]->number) == NULL) {
            key->versions =
                must_realloc(key->versions, key->n_versions + 1, sizeof(Redoubt__KeyVersion *));
            key->versions[key->n_versions++] = message_copy(&other->versions[i]->base);
        }
    }
    return key->n_versions > before;
}

/* Stores `theirs` in place of `local`, which may be NULL. The material, the revision and the number
 * of grants are this region's. */
static void replace_key(struct group_work *work, const Redoubt__Key *theirs,
                        const Redoubt__Key *local) {
    Redoubt__Key merged = *theirs;

    if (local != NULL) {
        merged.versions = local->versions;
        merged.n_versions = local->n_versions;
    }
    AUTO(key_release) Redoubt__Key *key = message_copy(&merged.base);

    (void)add_versions(key, theirs);
    FIELD_SET(key, revision, local != NULL ? local->revision : 0);
    FIELD_SET(key, grants, local != NULL ? local->grants : 0);
    /* This region had the key as a regional one, because it has left the group or was restored. The
     * group may have withdrawn the grants and aliases of that time. */
    if (local != NULL && !related_key_keep(key, local, work->context->region) &&
        group_lacks_key(work->group, local, work->context->region) &&
        group_owns_key(work->group, key)) {
        drop_parts(work, key, true);
    }
    store(work, key);
}

/* A key keeps the versions of every history that it has seen, so a faulty member could enlarge its
 * record without end. */
static bool has_room(const struct group_work *work, const Redoubt__Key *theirs,
                     const Redoubt__Key *local) {
    size_t n = local->n_versions;

    for (size_t i = 0; i < theirs->n_versions; i++) {
        n += vault_key_version(local, theirs->versions[i]->number) == NULL ? 1 : 0;
    }
    return n <= LIMIT_KEY_VERSIONS_MERGED || work->context->level < LEVEL_OF_BOUNDED_KEYS;
}

static bool key_fits(const struct group_work *work, const Redoubt__Key *theirs,
                     const Redoubt__Key *local) {
    return key_is_from_group(theirs, work->group->id) &&
           (local == NULL || (local->is_customers && has_room(work, theirs, local) &&
                              (local->multi_region != NULL) == (theirs->multi_region != NULL)));
}

/* A key without a record but with a row has been deleted, and must not come back. */
static void attach_key(struct group_work *work, const Redoubt__Key *theirs) {
    AUTO(key_release) Redoubt__Key *local = state_key(work->txn, account_of(work), theirs->id);
    const bool is_logged = has_row(work, key_item_of_key(theirs->id));

    if (!key_fits(work, theirs, local)) {
        return;
    }
    if (!is_logged && !group_owns_key(work->group, local) &&
        (local == NULL || local->group == NULL || !theirs->group->is_released)) {
        replace_key(work, theirs, local);
    } else if (local != NULL && local->group != NULL && add_versions(local, theirs)) {
        store(work, local);
    }
}

bool group_keys_attach(struct group_work *work, const Redoubt__InboundItem *item) {
    for (size_t i = 0; work->group->config->owns_keys && i < item->n_keys; i++) {
        if (!kms_key_is_valid(item->keys[i])) {
            continue;
        }
        if (!state_root_has(work->txn, item->keys[i], 0)) {
            return false;
        }
        attach_key(work, item->keys[i]);
    }
    return true;
}

/* Deletes the grants of the other regions' related keys. */
static void drop_related_grants(const struct group_work *work, Redoubt__Key *key) {
    const char *account = account_of(work);
    AUTO(key_parts_fini) struct key_parts parts = key_parts_read_grants(work->txn, account, key);

    do {
        for (size_t i = 0; i < parts.n_grants; i++) {
            const char *region = parts.grants[i]->region;

            if (region != NULL && strcmp(region, work->context->region) != 0) {
                txn_delete_grant(work->txn, account, key->id, parts.grants[i]);
                key->grants--;
            }
        }
    } while (key_parts_next(work->txn, account, key, &parts));
}

static void release_key(const struct group_work *work, Redoubt__Key *key) {
    if (key->region != NULL) {
        drop_related_grants(work, key);
        related_key_release(key, work->context->region);
    }
    FIELD_SET(key->group, is_released, true);
    store(work, key);
}

/* A key is destroyed only if no history that this region knows contradicts the deletion. Otherwise
 * it stays as a regional key, because it may be the only way to decrypt something. That key is
 * disabled, unless the group has merely lost its creation. */
static void remove_key(struct group_work *work, const Redoubt__InboundItem *item,
                       Redoubt__Key *local, bool is_suspect) {
    const char *here = work->context->region;
    /* The group cannot have deleted a related key that it has never had. */
    const bool is_logged = item->generation != 0 &&
                           !(local->region != NULL && group_lacks_key(work->group, local, here));

    if (local->region != NULL) {
        (void)key_select(local, key_region_for_secrets(local, here));
    }
    if (is_logged && (local->has_deletion_ms || !(is_suspect || item->force))) {
        drop_parts(work, local, false);
        txn_delete_key(work->txn, account_of(work), local->id);
    } else if (group_owns_key(work->group, local)) {
        local->state = is_logged ? REDOUBT__KEY_STATE__KEY_DISABLED : local->state;
        release_key(work, local);
    }
}

static bool apply_key(struct group_work *work, const Redoubt__InboundItem *item, const char *key_id,
                      bool is_suspect) {
    AUTO(key_release) Redoubt__Key *local = state_key(work->txn, account_of(work), key_id);
    const Redoubt__Key *theirs = item->n_keys == 1 ? item->keys[0] : NULL;

    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) {
        if (local != NULL && local->is_customers &&
            (local->multi_region == NULL || key_is_from_group(local, work->group->id))) {
            remove_key(work, item, local, is_suspect);
        }
        return true;
    }
    if (!kms_key_is_valid(theirs) || strcmp(theirs->id, key_id) != 0 ||
        !key_fits(work, theirs, local)) {
        return false;
    }
    replace_key(work, theirs, local);
    return true;
}

void group_key_item_release(struct group_work *work, const char *name) {
    struct key_item item;
    AUTO(key_release)
    Redoubt__Key *key = key_item_parse(name, &item) && item.kind == KEY_ITEM_KEY
                            ? state_key(work->txn, account_of(work), item.name)
                            : NULL;

    if (key_is_from_group(key, work->group->id)) {
        release_key(work, key);
    }
}

/* --- aliases and grants --- */

static bool is_shared_key(const struct group_work *work, const char *key_id) {
    AUTO(key_release)
    Redoubt__Key *key = key_id != NULL ? state_key(work->txn, account_of(work), key_id) : NULL;

    return key_is_from_group(key, work->group->id);
}

/* Returns this region's target of the alias if that is a regional key, and otherwise NULL. */
static const struct alias_target *regional_target(const struct group_work *work,
                                                  const struct alias_targets *targets) {
    const char *here = work->context->region;
    const struct alias_target *target = alias_targets_resolve(targets, here);
    AUTO(key_release)
    Redoubt__Key *key =
        target != NULL ? state_key(work->txn, account_of(work), target->key_id) : NULL;

    return target != NULL && (!key_is_from_group(key, work->group->id) ||
                              (key->region != NULL && group_lacks_key(work->group, key, here)))
               ? target
               : NULL;
}

/* A regional alias of the same name stays as this region's target. It gives way if the group has a
 * target for this region, or if the group's aliases have only one target. A target whose key has
 * been deleted is not stored. */
static bool apply_alias(const struct group_work *work, const Redoubt__InboundItem *item,
                        const char *alias) {
    const char *here = work->context->region;
    const char *text =
        item->dated_alias_target != NULL && work->context->level >= LEVEL_OF_ALIAS_DATES
            ? item->dated_alias_target
            : item->alias_target;
    struct alias_targets present, theirs = {.n = 0};
    size_t n_keys = 0;

    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT &&
        (text == NULL || text[0] == '\0' || !alias_targets_read(text, strlen(text), &theirs))) {
        return false;
    }
    for (size_t i = 0; i < theirs.n; i++) {
        char *key_id = theirs.items[i].key_id;

        key_id[0] = is_shared_key(work, key_id) ? key_id[0] : '\0';
        n_keys += key_id[0] != '\0' ? 1 : 0;
    }
    state_alias_targets(work->txn, account_of(work), alias, &present);
    const struct alias_target *own = regional_target(work, &present);
    const struct alias_target *given = alias_targets_find(&theirs, here);

    theirs.n = n_keys > 0 ? theirs.n : 0;
    if (own != NULL && theirs.n == 0) {
        (void)alias_targets_put(&theirs, "", own->key_id, own->dates);
    } else if (own != NULL && (given == NULL || given->key_id[0] == '\0') &&
               work->context->level >= LEVEL_OF_ALIAS_TARGETS &&
               group_has_alias_targets(work->group->config)) {
        (void)alias_targets_put(&theirs, here, own->key_id, own->dates);
    }
    alias_store(work->txn, account_of(work), alias, &theirs);
    return true;
}

struct sweep {
    const struct group_work *work;
    char **pairs; /* each alias is followed by the id of its key */
    size_t n;
};

static int compare_ids(const void *a, const void *b) {
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static bool collect_swept(void *arg, const char *alias, const char *key_id) {
    struct sweep *sweep = arg;
    const struct group_work *work = sweep->work;

    if (bsearch(&key_id, work->swept_keys, work->n_swept_keys, sizeof(char *), compare_ids) !=
        NULL) {
        sweep->pairs = must_realloc(sweep->pairs, sweep->n + 2, sizeof(char *));
        sweep->pairs[sweep->n++] = text_dup(alias);
        sweep->pairs[sweep->n++] = text_dup(key_id);
    }
    return true;
}

void group_key_aliases_sweep(struct group_work *work) {
    struct sweep sweep = {.work = work};

    if (work->n_swept_keys == 0) {
        return;
    }
    qsort(work->swept_keys, work->n_swept_keys, sizeof(char *), compare_ids);
    CHECK(view_each_alias_in(txn_view(work->txn), account_of(work), EVERY_REGION, "", collect_swept,
                             &sweep) == OK);
    for (size_t i = 0; i < sweep.n; i += 2) {
        const char *alias = sweep.pairs[i], *key_id = sweep.pairs[i + 1];

        if (!is_shared_key(work, key_id) || !is_item(work, key_item_of_alias(alias))) {
            alias_drop_key(work->txn, account_of(work), alias, key_id, NULL);
        }
    }
    texts_free(&sweep.pairs, &sweep.n);
    texts_free(&work->swept_keys, &work->n_swept_keys);
}

/* A grant never changes, so it is only created or deleted. */
static bool apply_grant(const struct group_work *work, const Redoubt__InboundItem *item,
                        const struct key_item *place) {
    const char *account = account_of(work);
    AUTO(key_release) Redoubt__Key *key = state_key(work->txn, account, place->name);
    AUTO(grant_release)
    Redoubt__Grant *present = state_grant(work->txn, account, place->name, place->grant_id);
    const bool is_put = item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT;

    if (is_put && (!grant_is_valid(item->grant) || strcmp(item->grant->id, place->grant_id) != 0)) {
        return false;
    }
    if (!is_shared_key(work, place->name) || is_put == (present != NULL)) {
        return true;
    }
    if (is_put) {
        txn_put_grant(work->txn, account, key->id, item->grant);
    } else {
        txn_delete_grant(work->txn, account, key->id, present);
    }
    FIELD_SET(key, grants, is_put ? key->grants + 1 : key->grants - 1);
    store(work, key);
    return true;
}

Redoubt__Verdict group_key_item_apply(struct group_work *work, const Redoubt__InboundItem *item,
                                      bool is_suspect) {
    struct key_item place;
    const bool is_applied =
        key_item_parse(item->name, &place) &&
        (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ||
         (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT && item->generation != 0)) &&
        (place.kind == KEY_ITEM_KEY     ? apply_key(work, item, place.name, is_suspect)
         : place.kind == KEY_ITEM_ALIAS ? apply_alias(work, item, place.name)
                                        : apply_grant(work, item, &place));

    return is_applied ? REDOUBT__VERDICT__VERDICT_APPLIED : REDOUBT__VERDICT__VERDICT_REFUSED;
}
