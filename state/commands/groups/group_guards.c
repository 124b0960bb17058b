#include "state/commands/groups/group_guards.h"

#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_key_hints.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/vault.h"

#include <stdio.h>

static bool has_fixed_regions(const struct apply_context *context) {
    return context->group->config->fixed_home != NULL;
}

void group_note_home(const struct apply_context *context, Redoubt__Secret *secret,
                     const char *region) {
    Redoubt__Grouped *grouped = grouped_of(secret);

    if (has_fixed_regions(context)) {
        grouped->homes = must_realloc(grouped->homes, grouped->n_homes + 1, sizeof(char *));
        grouped->homes[grouped->n_homes++] = text_dup(region);
    }
}

void replica_set_guard(Redoubt__GroupReplica *replica, const Redoubt__RegionKey *guard) {
    Redoubt__RegionKey *copy = guard != NULL ? message_copy(&guard->base) : NULL;

    redoubt__region_key__free_unpacked(replica->guard, NULL);
    replica->guard = copy;
}

/* A guard with the storage for its id. It borrows its name. */
struct guard {
    Redoubt__RegionKey key;
    char id[LIMIT_ALIAS + 1];
};

/* `name` is NULL for the default key. Returns false for a key that the group does not own. */
static bool find_guard(struct txn *txn, const struct apply_context *context, const char *name,
                       const char *region, struct guard *ret) {
    AUTO(key_release) Redoubt__Key *key = NULL;

    CHECK(view_common_key(txn_view(txn), context->group, name, region, &key) == OK);
    (void)snprintf(ret->id, sizeof(ret->id), "%s", key != NULL ? key->id : VAULT_DEFAULT_ALIAS);
    redoubt__region_key__init(&ret->key);
    ret->key.name = name != NULL ? (char *)(uintptr_t)name : ret->id;
    ret->key.id = ret->id;
    return name == NULL || key != NULL;
}

void group_guard_replica(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, const Redoubt__Link *link) {
    const char *name = kms_key_or_default(link->replica_key != NULL ? link->replica_key->kms_key_id
                                                                    : link->kms_key_id);
    Redoubt__GroupReplica *replica = grouped_replica(secret->group, link->region);
    bool has_customer_key = secret->group->key != NULL;
    struct guard guard;

    for (size_t i = 0; i < secret->n_versions; i++) {
        has_customer_key = has_customer_key || secret->versions[i]->former_key != NULL;
    }
    /* A replica that has never arrived has given nobody access. */
    if (has_fixed_regions(context) && group_serves_region(context, link->region) &&
        (name != NULL || (has_customer_key && (link->acked_revision > 0 || !link->has_failure))) &&
        find_guard(txn, context, name, link->region, &guard)) {
        replica_set_guard(replica, &guard.key);
        text_set(&replica->kms_key_id, NULL);
    }
}

bool group_guard_named_keys(struct txn *txn, const struct apply_context *context,
                            Redoubt__Secret *secret) {
    const Redoubt__Grouped *grouped = secret->group;
    const Redoubt__GroupReplica *own = grouped_replica(grouped, context->region);
    bool is_changed = false;

    /* The members get all values again, so this region must have them under the common key. */
    if (!has_fixed_regions(context) || (grouped->key != NULL && grouped->key_id == NULL) ||
        (own != NULL && own->kms_key_id != NULL)) {
        return false;
    }
    for (size_t i = 0; i < grouped->n_replicas; i++) {
        Redoubt__GroupReplica *replica = grouped->replicas[i];
        struct guard guard;

        if (replica->kms_key_id != NULL && replica->via == NULL &&
            find_guard(txn, context, replica->kms_key_id, replica->region, &guard)) {
            replica_set_guard(replica, &guard.key);
            text_set(&replica->kms_key_id, NULL);
            group_unstamp_versions(secret);
            is_changed = true;
        }
    }
    return is_changed;
}

/* Returns the name of the key under which `region` stores the secret, or NULL if it is unknown. */
static const char *counterpart_in(const struct apply_context *context,
                                  const Redoubt__Secret *secret,
                                  const struct group_key_hints *hints, const char *region) {
    const Redoubt__GroupConfig *config = context->group->config;
    const char *name = NULL;

    (void)!group_key_in(config, secret->group, region, &name);
    for (size_t i = 0; name == NULL && i < hints->n; i++) {
        name = group_key_mapped(config, context->region, hints->names[i], region);
    }
    return name;
}

/* A region that a caller has taken off ReplicationStatus returns only with a new request. */
static void set_unlisted(const struct apply_context *context, Redoubt__GroupReplica *replica,
                         bool is_unlisted) {
    replica->has_is_unlisted = replica->is_unlisted =
        is_unlisted || (context->level >= LEVEL_OF_KEPT_GUARDS && replica->is_unlisted);
}

/* A secret without entries lists all members in ReplicationStatus, and must go on doing so. */
static void put_counterpart(const struct apply_context *context, Redoubt__Secret *secret,
                            const char *region, const Redoubt__RegionKey *guard) {
    const Redoubt__GroupConfig *config = context->group->config;
    const bool lists_all = secret->group->n_replicas == 0;

    for (size_t i = 0; lists_all && i < config->n_members; i++) {
        (void)grouped_replica_put(secret, config->members[i]->region);
    }
    const bool is_new = grouped_replica(secret->group, region) == NULL;
    Redoubt__GroupReplica *replica = grouped_replica_put(secret, region);

    set_unlisted(context, replica, is_new);
    replica_set_guard(replica, guard);
    FIELD_SET(replica->guard, is_counterpart, true);
}

bool group_guard_counterparts(struct txn *txn, const struct apply_context *context,
                              Redoubt__Secret *secret, const Redoubt__Key *own) {
    const Redoubt__GroupConfig *config = context->group->config;
    AUTO(group_key_hints_fini) struct group_key_hints hints = {.n = 0};
    struct guard guards[2 * LIMIT_GROUP_MEMBERS];
    const char *regions[2 * LIMIT_GROUP_MEMBERS];
    bool has_former_key = false;
    size_t n = 0;

    if (!has_fixed_regions(context)) {
        return true;
    }
    if (config->gathers) {
        return false; /* the other members' keys may still join */
    }
    CHECK(group_key_hints_find(txn_view(txn), config->account, secret->kms_key_id, &hints) == OK);
    for (size_t i = 0; i < group_count_names(config); i++) {
        const char *region = regions[n] = group_name_at(config, i);
        const Redoubt__GroupReplica *replica = grouped_replica(secret->group, region);
        const char *name = counterpart_in(context, secret, &hints, region);

        if (name == NULL || strcmp(region, context->region) == 0 ||
            (replica != NULL && (replica->kms_key_id != NULL || replica->guard != NULL))) {
            continue;
        }
        if (find_guard(txn, context, kms_key_or_default(name), region, &guards[n])) {
            n += strcmp(guards[n].id, own->id) != 0 || own->multi_region != NULL ? 1 : 0;
        } else if (i < config->n_members) {
            return false;
        }
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        has_former_key = has_former_key || secret->versions[i]->former_key != NULL;
    }
    /* A guard covers all versions of a secret. Its users could therefore read a version that a
     * former key protects from them today. */
    if (n > 0 && (has_former_key || secret->group->n_replicas + n > LIMIT_REPLICAS)) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        put_counterpart(context, secret, regions[i], &guards[i].key);
    }
    return true;
}

void group_restore_regions(struct txn *txn, const struct apply_context *context,
                           Redoubt__Secret *secret, const Redoubt__Grouped *then) {
    if (context->group == NULL || !has_fixed_regions(context) || !grouped_is_valid(then)) {
        return;
    }
    for (size_t i = 0; !secret->group->has_stamp && i < then->n_homes; i++) {
        group_note_home(context, secret, then->homes[i]);
    }
    if (!texts_are_equal(then->key != NULL ? then->key->name : NULL, secret->kms_key_id)) {
        return;
    }
    if (then->key != NULL && then->key_id != NULL) {
        struct apply_context signed_there = *context;

        signed_there.signed_region = then->key->region;
        group_note_key(txn, &signed_there, secret, secret->kms_key_id);
    }
    for (size_t i = 0; i < then->n_replicas; i++) {
        const Redoubt__GroupReplica *former = then->replicas[i];

        if (former->guard != NULL && group_has_name(context->group->config, former->region) &&
            secret->group->n_replicas < LIMIT_REPLICAS) {
            Redoubt__GroupReplica *replica = grouped_replica_put(secret, former->region);

            set_unlisted(context, replica, former->is_unlisted);
            text_set(&replica->kms_key_id, NULL);
            replica_set_guard(replica, former->guard);
        }
    }
}
