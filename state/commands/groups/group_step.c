#include "state/commands/groups/group_step.h"

#include "base/mark.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_adoption.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_key_items.h"
#include "state/commands/groups/group_majority.h"
#include "state/commands/groups/group_recovery.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/groups/group_sealed.h"
#include "state/commands/groups/group_takeovers.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/overwritten.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_quorum.h"

#include <stdlib.h>
#include <string.h>

/* A removed member that has been silent for this long finds out by itself when it returns. */
enum { FAREWELL_MS = 60 * 1000 };

/* The rows that one command works on. They are collected first, because a transaction must not be
 * changed during a scan. */
struct chunk {
    struct {
        char *name; /* owned */
        uint64_t stamp;
        bool is_deleted;
    } rows[LIMIT_GROUP_STEP];
    size_t n;
};

static void chunk_fini(struct chunk *chunk) {
    for (size_t i = 0; i < chunk->n; i++) {
        free(chunk->rows[i].name);
    }
}

static bool chunk_add(struct chunk *chunk, const char *name) {
    chunk->rows[chunk->n++].name = text_dup(name);
    return chunk->n < LIMIT_GROUP_STEP;
}

static bool collect_change(void *arg, uint64_t stamp, const Redoubt__GroupChange *change) {
    struct chunk *chunk = arg;

    chunk->rows[chunk->n].stamp = stamp;
    chunk->rows[chunk->n].is_deleted = change->is_deleted;
    return chunk_add(chunk, change->name);
}

static bool collect_pending(void *arg, const Redoubt__GroupPending *pending) {
    return chunk_add(arg, pending->name);
}

static bool collect_secret(void *arg, const Redoubt__Secret *secret) {
    return chunk_add(arg, secret->name);
}

static Redoubt__Secret *secret_named(const struct group_work *work, const char *name) {
    return state_secret(work->txn, work->group->config->account, name);
}

/* Removes a chunk of the rows after `stamp` from the log, and returns them in *ret. */
static void cut_log(struct group_work *work, uint64_t stamp, struct chunk *ret) {
    const uint64_t id = work->group->id;

    CHECK(view_each_group_change(txn_view(work->txn), id, stamp, collect_change, ret) == OK);
    for (size_t i = 0; i < ret->n; i++) {
        txn_delete_group_change(work->txn, id, ret->rows[i].stamp);
        if (ret->rows[i].is_deleted) {
            txn_put_group_tombstone(work->txn, id, ret->rows[i].name, 0);
        }
    }
}

static void group_rewind(struct group_work *work) {
    const Redoubt__Group *group = work->group;
    Redoubt__GroupBallot ballot = REDOUBT__GROUP_BALLOT__INIT;
    AUTO(chunk_fini) struct chunk chunk = {.n = 0};

    cut_log(work, group->rewind_to, &chunk);
    for (size_t i = 0; i < chunk.n; i++) {
        AUTO(secret_release) Redoubt__Secret *secret = secret_named(work, chunk.rows[i].name);
        if (secret != NULL && secret->group != NULL) {
            FIELD_SET(secret->group, stamp, 0);
            FIELD_SET(secret->group, is_suspect, true);
            txn_put_secret(work->txn, group->config->account, secret);
        }
        FIELD_SET(&ballot, stamp, chunk.rows[i].stamp);
        ballot.epoch = epoch_of_stamp(work->log->abandoned, work->log->n_abandoned, ballot.stamp);
        group_pending_suspect(work, chunk.rows[i].name, ballot.epoch != NULL ? &ballot : NULL);
    }
    if (chunk.n > 0 && work_is_of_identities(work)) {
        MARK(IDENTITIES_REWOUND);
        identities_rewind(work);
    }
    if (chunk.n < LIMIT_GROUP_STEP) {
        group_end_rewind(work);
    }
}

/* This region's copy of the secret comes from a history that a failover has discarded. No other
 * member has sent a replacement, so the new primary logs that copy as a new change. */
static void keep_suspect(struct group_work *work, const char *name) {
    AUTO(secret_release) Redoubt__Secret *secret = secret_named(work, name);
    const bool is_deleted = secret == NULL || secret->group == NULL;
    Redoubt__GroupChange change = group_change_of(name, work->context->now_ms, is_deleted);

    MARK(SUSPECT_STATE_KEPT);
    change.has_is_contested = change.is_contested = is_deleted;
    if (!is_deleted) {
        group_unstamp_versions(secret);
    }
    group_log_append(work->txn, work->group->id, &change, secret);
    if (!is_deleted) {
        txn_put_secret(work->txn, work->group->config->account, secret);
    }
}

/* The name may belong to a secret that this region had before it joined, and that the group could
 * not replace. A standalone secret joins the group. A member's former replica may be of a secret
 * that was deleted long ago, so it becomes a conflict. While the group gathers, that member may
 * still bring the secret. */
static void settle_survey(struct group_work *work, const char *name, size_t place) {
    AUTO(secret_release) Redoubt__Secret *secret = secret_named(work, name);
    const Redoubt__Group *group = work->group;

    if (secret == NULL || secret->group != NULL || secret->account_origin != NULL) {
        return;
    }
    if (secret->replica_of == NULL) {
        group_adopt_secret(work->txn, work->context, group, secret);
    } else if (!group->config->gathers &&
               group_find_member(group->config, secret->replica_of->region) != NULL) {
        (void)conflict_keep(work->txn, work->context, group, secret, place);
        txn_delete_secret(work->txn, group->config->account, secret);
    }
}

/* Ends a chunk of the pending names. */
static void group_settle(struct group_work *work) {
    AUTO(chunk_fini) struct chunk chunk = {.n = 0};

    CHECK(view_each_group_pending(txn_view(work->txn), work->group->id, "", collect_pending,
                                  &chunk) == OK);
    for (size_t i = 0; i < chunk.n; i++) {
        AUTO(group_pending_release)
        Redoubt__GroupPending *pending = group_pending_get(work, chunk.rows[i].name);
        if (pending->is_suspect && work->group->is_settling) {
            keep_suspect(work, pending->name);
        } else if (work->group->is_settling) {
            settle_survey(work, pending->name, i);
        } else {
            group_sealed_delete(work, pending->name);
        }
        group_pending_end(work, pending);
    }
    FIELD_SET(work->group, is_settling, work->group->is_settling && work->log->pending > 0);
}

static void adopt(struct group_work *work, Redoubt__Secret *secret) {
    struct apply_context in_group = *work->context;

    in_group.group = work->group;
    group_adopt_secret(work->txn, work->context, work->group, secret);
    if (work->log->restores_keys && group_restore_former_keys(work->txn, &in_group, secret)) {
        secret_store(work->txn, &in_group, work->group->config->account, secret);
    }
}

static void scan_secret(struct group_work *work, Redoubt__Secret *secret, size_t place) {
    const Redoubt__Group *group = work->group;
    const bool is_standalone = secret->replica_of == NULL && secret->account_origin == NULL;

    if (work->log->scan == REDOUBT__GROUP_SCAN__GROUP_SCAN_RELEASE) {
        if (secret->group != NULL) {
            group_release_secret(work->txn, work->context, group, secret);
        }
    } else if (work->log->scan == REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT) {
        if (is_standalone) {
            adopt(work, secret);
        } else {
            settle_survey(work, secret->name, place);
        }
    } else if (group->config->gathers && !group->is_returning) {
        return; /* this region's secrets join when it is the primary */
    } else if (group->has_copy) {
        /* The prefix was widened after the time to which this region has been restored. */
        if (is_standalone && secret->group == NULL) {
            group_suspect_secret(work, secret);
        }
    } else if (is_standalone || group_role(group, work->context->region, secret) != GROUP_OUTSIDE) {
        if (group->is_returning) {
            group_suspect_secret(work, secret);
        } else {
            group_pending_put(work, secret->name, 0, 0, false);
        }
    }
}

static void group_scan(struct group_work *work) {
    const Redoubt__GroupConfig *config = work->group->config;
    const uint64_t before = state_group_head(work->txn, work->group->id);
    AUTO(chunk_fini) struct chunk chunk = {.n = 0};

    CHECK(view_each_prefixed(txn_view(work->txn), config->account, config->prefix,
                             work->log->scan_after, collect_secret, &chunk) == OK);
    for (size_t i = 0; i < chunk.n; i++) {
        AUTO(secret_release) Redoubt__Secret *secret = secret_named(work, chunk.rows[i].name);
        scan_secret(work, secret, i);
    }
    work->log->has_scan = chunk.n == LIMIT_GROUP_STEP;
    work->log->adopted = state_group_head(work->txn, work->group->id);
    work->log->has_adopted =
        config->fixed_home != NULL && work->log->has_scan && work->log->adopted > before;
    work->log->has_restores_keys = work->log->restores_keys &= work->log->has_scan;
    text_set(&work->log->scan_after, work->log->has_scan ? chunk.rows[chunk.n - 1].name : NULL);
}

/* A client's write waits behind the adopted secrets, and a member that lags refuses reads. An
 * adoption therefore keeps pace with the members that answer. */
static bool members_keep_up(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                            int64_t now_ms) {
    for (size_t i = 0; log->has_adopted && i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];

        if (peer->has_copy && group_peer_agrees(group, peer) && peer->complete < log->adopted &&
            peer->heard_ms != 0 &&
            !group_has_waited(peer->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS)) {
            return false;
        }
    }
    return true;
}

static bool may_scan(const Redoubt__Group *group, const Redoubt__GroupLog *log, const char *region,
                     int64_t now_ms) {
    return log->has_scan && (log->scan != REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT ||
                             (group_role(group, region, NULL) == GROUP_PRIMARY &&
                              members_keep_up(group, log, now_ms)));
}

static bool may_claim(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                      const char *region) {
    return log->claim_after != NULL && group_role(group, region, NULL) == GROUP_PRIMARY;
}

/* A new primary takes over the replicas outside the group, a chunk of secrets at a time. */
static void claim_replicas(struct group_work *work) {
    const Redoubt__GroupConfig *config = work->group->config;
    AUTO(chunk_fini) struct chunk chunk = {.n = 0};

    CHECK(view_each_prefixed(txn_view(work->txn), config->account, config->prefix,
                             work->log->claim_after, collect_secret, &chunk) == OK);
    for (size_t i = 0; i < chunk.n; i++) {
        AUTO(secret_release) Redoubt__Secret *secret = secret_named(work, chunk.rows[i].name);
        if (group_must_claim(work->group, secret)) {
            group_adopt_secret(work->txn, work->context, work->group, secret);
        }
    }
    text_set(&work->log->claim_after,
             chunk.n == LIMIT_GROUP_STEP ? chunk.rows[chunk.n - 1].name : NULL);
}

/* The primary of a deleted group stays for a while, in order to notify the other members. */
static bool may_retire(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                       const char *region, int64_t now_ms) {
    bool have_all_left = true;

    for (size_t i = 0; i < log->n_peers; i++) {
        have_all_left = have_all_left && log->peers[i]->has_left;
    }
    return group->is_leaving && !log->has_scan && !group->has_rewind_to &&
           (have_all_left || strcmp(group->epoch->region, region) != 0 ||
            group_has_waited(log->waiting_ms, now_ms, LIMIT_GROUP_ANSWER_MS));
}

/* Deletes the log and the pending names, a chunk at a time, and then the group. */
static void retire(struct group_work *work) {
    AUTO(chunk_fini) struct chunk chunk = {.n = 0};

    cut_log(work, work->log->erased, &chunk);
    for (size_t i = 0; i < chunk.n; i++) {
        group_key_item_release(work, chunk.rows[i].name);
        group_sealed_delete(work, chunk.rows[i].name);
    }
    if (chunk.n > 0) {
        FIELD_SET(work->log, erased, chunk.rows[chunk.n - 1].stamp);
    }
    group_settle(work);
    if (chunk.n < LIMIT_GROUP_STEP && work->log->pending == 0) {
        group_work_retire(work);
    }
}

static bool is_forgotten(const struct group_work *work, const Redoubt__GroupPeer *peer) {
    return group_find_participant(work->group->config, peer->region) == NULL &&
           !texts_are_equal(work->group->config->removing, peer->region) &&
           (!group_is_led_by(work->group, work->context->region) || peer->has_left ||
            peer->refusal != NULL || peer->heard_ms == 0 ||
            work->log->n_peers > 2 * (size_t)LIMIT_GROUP_MEMBERS ||
            group_has_waited(peer->heard_ms, work->context->now_ms, FAREWELL_MS));
}

static void forget_removed_members(struct group_work *work) {
    Redoubt__GroupLog *log = work->log;
    size_t n = 0;

    for (size_t i = 0; i < log->n_peers; i++) {
        if (is_forgotten(work, log->peers[i])) {
            redoubt__group_peer__free_unpacked(log->peers[i], NULL);
        } else {
            log->peers[n++] = log->peers[i];
        }
    }
    log->n_peers = n;
}

static bool handover_has_expired(const Redoubt__Group *group, int64_t now_ms) {
    return group->handover != NULL && !group->handover->is_fenced &&
           group_has_waited(group->handover->deadline_ms - LIMIT_GROUP_HANDOVER_MS, now_ms,
                            LIMIT_GROUP_HANDOVER_MS);
}

bool group_is_busy(const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    return group->has_rewind_to || group->is_settling || group->is_leaving ||
           group_is_surveying(log);
}

bool group_step_is_due(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                       const char *region, int64_t now_ms) {
    return log->waiting_ms == 0 || group->has_rewind_to || group->is_settling ||
           may_scan(group, log, region, now_ms) || may_claim(group, log, region) ||
           may_retire(group, log, region, now_ms) || handover_has_expired(group, now_ms) ||
           group_may_confirm(group, log, now_ms) || group_may_take_over(group, log, region, now_ms);
}

void group_advance(struct group_work *work) {
    const char *region = work->context->region;
    const int64_t now_ms = work->context->now_ms;

    if (work->log->waiting_ms == 0) {
        FIELD_SET(work->log, waiting_ms, now_ms);
    }
    group_raise_log(work);
    forget_removed_members(work);
    /* A region that has joined stays unchecked until every other member has answered it. The
     * removal of a silent member ends that wait too, so this follows forget_removed_members. */
    work->log->is_unchecked &= !group_is_answered_by_all(work->log);
    if (handover_has_expired(work->group, now_ms)) {
        group_end_handover(work, "The new primary did not catch up, or a rotation did not end, "
                                 "within a minute.");
    }
    if (work->group->has_rewind_to) {
        group_rewind(work);
    }
    if (group_may_confirm(work->group, work->log, now_ms)) {
        FIELD_SET(work->group, is_confirmed, true);
    }
    if (group_may_take_over(work->group, work->log, region, now_ms)) {
        group_take_over(work);
    }
    if (work->group->is_settling) {
        group_settle(work);
    }
    if (!work->group->has_rewind_to && may_scan(work->group, work->log, region, now_ms)) {
        group_scan(work);
    }
    identities_sync(work);
    group_receipts_sync(work);
}

void group_step_apply(struct txn *txn, const struct apply_context *context,
                      const Redoubt__GroupStep *command, Redoubt__Result *result) {
    AUTO(group_work_fini) struct group_work work = group_work_open(txn, context, command->id);

    if (!time_is_valid(command->has_now_ms, command->now_ms) ||
        (command->audited != NULL && !group_epoch_is_valid(command->audited))) {
        refuse_malformed(result);
    } else if (work.group != NULL) {
        group_takeovers_drop(&work, command->audited);
        group_advance(&work);
        if (may_claim(work.group, work.log, context->region)) {
            claim_replicas(&work);
        }
        if (may_retire(work.group, work.log, context->region, context->now_ms)) {
            retire(&work);
        }
        group_work_save(&work);
    }
}
