/* OUTCOME_BATCH: what another region answered to a batch, recorded at the sender, item by item.
 *
 * An outcome counts only for the link (or the outbox entry) that it was shipped for: generation
 * and, for entries, kind must still be the same. A failure counts only for the state that was
 * shipped: when the secret moved on meanwhile, the newer state will be judged. */
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/contact.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/links.h"
#include "state/commands/parts.h"
#include "state/commands/promotion.h"
#include "state/commands/refuse.h"
#include "state/commands/replica_key.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

static bool batch_is_valid(const Redoubt__OutcomeBatch *batch) {
    return region_name_is_valid(batch->region) && batch->n_items <= LIMIT_BATCH_ITEMS &&
           time_is_valid(batch->has_now_ms, batch->now_ms);
}

static bool item_is_valid(const Redoubt__OutcomeItem *item) {
    return item->has_kind && account_is_valid(item->account) &&
           text_is_within(item->name, 1, LIMIT_NAME) && suffix_is_valid(item->suffix) &&
           item->has_generation && item->verdict != NULL && item->verdict->has_verdict &&
           item->n_lacks <= LIMIT_VERSIONS;
}

/* One UPSERT's outcome, with the link that it is about. */
struct outcome {
    struct txn *txn;
    const struct apply_context *context;
    const Redoubt__OutcomeBatch *batch;
    const Redoubt__OutcomeItem *item;
    Redoubt__Secret *secret;
    Redoubt__Link *link;
};

/* Nothing is due and the replica has acknowledged what was sent: the verdict is of an older try. A
 * link that failed because nobody knew the region is tried again as it is. */
static bool outcome_is_settled(const struct outcome *outcome) {
    const Redoubt__OutcomeItem *item = outcome->item;
    AUTO(outbox_release)
    Redoubt__Outbox *entry =
        state_outbox(outcome->txn, outcome->batch->region, item->account, outcome->secret);
    bool is_due =
        entry != NULL && (entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_FAILED ||
                          outcome->link->failure == REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION);

    return !is_due && outcome->link->acked_revision >= item->sent_revision;
}

/* The secret has moved on, or the verdict is of an older try. What is changed in the other region
 * is found long after it was settled. */
static bool outcome_is_old(const struct outcome *outcome) {
    return outcome->secret->revision > outcome->item->sent_revision ||
           (outcome->item->verdict->verdict != REDOUBT__VERDICT__VERDICT_CHANGED_THERE &&
            outcome_is_settled(outcome));
}

static void record_failure(const struct outcome *outcome, Redoubt__Verdict verdict) {
    const Redoubt__OutcomeItem *item = outcome->item;
    Redoubt__Link *link = outcome->link;

    if (outcome_is_old(outcome)) {
        return;
    }
    link->has_failure = true;
    link->failure = (uint32_t)verdict;
    txn_put_link(outcome->txn, item->account, item->name, link);
    if (verdict == REDOUBT__VERDICT__VERDICT_CHANGED_THERE) { /* nothing may have been due */
        link_enqueue(outcome->txn, item->account, outcome->secret, link, outcome->context->now_ms);
    }
    link_settle_failed(outcome->txn, outcome->context, item->account, item->name, item->suffix,
                       link);
}

static void record_day(Redoubt__Link *link, const Redoubt__ItemVerdict *verdict) {
    if (day_is_valid(verdict->has_last_accessed_day, verdict->last_accessed_day)) {
        link_raise_day(link, verdict->last_accessed_day);
    }
}

static void record_key(Redoubt__Link *link, const Redoubt__ItemVerdict *verdict) {
    if (verdict->replica_key != NULL) {
        (void)link_take_replica_key(link, verdict->replica_key);
    } else {
        link_drop_replica_key(link, verdict->have_revision);
    }
}

/* The replica took what was sent: it is this link's, whatever was before. */
static void record_taken(const struct outcome *outcome) {
    Redoubt__Link *link = outcome->link;

    link->has_force = false;
    link->force = false;
    link->has_is_movable = link->is_movable =
        link->has_epoch_ms && outcome->item->verdict->is_movable;
    record_day(link, outcome->item->verdict);
    if (outcome->context->level >= LEVEL_OF_REPLICA_KEYS) {
        record_key(link, outcome->item->verdict);
    }
    successor_remove(outcome->txn, outcome->item->account, outcome->secret, outcome->batch->region);
    link_clear_failure(link);
}

/* The replica has `revision`. While that is not the latest, the link stays (or becomes) due. A
 * state from before the replica's key was changed does not count. */
static void record_success(const struct outcome *outcome, uint64_t revision) {
    const Redoubt__OutcomeItem *item = outcome->item;
    Redoubt__Link *link = outcome->link;
    bool is_news = link->acked_revision < revision && link->reseal_revision <= revision;

    link->has_acked_revision = true;
    link->acked_revision = is_news ? revision : link->acked_revision;
    link_end_parts(link, link->acked_revision);
    if (is_news || link->acked_revision == outcome->secret->revision) {
        /* What made it due is there; what is missing was changed since that picture was taken. */
        link_settle(outcome->txn, item->account, item->name, item->suffix, link);
    }
    record_taken(outcome);
    txn_put_link(outcome->txn, item->account, item->name, link);
    if (link->acked_revision != outcome->secret->revision) {
        link_enqueue(outcome->txn, item->account, outcome->secret, link,
                     outcome->batch->has_sent_ms ? outcome->batch->sent_ms
                                                 : outcome->context->now_ms);
    }
}

/* The replica has something of a revision, and not all: the link stays due, since when it was. The
 * entry of one that had failed has no such date; its changes are not older than the secret. A part
 * that was overtaken says nothing, and the next one is of a newer state. */
static void record_part(const struct outcome *outcome, Redoubt__Verdict verdict) {
    const Redoubt__OutcomeItem *item = outcome->item;
    Redoubt__Link *link = outcome->link;

    if (verdict == REDOUBT__VERDICT__VERDICT_APPLIED && item->n_lacks > 0 &&
        item->verdict->part_revision == item->sent_revision &&
        link->reseal_revision <= item->sent_revision &&
        link->part_revision <= item->sent_revision) {
        link_note_part(link, item->sent_revision, item->lacks, item->n_lacks);
        record_taken(outcome);
        txn_put_link(outcome->txn, item->account, item->name, link);
    }
    link_enqueue(outcome->txn, item->account, outcome->secret, link, outcome->secret->created_ms);
}

/* APPLIED, or STALE: is the replica where we want it, or is there something that we do not know of?
 * Zero is nothing. A STALE of nothing means a deleted replica. */
static void record_have(const struct outcome *outcome, Redoubt__Verdict verdict) {
    const Redoubt__ItemVerdict *answer = outcome->item->verdict;
    bool is_applied = verdict == REDOUBT__VERDICT__VERDICT_APPLIED;
    uint64_t revision =
        answer->have_revision != 0 ? answer->have_revision : outcome->item->sent_revision;
    /* Also a part of a change is one that the replica has. */
    uint64_t newest = answer->part_revision > answer->have_revision ? answer->part_revision
                                                                    : answer->have_revision;

    if (!is_applied && outcome->context->level >= LEVEL_OF_LIVES &&
        replica_is_of_lost_time(outcome->txn, outcome->item->account, outcome->secret,
                                outcome->link, answer->have_generation, newest)) {
        if (!outcome_is_old(outcome)) {
            link_meet_replica(outcome->txn, outcome->context, outcome->item->account,
                              outcome->secret, outcome->link, answer->have_generation, newest);
        }
        return;
    }
    if (outcome->context->level >= LEVEL_OF_PARTS &&
        answer->have_generation == outcome->link->generation && answer->part_revision != 0 &&
        answer->part_revision <= outcome->secret->revision) {
        record_part(outcome, verdict);
        return;
    }
    if ((answer->have_generation == outcome->link->generation ||
         (is_applied && answer->have_generation == 0)) &&
        revision <= outcome->secret->revision) {
        record_success(outcome, revision);
    } else {
        record_failure(outcome, REDOUBT__VERDICT__VERDICT_STALE);
    }
}

static void record_promoted(const struct outcome *outcome) {
    const Redoubt__OutcomeItem *item = outcome->item;
    Redoubt__Successor told = REDOUBT__SUCCESSOR__INIT;

    txn_delete_link(outcome->txn, item->account, item->name, outcome->batch->region);
    link_settle(outcome->txn, item->account, item->name, item->suffix, outcome->link);
    told.region = outcome->link->region; /* the notice, which comes later, knows more */
    told.has_told_ms = true;
    told.told_ms = outcome->batch->now_ms;
    (void)successor_note(outcome->txn, outcome->context, item->account, outcome->secret, &told,
                         true);
    group_forget_replica(outcome->txn, outcome->context, item->account, outcome->secret,
                         outcome->batch->region);
}

/* A value that we thought was there is not: send all of them. */
static void record_need(const struct outcome *outcome) {
    Redoubt__Link *link = outcome->link;

    if (link->acked_revision > outcome->item->sent_revision) {
        return; /* outdated: something newer was applied since */
    }
    link_forget_acked(link);
    link_put_dirty(outcome->txn, outcome->context, outcome->item->account, outcome->secret, link);
}

static void outcome_upsert(struct txn *txn, const struct apply_context *context,
                           const Redoubt__OutcomeBatch *batch, const Redoubt__OutcomeItem *item) {
    AUTO(secret_release)
    Redoubt__Secret *secret = state_secret(txn, item->account, item->name);
    AUTO(link_release)
    Redoubt__Link *link = state_link(txn, item->account, item->name, batch->region);
    struct outcome outcome = {.txn = txn,
                              .context = context,
                              .batch = batch,
                              .item = item,
                              .secret = secret,
                              .link = link};
    Redoubt__Verdict verdict = item->verdict->verdict;

    if (secret == NULL || link == NULL || strcmp(secret->suffix, item->suffix) != 0 ||
        link->generation != item->generation || !item->has_sent_revision) {
        return;
    }
    if (verdict == REDOUBT__VERDICT__VERDICT_APPLIED ||
        verdict == REDOUBT__VERDICT__VERDICT_STALE) {
        record_have(&outcome, verdict);
    } else if (verdict == REDOUBT__VERDICT__VERDICT_PROMOTED) {
        record_promoted(&outcome);
        return;
    } else if (verdict == REDOUBT__VERDICT__VERDICT_NEED_VALUES) {
        record_need(&outcome);
    } else {
        record_failure(&outcome, verdict);
    }
    if (link->has_failure || link->acked_revision == secret->revision) {
        (void)group_drop_superseded_link(txn, context, item->account, secret, link);
    }
}

/* A notice was heard. */
static void outcome_entry(struct txn *txn, const struct apply_context *context, const char *region,
                          const Redoubt__OutcomeItem *item) {
    Redoubt__Verdict verdict = item->verdict->verdict;
    AUTO(outbox_release)
    Redoubt__Outbox *entry = state_outbox_of(txn, region, item->account, item->name, item->suffix);

    if (entry == NULL || entry->kind != item->kind || entry->generation != item->generation ||
        (verdict != REDOUBT__VERDICT__VERDICT_APPLIED &&
         verdict != REDOUBT__VERDICT__VERDICT_PROMOTED &&
         verdict != REDOUBT__VERDICT__VERDICT_STALE)) {
        return;
    }
    if (verdict == REDOUBT__VERDICT__VERDICT_PROMOTED) {
        link_lose_force(txn, region, item->account, item->name);
    }
    outbox_end(txn, context, region, item->account, item->name, item->suffix);
}

/* The day of a read was told, or nobody wants to know it: whatever the answer was, to say it again
 * would not help. A later day or key that came meanwhile is still to be told. */
static void outcome_read(struct txn *txn, const struct apply_context *context, const char *region,
                         const Redoubt__OutcomeItem *item) {
    AUTO(outbox_release)
    Redoubt__Outbox *entry = state_outbox_of(txn, region, item->account, item->name, item->suffix);

    if (entry != NULL && entry->kind == item->kind && entry->generation == item->generation &&
        (uint64_t)entry->last_accessed_day <= item->sent_revision &&
        entry->key_choice <= item->sent_key_choice) {
        outbox_end(txn, context, region, item->account, item->name, item->suffix);
    }
}

void outcome_batch_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__OutcomeBatch *batch, Redoubt__Result *result) {
    if (!batch_is_valid(batch)) {
        refuse_malformed(result);
        return;
    }
    if (!contact_answered(txn, context, batch->region, batch->standing)) {
        if (batch->n_items > 0) {
            refuse(result, ERR_UNAVAILABLE,
                   "The other region may have been restarted or restored since it responded.");
        }
        return;
    }
    for (size_t i = 0; i < batch->n_items; i++) {
        const Redoubt__OutcomeItem *item = batch->items[i];
        if (!item_is_valid(item)) {
            continue;
        }
        if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT) {
            outcome_upsert(txn, context, batch, item);
        } else if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ||
                   item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED) {
            outcome_entry(txn, context, batch->region, item);
        } else if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ) {
            outcome_read(txn, context, batch->region, item);
        }
    }
}
