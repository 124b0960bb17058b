#include "state/commands/group_replicas.h"

#include "state/commands/group_changes.h"
#include "state/commands/links.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/group_role.h"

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

void group_note_key(const struct apply_context *context, Redoubt__Secret *secret,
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
    }
}

bool group_add_replicas(const struct apply_context *context, Redoubt__Secret *secret,
                        Redoubt__ReplicaTarget *const *targets, size_t n) {
    if (context->group == NULL || n == 0) {
        return false;
    }
    (void)grouped_replica_put(secret, context->signed_region);
    for (size_t i = 0; i < n; i++) {
        Redoubt__GroupReplica *replica = grouped_replica_put(secret, targets[i]->region);
        text_set(&replica->kms_key_id, kms_key_or_default(targets[i]->kms_key_id));
        FIELD_SET(replica, requests, replica->requests + 1);
        if (group_find_member(context->group->config, replica->region) == NULL &&
            replica->via == NULL) {
            text_set(&replica->via, context->region);
        }
        if (strcmp(replica->region, context->region) == 0 && replica->kms_key_id != NULL) {
            text_set(&secret->kms_key_id, replica->kms_key_id);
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
        if (strcmp(regions[i], context->signed_region) != 0) {
            replica_remove(secret->group, regions[i]);
        }
    }
    (void)grouped_replica_put(secret, context->signed_region);
    return true;
}

bool group_serves_region(const struct apply_context *context, const Redoubt__Secret *secret,
                         const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, region);

    return context->group != NULL &&
           (group_find_member(context->group->config, region) != NULL ||
            (replica != NULL && !texts_are_equal(replica->via, context->region)));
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

void group_follow_links(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, const Redoubt__Secret *secret,
                        const Redoubt__Grouped *former) {
    const char *account = group->config->account;
    struct view_links links = secret_links(txn, account, secret);

    for (size_t i = 0; i < links.n; i++) {
        Redoubt__Link *link = links.items[i];
        const Redoubt__GroupReplica *replica = grouped_replica(secret->group, link->region);
        if (!is_fed_by(replica, context->region)) {
            end_link(txn, context, group, secret, link);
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
            (is_fed_by(before, context->region) && before->requests == replica->requests)) {
            continue;
        }
        link = state_link(txn, account, secret->name, replica->region);
        if (link == NULL) {
            group_create_link(txn, context, account, secret, replica->region, replica->kms_key_id);
        }
    }
}
