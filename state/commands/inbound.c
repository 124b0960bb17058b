#include "state/commands/inbound.h"

#include "state/commands/groups/group_work.h"
#include "state/commands/links.h"
#include "state/commands/overwritten.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/seq.h"
#include "state/commands/shipped_values.h"
#include "state/commands/state.h"
#include "state/commands/tombstones.h"
#include "state/commands/valid.h"
#include "storage/lives.h"
#include "storage/origin.h"

#include <string.h>

bool secret_is_replica_of_item(const Redoubt__Secret *secret, const struct inbound *in,
                               const Redoubt__InboundItem *item) {
    return secret != NULL && origin_is(secret->replica_of, in->from) &&
           strcmp(secret->suffix, item->suffix) == 0;
}

bool item_takes_over(const Redoubt__Secret *secret, const struct inbound *in,
                     const Redoubt__InboundItem *item) {
    return secret != NULL && strcmp(secret->suffix, item->suffix) == 0 &&
           origin_yields_to(secret->replica_of, in->from, item->epoch_ms);
}

bool secret_is_promoted_from_item(const Redoubt__Secret *secret, const struct inbound *in,
                                  const Redoubt__InboundItem *item) {
    return secret != NULL && origin_is(secret->promoted_from, in->from) &&
           strcmp(secret->suffix, item->suffix) == 0;
}

bool replica_keeps_own_key(const Redoubt__Secret *replica, const char *link_kms_key_id) {
    return replica->has_own_kms_key && replica->own_kms_key &&
           texts_are_equal(kms_key_or_default(replica->link_kms_key_id),
                           kms_key_or_default(link_kms_key_id));
}

/* Returns true if `local` and the sender's secret were primary and replica of each other before a
 * promotion. Comparing ARN suffixes is not enough, because a secret in AWS Secrets Manager and its
 * replica have different suffixes. */
static bool is_same_secret(const Redoubt__Secret *local, const char *from, const char *suffix) {
    return strcmp(local->suffix, suffix) == 0 || origin_is(local->promoted_from, from) ||
           successors_find(local, from) != NULL;
}

bool replica_inherits_key(const Redoubt__Secret *local, const char *from, const char *suffix,
                          const char *link_kms_key_id) {
    return local->replica_of == NULL && kms_key_or_default(local->kms_key_id) != NULL &&
           kms_key_or_default(link_kms_key_id) == NULL && is_same_secret(local, from, suffix);
}

static bool keeps_overwritten(const struct inbound *in) {
    return in->context->level >= LEVEL_OF_OVERWRITTEN;
}

static bool feeders_are_valid(const Redoubt__InboundItem *item) {
    bool is_valid = item->n_feeders <= LIMIT_GROUP_MEMBERS;

    for (size_t i = 0; is_valid && i < item->n_feeders; i++) {
        is_valid = region_name_is_valid(item->feeders[i]);
    }
    return is_valid;
}

static bool upsert_is_valid(const Redoubt__InboundItem *item) {
    const Redoubt__Secret *secret = item->secret;

    return item->has_revision && item->revision <= INT64_MAX && shipped_secret_is_valid(secret) &&
           feeders_are_valid(item) &&
           (secret->name == NULL || strcmp(secret->name, item->name) == 0) &&
           (secret->suffix == NULL || strcmp(secret->suffix, item->suffix) == 0) &&
           shipped_values_are_valid(secret, item->values, item->n_values);
}

static bool is_part(const Redoubt__InboundItem *item) {
    return item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PART;
}

/* Returns true if a version's value is neither in the item nor in `base`. Always returns false if
 * the secret is being sent in parts (parts.h), because later parts carry the remaining values. */
static bool values_are_missing(const Redoubt__InboundItem *item, const Redoubt__Secret *base) {
    for (size_t i = 0; !is_part(item) && i < item->secret->n_versions; i++) {
        if (shipped_is_missing(item->values, item->n_values, item->secret->versions[i], base)) {
            return true;
        }
    }
    return false;
}

static void set_origin(Redoubt__Secret *secret, const char *region,
                       const Redoubt__InboundItem *item, const Redoubt__Secret *base) {
    Redoubt__Origin *origin = message_new(&redoubt__origin__descriptor);

    text_set(&origin->region, region);
    origin->has_generation = true;
    origin->generation = item->generation;
    origin->has_revision = true;
    origin->revision = item->revision;
    origin->has_epoch_ms = item->has_epoch_ms;
    origin->epoch_ms = item->epoch_ms;
    origin->feeders = item->n_feeders > 0 ? must_calloc(item->n_feeders, sizeof(char *)) : NULL;
    for (size_t i = 0; i < item->n_feeders; i++) {
        origin->feeders[origin->n_feeders++] = text_dup(item->feeders[i]);
    }
    if (is_part(item)) {
        bool is_same = base != NULL && origin_is(base->replica_of, region) &&
                       base->replica_of->generation == item->generation;
        origin->revision = is_same ? base->replica_of->revision : 0;
        origin->has_part_revision = true;
        origin->part_revision = item->revision;
    }
    redoubt__origin__free_unpacked(secret->replica_of, NULL);
    secret->replica_of = origin;
    redoubt__origin__free_unpacked(secret->promoted_from, NULL);
    secret->promoted_from = NULL;
}

/* The replica uses the link's KMS key, unless this region has chosen another key for it. */
static void localize_key(Redoubt__Secret *secret, const Redoubt__Secret *base) {
    bool is_own = base != NULL && replica_keeps_own_key(base, secret->kms_key_id);

    text_set(&secret->link_kms_key_id, is_own ? base->link_kms_key_id : NULL);
    text_set(&secret->kms_key_id, is_own ? base->kms_key_id : secret->kms_key_id);
    secret->has_own_kms_key = is_own;
    secret->own_kms_key = is_own;
}

/* Builds the replica's record from the sender's record and this region's local fields. `base` is
 * the existing replica, or NULL. */
static Redoubt__Secret *replica_record(const struct inbound *in, const Redoubt__InboundItem *item,
                                       const Redoubt__Secret *base, size_t place) {
    Redoubt__Secret *secret = message_copy(&item->secret->base);

    text_set(&secret->name, item->name);
    text_set(&secret->suffix, item->suffix);
    (void)shipped_leave_out_missing(secret, item->values, item->n_values, base);
    localize_key(secret, base);
    set_origin(secret, in->from, item, base);
    secret->has_revision = true;
    secret->revision = item->revision;
    secret->has_created_seq = true;
    secret->created_seq = base != NULL ? base->created_seq : created_seq_of(in->context, place);
    secret->has_last_accessed_day = base != NULL && base->has_last_accessed_day;
    secret->last_accessed_day = base != NULL ? base->last_accessed_day : 0;
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        shipped_localize(version, shipped_value(item->values, item->n_values, version->id), base);
    }
    return secret;
}

static void drop_values(const struct inbound *in, const Redoubt__InboundItem *item,
                        const Redoubt__Secret *base) {
    for (size_t i = 0; i < base->n_versions; i++) {
        const Redoubt__Version *mine = base->versions[i];
        const Redoubt__Version *theirs = version_find(item->secret, mine->id);
        if (mine->has_kind && (theirs == NULL || !theirs->has_kind)) {
            txn_delete_value(in->txn, item->account, item->name, mine->id);
        }
    }
}

static void put_replica(const struct inbound *in, const Redoubt__InboundItem *item,
                        const Redoubt__Secret *secret) {
    txn_put_secret(in->txn, item->account, secret);
    for (size_t i = 0; i < item->n_values; i++) {
        txn_put_value(in->txn, item->account, item->name, item->values[i]->version_id,
                      item->values[i]->sealed);
    }
}

/* Returns true if the replica was fed in an earlier epoch of a failover group. It may then have
 * changes that a failover has lost, and its revisions say nothing about the item's. */
static bool begins_epoch(const struct inbound *in, const Redoubt__InboundItem *item,
                         const Redoubt__Secret *replica) {
    const Redoubt__Origin *origin = replica->replica_of;

    return origin->epoch_ms != 0 &&
           sender_is_later(item->epoch_ms, in->from, origin->epoch_ms, origin->region);
}

/* Returns true if applying the item would destroy a value that only the replica `base` has. A
 * version that the item omits is assumed to have been pruned by the primary, and is ignored unless
 * item->is_only_copy is set or the item begins an epoch. */
static bool destroys_value(const struct inbound *in, const Redoubt__InboundItem *item,
                           const Redoubt__Secret *base) {
    const bool may_be_only_copy = item->is_only_copy || begins_epoch(in, item, base);

    for (size_t i = 0; may_be_only_copy && i < base->n_versions; i++) {
        const Redoubt__Version *mine = base->versions[i];
        if (mine->has_kind && shipped_stored(item->secret, mine) == NULL) {
            return true;
        }
    }
    for (size_t i = 0; i < item->n_values; i++) {
        const Redoubt__Version *mine = version_find(base, item->values[i]->version_id);
        if (mine != NULL && mine->has_kind && !version_holds(mine, item->values[i])) {
            return true;
        }
    }
    return false;
}

/* Overwritten secrets are saved (overwritten.h), but one command may save only a limited number of
 * bytes. Returns true once that limit is reached. The caller then answers NEED_VALUES, which makes
 * the sender repeat the item. */
static bool is_batch_full(const struct inbound *in) {
    return *in->kept_bytes >= LIMIT_OVERWRITTEN_BATCH_BYTES;
}

static void keep(const struct inbound *in, const Redoubt__InboundItem *item,
                 const Redoubt__Secret *local, size_t place) {
    *in->kept_bytes +=
        overwritten_keep(in->txn, in->context, item->account, local, in->from, place);
}

static Redoubt__Verdict apply_upsert(const struct inbound *in, const Redoubt__InboundItem *item,
                                     const Redoubt__Secret *base, size_t place) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (values_are_missing(item, base)) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    if (base != NULL && keeps_overwritten(in) && destroys_value(in, item, base)) {
        if (!overwritten_has_room(in->txn, item->account)) {
            return REDOUBT__VERDICT__VERDICT_LOST_CHANGE;
        }
        if (is_batch_full(in)) {
            return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
        }
        keep(in, item, base, place);
    }
    secret = replica_record(in, item, base, place);
    if (base != NULL) {
        drop_values(in, item, base);
    }
    put_replica(in, item, secret);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

static void end_rotation(const struct inbound *in, const char *account, Redoubt__Secret *secret) {
    Redoubt__Result ended = REDOUBT__RESULT__INIT;

    rotation_work_end(in->txn, account, secret, REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
                      "a replica took the secret's place", in->now_ms, &ended);
    rotation_add_ended(in->result, account, secret, ended.ended_rotation);
}

static bool may_take_name(const struct inbound *in, const Redoubt__InboundItem *item,
                          const Redoubt__Secret *local) {
    return (item->has_force && item->force) || name_is_given(local, in->from);
}

/* Returns true if `local` must not be overwritten: it has replicas, has a copy in another account,
 * or is such a copy. From LEVEL_OF_OVERWRITTEN on, having a copy is no obstacle if the incoming
 * secret is the same secret (see is_same_secret). The copy then becomes Detached. */
static bool is_bound(const struct inbound *in, const Redoubt__InboundItem *item,
                     const Redoubt__Secret *local) {
    const bool detaches = keeps_overwritten(in) && is_same_secret(local, in->from, item->suffix);

    return (local->account_link != NULL && !detaches) || local->account_origin != NULL ||
           secret_has_links(in->txn, item->account, item->name);
}

static void replace_standalone(const struct inbound *in, const Redoubt__InboundItem *item,
                               Redoubt__Secret *local, size_t place) {
    AUTO(secret_release) Redoubt__Secret *secret = replica_record(in, item, NULL, place);

    end_rotation(in, item->account, local);
    if (keeps_overwritten(in)) {
        keep(in, item, local, place);
        txn_delete_copying(in->txn, item->account, local->name);
        if (replica_inherits_key(local, in->from, item->suffix, item->secret->kms_key_id)) {
            text_set(&secret->kms_key_id, local->kms_key_id);
            secret->has_own_kms_key = secret->own_kms_key = true;
        }
    }
    secret_bury(in->txn, item->account, local, in->now_ms);
    put_replica(in, item, secret);
}

/* Handles an incoming replica whose name is taken by the standalone secret `local`. That secret is
 * replaced only if item->force is set, or if its owner has released the name (name_is_given). It is
 * never replaced if it has replicas of its own. */
static Redoubt__Verdict judge_standalone(const struct inbound *in, const Redoubt__InboundItem *item,
                                         Redoubt__Secret *local, size_t place) {
    if (secret_is_promoted_from_item(local, in, item) &&
        local->promoted_from->generation >= item->generation) {
        return REDOUBT__VERDICT__VERDICT_PROMOTED;
    }
    if (!may_take_name(in, item, local) || is_bound(in, item, local)) {
        return REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
    if (keeps_overwritten(in) && !overwritten_has_room(in->txn, item->account)) {
        return REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
    if (values_are_missing(item, NULL) || is_batch_full(in)) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    replace_standalone(in, item, local, place);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

/* Returns true if the replica has a revision that the primary's region lost in a restore. */
static bool has_lost_change(const Redoubt__InboundItem *item, const Redoubt__Origin *origin) {
    return gaps_have(item->gaps, item->n_gaps,
                     origin->part_revision > origin->revision ? origin->part_revision
                                                              : origin->revision);
}

Redoubt__Verdict inbound_upsert(const struct inbound *in, const Redoubt__InboundItem *item,
                                size_t place) {
    AUTO(secret_release) Redoubt__Secret *local = NULL;
    const Redoubt__Origin *origin;

    if (!upsert_is_valid(item)) {
        return REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    switch (tombstone_judge(in->txn, item->account, item->name, item->suffix, in->from,
                            item->generation, item->epoch_ms)) {
    case TOMBSTONE_NONE:
        break;
    case TOMBSTONE_DEAD:
        return REDOUBT__VERDICT__VERDICT_STALE;
    case TOMBSTONE_PROMOTED:
        return REDOUBT__VERDICT__VERDICT_PROMOTED;
    }
    local = state_secret(in->txn, item->account, item->name);
    if (in->context->level >= LEVEL_OF_GROUPS && (local == NULL || local->group != NULL)) {
        AUTO(groups_release) Redoubt__Groups *groups = state_groups(in->txn);
        const Redoubt__Group *group = groups_find_secret(groups, item->account, item->name);
        /* A member sends such an item while the group is being created or deleted. */
        if (group != NULL) {
            return group_find_member(group->config, in->from) != NULL
                       ? REDOUBT__VERDICT__VERDICT_LATER
                       : REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
        }
    }
    if (local == NULL) {
        return apply_upsert(in, item, NULL, place);
    }
    origin = local->replica_of;
    if (origin == NULL) {
        return judge_standalone(in, item, local, place);
    }
    if (item_takes_over(local, in, item)) {
        return apply_upsert(in, item, local, place);
    }
    if (!origin_is(origin, in->from)) {
        return REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY;
    }
    if (strcmp(local->suffix, item->suffix) != 0) {
        return REDOUBT__VERDICT__VERDICT_OTHER_ARN;
    }
    if (item->generation < origin->generation ||
        (item->generation == origin->generation &&
         (item->revision <= origin->revision || item->revision < origin->part_revision))) {
        return REDOUBT__VERDICT__VERDICT_STALE;
    }
    if (in->context->level >= LEVEL_OF_LIVES && !begins_epoch(in, item, local) &&
        has_lost_change(item, origin)) {
        return REDOUBT__VERDICT__VERDICT_LOST_CHANGE;
    }
    return apply_upsert(in, item, local, place);
}
