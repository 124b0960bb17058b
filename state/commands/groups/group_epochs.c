#include "state/commands/groups/group_epochs.h"

#include "base/mark.h"
#include "state/commands/groups/group_takeovers.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/identities/identity_transfer.h"
#include "state/commands/state.h"
#include "storage/groups/group_quorum.h"

#include <stdlib.h>
#include <string.h>

/* A candidate gives up a member that answers, but sends nothing for this long. The limit covers the
 * timeout of a call with a full page. */
enum { PULL_SILENCE_MS = 20 * 1000 };

/* A cursor is valid only in the log of one sender and one epoch, because each sender has replaced
 * different rows by later ones. */
void group_reset_cursors(struct group_work *work) {
    const Redoubt__GroupLog *log = work->log;
    /* A candidate asks for the rows of its pending names too. A primary sends them on request. */
    const uint64_t start =
        group_is_sought_by(work->group, work->context->region) ? group_whole(log) : log->complete;

    text_set(&work->log->heir, NULL);
    work->log->has_horizon = false;
    work->log->horizon = 0;
    identities_drop_transfer(work);
    for (size_t i = 0; i < log->n_peers; i++) {
        FIELD_SET(log->peers[i], received, start);
        FIELD_SET(log->peers[i], is_pulled, false);
        text_set(&log->peers[i]->suspects_received, NULL);
    }
}

static void drop_handover(Redoubt__Group *group) {
    redoubt__group_handover__free_unpacked(group->handover, NULL);
    group->handover = NULL;
}

/* An offer stays open in another round of the same epoch, because the target may have taken it. */
static void set_epoch(Redoubt__Group *group, const Redoubt__GroupEpoch *epoch) {
    if (epoch->began_ms != group->epoch->began_ms ||
        strcmp(epoch->region, group->epoch->region) != 0) {
        drop_handover(group);
    }
    group_epoch_set(&group->epoch, epoch);
}

void group_end_handover(struct group_work *work, const char *reason) {
    drop_handover(work->group);
    text_set(&work->log->handover_failure, reason);
}

/* Must be called before the epoch or the promise changes. A primary has every change that it has
 * made. While it is settling, it lacks the older states of its pending names. */
static void stop_leading(struct group_work *work) {
    Redoubt__Group *group = work->group;

    if (group_is_led_by(group, work->context->region) && !group->is_settling) {
        FIELD_SET(work->log, complete, state_group_head(work->txn, group->id));
    }
    FIELD_SET(group, is_settling, false);
    if (group->handover != NULL && !group->handover->is_fenced) {
        group_end_handover(work, "The primary region restarted or was replaced.");
    }
}

static void note_cause(struct group_work *work, Redoubt__GroupCause cause) {
    if (group_log_has_majorities(work->log)) {
        FIELD_SET(work->log, cause, cause);
        FIELD_SET(work->log, is_forced, false);
        text_set(&work->log->deposed, work->group->epoch->region);
    }
}

/* The promise names an earlier life of this region, which may have written in that epoch. */
static void seek_next_round(struct group_work *work) {
    Redoubt__GroupEpoch *promised = work->group->promised;

    FIELD_SET(promised, round, promised->round + 1);
    FIELD_SET(promised, life, work->context->revisions);
    FIELD_SET(promised, term, work->log->term);
    note_cause(work, REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART);
    FIELD_SET(work->log, needs_majority, true);
    FIELD_SET(work->log, waiting_ms, 0);
    for (size_t i = 0; i < work->log->n_peers; i++) {
        FIELD_SET(work->log->peers[i], is_skipped, false);
    }
}

void group_restart(struct group_work *work, bool is_restored) {
    const bool is_trusted = !is_restored && group_trusts_restarts(work);

    MARK_IF(group_is_sought_by(work->group, work->context->region) &&
                work->log->cause != REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART,
            CANDIDATE_RESTARTS);
    MARK_IF(is_restored, RESTORE_NOTED);
    MARK_IF(work->group->handover != NULL, SWITCHOVER_INTERRUPTED);
    stop_leading(work);
    FIELD_SET(work->group, is_confirmed, false);
    FIELD_SET(work->log, life, work->context->revisions);
    work->log->is_recovering |= !is_trusted && group_log_has_majorities(work->log);
    FIELD_SET(work->log, waiting_ms, 0);
    for (size_t i = 0; i < work->log->n_peers; i++) {
        FIELD_SET(work->log->peers[i], has_answered, false);
    }
    if (!work->group->is_leaving &&
        strcmp(work->group->promised->region, work->context->region) == 0) {
        seek_next_round(work);
        group_reset_cursors(work);
    }
}

/* The log does not say whether the region was restored or which items have failed, so this function
 * assumes the worst. The primary's next pages correct that. */
void group_raise_log(struct group_work *work) {
    Redoubt__GroupLog *log = work->log;

    if (work->context->level >= LEVEL_OF_TRUSTED_RESTARTS && !group_log_has_level_12(log)) {
        FIELD_SET(log, is_unchecked, !group_is_answered_by_all(log));
    }
    if (work->context->level < LEVEL_OF_MAJORITIES || group_log_has_majorities(log)) {
        return;
    }
    FIELD_SET(log, is_recovering, !group_is_led_by(work->group, work->context->region));
    FIELD_SET(log, life, work->context->revisions);
    FIELD_SET(log, doubted, state_group_head(work->txn, work->group->id));
    for (size_t i = 0; i < log->n_peers; i++) {
        log->doubted =
            log->peers[i]->received > log->doubted ? log->peers[i]->received : log->doubted;
    }
}

/* A page for an earlier life may lack changes that this region has acknowledged. A member that is
 * still joining need not ask the other members for its promises, but see resume_recovery. */
void group_end_recovery(struct group_work *work, const Redoubt__GroupPage *page) {
    const Redoubt__GroupMember *self =
        group_find_participant(work->group->config, work->context->region);
    Redoubt__GroupLog *log = work->log;

    if (page->has_life && page->life == log->life && log->pending == 0 &&
        (group_is_answered_by_all(log) || (self != NULL && self->is_joining))) {
        if (log->is_recovering && group_log_has_level_12(log)) {
            FIELD_SET(log, is_unchecked, !group_is_answered_by_all(log));
        }
        log->is_recovering = false;
    }
}

void group_epoch_rise_above(Redoubt__GroupEpoch *epoch, const Redoubt__GroupEpoch *other) {
    if (other != NULL && epoch->number <= other->number) {
        epoch->number = other->number + 1;
    }
    if (other != NULL && epoch->began_ms <= other->began_ms) {
        epoch->began_ms = other->began_ms + 1;
    }
}

void group_promise(struct group_work *work, const Redoubt__GroupEpoch *epoch) {
    if (group_epoch_compare(epoch, work->group->promised) <= 0) {
        return;
    }
    MARK_IF(group_is_sought_by(work->group, work->context->region) &&
                strcmp(epoch->region, work->context->region) != 0,
            CANDIDATE_OUTBID);
    stop_leading(work);
    group_epoch_set(&work->group->promised, epoch);
    if (strcmp(epoch->region, work->context->region) == 0 &&
        epoch->life != work->context->revisions) {
        MARK(CANDIDACY_FORGOTTEN);
        work->log->is_recovering |= group_trusts_restarts(work); /* it has forgotten a candidacy */
        seek_next_round(work);
    }
    group_reset_cursors(work);
}

void group_seek(struct group_work *work, Redoubt__GroupEpoch epoch, Redoubt__GroupCause cause) {
    MARK(CANDIDACY_BEGINS);
    note_cause(work, cause);
    FIELD_SET(&epoch, life, work->context->revisions);
    FIELD_SET(&epoch, term, work->log->term);
    group_promise(work, &epoch);
}

static uint64_t lowest_fork(Redoubt__GroupBranch *const *history, size_t from, size_t n) {
    uint64_t fork = UINT64_MAX;

    for (size_t i = from; i < n; i++) {
        fork = history[i]->fork < fork ? history[i]->fork : fork;
    }
    return fork;
}

/* Returns the stamp up to which two histories have the same changes. */
static uint64_t common_stamp(const Redoubt__GroupLog *log, Redoubt__GroupBranch *const *history,
                             size_t n) {
    for (size_t mine = log->n_history; mine-- > 0;) {
        for (size_t theirs = 0; theirs < n; theirs++) {
            if (group_epoch_compare(log->history[mine]->epoch, history[theirs]->epoch) == 0) {
                const uint64_t a = lowest_fork(log->history, mine + 1, log->n_history);
                const uint64_t b = lowest_fork(history, theirs + 1, n);
                return a < b ? a : b;
            }
        }
    }
    return 0;
}

/* A full history has dropped epochs, so an epoch that it does not list may still belong to it. */
bool group_history_has_row(const Redoubt__GroupLog *log, const Redoubt__GroupEpoch *epoch,
                           uint64_t stamp) {
    for (size_t i = 0; i < log->n_history; i++) {
        if (group_epoch_compare(log->history[i]->epoch, epoch) == 0) {
            return stamp <= lowest_fork(log->history, i + 1, log->n_history);
        }
    }
    return log->n_history == LIMIT_GROUP_HISTORY;
}

static bool is_followed(const Redoubt__GroupLog *log, const Redoubt__GroupEpoch *epoch) {
    for (size_t i = 0; i < log->n_peers; i++) {
        if (group_epoch_compare(log->peers[i]->epoch, epoch) == 0) {
            return true;
        }
    }
    return false;
}

/* Drops the oldest epoch that no member was last seen in, so that an absent member does not have to
 * compare every secret. The next entry takes the lower fork, which can only lengthen a rewind. */
static void history_shorten(Redoubt__GroupLog *log) {
    Redoubt__GroupBranch **history = log->history;
    size_t at = 0;

    while (at + 2 < log->n_history && is_followed(log, history[at]->epoch)) {
        at++;
    }
    FIELD_SET(history[at + 1], fork, lowest_fork(history, at, at + 2));
    if (group_log_has_level_12(log) && history[at]->may_lose) {
        FIELD_SET(history[at + 1], may_lose, true);
    }
    redoubt__group_branch__free_unpacked(history[at], NULL);
    log->n_history--;
    memmove(history + at, history + at + 1, (log->n_history - at) * sizeof(Redoubt__GroupBranch *));
}

/* Takes ownership of `branch`. */
static void history_append(Redoubt__GroupLog *log, Redoubt__GroupBranch *branch) {
    if (log->n_history == LIMIT_GROUP_HISTORY) {
        history_shorten(log);
    }
    log->history = must_realloc(log->history, log->n_history + 1, sizeof(Redoubt__GroupBranch *));
    log->history[log->n_history++] = branch;
}

/* Returns true if only elections in the primary's region separate `epoch` from the present one. */
static bool is_later_term(const Redoubt__Group *group, const Redoubt__GroupEpoch *epoch) {
    return group_epochs_share_reign(epoch, group->epoch) &&
           group_epoch_compare(group->epoch, group->promised) == 0;
}

static void history_free(Redoubt__GroupBranch ***history, size_t *n) {
    while (*n > 0) {
        redoubt__group_branch__free_unpacked((*history)[--*n], NULL);
    }
    free(*history);
    *history = NULL;
}

/* Drops the history. If rows will be cut from the log, their ballots come from that history. */
static void abandon_history(struct group_work *work, uint64_t common) {
    Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;

    if (state_group_head(work->txn, group->id) > common &&
        (!group->has_rewind_to || group->rewind_to > common)) {
        if (!group->has_rewind_to && group_log_has_majorities(log)) {
            log->abandoned = log->history;
            log->n_abandoned = log->n_history;
            log->history = NULL;
            log->n_history = 0;
        }
        MARK(LOG_REWOUND);
        FIELD_SET(group, rewind_to, common);
    }
    history_free(&log->history, &log->n_history);
}

void group_end_rewind(struct group_work *work) {
    Redoubt__Group *group = work->group;

    txn_put_group_head(work->txn, group->id, group->rewind_to);
    group->has_rewind_to = false;
    group->rewind_to = 0;
    history_free(&work->log->abandoned, &work->log->n_abandoned);
}

/* Marks this region as recovering again when the primary changes and some voter has not answered.
 * A joining member ends its recovery without asking the other members. That is unsafe if it learned
 * its status from a deposed primary: this region may have become a voter since, and a restore may
 * have erased its promises. */
static void resume_recovery(struct group_work *work, const Redoubt__GroupEpoch *epoch) {
    const Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;

    if (!group->config->acks_majority || !group_log_has_majorities(log) ||
        group_epochs_share_reign(group->epoch, epoch) ||
        (group_trusts_restarts(work) && !log->is_unchecked)) {
        return;
    }
    for (size_t i = 0; i < log->n_peers; i++) {
        if (group_has_voter(group->config, log->peers[i]->region) && !log->peers[i]->has_answered) {
            log->is_recovering = true;
        }
    }
}

void group_adopt_history(struct group_work *work, Redoubt__GroupBranch *const *history, size_t n) {
    Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;
    const uint64_t common = common_stamp(log, history, n);
    Redoubt__GroupPeer *primary = group_peer(log, group->epoch->region);
    /* The primary's next leader sends from the same log, so a long copy need not begin again. */
    const bool keeps_cursor = primary != NULL && primary->received <= common &&
                              is_later_term(group, history[n - 1]->epoch);
    const uint64_t cursor = keeps_cursor ? primary->received : 0;

    group_promise(work, history[n - 1]->epoch);
    resume_recovery(work, history[n - 1]->epoch);
    abandon_history(work, common);
    for (size_t i = 0; i < n; i++) {
        history_append(log, message_copy(&history[i]->base));
    }
    set_epoch(group, history[n - 1]->epoch);
    FIELD_SET(log, branch, log->branch + 1);
    FIELD_SET(log, complete, log->complete < common ? log->complete : common);
    FIELD_SET(log, floor, log->floor < common ? log->floor : common);
    log->doubted = log->doubted < common ? log->doubted : common;
    texts_free(&log->missed, &log->n_missed);
    /* Only a primary adopts secrets, so a former primary would never finish its scan. */
    if (log->scan == REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT &&
        strcmp(group->epoch->region, work->context->region) != 0) {
        log->has_scan = false;
    }
    group_reset_cursors(work);
    if (keeps_cursor) {
        FIELD_SET(primary, received, cursor);
    }
}

/* Begins the epoch that this region has promised. It inherits the changes up to `fork`. */
static void branch_off(struct group_work *work, uint64_t fork) {
    Redoubt__GroupBranch *branch = message_new(&redoubt__group_branch__descriptor);

    group_epoch_set(&branch->epoch, work->group->promised);
    FIELD_SET(branch, fork, fork);
    history_append(work->log, branch);
    set_epoch(work->group, work->group->promised);
    FIELD_SET(work->log, branch, work->log->branch + 1);
}

/* The former leader's disk may hold entries that were never committed. A restore from that disk
 * commits them, so the new leader must not use the former leader's epoch for other changes. */
static void change_leader(struct group_work *work) {
    Redoubt__Group *group = work->group;

    if (group_is_led_by(group, work->context->region)) {
        FIELD_SET(group->promised, term, work->log->term);
        branch_off(work, state_group_head(work->txn, group->id));
    } else if (group_is_sought_by(group, work->context->region)) {
        FIELD_SET(group->promised, term, work->log->term);
        FIELD_SET(work->log, waiting_ms, 0);
        group_reset_cursors(work);
    }
}

static void begin_term(struct group_work *work, uint64_t term, enum term_origin origin) {
    if (origin == TERM_AFTER_ELECTION && term <= work->log->term) {
        return;
    }
    FIELD_SET(work->log, term, term);
    if (origin == TERM_AFTER_ELECTION) {
        change_leader(work);
    } else {
        group_restart(work, origin == TERM_AFTER_RESTORE);
        identities_sync(work);
    }
    group_work_save(work);
}

void groups_begin_term(struct txn *txn, uint64_t term, uint64_t life, enum term_origin origin) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    CHECK(view_all_groups(txn_view(txn), &groups) == OK);
    if (groups == NULL) {
        return;
    }
    struct apply_context context = {.region = groups->region, .revisions = life};

    CHECK(view_level(txn_view(txn), &context.level) == OK);
    for (size_t i = 0; i < groups->n_items; i++) {
        AUTO(group_work_fini)
        struct group_work work = group_work_open(txn, &context, groups->items[i]->id);

        begin_term(&work, term, origin);
    }
}

static void note_missed(struct group_work *work) {
    Redoubt__GroupLog *log = work->log;

    texts_free(&log->missed, &log->n_missed);
    if (group_needs_quorum(work->group, log)) {
        return;
    }
    log->missed = must_calloc(log->n_peers + 1, sizeof(char *));
    for (size_t i = 0; i < log->n_peers; i++) {
        if (!log->peers[i]->is_pulled) {
            log->missed[log->n_missed++] = text_dup(log->peers[i]->region);
        }
    }
}

void group_take_over(struct group_work *work) {
    Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;
    const uint64_t whole = group_whole(log);

    MARK_IF(strcmp(group->epoch->region, work->context->region) != 0, TAKEOVER);
    MARK_IF(group->config->acks_majority && log->is_forced, TAKEOVER_FORCED);
    MARK_IF(log->pending > 0, TAKEOVER_WITH_PENDING);
    group_takeover_note(work);
    branch_off(work, whole);
    FIELD_SET(log, complete, whole);
    FIELD_SET(group, is_settling, log->pending > 0);
    FIELD_SET(group, is_confirmed, true);
    log->is_recovering = false;
    note_missed(work);
    if (work->context->level >= LEVEL_OF_SHARED_TOKENS) {
        FIELD_SET(log->history[log->n_history - 1], may_lose, !group_needs_quorum(group, log));
    }
    if (!work_is_of_identities(work)) {
        text_set(&log->claim_after, "");
    }
    /* The first page goes out before a member has reported its cursor in the new epoch. If this
     * guess is too high, the member ignores the page and reports the true cursor. */
    for (size_t i = 0; i < log->n_peers; i++) {
        Redoubt__GroupPeer *peer = log->peers[i];
        FIELD_SET(peer, complete, peer->complete < whole ? peer->complete : whole);
        FIELD_SET(peer, cursor, peer->complete);
    }
}

void group_leave(struct group_work *work) {
    FIELD_SET(work->group, is_leaving, true);
    FIELD_SET(work->group, is_settling, false);
    FIELD_SET(work->log, waiting_ms, work->context->now_ms);
    drop_handover(work->group);
    group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_RELEASE);
}

void group_delete(struct group_work *work) {
    Redoubt__GroupConfig *config = work->group->config;

    FIELD_SET(config, is_deleted, true);
    FIELD_SET(config, version, config->version + 1);
    group_leave(work);
}

/* Returns true if this region and `votes` others are a majority of the members that have joined. */
static bool is_majority(const Redoubt__GroupConfig *config, size_t votes) {
    return votes + 1 >= group_majority(config);
}

void group_prolong_pull(struct group_work *work, const char *region) {
    const Redoubt__GroupPeer *peer = group_peer(work->log, region);
    /* The offset leaves the shorter wait for the members that have not promised as it is. */
    const int64_t since_ms = work->context->now_ms - LIMIT_GROUP_ANSWER_MS;

    if (group_is_sought_by(work->group, work->context->region) && peer != NULL &&
        !peer->is_pulled && work->log->waiting_ms != 0 && since_ms > work->log->waiting_ms) {
        FIELD_SET(work->log, waiting_ms, since_ms);
    }
}

static bool candidate_awaits(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                             const Redoubt__GroupPeer *peer, int64_t now_ms) {
    if (peer->is_pulled || group_find_participant(group->config, peer->region) == NULL ||
        (peer->has_answered && (peer->has_left || peer->refusal != NULL))) {
        return false;
    }
    if (group_epoch_compare(peer->promised, group->promised) == 0) {
        return !group_has_waited(peer->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS) &&
               !group_has_waited(log->waiting_ms, now_ms, PULL_SILENCE_MS);
    }
    return !peer->is_skipped && !group_has_waited(log->waiting_ms, now_ms, LIMIT_GROUP_ANSWER_MS);
}

bool group_needs_quorum(const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    return group->config->acks_majority && !log->is_forced;
}

/* Every acknowledged write is in one member of each majority. A recovering candidate may have
 * forgotten a promise to any other member, so it needs all of them. Its configuration may be old
 * too, and a member that seems to be joining may be the only one that knows better. */
static bool has_pulled_quorum(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                              const char *region) {
    size_t pulled = group_has_voter(group->config, region) ? 1 : 0;
    size_t votes = pulled;
    bool lacks_joining = false; /* a restored primary may have made such a member a voter */

    for (size_t i = 0; i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];
        pulled += peer->is_pulled && group_has_voter(group->config, peer->region) ? 1 : 0;
        lacks_joining |=
            !peer->is_pulled && group_find_participant(group->config, peer->region) != NULL;
        votes += peer->is_pulled && group_peer_counts(group, peer) ? 1 : 0;
    }
    const bool has_all = pulled == group_count_voters(group->config) &&
                         !(lacks_joining && group_log_has_level_12(log));

    MARK_IF(!has_all && votes < pulled && votes < group_majority(group->config) &&
                pulled >= group_majority(group->config),
            RESTORED_VOTE_IGNORED);
    MARK_IF(!has_all && log->is_recovering && votes >= group_majority(group->config),
            RESTORED_CANDIDATE_WAITS);
    return group_is_recovering(group, log) ? has_all && group_is_answered_by_all(log)
                                           : has_all || votes >= group_majority(group->config);
}

/* With --acks 1, a primary goes on after a restart when it has the last pages of a majority. If it
 * and all these members were restored, any other voter may have a later backup. */
static bool may_resume(const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    bool needs_all =
        group_log_has_level_12(log) && group->config->trusts_restarts && log->is_recovering;
    size_t votes = 0;

    for (size_t i = 0; i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];

        if (peer->is_pulled && (group_peer_is_voter(group, peer) || peer->is_returning)) {
            votes++;
            needs_all = needs_all && peer->is_recovering;
        }
    }
    return needs_all ? votes + 1 >= group_count_voters(group->config)
                     : is_majority(group->config, votes);
}

bool group_may_take_over(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                         const char *region, int64_t now_ms) {
    if (!group_is_sought_by(group, region) || !group->has_copy || group->has_rewind_to ||
        log->heir != NULL || group_is_surveying(log)) {
        return false;
    }
    if (group_needs_quorum(group, log)) {
        return has_pulled_quorum(group, log, region);
    }
    for (size_t i = 0; i < log->n_peers; i++) {
        if (candidate_awaits(group, log, log->peers[i], now_ms)) {
            return false;
        }
    }
    return !log->needs_majority || may_resume(group, log);
}

bool group_may_confirm(const Redoubt__Group *group, const Redoubt__GroupLog *log, int64_t now_ms) {
    size_t votes = 0;

    if (group->is_confirmed || group->is_leaving) {
        return false;
    }
    for (size_t i = 0; i < log->n_peers; i++) {
        votes += log->peers[i]->has_answered && group_peer_is_voter(group, log->peers[i]) ? 1 : 0;
    }
    return group_is_answered_by_all(log) ||
           (is_majority(group->config, votes) &&
            group_has_waited(log->waiting_ms, now_ms, LIMIT_GROUP_ANSWER_MS));
}
