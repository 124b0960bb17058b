/* GROUP_RECEIVE and GROUP_ANSWERED: the two ends of a message between members of a failover group.
 * See replication/GROUPS.md. */
#include "base/mark.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_items.h"
#include "state/commands/groups/group_majority.h"
#include "state/commands/groups/group_recovery.h"
#include "state/commands/groups/group_report.h"
#include "state/commands/groups/group_step.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/refuse.h"
#include "state/commands/seq.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_quorum.h"

#include <stdlib.h>
#include <string.h>

_Static_assert(LIMIT_GROUP_PAGE_CHANGES + LIMIT_GROUP_PAGE_PENDING <= 1 << CREATED_PLACE_BITS,
               "each item of a page needs a place in the order of creation");

/* The prefix only gets shorter, so it follows any member's report and no failover undoes it. Every
 * member takes part in a widening. A region that hears of it only after a restart may therefore be
 * restored, and may have secrets of its own that the group has adopted since. */
static void merge_prefix(struct group_work *work, size_t length) {
    Redoubt__GroupConfig *config = work->group->config;

    if (length >= strlen(config->prefix) || work->context->level < LEVEL_OF_GROUP_KEYS) {
        return;
    }
    config->prefix[length] = '\0';
    FIELD_SET(config, is_widened, true);
    if (!work->group->is_confirmed && !group_is_led_by(work->group, work->context->region)) {
        group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_SURVEY);
    }
}

/* Takes over whatever another member knows that is newer. */
static void group_merge(struct group_work *work, const Redoubt__GroupReport *report) {
    Redoubt__Group *group = work->group;
    const Redoubt__GroupConfig *config = report->config;

    group_raise_log(work);
    if (group->is_leaving || report->self->refusal != NULL) {
        return;
    }
    if (report->self->has_prefix_length) {
        merge_prefix(work, report->self->prefix_length);
    }
    /* A lost history may have begun to own keys, whose suspect items still need an answer. */
    if (report->self->owns_keys && work->context->level >= LEVEL_OF_GROUP_KEYS) {
        FIELD_SET(group->config, owns_keys, true);
    }
    if (config != NULL && group_is_older(group, report->self->epoch, report->self->version) &&
        strcmp(config->account, group->config->account) == 0 &&
        strncmp(config->prefix, group->config->prefix, strlen(group->config->prefix)) == 0 &&
        (group->config->is_widened || strcmp(config->prefix, group->config->prefix) == 0)) {
        const bool has_new_history = group_epoch_compare(report->self->epoch, group->epoch) > 0;

        if (has_new_history) {
            identities_weigh_history(work, report);
        }
        /* No member has secrets of its own when the gathering ends, unless it was restored. */
        if (group->config->gathers && !config->gathers && !group->is_confirmed && group->has_copy) {
            group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_SURVEY);
        }
        group_config_set(work, config);
        if (has_new_history) {
            group_adopt_history(work, report->history, report->n_history);
        } else if (group_log_has_level_12(work->log) &&
                   group_is_sought_by(group, work->context->region)) {
            /* A member may have become a voter since it sent its pages, and confirmed more writes.
             */
            group_reset_cursors(work);
        }
    }
    group_promise(work, report->self->promised);
    /* A restored member learns in this way which offers it has declined. */
    if (group_epoch_compare(report->declined, work->log->declined) > 0) {
        group_epoch_set(&work->log->declined, report->declined);
    }
    if (group->config->is_deleted ||
        group_find_participant(group->config, work->context->region) == NULL) {
        MARK_IF(!group->config->is_deleted, REMOVED_MEMBER_LEAVES);
        group_leave(work);
    }
}

/* Replaces what is known about a member by `told`, except for this region's own notes. */
static void peer_update(const struct group_work *work, Redoubt__GroupPeer *peer,
                        const Redoubt__GroupPeer *told) {
    Redoubt__GroupPeer *copy = message_copy(&told->base);
    const Redoubt__GroupPeer former = *peer;

    *peer = *copy;
    *copy = former;
    FIELD_SET(peer, heard_ms, former.heard_ms);
    FIELD_SET(peer, has_answered, former.has_answered);
    FIELD_SET(peer, received, former.received);
    FIELD_SET(peer, is_pulled, former.is_pulled);
    FIELD_SET(peer, is_skipped, former.is_skipped);
    text_set(&peer->suspects_received, former.suspects_received);
    if (work->context->level >= LEVEL_OF_TRUSTED_RESTARTS &&
        group_moment_is_later(former.moment, peer->moment)) {
        copy->moment = peer->moment;
        peer->moment = former.moment;
    }
    /* A restored member sends from an older log, in which the candidate's cursor is not valid. */
    if (peer->life != former.life && group_is_sought_by(work->group, work->context->region)) {
        MARK_IF(former.life != 0, SENDER_RESTARTS);
        FIELD_SET(peer, received, group_whole(work->log));
        text_set(&peer->suspects_received, NULL);
        peer->is_pulled = peer->is_pulled && !group_trusts_restarts(work);
    }
    redoubt__group_peer__free_unpacked(copy, NULL);
}

/* Returns true for a report that was under way while its sender restarted, and perhaps lost what it
 * reports. A restore with a wrong clock can lower the life too, so the rule ends after a silence.
 */
static bool is_from_former_life(const struct group_work *work, const Redoubt__GroupPeer *peer,
                                const Redoubt__GroupPeer *told) {
    return group_trusts_restarts(work) && told->has_life && told->life < peer->life &&
           peer->heard_ms != 0 &&
           !group_has_waited(peer->heard_ms, work->context->now_ms, LIMIT_GROUP_SILENCE_MS);
}

/* Only a committed refusal by the target lifts the fence. */
static void hear_refusal(struct group_work *work, const Redoubt__GroupReport *report) {
    const Redoubt__GroupHandover *handover = work->group->handover;

    if (handover != NULL && strcmp(handover->epoch->region, report->self->region) == 0 &&
        group_epoch_compare(report->self->epoch, work->group->epoch) == 0 &&
        group_epoch_compare(report->declined, handover->epoch) >= 0) {
        group_end_handover(work, "The new primary declined, because it lacks some secrets.");
    }
}

/* --- GROUP_RECEIVE --- */

static void answer_refusal(const struct group_work *work, uint64_t id, const char *refusal,
                           Redoubt__Result *result) {
    struct group_report report;

    group_report_refuse(&report, id, work->context->region, refusal);
    result->group_report = message_copy(&report.message.base);
}

/* Returns true if the group counts on this region, which has lost it. */
static bool is_return(const struct group_work *work, const Redoubt__GroupConfig *config) {
    return work->context->level >= LEVEL_OF_TRUSTED_RESTARTS &&
           group_has_voter(config, work->context->region);
}

/* A candidate needs the pages of joining members too, so it may invite them. */
static bool may_invite(const struct group_work *work, const Redoubt__GroupPeer *peer) {
    return strcmp(peer->promised->region, peer->region) == 0 &&
           (work->context->level >= LEVEL_OF_TRUSTED_RESTARTS ||
            group_epoch_compare(peer->epoch, peer->promised) == 0);
}

/* Returns why this region does not join the group of an unknown id, or NULL if it does. */
static const char *join_refusal(const struct group_work *work, const Redoubt__GroupReport *report) {
    const Redoubt__GroupPeer *sender = report->self;
    const Redoubt__GroupConfig *config = report->config;

    if (config == NULL || config->is_deleted || sender->refusal != NULL || sender->has_left ||
        group_find_participant(config, work->context->region) == NULL ||
        !(may_invite(work, sender) || is_return(work, config))) {
        return "The region does not know the group.";
    }
    if (groups_find_overlap(work->groups, config, 0) != NULL) {
        return "The region has another group with this name or with an overlapping prefix.";
    }
    return work->groups != NULL && work->groups->n_items >= LIMIT_GROUPS
               ? "The region has reached its limit of groups."
               : NULL;
}

/* Returns true if the report is no reason to join again the group that this region has left. */
static bool stays_out(const Redoubt__Group *left, const char *region,
                      const Redoubt__GroupReport *report) {
    const Redoubt__GroupMember *member =
        report->config != NULL ? group_find_participant(report->config, region) : NULL;
    const bool has_left_alone =
        !left->config->is_deleted && group_find_participant(left->config, region) != NULL;
    const bool is_added_again =
        member != NULL && member->is_joining && report->config->version != left->config->version;

    return !group_is_older(left, report->self->epoch, report->self->version) ||
           (has_left_alone && !is_added_again);
}

/* Joins the sender's group, or puts the response of a non-member into `result`. */
static void group_join(struct group_work *work, const Redoubt__GroupReport *report,
                       Redoubt__Result *result) {
    AUTO(group_release) Redoubt__Group *left = NULL;

    group_work_expect(work, report->config);
    const char *refusal = join_refusal(work, report);

    CHECK(view_left_group(txn_view(work->txn), report->id, &left) == OK);
    if (left != NULL && stays_out(left, work->context->region, report)) {
        AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
        struct group_report answer;
        CHECK(view_group_log(txn_view(work->txn), left->id, &log) == OK && log != NULL);
        group_report_init(&answer, left, log, work->context->region, 0, report->self->region, NULL);
        result->group_report = message_copy(&answer.message.base);
    } else if (refusal != NULL) {
        answer_refusal(work, report->id, refusal, result);
    } else {
        group_work_add(work, report->id, report->config, report->self->epoch);
        group_adopt_history(work, report->history, report->n_history);
        if (is_return(work, report->config)) {
            group_return(work);
        }
        group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_SURVEY);
    }
}

/* A candidate without a copy has nothing to continue from. */
static void pass_on_candidacy(struct group_work *work, const Redoubt__GroupPeer *peer) {
    if (!work->group->has_copy) {
        group_yield(work, peer);
    }
    group_inherit(work, peer);
}

static void hear_message(struct group_work *work, Redoubt__GroupPeer *peer,
                         const Redoubt__GroupReport *report) {
    const Redoubt__GroupPeer *told = report->self;

    /* A message may be older than the last response, and lists no pending names. The primary takes
     * from it only the news that the member has restarted, or has less. */
    if (!group_is_led_by(work->group, work->context->region) || told->life > peer->life ||
        told->cursor < peer->cursor || !group_peer_agrees(work->group, told)) {
        peer_update(work, peer, told);
    }
    /* A member that can call the primary may still get no pages, so the primary needs an answer. */
    if (!group_is_led_by(work->group, work->context->region) || peer->heard_ms == 0) {
        FIELD_SET(peer, heard_ms, work->context->now_ms);
    }
    for (size_t i = 0; group_peer_agrees(work->group, told) && i < report->n_others; i++) {
        Redoubt__GroupPeer *other = group_peer(work->log, report->others[i]->region);
        if (other != NULL && other != peer) {
            peer_update(work, other, report->others[i]);
        }
    }
}

static void group_take_offer(struct group_work *work, const Redoubt__GroupEpoch *offer) {
    Redoubt__GroupLog *log = work->log;

    if (strcmp(offer->region, work->context->region) != 0 || !work->group->is_confirmed ||
        group_epoch_compare(offer, log->declined) <= 0 ||
        group_epoch_compare(offer, work->group->promised) <= 0) {
        return;
    }
    /* A restored region may have taken this offer before, and any other member may know that. */
    if (log->failed > 0 && group_is_answered_by_all(log)) {
        group_epoch_set(&log->declined, offer);
    } else if (log->pending == 0) {
        group_seek(work, *offer, REDOUBT__GROUP_CAUSE__GROUP_CAUSE_SWITCHOVER);
        /* A delayed offer could otherwise outrank a failover whose writes were acknowledged. */
        if (work->group->config->acks_majority) {
            FIELD_SET(log, waiting_ms, work->context->now_ms);
        } else {
            group_take_over(work);
            texts_free(&log->missed, &log->n_missed);
        }
    }
}

static int compare_names(const char *a, const char *b) {
    return strcmp(a != NULL ? a : "", b != NULL ? b : "");
}

static bool leaves_gap(const Redoubt__GroupPeer *peer, const Redoubt__GroupPage *page) {
    return page->after > peer->received ||
           compare_names(page->suspects_after, peer->suspects_received) > 0;
}

/* Returns true if this region has every change up to the end of the page. A partial page omits the
 * secrets that had changed again when it was written. A last page that was written earlier, and
 * arrives later, does not bring them either. */
static bool completes_copy(const struct group_work *work, const Redoubt__GroupReceive *receive,
                           bool is_from_primary) {
    const uint64_t head = receive->report->self->complete;

    if (!receive->page->is_last && is_from_primary && head > work->log->horizon &&
        work->context->level >= LEVEL_OF_ABRIDGED_ITEMS) {
        FIELD_SET(work->log, horizon, head);
    }
    return receive->page->is_last && receive->page->through >= work->log->horizon;
}

/* Returns true if the page was applied. */
static bool group_apply_page(struct group_work *work, Redoubt__GroupPeer *peer,
                             const Redoubt__GroupReceive *receive) {
    const Redoubt__GroupPage *page = receive->page;
    Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;
    const bool is_from_primary = group_is_led_by(group, peer->region);

    if (page == NULL || group_is_busy(group, log) || leaves_gap(peer, page) ||
        !group_peer_agrees(group, receive->report->self) ||
        (!is_from_primary && !group_is_sought_by(group, work->context->region))) {
        return false;
    }
    if (!group_apply_items(work, receive->items, receive->n_items, peer)) {
        if (log->failed > 0) {
            group_yield(work, peer);
        }
        return false;
    }
    FIELD_SET(peer, received, page->through > peer->received ? page->through : peer->received);
    if (compare_names(page->suspects_through, peer->suspects_received) > 0) {
        text_set(&peer->suspects_received, page->suspects_through);
    }
    if (!completes_copy(work, receive, is_from_primary)) {
        return true;
    }
    if (page->complete >= log->complete) {
        FIELD_SET(log, complete, page->complete);
        FIELD_SET(log, complete_ms,
                  page->complete_ms > log->complete_ms || is_from_primary ? page->complete_ms
                                                                          : log->complete_ms);
    }
    if (log->complete > state_group_head(work->txn, group->id)) {
        txn_put_group_head(work->txn, group->id, log->complete);
    }
    FIELD_SET(peer, is_pulled, !is_from_primary);
    FIELD_SET(group, has_copy, group->has_copy || (is_from_primary && log->pending == log->failed));
    group->has_is_returning = group->is_returning = group->is_returning && !group->has_copy;
    if (is_from_primary) {
        group_end_recovery(work, page);
    }
    if (is_from_primary && receive->report->offer != NULL && peer->has_answered) {
        group_take_offer(work, receive->report->offer);
    }
    return true;
}

static bool list_pending(void *arg, const Redoubt__GroupPending *pending) {
    Redoubt__GroupPeer *self = arg;

    self->names[self->n_names++] = message_copy(&pending->base);
    return self->n_names < LIMIT_GROUP_PAGE_PENDING;
}

/* Successive reports go round all pending names, so that failed ones do not starve the others. */
static void ask_for_pending(struct group_work *work, Redoubt__GroupPeer *self) {
    Redoubt__GroupLog *log = work->log;
    const bool goes_on = log->asked_after != NULL && log->pending > LIMIT_GROUP_PAGE_PENDING;
    const struct view *view = txn_view(work->txn);

    free(self->names);
    self->names = must_calloc(LIMIT_GROUP_PAGE_PENDING, sizeof(Redoubt__GroupPending *));
    CHECK(view_each_group_pending(view, work->group->id, goes_on ? log->asked_after : "",
                                  list_pending, self) == OK);
    if (self->n_names == 0) {
        CHECK(view_each_group_pending(view, work->group->id, "", list_pending, self) == OK);
    }
    text_set(&log->asked_after, self->n_names == LIMIT_GROUP_PAGE_PENDING
                                    ? self->names[self->n_names - 1]->name
                                    : NULL);
}

static bool receive_is_valid(const struct apply_context *context,
                             const Redoubt__GroupReceive *receive) {
    return group_report_is_valid(receive->report) && receive->report->self->refusal == NULL &&
           (receive->page == NULL || group_page_is_valid(receive->page)) &&
           texts_are_equal(receive->from_region, receive->report->self->region) &&
           strcmp(receive->from_region, context->region) != 0 &&
           receive->n_items <= LIMIT_GROUP_PAGE_CHANGES + LIMIT_GROUP_PAGE_PENDING &&
           time_is_valid(receive->has_now_ms, receive->now_ms);
}

void group_receive_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__GroupReceive *command, Redoubt__Result *result) {
    if (!receive_is_valid(context, command)) {
        refuse_malformed(result);
        return;
    }
    const Redoubt__GroupReport *report = command->report;
    AUTO(group_work_fini) struct group_work work = group_work_open(txn, context, report->id);
    struct group_report answer;
    Redoubt__GroupPeer *peer;
    bool is_applied = false;

    if (work.group == NULL) {
        group_join(&work, report, result);
    }
    if (work.group == NULL) {
        return;
    }
    group_merge(&work, report);
    group_prolong_pull(&work, command->from_region);
    group_advance(&work); /* a short rewind or survey ends in time for the page */
    peer = group_peer(work.log, command->from_region);
    if (peer != NULL && !is_from_former_life(&work, peer, report->self)) {
        hear_message(&work, peer, report);
        is_applied = group_apply_page(&work, peer, command);
        hear_refusal(&work, report);
        pass_on_candidacy(&work, peer);
    }
    if (group_may_take_over(work.group, work.log, context->region, context->now_ms)) {
        group_advance(&work);
    }
    identities_sync(&work);
    group_report_init(&answer, work.group, work.log, context->region,
                      state_group_head(txn, report->id), command->from_region, report->self);
    if (context->level >= LEVEL_OF_TRUSTED_RESTARTS) {
        group_report_add_moments(&answer, work.group, work.log, context->seq >> SEQ_PLACE_BITS,
                                 peer);
    }
    result->group_report = message_copy(&answer.message.base);
    /* Until the end of the log, the following pages bring most of the pending names anyway. */
    if (is_applied && command->page->is_last && work.log->pending > 0) {
        ask_for_pending(&work, result->group_report->self);
    }
    group_work_save(&work);
}

/* --- GROUP_ANSWERED --- */

/* The fence also waits for this region's scan, because the new primary would not continue it. */
static void group_fence(struct group_work *work, const Redoubt__GroupPeer *peer, bool is_rotating) {
    Redoubt__GroupHandover *handover = work->group->handover;

    if (handover == NULL || handover->is_fenced ||
        strcmp(handover->epoch->region, peer->region) != 0) {
        return;
    }
    if (peer->failed > 0) {
        group_end_handover(work, "The new primary cannot store some of the group's secrets.");
    } else if (!is_rotating && peer->pending == 0 && peer->has_copy && peer->is_confirmed &&
               !peer->is_busy && !work->log->has_scan &&
               (!work->group->config->acks_majority || group_peer_counts(work->group, peer)) &&
               state_group_head(work->txn, work->group->id) <=
                   peer->cursor + LIMIT_GROUP_PAGE_CHANGES) {
        FIELD_SET(handover, is_fenced, true);
    }
}

static void make_voter(struct group_work *work, Redoubt__GroupMember *member) {
    Redoubt__GroupConfig *config = work->group->config;

    if (member != NULL && member->is_joining &&
        group_may_change_voters(work->group, work->log, work->context->region)) {
        FIELD_SET(member, is_joining, false);
        FIELD_SET(config, version, config->version + 1);
        group_receipts_sync(work);
    }
}

static void hear_answer(struct group_work *work, Redoubt__GroupPeer *peer,
                        const Redoubt__GroupAnswered *answered) {
    const Redoubt__GroupConfig *config = work->group->config;
    Redoubt__GroupMember *member = group_find_participant(config, peer->region);

    if (answered->report->self->refusal == NULL && !answered->report->self->has_left) {
        group_hear_seen(work, answered->report->seen);
    }
    peer_update(work, peer, answered->report->self);
    FIELD_SET(peer, heard_ms, work->context->now_ms);
    FIELD_SET(peer, has_answered, true);
    hear_refusal(work, answered->report);
    pass_on_candidacy(work, peer);
    if (!group_is_led_by(work->group, work->context->region) || member == NULL ||
        !group_peer_agrees(work->group, peer)) {
        return;
    }
    group_confirm_removal(work);
    if (peer->has_copy && (!config->acks_majority || peer->knows_promises)) {
        make_voter(work, member);
    }
    group_receipt_put(work, peer);
    /* This region may have taken over while it was still listed as joining. */
    if (work->context->level >= LEVEL_OF_MAJORITIES) {
        make_voter(work, group_find_participant(config, work->context->region));
    }
    group_fence(work, peer, answered->is_rotating);
}

void group_answered_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__GroupAnswered *command, Redoubt__Result *result) {
    if (!group_report_is_valid(command->report) ||
        !texts_are_equal(command->region, command->report->self->region) ||
        !time_is_valid(command->has_now_ms, command->now_ms)) {
        refuse_malformed(result);
        return;
    }
    AUTO(group_work_fini)
    struct group_work work = group_work_open(txn, context, command->report->id);

    if (work.group == NULL) {
        return;
    }
    group_merge(&work, command->report);
    Redoubt__GroupPeer *peer = group_peer(work.log, command->region);

    if (peer != NULL && !is_from_former_life(&work, peer, command->report->self)) {
        hear_answer(&work, peer, command);
    }
    group_advance(&work);
    group_work_save(&work);
}
