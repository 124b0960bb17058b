#include "state/commands/groups/group_replicas.h"

#include "model/stages.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_guards.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/groups/group_work.h"
#include "state/commands/links.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/vault.h"

#include <string.h>

Redoubt__GroupReplica *grouped_replica_put(Redoubt__Secret *secret, const char *region) {
    Redoubt__Grouped *grouped = grouped_of(secret);
    Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    if (replica == NULL) {
        replica = message_new(&redoubt__group_replica__descriptor);
        text_set(&replica->region, region);
        grouped->replicas = must_realloc(grouped->replicas, grouped->n_replicas + 1,
                                         sizeof(Redoubt__GroupReplica *));
        grouped->replicas[grouped->n_replicas++] = replica;
    }
    return replica;
}

static void replica_remove(Redoubt__Grouped *grouped, const char *region) {
    size_t n = 0;

    for (size_t i = 0; i < grouped->n_replicas; i++) {
        if (strcmp(grouped->replicas[i]->region, region) == 0) {
            redoubt__group_replica__free_unpacked(grouped->replicas[i], NULL);
        } else {
            grouped->replicas[n++] = grouped->replicas[i];
        }
    }
    grouped->n_replicas = n;
}

/* The primary may have put old versions under another key, so the members get all values again. */
static void set_key_id(Redoubt__Secret *secret, const Redoubt__Key *key) {
    if (key != NULL || secret->group->key_id != NULL) {
        text_set(&secret->group->key_id, key != NULL ? key->id : NULL);
        group_unstamp_versions(secret);
    }
}

void group_note_key(struct txn *txn, const struct apply_context *context, Redoubt__Secret *secret,
                    const char *signed_key) {
    if (context->group == NULL) {
        return;
    }
    const char *region = signed_key != NULL ? context->signed_region : context->region;
    const char *name = kms_key_or_default(signed_key != NULL ? signed_key : secret->kms_key_id);
    Redoubt__Grouped *grouped = grouped_of(secret);
    Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    redoubt__regional_name__free_unpacked(grouped->key, NULL);
    grouped->key = NULL;
    if (name != NULL) {
        grouped->key = message_new(&redoubt__regional_name__descriptor);
        text_set(&grouped->key->region, region);
        text_set(&grouped->key->name, name);
    }
    if (replica != NULL) {
        text_set(&replica->kms_key_id, NULL); /* an earlier choice for that region would win */
        replica_set_guard(replica, NULL);
    }
    AUTO(key_release) Redoubt__Key *key = NULL;

    CHECK(view_common_key(txn_view(txn), context->group, name, region, &key) == OK);
    set_key_id(secret, key);
}

/* Marks the versions that the secret's key does not decrypt. A version that is new to the group
 * gets the id of its key. Otherwise it gets `before`, the name by which the members have found
 * their keys for it, unless it has a mark already. */
static void mark_former_keys(struct txn *txn, const struct apply_context *context,
                             Redoubt__Secret *secret, const Redoubt__RegionalName *before) {
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};

    if (context->level < LEVEL_OF_FORMER_KEYS) {
        return;
    }
    CHECK(view_secret_keys(txn_view(txn), context->group->config->account, secret, &keys) == OK);
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        Redoubt__RegionalName own = REDOUBT__REGIONAL_NAME__INIT;

        own.region = (char *)(uintptr_t)context->region;
        own.name = (char *)(uintptr_t)version_former_key(&keys, version);
        if (before == NULL) {
            version_set_former_key(version, own.name != NULL ? &own : NULL);
        } else if (own.name != NULL && version->former_key == NULL) {
            version_set_former_key(version, before);
        }
    }
}

void group_note_adopted_keys(struct txn *txn, const struct apply_context *context,
                             Redoubt__Secret *secret) {
    group_note_key(txn, context, secret, NULL);
    mark_former_keys(txn, context, secret, NULL);
}

bool group_restore_former_keys(struct txn *txn, const struct apply_context *context,
                               Redoubt__Secret *secret) {
    const char *account = context->group->config->account;
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    bool is_changed = false;

    CHECK(view_secret_keys(txn_view(txn), account, secret, &keys) == OK);
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        Redoubt__RegionalName own = REDOUBT__REGIONAL_NAME__INIT;
        const char *name = NULL;

        CHECK(view_unmarked_key(txn_view(txn), account, &keys, version, &name) == OK);
        if (name != NULL) {
            own.region = (char *)(uintptr_t)context->region;
            own.name = (char *)(uintptr_t)name;
            version_set_former_key(version, &own);
            version->has_group_stamp = false; /* so the members get the value again */
            is_changed = true;
        }
    }
    return is_changed;
}

void group_change_key(struct txn *txn, const struct apply_context *context, Redoubt__Secret *secret,
                      const char *signed_key) {
    Redoubt__RegionalName by_default = REDOUBT__REGIONAL_NAME__INIT;

    if (context->group == NULL) {
        return;
    }
    const Redoubt__Grouped *grouped = grouped_of(secret);

    by_default.region = (char *)(uintptr_t)context->region;
    by_default.name = (char *)(uintptr_t)VAULT_DEFAULT_ALIAS;
    AUTO(text_release) char *former_id = grouped->key_id != NULL ? text_dup(grouped->key_id) : NULL;

    mark_former_keys(txn, context, secret, grouped->key != NULL ? grouped->key : &by_default);
    group_note_key(txn, context, secret, signed_key);
    /* A member that kept a key of its own would ignore DisableKey and the policy of the group's
     * key. */
    for (size_t i = 0; i < grouped->n_replicas; i++) {
        if (context->level >= LEVEL_OF_UNIFIED_KEYS && grouped->key_id != NULL &&
            group_serves_region(context, grouped->replicas[i]->region)) {
            text_set(&grouped->replicas[i]->kms_key_id, NULL);
        }
        if (grouped->key != NULL &&
            (former_id == NULL || !texts_are_equal(former_id, grouped->key_id))) {
            replica_set_guard(grouped->replicas[i], NULL);
        }
    }
}

/* The current value must be under that key already. Otherwise somebody who has moved an alias could
 * get the values of a secret without a right to its former key. A key that a caller has named
 * for this region alone must not spread either. */
bool group_review_key(struct txn *txn, const struct apply_context *context,
                      Redoubt__Secret *secret) {
    const Redoubt__Version *current = version_labelled(secret, STAGE_CURRENT);
    AUTO(key_release) Redoubt__Key *key = NULL;

    const Redoubt__GroupReplica *own = grouped_replica(secret->group, context->region);

    if (secret->group->key == NULL || secret->group->key_id != NULL ||
        (own != NULL && own->kms_key_id != NULL)) {
        return false;
    }
    CHECK(view_common_key(txn_view(txn), context->group, secret->kms_key_id, context->region,
                          &key) == OK);
    if (key == NULL || (current != NULL && !texts_are_equal(current->key_id, key->id)) ||
        !group_guard_counterparts(txn, context, secret, key)) {
        return false;
    }
    group_note_key(txn, context, secret, NULL);
    return true;
}

bool group_add_replicas(const struct apply_context *context, Redoubt__Secret *secret,
                        Redoubt__ReplicaTarget *const *targets, size_t n) {
    if (context->group == NULL || n == 0) {
        return false;
    }
    (void)grouped_replica_put(secret, context->signed_region);
    for (size_t i = 0; i < n; i++) {
        Redoubt__GroupReplica *replica = grouped_replica_put(secret, targets[i]->region);
        const char *own_key = kms_key_or_default(targets[i]->kms_key_id);
        if (strcmp(replica->region, context->region) == 0 &&
            group_key_requested(context->group->config, secret->group, context->region, &own_key)) {
            text_set(&secret->kms_key_id, kms_key_or_default(own_key));
        }
        text_set(&replica->kms_key_id, kms_key_or_default(targets[i]->kms_key_id));
        FIELD_SET(replica, requests, replica->requests + 1);
        replica->has_is_unlisted = replica->is_unlisted = false;
        if (context->group->config->fixed_home != NULL && guard_is_valid(targets[i]->guard)) {
            replica_set_guard(replica, targets[i]->guard);
        }
        if (group_find_member(context->group->config, replica->region) == NULL) {
            text_set(&replica->via, context->region);
            FIELD_SET(replica, epoch_ms, context->group->epoch->began_ms);
        }
    }
    return true;
}

bool group_remove_replicas(const struct apply_context *context, Redoubt__Secret *secret,
                           char *const *regions, size_t n) {
    if (context->group == NULL) {
        return false;
    }
    const Redoubt__GroupConfig *config = context->group->config;
    const bool lists_all = grouped_of(secret)->n_replicas == 0;

    for (size_t i = 0; lists_all && i < config->n_members; i++) {
        (void)grouped_replica_put(secret, config->members[i]->region);
    }
    for (size_t i = 0; i < n; i++) {
        if (strcmp(regions[i], context->signed_region) == 0) {
            continue;
        }
        /* A member goes on serving the secret, so its key has to go on refusing callers. */
        if (context->level >= LEVEL_OF_KEPT_GUARDS &&
            group_has_own_key(config, secret->group, regions[i])) {
            Redoubt__GroupReplica *replica = grouped_replica(secret->group, regions[i]);

            FIELD_SET(replica, is_unlisted, true);
        } else {
            replica_remove(secret->group, regions[i]);
        }
    }
    (void)grouped_replica_put(secret, context->signed_region);
    return true;
}

bool group_serves_region(const struct apply_context *context, const char *region) {
    return context->group != NULL && group_find_member(context->group->config, region) != NULL;
}

bool group_describe_link(const struct apply_context *context, const Redoubt__Secret *secret,
                         Redoubt__Link *link) {
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, link->region);

    if (context->group == NULL || replica == NULL || replica->via == NULL) {
        return false;
    }
    const Redoubt__GroupConfig *config = context->group->config;
    bool is_changed = link->epoch_ms != replica->epoch_ms || link->n_feeders != config->n_members;

    for (size_t i = 0; !is_changed && i < config->n_members; i++) {
        is_changed = strcmp(link->feeders[i], config->members[i]->region) != 0;
    }
    FIELD_SET(link, epoch_ms, replica->epoch_ms);
    texts_free(&link->feeders, &link->n_feeders);
    link->feeders = must_calloc(config->n_members, sizeof(char *));
    for (size_t i = 0; i < config->n_members; i++) {
        link->feeders[link->n_feeders++] = text_dup(config->members[i]->region);
    }
    return is_changed;
}

void group_forget_replica(struct txn *txn, const struct apply_context *context, const char *account,
                          Redoubt__Secret *secret, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = secret->group != NULL ? state_groups(txn) : NULL;
    struct apply_context in_group = *context;

    in_group.group = groups_find_secret(groups, account, secret->name);
    if (group_role(in_group.group, context->region, secret) == GROUP_PRIMARY) {
        replica_remove(secret->group, region);
        secret_store(txn, &in_group, account, secret);
    }
}

bool group_replicas_overflow(const struct apply_context *context, const Redoubt__Secret *secret,
                             Redoubt__ReplicaTarget *const *targets, size_t n) {
    const Redoubt__Grouped *grouped = secret != NULL ? secret->group : NULL;
    size_t count = grouped != NULL ? grouped->n_replicas : 0;

    for (size_t i = 0; i < n; i++) {
        count += grouped_replica(grouped, targets[i]->region) == NULL ? 1 : 0;
    }
    return context->group != NULL && count > LIMIT_REPLICAS + 1;
}

void group_drop_link(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                     const Redoubt__Link *link) {
    txn_delete_link(txn, account, secret->name, link->region);
    link_settle(txn, account, secret->name, secret->suffix, link);
}

void group_create_link(struct txn *txn, const struct apply_context *context, const char *account,
                       const Redoubt__Secret *secret, const char *region, const char *kms_key_id) {
    Redoubt__ReplicaTarget target = REDOUBT__REPLICA_TARGET__INIT;

    target.region = (char *)(uintptr_t)region;
    target.kms_key_id = (char *)(uintptr_t)kms_key_id;
    link_create(txn, context, account, secret, &target, 0, false);
}

static void end_link(struct txn *txn, const struct apply_context *context,
                     const Redoubt__Group *group, const Redoubt__Secret *secret,
                     const Redoubt__Link *link) {
    if (group_find_member(group->config, link->region) != NULL) {
        group_drop_link(txn, group->config->account, secret, link);
    } else {
        link_bury(txn, context, group->config->account, secret, link);
    }
}

void group_end_links(struct txn *txn, const struct apply_context *context,
                     const Redoubt__Group *group, const Redoubt__Secret *secret) {
    struct view_links links = secret_links(txn, group->config->account, secret);

    for (size_t i = 0; i < links.n; i++) {
        end_link(txn, context, group, secret, links.items[i]);
    }
    view_links_free(&links);
}

static bool is_fed_by(const Redoubt__GroupReplica *replica, const char *region) {
    return replica != NULL && texts_are_equal(replica->via, region);
}

/* A region that cannot follow another sender depends on the former primary's link. */
static bool is_still_needed(const Redoubt__Link *link) {
    return !link->is_movable &&
           (!link->has_failure ||
            (link->acked_revision > 0 && link->failure != REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY));
}

bool group_drop_superseded_link(struct txn *txn, const struct apply_context *context,
                                const char *account, const Redoubt__Secret *secret,
                                const Redoubt__Link *link) {
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, link->region);

    if (replica == NULL || replica->via == NULL || is_fed_by(replica, context->region) ||
        is_still_needed(link)) {
        return false;
    }
    group_drop_link(txn, account, secret, link);
    return true;
}

void group_follow_links(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, const Redoubt__Secret *secret,
                        const Redoubt__Grouped *former) {
    const char *account = group->config->account;
    struct view_links links = secret_links(txn, account, secret);
    struct apply_context in_group = *context;

    in_group.group = group;
    for (size_t i = 0; i < links.n; i++) {
        Redoubt__Link *link = links.items[i];
        const Redoubt__GroupReplica *replica = grouped_replica(secret->group, link->region);
        if (replica == NULL || replica->via == NULL) {
            end_link(txn, context, group, secret, link);
            continue;
        }
        if (group_drop_superseded_link(txn, context, account, secret, link)) {
            continue;
        }
        if (!texts_are_equal(link->kms_key_id, replica->kms_key_id)) {
            link_change_key(link, replica->kms_key_id, secret->revision);
        }
        link_put_dirty(txn, context, account, secret, link);
    }
    view_links_free(&links);
    for (size_t i = 0; i < secret->group->n_replicas; i++) {
        const Redoubt__GroupReplica *replica = secret->group->replicas[i];
        const Redoubt__GroupReplica *before = grouped_replica(former, replica->region);
        AUTO(link_release) Redoubt__Link *link = NULL;
        /* A link that a promotion has ended returns only with a new request. */
        if (!is_fed_by(replica, context->region) ||
            (is_fed_by(before, context->region) && before->requests == replica->requests &&
             before->epoch_ms == replica->epoch_ms)) {
            continue;
        }
        link = state_link(txn, account, secret->name, replica->region);
        if (link != NULL && link->epoch_ms < replica->epoch_ms) {
            group_drop_link(txn, account, secret, link); /* a restore has brought it back */
        }
        if (link == NULL || link->epoch_ms < replica->epoch_ms) {
            group_create_link(txn, &in_group, account, secret, replica->region,
                              replica->kms_key_id);
        }
    }
}
