#include "state/commands/groups/group_recovery.h"

#include "base/mark.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/identities/identity_losses.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/state.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

/* --- Rollbacks --- */

bool group_moment_is_later(const Redoubt__GroupMoment *a, const Redoubt__GroupMoment *b) {
    if (a == NULL || b == NULL) {
        return a != NULL;
    }
    return a->life != b->life ? a->life > b->life : a->index > b->index;
}

/* A life that is older than all remembered ones is assumed to be intact. */
static bool has_lost(struct txn *txn, const Redoubt__GroupMoment *moment) {
    AUTO(lives_release) Redoubt__Lives *lives = state_lives(txn);

    for (size_t i = 0; lives != NULL && i < lives->n_items; i++) {
        if (lives->items[i]->revisions == moment->life) {
            return i + 1 < lives->n_items && moment->index >= lives->items[i + 1]->since;
        }
    }
    return lives != NULL && moment->life > lives->items[0]->revisions;
}

void group_hear_seen(struct group_work *work, const Redoubt__GroupMoment *seen) {
    if (group_trusts_restarts(work) && !work->group->is_confirmed &&
        (seen == NULL || (seen->has_life && has_lost(work->txn, seen)))) {
        MARK_IF(!work->log->is_recovering && seen != NULL, ROLLBACK_NOTICED);
        work->log->is_recovering = true;
    }
}

/* --- Voters that have lost the group --- */

void group_return(struct group_work *work) {
    MARK(VOTER_RETURNS);
    FIELD_SET(work->group, is_returning, true);
    group_raise_log(work);
    group_restart(work, true);
    if (work_is_of_identities(work) && !config_is_sealed(work->group->config)) {
        identity_losses_note_incarnation(work->txn, work->context);
    }
}

/* This region was restored to a time before the secret belonged to the group. The group's primary
 * now updates the secret's replicas, so this region drops its replication links without telling
 * those replicas. */
void group_suspect_secret(struct group_work *work, Redoubt__Secret *secret) {
    const char *account = work->group->config->account;
    struct view_links links = secret_links(work->txn, account, secret);
    struct apply_context in_group = *work->context;

    MARK(SECRET_PREDATES_GROUP);
    for (size_t i = 0; i < links.n; i++) {
        group_drop_link(work->txn, account, secret, links.items[i]);
    }
    view_links_free(&links);
    redoubt__origin__free_unpacked(secret->replica_of, NULL);
    secret->replica_of = NULL;
    in_group.group = work->group;
    group_note_adopted_keys(work->txn, &in_group, secret);
    FIELD_SET(grouped_of(secret), is_suspect, true);
    txn_put_secret(work->txn, account, secret);
    group_pending_suspect(work, secret->name, NULL);
}

/* --- Candidates that cannot store what the others have --- */

/* Only a candidate whose cause is a restart yields. Its heir gets a different cause, so two members
 * never pass the candidacy back and forth. */
void group_yield(struct group_work *work, const Redoubt__GroupPeer *peer) {
    Redoubt__GroupLog *log = work->log;

    if (work->context->level >= LEVEL_OF_TRUSTED_RESTARTS && log->heir == NULL &&
        log->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART &&
        group_is_sought_by(work->group, work->context->region) &&
        group_peer_is_voter(work->group, peer) && peer->failed == 0 &&
        group_find_member(work->group->config, peer->region) != NULL) {
        MARK(CANDIDACY_YIELDED);
        text_set(&log->heir, peer->region);
    }
}

void group_inherit(struct group_work *work, const Redoubt__GroupPeer *peer) {
    const char *region = work->context->region;

    if (work->context->level >= LEVEL_OF_TRUSTED_RESTARTS && texts_are_equal(peer->heir, region) &&
        work->group->has_copy && group_is_sought_by(work->group, peer->region) &&
        group_epoch_compare(peer->promised, work->group->promised) == 0) {
        Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;

        /* The epoch rises as little as possible, so any failover still outranks a restart. */
        epoch.region = (char *)(uintptr_t)region;
        epoch.has_number = epoch.has_began_ms = true;
        group_epoch_rise_above(&epoch, work->group->promised);
        group_seek(work, epoch, REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC);
        FIELD_SET(work->log, needs_majority, true);
        FIELD_SET(work->log, waiting_ms, work->context->now_ms);
    }
}
