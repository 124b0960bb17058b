#include "state/commands/groups/group_majority.h"

#include "base/mark.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_adoption.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"

#include <stdlib.h>
#include <string.h>

/* --- receipts --- */

static Redoubt__GroupReceipt *receipt_of(const Redoubt__GroupReceipts *receipts,
                                         const char *region) {
    for (size_t i = 0; receipts != NULL && i < receipts->n_items; i++) {
        if (strcmp(receipts->items[i]->region, region) == 0) {
            return receipts->items[i];
        }
    }
    return NULL;
}

/* Returns true if a receipt was added or removed. */
static bool match_voters(Redoubt__GroupReceipts *receipts, const Redoubt__GroupConfig *config) {
    size_t n = 0;

    for (size_t i = 0; i < receipts->n_items; i++) {
        if (group_has_voter(config, receipts->items[i]->region)) {
            receipts->items[n++] = receipts->items[i];
        } else {
            redoubt__group_receipt__free_unpacked(receipts->items[i], NULL);
        }
    }
    bool has_changed = n != receipts->n_items;

    receipts->n_items = n;
    for (size_t i = 0; i < group_count_participants(config); i++) {
        const char *region = group_participant(config, i)->region;
        if (!group_participant(config, i)->is_joining &&
            strcmp(region, receipts->epoch->region) != 0 && receipt_of(receipts, region) == NULL) {
            Redoubt__GroupReceipt *receipt = message_new(&redoubt__group_receipt__descriptor);
            text_set(&receipt->region, region);
            receipts->items = must_realloc(receipts->items, receipts->n_items + 1,
                                           sizeof(Redoubt__GroupReceipt *));
            receipts->items[receipts->n_items++] = receipt;
            has_changed = true;
        }
    }
    return has_changed;
}

/* A member that has its first copy can take over before any primary has made it a voter. */
static size_t count_own_vote(const struct group_work *work) {
    return group_has_voter(work->group->config, work->context->region) ? 1 : 0;
}

void group_receipts_sync(struct group_work *work) {
    const Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;

    if (!group_is_led_by(group, work->context->region)) {
        return;
    }
    if (log->receipts != NULL && (!group->config->acks_majority || group->is_settling ||
                                  !group_epochs_share_reign(log->receipts->epoch, group->epoch))) {
        redoubt__group_receipts__free_unpacked(log->receipts, NULL);
        log->receipts = NULL;
    }
    if (!group->config->acks_majority || group->is_settling) {
        return;
    }
    if (log->receipts == NULL) {
        log->receipts = message_new(&redoubt__group_receipts__descriptor);
        group_epoch_set(&log->receipts->epoch, group->epoch);
    }
    if (match_voters(log->receipts, group->config)) {
        FIELD_SET(log->receipts, anchor, state_group_head(work->txn, group->id));
    }
    /* The primary of a new group is its only voter, but must not acknowledge a write alone. */
    const size_t others = group_majority(group->config) - count_own_vote(work);

    FIELD_SET(log->receipts, needed, others > 0 ? (uint32_t)others : 1);
}

static void append_hash(uint64_t **hashes, size_t *n, const char *name) {
    *hashes = must_realloc(*hashes, *n + 1, sizeof(**hashes));
    (*hashes)[(*n)++] = group_name_hash(name);
}

void group_receipt_put(struct group_work *work, const Redoubt__GroupPeer *peer) {
    Redoubt__GroupReceipt *receipt = receipt_of(work->log->receipts, peer->region);
    const bool is_listed = peer->pending == peer->n_names;

    if (receipt == NULL || !group_peer_acknowledges(work->group, peer) ||
        peer->complete < receipt->through ||
        (peer->complete == receipt->through && receipt->is_listed && !is_listed)) {
        return;
    }
    FIELD_SET(receipt, through, peer->complete);
    FIELD_SET(receipt, doubted, peer->doubted);
    FIELD_SET(receipt, is_listed, is_listed);
    receipt->n_awaited = receipt->n_failed = 0;
    for (size_t i = 0; i < peer->n_names; i++) {
        if (peer->names[i]->failure != 0) {
            append_hash(&receipt->failed, &receipt->n_failed, peer->names[i]->name);
        } else {
            append_hash(&receipt->awaited, &receipt->n_awaited, peer->names[i]->name);
        }
    }
}

/* The removed voter may have taken over with the promise of a member that was then restored. That
 * member must go on asking it, until a majority that knows its promises has stored the removal. */
void group_confirm_removal(struct group_work *work) {
    Redoubt__GroupConfig *config = work->group->config;
    size_t votes = count_own_vote(work);

    for (size_t i = 0; i < work->log->n_peers; i++) {
        votes += group_peer_confirms_config(work->group, work->log->peers[i]) ? 1 : 0;
    }
    if (config->removing != NULL && votes >= group_majority(config)) {
        MARK(VOTER_REMOVED);
        text_set(&config->removing, NULL);
        FIELD_SET(config, version, config->version + 1);
    }
}

/* --- tickets --- */

static Redoubt__GroupTicket *ticket_new(const Redoubt__Group *group) {
    Redoubt__GroupTicket *ticket = message_new(&redoubt__group_ticket__descriptor);

    FIELD_SET(ticket, id, group->id);
    group_epoch_set(&ticket->epoch, group->epoch);
    return ticket;
}

static void ticket_add(Redoubt__GroupTicket *ticket, const char *name, uint64_t stamp) {
    FIELD_SET(ticket, lowest,
              ticket->n_names > 0 && ticket->lowest < stamp ? ticket->lowest : stamp);
    append_hash(&ticket->names, &ticket->n_names, name);
}

/* Moves the name's row to the end of the log. The versions keep their stamps, so no value is sent
 * again. */
static void restamp(struct txn *txn, const struct apply_context *context,
                    const Redoubt__Group *group, uint64_t stamp, Redoubt__Secret *secret) {
    AUTO(group_change_release) Redoubt__GroupChange *change = NULL;

    CHECK(view_group_change(txn_view(txn), group->id, stamp, &change) == OK && change != NULL);
    FIELD_SET(change, changed_ms, context->now_ms);
    group_log_append(txn, group->id, change, secret);
    if (!change->is_deleted) {
        txn_put_secret(txn, group->config->account, secret);
    }
}

/* Returns the stamp under which a majority has to store the name's present state, or 0 if the group
 * has never had the name. */
static uint64_t stamp_to_confirm(struct txn *txn, const struct apply_context *context,
                                 const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                 const char *name) {
    AUTO(secret_release) Redoubt__Secret *secret = state_secret(txn, group->config->account, name);
    const uint64_t stamp = group_stamp_of(txn, group->id, name, secret);

    if (group_role(group, context->region, secret) != GROUP_PRIMARY) {
        return 0;
    }
    if (secret != NULL && secret->group == NULL) {
        group_adopt_secret(txn, context, group, secret);
    } else if (stamp != 0 && group_needs_new_stamp(group, log, stamp)) {
        MARK(STATE_RESTAMPED);
        restamp(txn, context, group, stamp, secret);
    } else {
        return stamp;
    }
    return state_group_head(txn, group->id);
}

/* The ticket gets a stamp without a row. No member has that stamp yet, so a majority has to answer
 * in this epoch after the command. */
static Redoubt__GroupTicket *group_barrier(struct txn *txn, const struct apply_context *context,
                                           const Redoubt__Group *group, const char *const *names,
                                           size_t n) {
    Redoubt__GroupTicket *ticket = ticket_new(group);
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

    CHECK(view_group_log(txn_view(txn), group->id, &log) == OK && log != NULL);
    for (size_t i = 0; i < n; i++) {
        const uint64_t stamp = stamp_to_confirm(txn, context, group, log, names[i]);
        if (stamp != 0) {
            ticket_add(ticket, names[i], stamp);
        }
    }
    FIELD_SET(ticket, stamp, state_group_head(txn, group->id) + 1);
    txn_put_group_head(txn, group->id, ticket->stamp);
    return ticket;
}

void group_ticket_for_write(struct txn *txn, const struct apply_context *context,
                            const Redoubt__Group *group, const char *name, uint64_t former_head,
                            Redoubt__Result *result) {
    const uint64_t head = state_group_head(txn, group->id);

    if (head == former_head) {
        result->group_ticket = group_barrier(txn, context, group, &name, 1);
        return;
    }
    result->group_ticket = ticket_new(group);
    FIELD_SET(result->group_ticket, stamp, head);
    ticket_add(result->group_ticket, name, head);
}

static bool barrier_is_valid(const Redoubt__GroupBarrier *command) {
    bool is_valid = command->has_id && group_epoch_is_valid(command->epoch) &&
                    command->n_names <= LIMIT_GROUP_BARRIER_NAMES &&
                    time_is_valid(command->has_now_ms, command->now_ms);

    for (size_t i = 0; is_valid && i < command->n_names; i++) {
        is_valid = text_is_within(command->names[i], 1, LIMIT_NAME);
    }
    return is_valid;
}

void group_barrier_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__GroupBarrier *command, Redoubt__Result *result) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const char *names[LIMIT_GROUP_BARRIER_NAMES];
    size_t n = 0;

    CHECK(view_all_groups(txn_view(txn), &groups) == OK);
    const Redoubt__Group *group = groups_find_id(groups, command->id);

    if (!barrier_is_valid(command)) {
        refuse_malformed(result);
        return;
    }
    if (group_role(group, context->region, NULL) != GROUP_PRIMARY ||
        !group->config->acks_majority || !group_epochs_share_reign(command->epoch, group->epoch)) {
        refuse_default(result, ERR_NOT_PRIMARY);
        return;
    }
    for (size_t i = 0; i < command->n_names; i++) {
        if (groups_find_item(groups, group->config->account, command->names[i]) == group) {
            names[n++] = command->names[i];
        }
    }
    result->group_ticket = group_barrier(txn, context, group, names, n);
}
