#include "state/commands/groups/group_work.h"

#include "state/commands/state.h"

#include <string.h>

Redoubt__Groups *state_groups(struct txn *txn) {
    Redoubt__Groups *groups = NULL;

    CHECK(view_groups(txn_view(txn), &groups) == OK);
    return groups;
}

Redoubt__Groups *state_identity_group(struct txn *txn) {
    Redoubt__Groups *groups = NULL;

    CHECK(view_identity_group(txn_view(txn), &groups) == OK);
    return groups;
}

uint64_t state_group_head(struct txn *txn, uint64_t id) {
    uint64_t head = 0;

    CHECK(view_group_head(txn_view(txn), id, &head) == OK);
    return head;
}

struct group_work group_work_open(struct txn *txn, const struct apply_context *context,
                                  uint64_t id) {
    struct group_work work = {.txn = txn, .context = context, .groups = state_groups(txn)};

    work.group = groups_find_id(work.groups, id);
    if (work.group == NULL) {
        AUTO(groups_release) Redoubt__Groups *other = state_identity_group(txn);

        work.group = groups_find_id(other, id);
        if (work.group != NULL) {
            Redoubt__Groups *ordinary = work.groups;

            work.groups = other;
            other = ordinary;
        }
    }
    if (work.group != NULL) {
        CHECK(view_group_log(txn_view(txn), id, &work.log) == OK && work.log != NULL);
    }
    return work;
}

struct group_work group_work_open_identities(struct txn *txn, const struct apply_context *context) {
    struct group_work work = {.txn = txn, .context = context, .groups = state_identity_group(txn)};

    if (work.groups != NULL) {
        work.group = work.groups->items[0];
        CHECK(view_group_log(txn_view(txn), work.group->id, &work.log) == OK && work.log != NULL);
    }
    return work;
}

void group_work_expect(struct group_work *work, const Redoubt__GroupConfig *config) {
    if (config != NULL && config_is_of_identities(config)) {
        groups_release(&work->groups);
        work->groups = state_identity_group(work->txn);
    }
}

void group_work_add(struct group_work *work, uint64_t id, const Redoubt__GroupConfig *config,
                    const Redoubt__GroupEpoch *epoch) {
    Redoubt__Groups *groups = work->groups;

    if (groups == NULL) {
        groups = work->groups = message_new(&redoubt__groups__descriptor);
        text_set(&groups->region, work->context->region);
        groups->has_is_built_in = groups->is_built_in = config_is_of_identities(config);
    }
    work->group = message_new(&redoubt__group__descriptor);
    work->log = message_new(&redoubt__group_log__descriptor);
    groups->items = must_realloc(groups->items, groups->n_items + 1, sizeof(Redoubt__Group *));
    groups->items[groups->n_items++] = work->group;
    FIELD_SET(work->group, id, id);
    group_epoch_set(&work->group->epoch, epoch);
    group_epoch_set(&work->group->promised, epoch);
    group_config_set(work, config);
    if (config_is_of_identities(config)) {
        work->log->identities = message_new(&redoubt__identity_log__descriptor);
    }
    txn_put_group_head(work->txn, id, 0);
}

void group_work_save(const struct group_work *work) {
    if (work->group != NULL) {
        txn_put_groups(work->txn, work->groups);
        txn_put_group_log(work->txn, work->group->id, work->log);
    }
}

void group_work_retire(struct group_work *work) {
    Redoubt__Groups *groups = work->groups;
    size_t n = 0;

    txn_put_left_group(work->txn, work->group);
    txn_put_group_log(work->txn, work->group->id, work->log);
    for (size_t i = 0; i < groups->n_items; i++) {
        if (groups->items[i] != work->group) {
            groups->items[n++] = groups->items[i];
        }
    }
    groups->n_items = n;
    txn_put_groups(work->txn, groups);
    group_release(&work->group);
    work->group = NULL;
}

void group_work_fini(struct group_work *work) {
    groups_release(&work->groups);
    group_log_release(&work->log);
}

void group_epoch_set(Redoubt__GroupEpoch **field, const Redoubt__GroupEpoch *epoch) {
    Redoubt__GroupEpoch *copy = epoch != NULL ? message_copy(&epoch->base) : NULL;

    redoubt__group_epoch__free_unpacked(*field, NULL);
    *field = copy;
}

static void add_peer(struct group_work *work, const char *region) {
    Redoubt__GroupLog *log = work->log;

    if (strcmp(region, work->context->region) != 0 && group_peer(log, region) == NULL) {
        log->peers = must_realloc(log->peers, log->n_peers + 1, sizeof(Redoubt__GroupPeer *));
        log->peers[log->n_peers] = message_new(&redoubt__group_peer__descriptor);
        text_set(&log->peers[log->n_peers++]->region, region);
    }
}

void group_config_set(struct group_work *work, const Redoubt__GroupConfig *config) {
    Redoubt__GroupConfig *copy = message_copy(&config->base);
    const Redoubt__GroupConfig *former = work->group->config;

    if (former != NULL && strlen(former->prefix) != strlen(copy->prefix)) {
        FIELD_SET(copy, is_widened, true);
    }
    if (former != NULL && strlen(former->prefix) < strlen(copy->prefix)) {
        text_set(&copy->prefix, former->prefix);
    }
    if (former != NULL && former->owns_keys) {
        FIELD_SET(copy, owns_keys, true);
    }
    redoubt__group_config__free_unpacked(work->group->config, NULL);
    work->group->config = copy;
    /* A witness needs nothing from another witness, which can be no candidate. */
    const size_t n_peers =
        config_is_sealed(copy) ? copy->n_members : group_count_participants(copy);

    for (size_t i = 0; i < n_peers; i++) {
        add_peer(work, group_participant(copy, i)->region);
    }
    if (copy->removing != NULL) {
        add_peer(work, copy->removing);
    }
}

void group_scan_begin(struct group_work *work, Redoubt__GroupScan scan) {
    if (work_is_of_identities(work)) {
        return;
    }
    FIELD_SET(work->log, scan, scan);
    work->log->has_restores_keys = work->log->restores_keys = false;
    text_set(&work->log->scan_after, "");
}

Redoubt__GroupPending *group_pending_get(const struct group_work *work, const char *name) {
    Redoubt__GroupPending *pending = NULL;

    CHECK(view_group_pending(txn_view(work->txn), work->group->id, name, &pending) == OK);
    return pending;
}

static void uncount(Redoubt__GroupLog *log, const Redoubt__GroupPending *pending) {
    log->pending--;
    log->failed -= pending->failure != 0 ? 1 : 0;
}

/* A suspect state keeps its ballot unless `ballot` replaces it. */
static void pending_put(struct group_work *work, const char *name, uint32_t failure, uint64_t stamp,
                        bool is_suspect, const Redoubt__GroupBallot *ballot) {
    AUTO(group_pending_release) Redoubt__GroupPending *pending = group_pending_get(work, name);
    Redoubt__GroupLog *log = work->log;
    const uint64_t floor = group_whole(log);

    if (pending != NULL) {
        uncount(log, pending);
    } else {
        pending = message_new(&redoubt__group_pending__descriptor);
        text_set(&pending->name, name);
    }
    pending->has_failure = failure != 0;
    pending->failure = failure;
    FIELD_SET(pending, stamp, stamp);
    FIELD_SET(pending, branch, log->branch);
    FIELD_SET(pending, is_suspect, is_suspect);
    if (!is_suspect || ballot != NULL) {
        redoubt__group_ballot__free_unpacked(pending->ballot, NULL);
        pending->ballot = ballot != NULL ? message_copy(&ballot->base) : NULL;
    }
    if (group_log_has_majorities(log) && stamp > log->doubted) {
        FIELD_SET(log, doubted, stamp);
    }
    txn_put_group_pending(work->txn, work->group->id, pending);
    FIELD_SET(log, floor, floor);
    FIELD_SET(log, pending, log->pending + 1);
    FIELD_SET(log, failed, log->failed + (failure != 0 ? 1 : 0));
}

void group_pending_put(struct group_work *work, const char *name, uint32_t failure, uint64_t stamp,
                       bool is_suspect) {
    pending_put(work, name, failure, stamp, is_suspect, NULL);
}

void group_pending_suspect(struct group_work *work, const char *name,
                           const Redoubt__GroupBallot *ballot) {
    pending_put(work, name, 0, 0, true, ballot);
}

void group_pending_end(struct group_work *work, const Redoubt__GroupPending *pending) {
    txn_delete_group_pending(work->txn, work->group->id, pending->name);
    uncount(work->log, pending);
}
