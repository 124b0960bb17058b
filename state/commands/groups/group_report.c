#include "state/commands/groups/group_report.h"

#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_step.h"
#include "state/commands/identities/identity_chain.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

static void report_begin(struct group_report *report, uint64_t id, const char *region) {
    redoubt__group_report__init(&report->message);
    redoubt__group_peer__init(&report->self);
    FIELD_SET(&report->message, id, id);
    report->message.self = &report->self;
    report->self.region = (char *)(uintptr_t)region;
}

void group_report_refuse(struct group_report *report, uint64_t id, const char *region,
                         const char *refusal) {
    report_begin(report, id, region);
    report->self.refusal = (char *)(uintptr_t)refusal;
}

static void add_others(struct group_report *report, const Redoubt__Group *group,
                       const Redoubt__GroupLog *log, const char *to) {
    Redoubt__GroupReport *message = &report->message;

    message->others = report->other_ptrs;
    for (size_t i = 0; i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];
        if (strcmp(peer->region, to) != 0 &&
            group_find_participant(group->config, peer->region) != NULL) {
            Redoubt__GroupPeer *other = &report->others[message->n_others];
            *other = *peer;
            other->n_names = 0;
            other->staged = NULL;
            report->other_ptrs[message->n_others++] = other;
        }
    }
}

static void describe_identities(Redoubt__GroupPeer *self, const Redoubt__GroupLog *log,
                                const Redoubt__GroupPeer *to) {
    const Redoubt__IdentityMark *mark = identity_mark_at(log->identities, UINT64_MAX);
    const Redoubt__IdentityTransfer *transfer = log->identities->transfer;

    FIELD_SET(self, marked, mark != NULL && !identity_chain_is_closed(log) ? mark->stamp : 0);
    if (transfer != NULL && to != NULL && strcmp(transfer->sender, to->region) == 0 &&
        transfer->life == to->life) {
        self->staged = transfer->place;
    }
}

void group_report_init(struct group_report *report, const Redoubt__Group *group,
                       const Redoubt__GroupLog *log, const char *region, uint64_t head,
                       const char *to, const Redoubt__GroupPeer *known) {
    const Redoubt__GroupPeer *peer = group_peer(log, to);
    const bool leads = group_is_led_by(group, region) && !group->is_settling;
    Redoubt__GroupPeer *self = &report->self;

    report_begin(report, group->id, region);
    self->epoch = group->epoch;
    self->promised = group->promised;
    FIELD_SET(self, version, group->config->version);
    FIELD_SET(self, life, log->life);
    FIELD_SET(self, cursor, peer != NULL ? peer->received : 0);
    FIELD_SET(self, has_pulled, peer != NULL && peer->is_pulled);
    FIELD_SET(self, complete, leads ? head : log->complete);
    FIELD_SET(self, complete_ms, log->complete_ms);
    FIELD_SET(self, pending, log->pending);
    FIELD_SET(self, failed, log->failed);
    FIELD_SET(self, has_copy, group->has_copy);
    FIELD_SET(self, is_confirmed, group->is_confirmed);
    FIELD_SET(self, has_left, group->is_leaving);
    FIELD_SET(self, is_busy, group_is_busy(group, log));
    if (group_log_has_majorities(log)) {
        FIELD_SET(self, is_recovering, group_is_recovering(group, log));
        FIELD_SET(self, knows_promises, group_knows_promises(group, log));
        FIELD_SET(self, doubted, log->pending > 0 ? log->doubted : 0);
        self->suspects_cursor = peer != NULL ? peer->suspects_received : NULL;
    }
    if (log->identities != NULL) {
        describe_identities(self, log, peer);
    }
    if (group->config->is_widened) {
        FIELD_SET(self, prefix_length, (uint32_t)strlen(group->config->prefix));
    }
    self->has_owns_keys = self->owns_keys = group->config->owns_keys;
    self->heir = log->heir;
    self->has_is_returning = self->is_returning = group->is_returning;
    report->message.declined = log->declined;
    if (known == NULL || group_epoch_compare(known->epoch, group->epoch) != 0 ||
        known->version != group->config->version) {
        report->message.config = group->config;
        report->message.history = log->history;
        report->message.n_history = log->n_history;
    }
    /* After the offer no member acknowledges a write of this epoch, so all must have their answer.
     */
    if (leads && group->handover != NULL && group->handover->is_fenced &&
        (!group->config->acks_majority || group_majority_has(group, log, head))) {
        report->message.offer = group->handover->epoch;
    }
    if (leads) {
        add_others(report, group, log, to);
    }
}

void group_report_add_moments(struct group_report *report, const Redoubt__Group *group,
                              const Redoubt__GroupLog *log, uint64_t index,
                              const Redoubt__GroupPeer *asker) {
    if (!group->config->trusts_restarts) {
        return;
    }
    /* An unconfirmed region must not replace the moment by which a member can detect its rollback.
     */
    if (group->is_confirmed) {
        redoubt__group_moment__init(&report->moment);
        FIELD_SET(&report->moment, life, log->life);
        FIELD_SET(&report->moment, index, index);
        report->self.moment = &report->moment;
    }
    if (asker != NULL) {
        redoubt__group_moment__init(&report->no_moment);
        report->message.seen = asker->moment != NULL ? asker->moment : &report->no_moment;
    }
}
