#include "state/commands/links.h"

#include "model/replication_status.h"
#include "model/secret_id.h"
#include "state/commands/account_links.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/link_message.h"
#include "state/commands/lives.h"
#include "state/commands/parts.h"
#include "state/commands/refuse.h"
#include "state/commands/replica_key.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <stdlib.h>
#include <string.h>

static bool target_is_valid(const Redoubt__ReplicaTarget *target) {
    return region_name_is_valid(target->region) &&
           text_is_at_most(target->kms_key_id, LIMIT_KMS_KEY_ID);
}

void refuse_too_many_regions(Redoubt__Result *result) {
    refuse(result, ERR_LIMIT_EXCEEDED, "A secret can be replicated to at most %d regions.",
           LIMIT_REPLICAS);
}

bool targets_are_refused(const struct apply_context *context,
                         Redoubt__ReplicaTarget *const *targets, size_t n,
                         Redoubt__Result *result) {
    if (n > LIMIT_REPLICAS) {
        refuse_too_many_regions(result);
        return true;
    }
    for (size_t i = 0; i < n; i++) {
        if (!target_is_valid(targets[i])) {
            refuse_malformed(result);
            return true;
        }
        if (strcmp(targets[i]->region,
                   context->group != NULL ? context->signed_region : context->region) == 0) {
            refuse(result, ERR_INVALID_PARAMETER, "Invalid replica region.");
            return true;
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(targets[i]->region, targets[k]->region) == 0) {
                refuse(result, ERR_INVALID_PARAMETER,
                       "You can't specify the replica region %s more than once.",
                       targets[i]->region);
                return true;
            }
        }
    }
    return false;
}

Redoubt__Outbox outbox_entry(Redoubt__OutboxKind kind, uint64_t generation) {
    Redoubt__Outbox entry = REDOUBT__OUTBOX__INIT;

    entry.has_kind = true;
    entry.kind = kind;
    entry.has_generation = true;
    entry.generation = generation;
    return entry;
}

bool outbox_goes_first(const Redoubt__Outbox *entry) {
    return entry != NULL && (entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ||
                             entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED);
}

void outbox_date(Redoubt__Outbox *entry, const Redoubt__Outbox *present, int64_t since_ms) {
    bool is_due = present != NULL && present->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT &&
                  present->generation == entry->generation;

    /* An entry has no date if it was made before the region was raised to level 6. */
    entry->has_since_ms = !is_due || present->has_since_ms;
    entry->since_ms = is_due ? present->since_ms : since_ms;
}

/* What goes first says since when something waits behind it. A delete notice does already. */
static void date_notice(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                        const char *region, Redoubt__Outbox *notice, int64_t since_ms) {
    if (notice->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED && !notice->has_since_ms &&
        !notice->has_delete_generation) {
        notice->has_since_ms = true;
        notice->since_ms = since_ms;
        txn_put_outbox(txn, region, account, secret->name, secret->suffix, notice);
    }
}

void link_enqueue(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                  const Redoubt__Link *link, int64_t since_ms) {
    AUTO(outbox_release)
    Redoubt__Outbox *present = state_outbox(txn, link->region, account, secret);
    Redoubt__Outbox entry;

    if (outbox_goes_first(present)) {
        date_notice(txn, account, secret, link->region, present, since_ms);
        /* What goes first may have been looked at before anything was behind it. */
        txn_tell_outbox(txn, link->region, account, secret->name, secret->suffix, present->kind);
        return;
    }
    entry = outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT, link->generation);
    outbox_date(&entry, present, since_ms);
    txn_put_outbox(txn, link->region, account, secret->name, secret->suffix, &entry);
}

bool link_raise_day(Redoubt__Link *link, int64_t day) {
    return day_raise(&link->has_replica_last_accessed_day, &link->replica_last_accessed_day, day);
}

/* Any other entry towards the primary's region says more than a READ does, and an UPSERT that comes
 * from there is answered with the day and the key anyway. */
void replica_tell_primary(struct txn *txn, const char *account, const Redoubt__Secret *replica) {
    const Redoubt__Origin *origin = replica->replica_of;
    AUTO(outbox_release)
    Redoubt__Outbox *present = state_outbox(txn, origin->region, account, replica);
    Redoubt__Outbox entry;

    if (present != NULL && present->kind != REDOUBT__OUTBOX_KIND__OUTBOX_READ) {
        return;
    }
    entry = outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_READ, origin->generation);
    entry.has_last_accessed_day = replica->has_last_accessed_day;
    entry.last_accessed_day = replica->last_accessed_day;
    entry.has_key_choice = origin->has_key_choice;
    entry.key_choice = origin->key_choice;
    txn_put_outbox(txn, origin->region, account, replica->name, replica->suffix, &entry);
}

void link_clear_failure(Redoubt__Link *link) {
    link->has_failure = false;
    link->failure = 0;
}

void link_change_key(Redoubt__Link *link, const char *kms_key_id, uint64_t revision) {
    text_set(&link->kms_key_id, kms_key_id);
    link_forget_acked(link);
    link->has_reseal_revision = true;
    link->reseal_revision = revision;
}

void link_put_dirty(struct txn *txn, const struct apply_context *context, const char *account,
                    const Redoubt__Secret *secret, Redoubt__Link *link) {
    link_clear_failure(link);
    txn_put_link(txn, account, secret->name, link);
    link_enqueue(txn, account, secret, link, context->now_ms);
}

void link_create(struct txn *txn, const struct apply_context *context, const char *account,
                 const Redoubt__Secret *secret, const Redoubt__ReplicaTarget *target, size_t place,
                 bool force) {
    Redoubt__Link *link = message_new(&redoubt__link__descriptor);

    text_set(&link->region, target->region);
    link->has_generation = true;
    link->generation = (context->seq << LINK_PLACE_BITS | place) + context->generations;
    text_set(&link->kms_key_id, kms_key_or_default(target->kms_key_id));
    link->has_force = force;
    link->force = force;
    link->has_acked_revision = true;
    link->acked_revision = 0;
    (void)group_describe_link(context, secret, link);
    link_put_dirty(txn, context, account, secret, link);
    redoubt__link__free_unpacked(link, NULL);
}

/* NULL: there is none, or it speaks of something else. */
static Redoubt__Outbox *entry_of_link(struct txn *txn, const char *account, const char *name,
                                      const char *suffix, const Redoubt__Link *link) {
    Redoubt__Outbox *entry = state_outbox_of(txn, link->region, account, name, suffix);

    if (entry != NULL && (entry->generation != link->generation ||
                          (entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT &&
                           entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_FAILED))) {
        outbox_release(&entry);
        entry = NULL;
    }
    return entry;
}

void link_settle(struct txn *txn, const char *account, const char *name, const char *suffix,
                 const Redoubt__Link *link) {
    AUTO(outbox_release)
    Redoubt__Outbox *entry = entry_of_link(txn, account, name, suffix, link);

    if (entry != NULL) {
        txn_delete_outbox(txn, link->region, account, name, suffix);
    }
}

void link_settle_failed(struct txn *txn, const struct apply_context *context, const char *account,
                        const char *name, const char *suffix, const Redoubt__Link *link) {
    AUTO(outbox_release)
    Redoubt__Outbox *entry = entry_of_link(txn, account, name, suffix, link);

    if (entry == NULL || entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
        return;
    }
    entry->kind = REDOUBT__OUTBOX_KIND__OUTBOX_FAILED;
    entry->has_since_ms = true;
    entry->since_ms = context->now_ms;
    txn_put_outbox(txn, link->region, account, name, suffix, entry);
}

void link_lose_force(struct txn *txn, const char *region, const char *account, const char *name) {
    AUTO(link_release) Redoubt__Link *link = state_link(txn, account, name, region);

    if (link != NULL && link->force) {
        link->has_force = false;
        link->force = false;
        txn_put_link(txn, account, name, link);
    }
}

void link_renew(struct txn *txn, const struct apply_context *context, const char *account,
                Redoubt__Secret *secret, Redoubt__Link *link) {
    link_forget_acked(link);
    link->has_reseal_revision = true;
    link->reseal_revision = secret->revision + 1;
    txn_put_link(txn, account, secret->name, link);
    secret_put_changed(txn, context, account, secret, secret->changed_ms);
}

static bool revision_is_lost(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                             uint64_t revision) {
    Redoubt__Gaps *gaps = NULL;
    bool is_lost = revision > secret->revision;

    if (!is_lost) {
        CHECK(view_gaps(txn_view(txn), account, secret->name, &gaps) == OK);
        is_lost = gaps != NULL && gaps_have(gaps->items, gaps->n_items, revision);
        redoubt__gaps__free_unpacked(gaps, NULL);
    }
    return is_lost;
}

bool replica_is_of_lost_time(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                             const Redoubt__Link *link, uint64_t generation, uint64_t revision) {
    return generation > link->generation ||
           (generation == link->generation && revision_is_lost(txn, account, secret, revision));
}

void link_meet_replica(struct txn *txn, const struct apply_context *context, const char *account,
                       Redoubt__Secret *secret, Redoubt__Link *link, uint64_t generation,
                       uint64_t revision) {
    link->generation = generation;
    if (!revision_is_lost(txn, account, secret, revision)) {
        link_renew(txn, context, account, secret, link);
        return;
    }
    link_forget_acked(link); /* a retry must not find the link InSync */
    link->has_failure = true;
    link->failure = REDOUBT__VERDICT__VERDICT_LOST_CHANGE;
    txn_put_link(txn, account, secret->name, link);
    link_enqueue(txn, account, secret, link, context->now_ms);
    link_settle_failed(txn, context, account, secret->name, secret->suffix, link);
}

/* The delete notice whose place a promotion's has taken is next. */
static void put_delete_notice_back(struct txn *txn, const char *region, const char *account,
                                   const char *name, const char *suffix,
                                   const Redoubt__Outbox *notice) {
    Redoubt__Outbox entry =
        outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE, notice->delete_generation);
    entry.has_since_ms = notice->has_since_ms;
    entry.since_ms = notice->since_ms;
    txn_put_outbox(txn, region, account, name, suffix, &entry);
}

void outbox_end(struct txn *txn, const struct apply_context *context, const char *region,
                const char *account, const char *name, const char *suffix) {
    AUTO(outbox_release)
    Redoubt__Outbox *ended = state_outbox_of(txn, region, account, name, suffix);
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(link_release) Redoubt__Link *link = NULL;
    int64_t since_ms;

    if (ended != NULL && ended->has_delete_generation) {
        put_delete_notice_back(txn, region, account, name, suffix, ended);
        return;
    }
    since_ms = ended != NULL && ended->has_since_ms ? ended->since_ms : context->now_ms;
    txn_delete_outbox(txn, region, account, name, suffix);
    secret = state_secret(txn, account, name);
    link = secret == NULL ? NULL : state_link(txn, account, name, region);
    if (link != NULL && link->failure == REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION) {
        link_clear_failure(link); /* the region has just answered */
        txn_put_link(txn, account, name, link);
        link_enqueue(txn, account, secret, link, since_ms);
    } else if (link != NULL && link_status(link->failure, link->acked_revision, secret->revision) ==
                                   LINK_IN_PROGRESS) {
        link_enqueue(txn, account, secret, link, since_ms);
    }
}

bool secret_has_links(struct txn *txn, const char *account, const char *name) {
    struct view_links links = state_links(txn, account, name);
    bool has = links.n > 0;

    view_links_free(&links);
    return has;
}

struct view_links secret_links(struct txn *txn, const char *account,
                               const Redoubt__Secret *secret) {
    return txn_has_links(txn, account, secret) ? state_links(txn, account, secret->name)
                                               : (struct view_links){.n = 0};
}

void secret_put_changed_with(struct txn *txn, const struct apply_context *context,
                             const char *account, Redoubt__Secret *secret, int64_t changed_ms,
                             struct view_links *links) {
    secret_raise_revision(txn, context, account, secret);
    secret->has_changed_ms = true;
    secret->changed_ms = changed_ms;
    account_link_follow(txn, context, account, secret);
    secret_store(txn, context, account, secret);
    for (size_t i = 0; i < links->n; i++) {
        link_put_dirty(txn, context, account, secret, links->items[i]);
    }
}

void secret_put_changed(struct txn *txn, const struct apply_context *context, const char *account,
                        Redoubt__Secret *secret, int64_t changed_ms) {
    struct view_links links = secret_links(txn, account, secret);

    secret_put_changed_with(txn, context, account, secret, changed_ms, &links);
    view_links_free(&links);
}

static Redoubt__LinkStatus *status_of(struct txn *txn, const Redoubt__Secret *secret,
                                      const Redoubt__Link *link) {
    char failure[LINK_MESSAGE + 1];
    Redoubt__LinkStatus *status = message_new(&redoubt__link_status__descriptor);
    enum link_status state = view_link_status(txn_view(txn), secret, link);

    text_set(&status->region, link->region);
    text_set(&status->kms_key_id, link_key_name(link));
    status->has_status = true;
    status->status = (uint32_t)state;
    switch (state) {
    case LINK_IN_PROGRESS:
        break;
    case LINK_IN_SYNC:
        text_set(&status->message, LINK_MESSAGE_IN_SYNC);
        break;
    case LINK_FAILED:
        link_failure_message(secret->name, link, failure);
        text_set(&status->message, failure);
        break;
    }
    status->has_last_accessed_day = link->has_replica_last_accessed_day;
    status->last_accessed_day = link->replica_last_accessed_day;
    return status;
}

void result_set_links_of(struct txn *txn, const Redoubt__Secret *secret,
                         const struct view_links *links, Redoubt__Result *result) {
    CHECK(result->links == NULL);
    if (links->n > 0) {
        result->links = must_calloc(links->n, sizeof(*result->links));
        for (size_t i = 0; i < links->n; i++) {
            result->links[i] = status_of(txn, secret, links->items[i]);
        }
        result->n_links = links->n;
    }
}

void result_set_links(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                      Redoubt__Result *result) {
    struct view_links links = state_links(txn, account, secret->name);

    result_set_links_of(txn, secret, &links, result);
    view_links_free(&links);
}
