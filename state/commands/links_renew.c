/* Commands that record the results of comparing two regions. See replication/PROTOCOL.md. */
#include "base/limits.h"
#include "model/replication_status.h"
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/contact.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/overwritten.h"

#include <string.h>

/* LINKS_RENEW repairs replicas that a comparison found to be missing or different, by sending them
 * again in full. An orphan (a replica without a link) gets a delete notice if an operator asked for
 * its removal. */

static bool renew_is_valid(const struct apply_context *context, const Redoubt__LinksRenew *renew) {
    return region_name_is_valid(renew->region) && strcmp(renew->region, context->region) != 0 &&
           renew->n_items <= LIMIT_COMPARE_LINKS + LIMIT_COMPARE_REPLICAS &&
           time_is_valid(renew->has_now_ms, renew->now_ms);
}

/* Returns true if the link is InSync, and neither the link nor the secret has changed since the
 * comparison. Otherwise the comparison's result is stale. */
static bool is_as_compared(const Redoubt__RenewItem *item, const Redoubt__Secret *secret,
                           const Redoubt__Link *link) {
    return secret != NULL && link != NULL && strcmp(secret->suffix, item->suffix) == 0 &&
           link->generation == item->generation && secret->revision == item->revision &&
           link_status(link->failure, link->acked_revision, secret->revision) == LINK_IN_SYNC;
}

static void renew_link(struct txn *txn, const struct apply_context *context, const char *region,
                       const Redoubt__RenewItem *item) {
    AUTO(secret_release) Redoubt__Secret *secret = state_secret(txn, item->account, item->name);
    AUTO(link_release) Redoubt__Link *link = state_link(txn, item->account, item->name, region);

    if (is_as_compared(item, secret, link)) {
        link_renew(txn, context, item->account, secret, link);
    }
}

static void remove_orphan(struct txn *txn, const struct apply_context *context, const char *region,
                          const Redoubt__RenewItem *item) {
    AUTO(secret_release) Redoubt__Secret *secret = state_secret(txn, item->account, item->name);
    AUTO(link_release) Redoubt__Link *link = state_link(txn, item->account, item->name, region);
    AUTO(outbox_release)
    Redoubt__Outbox *present =
        state_outbox_of(txn, region, item->account, item->name, item->suffix);
    Redoubt__Outbox entry;

    if (present != NULL ||
        (link != NULL && secret != NULL && strcmp(secret->suffix, item->suffix) == 0)) {
        return;
    }
    entry = outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE, item->generation);
    entry.has_since_ms = true;
    entry.since_ms = context->now_ms;
    entry.has_is_only_copy = entry.is_only_copy = context->level >= LEVEL_OF_OVERWRITTEN;
    txn_put_outbox(txn, region, item->account, item->name, item->suffix, &entry);
}

void links_renew_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__LinksRenew *renew, Redoubt__Result *result) {
    if (!renew_is_valid(context, renew)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < renew->n_items; i++) {
        const Redoubt__RenewItem *item = renew->items[i];
        if (!renew_item_is_valid(item)) {
            continue;
        }
        if (item->has_orphan && item->orphan) {
            remove_orphan(txn, context, renew->region, item);
        } else {
            renew_link(txn, context, renew->region, item);
        }
    }
}

/* REGION_COMPARED records the comparison that is required after this region or a peer was restored
 * from a backup. A link is marked as failed if its replica has changes that this region has lost;
 * the secret's owner must resolve that. A comparison takes one command for each range of names, and
 * the last command (`is_done`) marks it as complete. */

static bool compared_is_valid(const Redoubt__RegionCompared *compared) {
    return region_name_is_valid(compared->region) && compared->has_compare &&
           compared->n_newer <= LIMIT_COMPARE_LINKS + LIMIT_COMPARE_REPLICAS &&
           time_is_valid(compared->has_now_ms, compared->now_ms);
}

/* A link that has changed since the comparison, or that has changes to send, is skipped. The peer's
 * response to the next batch will reveal any conflict. */
static void judge_link(struct txn *txn, const struct apply_context *context, const char *region,
                       const Redoubt__RenewItem *item) {
    AUTO(secret_release) Redoubt__Secret *secret = state_secret(txn, item->account, item->name);
    AUTO(link_release) Redoubt__Link *link = state_link(txn, item->account, item->name, region);

    if (is_as_compared(item, secret, link) &&
        replica_is_of_lost_time(txn, item->account, secret, link, item->replica_generation,
                                item->replica_revision)) {
        link_meet_replica(txn, context, item->account, secret, link, item->replica_generation,
                          item->replica_revision);
    }
}

void region_compared_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__RegionCompared *compared, Redoubt__Result *result) {
    if (!compared_is_valid(compared)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < compared->n_newer; i++) {
        if (renew_item_is_valid(compared->newer[i])) {
            judge_link(txn, context, compared->region, compared->newer[i]);
        }
    }
    if (compared->has_is_done && compared->is_done) {
        contact_compared(txn, compared->region, compared->compare);
    }
}
