#include "state/commands/groups/group_items.h"

#include "base/mark.h"
#include "state/commands/account_links.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_key_items.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/groups/group_sealed.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/identities/identity_transfer.h"
#include "state/commands/lives.h"
#include "state/commands/overwritten.h"
#include "state/commands/secret_ops.h"
#include "state/commands/seq.h"
#include "state/commands/shipped_values.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

/* An item of a page, together with this region's records for the secret that the item names. */
struct arrival {
    struct group_work *work;
    const char *account;
    const Redoubt__InboundItem *item;
    size_t place;                   /* the item's index in its page */
    Redoubt__Secret *local;         /* owned; may be NULL */
    Redoubt__GroupPending *pending; /* owned; may be NULL */
    size_t *kept_bytes;             /* the size of this page's conflicts so far */
    const Redoubt__GroupPeer *sender;
    bool is_from_primary; /* otherwise this region is a candidate */
};

static void arrival_fini(struct arrival *arrival) {
    secret_release(&arrival->local);
    group_pending_release(&arrival->pending);
}

static bool is_suspect(const struct arrival *arrival) {
    return arrival->pending != NULL && arrival->pending->is_suspect;
}

/* Returns true if the item is another member's suspect state. It remains suspect in this region. */
static bool brings_suspect(const struct arrival *arrival) {
    return arrival->item->ballot != NULL;
}

/* Returns true if the name belongs to a secret that the group must not touch. */
static bool is_foreign(const struct arrival *arrival) {
    const Redoubt__Secret *local = arrival->local;

    /* A region that was restored to before it brought the secret has an older state of it. */
    if (local != NULL && arrival->work->group->config->gathers && local->account_origin == NULL &&
        local->replica_of == NULL && texts_are_equal(local->suffix, arrival->item->suffix)) {
        return false;
    }
    return local != NULL && local->group == NULL &&
           (local->replica_of == NULL ||
            group_find_member(arrival->work->group->config, local->replica_of->region) == NULL);
}

/* Returns true if this region already has the value of `theirs`, under the right key. Two histories
 * can give one version id different values, so the id alone proves nothing. */
static bool has_value(const struct arrival *arrival, const Redoubt__Version *theirs) {
    const Redoubt__Secret *local = arrival->local;
    const Redoubt__Version *mine = shipped_stored(local, theirs);

    if (mine == NULL || strcmp(local->suffix, arrival->item->suffix) != 0 ||
        !texts_are_equal(kms_key_or_default(local->kms_key_id),
                         arrival->item->secret->kms_key_id) ||
        (local->group != NULL && mine->former_key != NULL && theirs->former_key == NULL)) {
        return false;
    }
    if (local->group == NULL) {
        return mine->revision == theirs->revision && mine->created_ms == theirs->created_ms;
    }
    return mine->group_stamp == theirs->group_stamp &&
           (!local->group->is_suspect || mine->group_stamp <= arrival->work->log->floor);
}

static bool lacks_values(const struct arrival *arrival) {
    const Redoubt__InboundItem *item = arrival->item;

    for (size_t i = 0; i < item->secret->n_versions; i++) {
        const Redoubt__Version *version = item->secret->versions[i];
        if (version->has_kind && shipped_value(item->values, item->n_values, version->id) == NULL &&
            !has_value(arrival, version)) {
            return true;
        }
    }
    return false;
}

/* Builds the record from the sender's, and from the fields that each region keeps for itself. */
static Redoubt__Secret *record_new(const struct arrival *arrival, const Redoubt__Secret *base) {
    const Redoubt__InboundItem *item = arrival->item;
    Redoubt__Secret *secret = message_copy(&item->secret->base);

    text_set(&secret->name, item->name);
    text_set(&secret->suffix, item->suffix);
    FIELD_SET(secret->group, stamp, item->generation);
    FIELD_SET(secret, created_seq,
              base != NULL ? base->created_seq
                           : created_seq_of(arrival->work->context, arrival->place));
    secret->has_last_accessed_day = base != NULL && base->has_last_accessed_day;
    secret->last_accessed_day = base != NULL ? base->last_accessed_day : 0;
    if (base != NULL && base->account_link != NULL) {
        secret->account_link = message_copy(&base->account_link->base);
    }
    if (base != NULL && base->successor != NULL) {
        secret->successor = message_copy(&base->successor->base);
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        shipped_localize(version, shipped_value(item->values, item->n_values, version->id), base);
        version->has_group_stamp = item->secret->versions[i]->has_group_stamp;
        version->group_stamp = item->secret->versions[i]->group_stamp;
        version_set_former_key(version, item->secret->versions[i]->former_key);
    }
    if (brings_suspect(arrival)) {
        FIELD_SET(secret->group, stamp, 0);
        FIELD_SET(secret->group, is_suspect, true);
        group_unstamp_versions(secret);
    }
    return secret;
}

/* Revisions are local to a member. They order what it sends over its own links. */
static void set_revisions(const struct arrival *arrival, Redoubt__Secret *secret,
                          const Redoubt__Secret *base) {
    const struct group_work *work = arrival->work;

    if (base != NULL) {
        secret->revision = base->revision;
        secret_raise_revision(work->txn, work->context, arrival->account, secret);
    } else {
        FIELD_SET(secret, revision, revision_after(work->context, 0));
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        const Redoubt__Version *mine = shipped_stored(base, version);
        const bool is_old = mine != NULL && version_has_digest(mine, &version->digest);
        version->has_revision = version->has_kind;
        version->revision = !version->has_kind ? 0 : is_old ? mine->revision : secret->revision;
    }
}

static bool loses_value(const Redoubt__Secret *local, const Redoubt__Secret *secret) {
    for (size_t i = 0; i < local->n_versions; i++) {
        const Redoubt__Version *mine = local->versions[i];
        const Redoubt__Version *theirs = version_find(secret, mine->id);
        if (mine->has_kind && (theirs == NULL || !version_has_digest(theirs, &mine->digest))) {
            return true;
        }
    }
    return false;
}

static bool labels_differ(const Redoubt__Secret *local, const Redoubt__Secret *secret) {
    for (size_t i = 0; i < local->n_versions; i++) {
        const Redoubt__Version *mine = local->versions[i];
        const Redoubt__Version *theirs = version_find(secret, mine->id);
        bool differ = theirs == NULL || theirs->n_stages != mine->n_stages;
        for (size_t k = 0; !differ && k < mine->n_stages; k++) {
            differ = !version_carries(theirs, mine->stages[k]);
        }
        if (differ) {
            return true;
        }
    }
    return false;
}

/* Returns true if `secret` would replace something that the primary may never have had. */
static bool is_conflict(const struct arrival *arrival, const Redoubt__Secret *secret) {
    const Redoubt__Secret *local = arrival->local;

    if (local == NULL) {
        return is_suspect(arrival);
    }
    const bool is_logged = local->group != NULL && !local->group->is_suspect;

    if (is_logged && !brings_suspect(arrival)) {
        return false;
    }
    if (strcmp(local->suffix, secret->suffix) != 0 || loses_value(local, secret)) {
        return true;
    }
    /* Every change by a caller sets changed_ms, except scheduling and restoring. */
    return local->group != NULL && !is_logged &&
           (local->changed_ms != secret->changed_ms || local->deletion_ms != secret->deletion_ms ||
            labels_differ(local, secret) ||
            !texts_are_equal(local->description, secret->description) ||
            !texts_are_equal(local->policy, secret->policy));
}

/* Keeps the local state as a conflict. If there is none, it was a deletion. */
static Redoubt__Verdict keep_conflict(const struct arrival *arrival) {
    const struct group_work *work = arrival->work;
    Redoubt__Secret deleted = REDOUBT__SECRET__INIT;

    /* The limit does not apply to a candidate, which would make the lost state current instead. */
    if (arrival->is_from_primary && !overwritten_has_room(work->txn, arrival->account)) {
        return REDOUBT__VERDICT__VERDICT_LOST_CHANGE;
    }
    if (*arrival->kept_bytes >= LIMIT_OVERWRITTEN_BATCH_BYTES) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    MARK(CONFLICT_KEPT);
    deleted.name = arrival->item->name;
    deleted.suffix = arrival->item->suffix;
    *arrival->kept_bytes +=
        conflict_keep(work->txn, work->context, work->group,
                      arrival->local != NULL ? arrival->local : &deleted, arrival->place);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

static void delete_local(const struct arrival *arrival) {
    const struct group_work *work = arrival->work;

    group_end_links(work->txn, work->context, work->group, arrival->local);
    txn_delete_copying(work->txn, arrival->account, arrival->local->name);
    txn_delete_secret(work->txn, arrival->account, arrival->local);
}

static void log_item(const struct arrival *arrival, bool is_deleted) {
    const struct group_work *work = arrival->work;
    const uint64_t stamp = arrival->item->generation;
    Redoubt__GroupChange change =
        group_change_of(arrival->item->name, work->context->now_ms, is_deleted);

    if (brings_suspect(arrival)) {
        group_log_remove(work->txn, work->group->id, change.name, arrival->local);
        return;
    }
    change.has_is_contested = change.is_contested = is_deleted && arrival->item->force;
    group_log_put(work->txn, work->group->id, stamp, &change, arrival->local);
    if (stamp > state_group_head(work->txn, work->group->id)) {
        txn_put_group_head(work->txn, work->group->id, stamp);
    }
}

static void store_values(const struct arrival *arrival, const Redoubt__Secret *base) {
    const Redoubt__InboundItem *item = arrival->item;
    struct txn *txn = arrival->work->txn;

    for (size_t i = 0; base != NULL && i < base->n_versions; i++) {
        const Redoubt__Version *mine = base->versions[i];
        if (mine->has_kind && shipped_stored(item->secret, mine) == NULL) {
            txn_delete_value(txn, arrival->account, item->name, mine->id);
        }
    }
    for (size_t i = 0; i < item->n_values; i++) {
        txn_put_value(txn, arrival->account, item->name, item->values[i]->version_id,
                      item->values[i]->sealed);
    }
}

static Redoubt__Verdict store_secret(const struct arrival *arrival) {
    const struct group_work *work = arrival->work;
    const Redoubt__Secret *local = arrival->local;
    const Redoubt__Secret *base = NULL;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (lacks_values(arrival)) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    base = local != NULL && strcmp(local->suffix, arrival->item->suffix) == 0 ? local : NULL;
    secret = record_new(arrival, base);
    if (is_conflict(arrival, secret)) {
        const Redoubt__Verdict verdict = keep_conflict(arrival);
        if (verdict != REDOUBT__VERDICT__VERDICT_APPLIED) {
            return verdict;
        }
    }
    log_item(arrival, false);
    if (local != NULL && base == NULL) {
        delete_local(arrival);
    }
    set_revisions(arrival, secret, base);
    store_values(arrival, base);
    account_link_follow(work->txn, work->context, arrival->account, secret);
    txn_put_secret(work->txn, arrival->account, secret);
    group_follow_links(work->txn, work->context, work->group, secret,
                       base != NULL ? base->group : NULL);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

/* Stores an item together with the versions that it names in `older_versions`. If this region lacks
 * one of them, the name becomes pending, and the primary sends the whole item. */
static Redoubt__Verdict store_abridged(const struct arrival *arrival) {
    const Redoubt__Secret *local = arrival->local;
    Redoubt__InboundItem item = *arrival->item;
    Redoubt__Secret secret = *item.secret;
    Redoubt__Version older[LIMIT_VERSIONS], *versions[LIMIT_VERSIONS];
    struct arrival whole = *arrival;
    size_t n = 0;

    if (local == NULL || local->group == NULL ||
        item.n_older_versions + secret.n_versions > LIMIT_VERSIONS) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    for (size_t i = 0; i < local->n_versions && n < item.n_older_versions; i++) {
        const Redoubt__Version *mine = local->versions[i];
        if (group_version_hash(mine) == item.older_versions[n] && mine->has_kind &&
            version_find(&secret, mine->id) == NULL) {
            redoubt__version__init(&older[n]);
            older[n].id = mine->id;
            FIELD_SET(&older[n], created_ms, mine->created_ms);
            FIELD_SET(&older[n], kind, mine->kind);
            older[n].has_group_stamp = mine->has_group_stamp;
            older[n].group_stamp = mine->group_stamp;
            versions[n] = &older[n];
            n++;
        }
    }
    if (n < item.n_older_versions) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    for (size_t i = 0; i < secret.n_versions; i++) {
        versions[n + i] = secret.versions[i];
    }
    secret.versions = versions;
    secret.n_versions += n;
    item.secret = &secret;
    whole.item = &item;
    return store_secret(&whole);
}

static Redoubt__Verdict group_upsert(const struct arrival *arrival) {
    if (!group_upsert_is_valid(arrival->item)) {
        return REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    if (is_foreign(arrival)) {
        return REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
    return arrival->item->n_older_versions > 0 ? store_abridged(arrival) : store_secret(arrival);
}

static Redoubt__Verdict group_remove(const struct arrival *arrival) {
    const Redoubt__Secret *local = arrival->local;
    const bool deletes = local != NULL && !is_foreign(arrival);

    /* A standalone secret stays pending, so that the status shows that the group lacks it. */
    if (is_foreign(arrival) && local->replica_of == NULL && local->account_origin == NULL) {
        return REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
    if (deletes && (local->group == NULL || local->group->is_suspect || arrival->item->force)) {
        const Redoubt__Verdict verdict = keep_conflict(arrival);
        if (verdict != REDOUBT__VERDICT__VERDICT_APPLIED) {
            return verdict;
        }
    }
    if (arrival->item->generation != 0) {
        log_item(arrival, true);
    }
    if (deletes) {
        delete_local(arrival);
    }
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

/* A transfer that is not finished leaves the name pending, so the sender goes on. */
static Redoubt__Verdict take_identities(const struct arrival *arrival) {
    if (!identities_receive(arrival->work, arrival->sender, arrival->item)) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    log_item(arrival, true);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

static Redoubt__Verdict take_key_item(const struct arrival *arrival) {
    const Redoubt__Verdict verdict =
        group_key_item_apply(arrival->work, arrival->item, is_suspect(arrival));

    if (verdict == REDOUBT__VERDICT__VERDICT_APPLIED && arrival->item->generation != 0) {
        log_item(arrival, true);
    }
    return verdict;
}

static Redoubt__Verdict take_sealed(const struct arrival *arrival) {
    const Redoubt__Verdict verdict =
        group_sealed_apply(arrival->work, arrival->sender, arrival->item, is_suspect(arrival));

    if (verdict == REDOUBT__VERDICT__VERDICT_APPLIED && arrival->item->generation != 0) {
        log_item(arrival, true);
    }
    return verdict;
}

/* Returns true if a pulled state has a higher ballot than the candidate's own state, whose row has
 * the stamp `own`. */
static bool outranks_local(const struct arrival *arrival, uint64_t own) {
    const Redoubt__GroupLog *log = arrival->work->log;
    Redoubt__GroupBallot mine = REDOUBT__GROUP_BALLOT__INIT, theirs = mine;

    mine.stamp = own;
    mine.epoch = own != 0 ? epoch_of_stamp(log->history, log->n_history, own) : NULL;
    theirs.stamp = arrival->item->generation;
    theirs.epoch = epoch_of_stamp(log->history, log->n_history, theirs.stamp);
    MARK(BALLOTS_COMPARED);
    return group_ballot_compare(brings_suspect(arrival) ? arrival->item->ballot : &theirs,
                                is_suspect(arrival) ? arrival->pending->ballot : &mine) > 0;
}

/* Returns false if the item could not be applied. */
static bool group_apply_item(const struct arrival *arrival) {
    const bool is_from_primary = arrival->is_from_primary;
    struct group_work *work = arrival->work;
    const Redoubt__InboundItem *item = arrival->item;
    const Redoubt__GroupPending *pending = arrival->pending;
    const uint64_t stamp = item->generation;
    const uint64_t own = group_stamp_of(work->txn, work->group->id, item->name, arrival->local);
    const uint64_t awaited =
        pending != NULL && pending->branch == work->log->branch ? pending->stamp : 0;
    Redoubt__Verdict verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
    const bool needs_ballots =
        brings_suspect(arrival) ||
        (is_suspect(arrival) && !is_from_primary && work->group->config->acks_majority);

    if (needs_ballots ? !outranks_local(arrival, own)
                      : stamp < own || (is_from_primary && stamp < awaited)) {
        return true; /* the item was overtaken */
    }
    if (own == 0 || stamp > own || needs_ballots) {
        MARK_IF(!is_from_primary &&
                    group_find_witness(work->group->config, arrival->sender->region) != NULL,
                WITNESS_HANDS_OVER);
        verdict = item->has_verdict                                   ? item->verdict
                  : config_is_sealed(work->group->config)             ? take_sealed(arrival)
                  : work_is_of_identities(work)                       ? take_identities(arrival)
                  : name_is_of_key_item(item->name)                   ? take_key_item(arrival)
                  : item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT ? group_upsert(arrival)
                                                                      : group_remove(arrival);
    }
    if (verdict != REDOUBT__VERDICT__VERDICT_APPLIED) {
        const bool will_pass = verdict == REDOUBT__VERDICT__VERDICT_NEED_VALUES;
        group_pending_put(work, item->name, will_pass ? 0 : (uint32_t)verdict,
                          stamp > awaited && !brings_suspect(arrival) ? stamp : awaited,
                          is_suspect(arrival));
    } else if (brings_suspect(arrival)) {
        group_pending_suspect(work, item->name, item->ballot);
    } else if (pending != NULL && is_from_primary) {
        group_pending_end(work, pending);
    } else if (pending != NULL) {
        group_pending_put(work, item->name, 0, awaited, false);
    }
    return verdict == REDOUBT__VERDICT__VERDICT_APPLIED;
}

static bool item_fits(const struct group_work *work, const Redoubt__InboundItem *item,
                      bool is_from_primary) {
    const char *account = work->group->config->account;

    if (config_is_sealed(work->group->config)) {
        return text_is_within(item->name, 1, LIMIT_GROUP_ITEM_NAME) && item->ballot == NULL;
    }
    return text_is_within(item->name, 1, LIMIT_NAME) && texts_are_equal(item->account, account) &&
           groups_find_item(work->groups, account, item->name) == work->group &&
           (item->ballot == NULL || (!is_from_primary && group_ballot_is_valid(item->ballot)));
}

/* A witness could present a state from a lost history as a row of the present one. Such an item
 * becomes a suspect state, with the ballot from its seal. The result borrows `ballot`. */
static Redoubt__InboundItem prove_row(const struct group_work *work, Redoubt__InboundItem item,
                                      Redoubt__GroupBallot *ballot) {
    if (item.origin != NULL && (item.ballot != NULL || !group_epoch_is_valid(item.origin) ||
                                !group_history_has_row(work->log, item.origin, item.generation))) {
        redoubt__group_ballot__init(ballot);
        ballot->epoch = item.origin;
        FIELD_SET(ballot, stamp, item.generation);
        item.ballot = ballot;
        item.force = true;
    }
    return item;
}

/* A failed item may be the only surviving copy of an acknowledged write. A primary that goes on
 * without it after a restart would also take the healthy members back to an older state. The
 * identities fail only while their transfer is not finished. */
static bool needs_every_item(const struct group_work *work) {
    return group_needs_quorum(work->group, work->log) || work_is_of_identities(work) ||
           (work->log->needs_majority && work->context->level >= LEVEL_OF_TRUSTED_RESTARTS);
}

static bool apply_items(struct group_work *work, Redoubt__InboundItem *const *items, size_t n,
                        const Redoubt__GroupPeer *sender) {
    const bool is_from_primary = group_is_led_by(work->group, sender->region);
    const char *account = work->group->config->account;
    size_t kept_bytes = 0;
    bool are_all_applied = true;

    for (size_t i = 0; i < n; i++) {
        Redoubt__GroupBallot ballot;
        const Redoubt__InboundItem item = prove_row(work, *items[i], &ballot);
        const char *name = item.name;

        if (!group_keys_attach(work, &item)) {
            return false;
        }
        if (!item_fits(work, &item, is_from_primary)) {
            continue;
        }
        /* A candidate cannot ask for a single name later, so it must not skip an item. */
        if (!is_from_primary && kept_bytes >= LIMIT_OVERWRITTEN_BATCH_BYTES) {
            return false;
        }
        AUTO(arrival_fini)
        struct arrival arrival = {.work = work,
                                  .account = account,
                                  .item = &item,
                                  .place = i,
                                  .local = state_secret(work->txn, account, name),
                                  .pending =
                                      work->log->pending > 0 ? group_pending_get(work, name) : NULL,
                                  .kept_bytes = &kept_bytes,
                                  .sender = sender,
                                  .is_from_primary = is_from_primary};
        are_all_applied = group_apply_item(&arrival) && are_all_applied;
    }
    return are_all_applied || is_from_primary || !needs_every_item(work);
}

bool group_apply_items(struct group_work *work, Redoubt__InboundItem *const *items, size_t n,
                       const Redoubt__GroupPeer *sender) {
    const bool is_complete = apply_items(work, items, n, sender);

    group_key_aliases_sweep(work);
    return is_complete;
}
