#include "state/commands/groups/group_adoption.h"

#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_copies.h"
#include "state/commands/groups/group_guards.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/overwritten.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_functions.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/kms_regions.h"

#include <string.h>

/* Records the links of an ordinary secret as requested replicas, so that ReplicationStatus goes on
 * listing the same regions. */
static void note_links(struct txn *txn, const struct apply_context *context,
                       Redoubt__Secret *secret, const struct view_links *links) {
    group_note_home(context, secret, context->region);
    for (size_t i = 0; i < links->n; i++) {
        (void)grouped_replica_put(secret, context->region);
        Redoubt__GroupReplica *replica = grouped_replica_put(secret, links->items[i]->region);
        text_set(&replica->kms_key_id, links->items[i]->kms_key_id);
        text_set(&replica->via, context->region);
        FIELD_SET(replica, epoch_ms, context->group->epoch->began_ms);
        group_note_home(context, secret, replica->region);
        group_guard_replica(txn, context, secret, links->items[i]);
    }
}

static bool is_claimed(const Redoubt__Group *group, const Redoubt__GroupReplica *replica) {
    return replica->via == NULL || (strcmp(replica->via, group->epoch->region) == 0 &&
                                    replica->epoch_ms == group->epoch->began_ms);
}

bool group_must_claim(const Redoubt__Group *group, const Redoubt__Secret *secret) {
    for (size_t i = 0; secret->group != NULL && i < secret->group->n_replicas; i++) {
        if (!is_claimed(group, secret->group->replicas[i])) {
            return true;
        }
    }
    return false;
}

/* Makes this region feed a replica outside the group. A link of an earlier epoch is replaced,
 * because another member may have fed the replica since. */
static void claim_replica(struct txn *txn, const struct apply_context *context,
                          const Redoubt__Secret *secret, Redoubt__GroupReplica *replica) {
    const char *account = context->group->config->account;
    AUTO(link_release)
    Redoubt__Link *link = state_link(txn, account, secret->name, replica->region);

    text_set(&replica->via, context->region);
    FIELD_SET(replica, epoch_ms, context->group->epoch->began_ms);
    if (link != NULL) {
        group_drop_link(txn, account, secret, link);
    }
    group_create_link(txn, context, account, secret, replica->region, replica->kms_key_id);
}

/* A replica in a member needs no link, and any other replica needs one from this region. Returns
 * true if the secret has changed. */
static bool review_replicas(struct txn *txn, const struct apply_context *context,
                            Redoubt__Secret *secret, Redoubt__GroupChange *change) {
    bool is_changed = false;

    for (size_t i = 0; i < secret->group->n_replicas; i++) {
        Redoubt__GroupReplica *replica = secret->group->replicas[i];
        if (replica->via != NULL && group_serves_region(context, replica->region)) {
            text_set(&replica->via, NULL);
            change->replicated_to[change->n_replicated_to] = replica->region;
            change->n_replicated_to += replica->guard == NULL ? 1 : 0; /* or it needs new values */
            is_changed = true;
        } else if (!is_claimed(context->group, replica)) {
            claim_replica(txn, context, secret, replica);
            is_changed = true;
        }
    }
    return is_changed;
}

/* Drops the links to members. The other links are sent again if their replicas do not know the
 * present members, which needs a new revision. Returns true in that case. */
static bool review_links(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, const struct view_links *links) {
    const char *account = context->group->config->account;
    bool is_changed = false;

    for (size_t i = 0; i < links->n; i++) {
        if (group_serves_region(context, links->items[i]->region)) {
            group_drop_link(txn, account, secret, links->items[i]);
        } else {
            is_changed = group_describe_link(context, secret, links->items[i]) || is_changed;
        }
    }
    if (is_changed) {
        secret_raise_revision(txn, context, account, secret);
    }
    for (size_t i = 0; is_changed && i < links->n; i++) {
        if (!group_serves_region(context, links->items[i]->region)) {
            link_put_dirty(txn, context, account, secret, links->items[i]);
        }
    }
    return is_changed;
}

void group_adopt_secret(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, Redoubt__Secret *secret) {
    const char *account = group->config->account;
    const bool is_new = secret->group == NULL;
    Redoubt__GroupChange change = group_change_of(secret->name, context->now_ms, false);
    struct view_links links = secret_links(txn, account, secret);
    struct apply_context in_group = *context;
    char *replicated_to[LIMIT_GROUP_MEMBERS];

    in_group.group = group;
    change.replicated_to = replicated_to;
    if (is_new) {
        group_note_adopted_keys(txn, &in_group, secret);
        note_links(txn, &in_group, secret, &links);
    }
    bool is_changed = review_links(txn, &in_group, secret, &links);

    view_links_free(&links);
    is_changed = review_replicas(txn, &in_group, secret, &change) || is_changed;
    is_changed = group_review_key(txn, &in_group, secret) || is_changed;
    is_changed = group_guard_named_keys(txn, &in_group, secret) || is_changed;
    is_changed = group_review_copies(txn, &in_group, secret, is_new) || is_changed;
    if (is_changed || is_new) {
        group_log_append(txn, group->id, &change, secret);
        txn_put_secret(txn, account, secret);
    }
}

/* Returns the key that the primary's link to a former member asks for. Both regions compute it. */
static const char *link_key(const struct apply_context *context, const Redoubt__Group *group,
                            const Redoubt__Secret *secret, const char *region) {
    const Redoubt__RegionKey *guard = grouped_guard(secret->group, region);
    const char *key = NULL;

    if (guard != NULL) {
        return kms_key_or_default(guard->name);
    }
    if (!group_key_in(group->config, secret->group, region, &key) || key == NULL) {
        return NULL;
    }
    /* The nodes of an earlier release do not know that such an id is valid in other regions. */
    return context->level < LEVEL_OF_MULTI_REGION_KEYS && kms_id_is_multi_region(key) &&
                   group_key_is_implied(secret->group, region, key)
               ? NULL
               : key;
}

static void link_unless_linked(struct txn *txn, const struct apply_context *context,
                               const char *account, const Redoubt__Secret *secret,
                               const char *region, const char *key) {
    AUTO(link_release) Redoubt__Link *link = state_link(txn, account, secret->name, region);

    if (link == NULL && strcmp(region, context->region) != 0) {
        group_create_link(txn, context, account, secret, region, key);
    }
}

static void become_primary(struct txn *txn, const struct apply_context *context,
                           const Redoubt__Group *group, Redoubt__Secret *secret) {
    const Redoubt__GroupConfig *config = group->config;
    struct apply_context in_group = *context;

    in_group.group = group;
    /* An ordinary secret that is scheduled for deletion cannot have replicas. */
    for (size_t i = 0; !secret->has_deletion_ms && i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        link_unless_linked(txn, context, config->account, secret, region,
                           link_key(context, group, secret, region));
    }
    for (size_t i = 0; i < secret->group->n_replicas; i++) {
        Redoubt__GroupReplica *replica = secret->group->replicas[i];
        if (!is_claimed(group, replica) && !group_serves_region(&in_group, replica->region)) {
            claim_replica(txn, &in_group, secret, replica);
        }
    }
}

/* Generation 0 is below that of every link, so the primary's first item replaces the replica. */
static void become_replica(const struct apply_context *context, const Redoubt__Group *group,
                           Redoubt__Secret *secret) {
    const char *key = link_key(context, group, secret, context->region);
    Redoubt__Origin *origin = message_new(&redoubt__origin__descriptor);

    text_set(&origin->region, group->epoch->region);
    FIELD_SET(origin, generation, 0);
    FIELD_SET(origin, revision, 0);
    secret->replica_of = origin;
    if (secret->kms_key_id != NULL && !texts_are_equal(secret->kms_key_id, key) &&
        grouped_guard(secret->group, context->region) == NULL) {
        FIELD_SET(secret, own_kms_key, true);
        text_set(&secret->link_kms_key_id, key);
    }
    redoubt__rotation_work__free_unpacked(secret->rotation_work, NULL);
    redoubt__account_link__free_unpacked(secret->account_link, NULL);
    redoubt__successor__free_unpacked(secret->successor, NULL);
    secret->rotation_work = NULL;
    secret->account_link = NULL;
    secret->successor = NULL;
}

/* Stores the function that this region has been calling, since nothing maps it outside a group. */
static void keep_function(struct txn *txn, const struct apply_context *context,
                          const Redoubt__GroupConfig *config, Redoubt__Secret *secret) {
    const char *stored = secret->rotation != NULL ? secret->rotation->function_arn : NULL;
    char room[FUNCTION_ARN_ROOM];

    if (stored != NULL &&
        strcmp(group_function_in(config, stored, context->region, room), stored) != 0) {
        text_set(&secret->rotation->function_arn, room);
        secret_put_changed(txn, context, config->account, secret, context->now_ms);
    }
}

void group_release_secret(struct txn *txn, const struct apply_context *context,
                          const Redoubt__Group *group, Redoubt__Secret *secret) {
    const char *account = group->config->account;
    const bool is_primary = strcmp(group->epoch->region, context->region) == 0;

    if (is_primary) {
        become_primary(txn, context, group, secret);
    } else {
        group_end_links(txn, context, group, secret);
        txn_delete_copying(txn, account, secret->name);
        /* A suspect state must not be served, and a replica cannot be scheduled for deletion. */
        if (secret->group->is_suspect) {
            (void)conflict_keep(txn, context, group, secret, 0);
        } else if (secret->has_deletion_ms) {
            (void)overwritten_keep(txn, context, account, secret, group->epoch->region, 0);
        }
        if (secret->group->is_suspect || secret->has_deletion_ms) {
            txn_delete_secret(txn, account, secret);
            return;
        }
        become_replica(context, group, secret);
    }
    group_strip(secret);
    txn_put_secret(txn, account, secret);
    if (is_primary) {
        keep_function(txn, context, group->config, secret);
    }
}
