/* INBOUND_BATCH: what another region shipped, item by item, with one verdict each. */
#include "base/limits.h"
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/contact.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/inbound.h"
#include "state/commands/links.h"
#include "state/commands/overwritten.h"
#include "state/commands/parts.h"
#include "state/commands/promotion.h"
#include "state/commands/refuse.h"
#include "state/commands/replica_key.h"
#include "state/commands/state.h"
#include "state/commands/tombstones.h"
#include "state/commands/valid.h"

#include <string.h>

static bool batch_is_valid(const struct apply_context *context,
                           const Redoubt__InboundBatch *batch) {
    return region_name_is_valid(batch->from_region) &&
           strcmp(batch->from_region, context->region) != 0 &&
           batch->n_items <= LIMIT_BATCH_ITEMS && time_is_valid(batch->has_now_ms, batch->now_ms);
}

static bool item_is_valid(const Redoubt__InboundItem *item) {
    return item->has_kind && account_is_valid(item->account) &&
           text_is_within(item->name, 1, LIMIT_NAME) && suffix_is_valid(item->suffix) &&
           item->has_generation;
}

/* The link was removed over there. A tombstone stays also where nothing was, for the UPSERT that
 * comes late. A promoted secret lives on. */
static Redoubt__Verdict apply_remove(const struct inbound *in, const Redoubt__InboundItem *item,
                                     size_t place) {
    AUTO(secret_release)
    Redoubt__Secret *local = state_secret(in->txn, item->account, item->name);
    const bool takes_over = item_takes_over(local, in, item);

    if (takes_over || secret_is_replica_of_item(local, in, item)) {
        if (!takes_over && local->replica_of->generation > item->generation) {
            return REDOUBT__VERDICT__VERDICT_STALE;
        }
        /* No verdict can fail a delete notice, so the limits on keeping do not apply to it. */
        if ((item->is_only_copy || takes_over) && in->context->level >= LEVEL_OF_OVERWRITTEN) {
            *in->kept_bytes +=
                overwritten_keep(in->txn, in->context, item->account, local, in->from, place);
        }
        txn_delete_secret(in->txn, item->account, local);
    }
    tombstone_raise(in->txn, item->account, item->name, item->suffix, in->from, item->generation,
                    item->epoch_ms, false, in->now_ms);
    return secret_is_promoted_from_item(local, in, item) ? REDOUBT__VERDICT__VERDICT_PROMOTED
                                                         : REDOUBT__VERDICT__VERDICT_APPLIED;
}

/* The link that has just ended, or was found to be over before, leaves a Successor. A notice that
 * finds neither is late: it was decided already what becomes of the two. */
static void note_successor(const struct inbound *in, const Redoubt__InboundItem *item,
                           Redoubt__Secret *local, bool has_ended) {
    Redoubt__Successor told = REDOUBT__SUCCESSOR__INIT;

    told.region = (char *)(uintptr_t)in->from;
    told.has_revision = item->has_revision && item->revision <= INT64_MAX;
    told.revision = told.has_revision ? item->revision : 0;
    told.has_promoted_ms = time_is_valid(item->has_promoted_ms, item->promoted_ms);
    told.promoted_ms = told.has_promoted_ms ? item->promoted_ms : 0;
    told.has_told_ms = true;
    told.told_ms = in->now_ms;
    told.lets_rotate = item->lets_rotate;
    if (successor_note(in->txn, in->context, item->account, local, &told, has_ended)) {
        Redoubt__Result *result = in->result;
        Redoubt__SecretRef *ref = message_new(&redoubt__secret_ref__descriptor);

        text_set(&ref->account, item->account);
        text_set(&ref->name, item->name);
        text_set(&ref->suffix, item->suffix);
        result->promoted =
            must_realloc(result->promoted, result->n_promoted + 1, sizeof(Redoubt__SecretRef *));
        result->promoted[result->n_promoted++] = ref;
    }
}

/* Our replica over there was promoted: its link and whatever was due to it are over. */
static Redoubt__Verdict apply_promoted(const struct inbound *in, const Redoubt__InboundItem *item) {
    AUTO(link_release)
    Redoubt__Link *link = NULL;
    AUTO(outbox_release)
    Redoubt__Outbox *entry =
        state_outbox_of(in->txn, in->from, item->account, item->name, item->suffix);
    AUTO(secret_release)
    Redoubt__Secret *local = state_secret(in->txn, item->account, item->name);
    bool is_ours = local != NULL && strcmp(local->suffix, item->suffix) == 0;
    bool has_ended = false;

    if (is_ours) {
        link = state_link(in->txn, item->account, item->name, in->from);
        has_ended = link != NULL && link->generation <= item->generation;
    }
    if (has_ended) {
        txn_delete_link(in->txn, item->account, item->name, in->from);
    }
    if (is_ours) {
        note_successor(in, item, local, has_ended);
    }
    if (has_ended) {
        group_forget_replica(in->txn, in->context, item->account, local, in->from);
    }
    /* A notice of our own and the day of a read speak of a link of theirs. */
    if (entry != NULL && entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED &&
        entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_READ && entry->generation <= item->generation) {
        link_lose_force(in->txn, in->from, item->account, item->name);
        outbox_end(in->txn, in->context, in->from, item->account, item->name, item->suffix);
    }
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

/* Our replica over there was read, or has got another key. Only that region's link is changed. */
static Redoubt__Verdict apply_read(const struct inbound *in, const Redoubt__InboundItem *item) {
    AUTO(secret_release)
    Redoubt__Secret *local = state_secret(in->txn, item->account, item->name);
    AUTO(link_release) Redoubt__Link *link = NULL;
    const bool has_day = day_is_valid(item->has_last_accessed_day, item->last_accessed_day);
    const bool has_key = in->context->level >= LEVEL_OF_REPLICA_KEYS && item->replica_key != NULL;

    if (!has_day && !has_key) {
        return REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    if (local != NULL && strcmp(local->suffix, item->suffix) == 0) {
        link = state_link(in->txn, item->account, item->name, in->from);
    }
    if (link == NULL || link->generation != item->generation) {
        return REDOUBT__VERDICT__VERDICT_STALE;
    }
    const bool is_new_key = has_key && link_take_replica_key(link, item->replica_key);
    if ((has_day && link_raise_day(link, item->last_accessed_day)) || is_new_key) {
        txn_put_link(in->txn, item->account, item->name, link);
    }
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

static Redoubt__Verdict judge(const struct inbound *in, const Redoubt__InboundItem *item,
                              size_t place) {
    if (item->has_verdict) {
        return item->verdict;
    }
    if (!item_is_valid(item)) {
        return REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT ||
        (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PART && in->context->level >= LEVEL_OF_PARTS)) {
        return inbound_upsert(in, item, place);
    }
    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) {
        return apply_remove(in, item, place);
    }
    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED) {
        return apply_promoted(in, item);
    }
    if (item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ) {
        return apply_read(in, item);
    }
    return REDOUBT__VERDICT__VERDICT_REFUSED; /* a kind of a newer release */
}

/* The verdict, with what the sender's replica here is now. */
static Redoubt__ItemVerdict *verdict_new(const struct inbound *in, const Redoubt__InboundItem *item,
                                         Redoubt__Verdict verdict) {
    Redoubt__ItemVerdict *answer = message_new(&redoubt__item_verdict__descriptor);
    AUTO(secret_release) Redoubt__Secret *local = NULL;
    Redoubt__ReplicaKey key;

    answer->has_verdict = true;
    answer->verdict = verdict;
    if (!item_is_valid(item)) {
        return answer;
    }
    local = state_secret(in->txn, item->account, item->name);
    if (secret_is_replica_of_item(local, in, item)) {
        answer->has_is_movable = answer->is_movable = local->replica_of->n_feeders > 0;
        answer->has_have_generation = true;
        answer->have_generation = local->replica_of->generation;
        answer->has_have_revision = true;
        answer->have_revision = local->replica_of->revision;
        answer->has_part_revision = local->replica_of->has_part_revision;
        answer->part_revision = local->replica_of->part_revision;
        answer->has_last_accessed_day = local->has_last_accessed_day;
        answer->last_accessed_day = local->last_accessed_day;
        if (in->context->level >= LEVEL_OF_REPLICA_KEYS && replica_key_report(local, &key)) {
            answer->replica_key = message_copy(&key.base);
        }
    }
    return answer;
}

/* How much of that region's primaries is here. A batch that was overtaken does not take back what a
 * later one said. But what lies ahead of our own clock was said by a wrong one, and would stand for
 * as long as that was ahead. */
static void note_heard(struct txn *txn, const Redoubt__InboundBatch *batch) {
    Redoubt__Watermark *known;
    Redoubt__Watermark watermark = REDOUBT__WATERMARK__INIT;
    bool is_overtaken;

    if (!time_is_valid(batch->has_complete_ms, batch->complete_ms)) {
        return;
    }
    known = state_watermark(txn, batch->from_region);
    is_overtaken = known != NULL && known->complete_ms > batch->complete_ms &&
                   known->complete_ms <= batch->now_ms;
    watermark.region = batch->from_region;
    watermark.has_complete_ms = true;
    watermark.complete_ms = is_overtaken ? known->complete_ms : batch->complete_ms;
    watermark.has_waiting = true;
    watermark.waiting = batch->waiting <= INT64_MAX ? batch->waiting : INT64_MAX;
    watermark.has_heard_ms = true;
    watermark.heard_ms = batch->now_ms;
    txn_put_watermark(txn, &watermark);
    redoubt__watermark__free_unpacked(known, NULL);
}

void inbound_batch_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__InboundBatch *batch, Redoubt__Result *result) {
    size_t kept_bytes = 0;
    struct inbound in = {.txn = txn,
                         .context = context,
                         .from = batch->from_region,
                         .result = result,
                         .kept_bytes = &kept_bytes};

    if (!batch_is_valid(context, batch)) {
        refuse_malformed(result);
        return;
    }
    if (!contact_hear(txn, context, batch->from_region, batch->standing)) {
        if (batch->n_items > 0) { /* else the answer is what this region says of itself */
            refuse(
                result, ERR_UNAVAILABLE,
                "The sending region may have been restarted or restored since it sent the batch.");
        }
        return;
    }
    note_heard(txn, batch);
    if (batch->n_items == 0) {
        return;
    }
    in.now_ms = batch->now_ms;
    result->verdicts = must_calloc(batch->n_items, sizeof(*result->verdicts));
    for (size_t i = 0; i < batch->n_items; i++) {
        const Redoubt__InboundItem *item = batch->items[i];
        result->verdicts[i] = verdict_new(&in, item, judge(&in, item, i));
        result->n_verdicts++;
    }
}
