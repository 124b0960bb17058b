#include "storage/groups/group_quorum.h"

#include "base/bytes.h"
#include "base/mark.h"
#include "storage/engine/key.h"

#include <string.h>

size_t group_count_voters(const Redoubt__GroupConfig *config) {
    size_t voters = 0;

    for (size_t i = 0; i < group_count_participants(config); i++) {
        voters += group_participant(config, i)->is_joining ? 0 : 1;
    }
    return voters;
}

size_t group_majority(const Redoubt__GroupConfig *config) {
    return group_count_voters(config) / 2 + 1;
}

bool group_has_voter(const Redoubt__GroupConfig *config, const char *region) {
    const Redoubt__GroupMember *member = group_find_participant(config, region);

    return member != NULL && !member->is_joining;
}

bool group_peer_is_voter(const Redoubt__Group *group, const Redoubt__GroupPeer *peer) {
    return group_has_voter(group->config, peer->region) && peer->has_copy && !peer->has_left;
}

bool group_peer_acknowledges(const Redoubt__Group *group, const Redoubt__GroupPeer *peer) {
    return group_peer_is_voter(group, peer) && peer->knows_promises;
}

/* A member below LEVEL_OF_MAJORITIES does not report whether it is recovering. */
bool group_peer_counts(const Redoubt__Group *group, const Redoubt__GroupPeer *peer) {
    return group_peer_is_voter(group, peer) && peer->has_is_recovering && !peer->is_recovering;
}

bool group_is_recovering(const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    return log->is_recovering || !group->is_confirmed;
}

bool group_is_answered_by_all(const Redoubt__GroupLog *log) {
    for (size_t i = 0; i < log->n_peers; i++) {
        if (!log->peers[i]->has_answered) {
            return false;
        }
    }
    return true;
}

bool group_knows_promises(const Redoubt__Group *group, const Redoubt__GroupLog *log) {
    return group_is_answered_by_all(log) ||
           (!log->is_recovering && (group->is_confirmed || !group->config->trusts_restarts));
}

Redoubt__GroupEpoch *epoch_of_stamp(Redoubt__GroupBranch *const *history, size_t n,
                                    uint64_t stamp) {
    while (n > 1 && history[n - 1]->fork >= stamp) {
        n--;
    }
    return n > 0 ? history[n - 1]->epoch : NULL;
}

int group_ballot_compare(const Redoubt__GroupBallot *a, const Redoubt__GroupBallot *b) {
    if (a == NULL || b == NULL) {
        return (a != NULL) - (b != NULL);
    }
    const int order = group_epoch_compare(a->epoch, b->epoch);

    MARK_IF(a->stamp != 0 && b->stamp != 0 &&
                (order > 0 ? a->stamp < b->stamp : order < 0 && a->stamp > b->stamp),
            BALLOT_EPOCH_DECIDES);
    return order != 0 ? order : (a->stamp > b->stamp) - (a->stamp < b->stamp);
}

uint64_t group_name_hash(const char *name) {
    return key_hash(0, name, strlen(name));
}

uint64_t group_version_hash(const Redoubt__Version *version) {
    uint8_t stamp[sizeof(uint64_t)];

    put_le64(stamp, version->group_stamp);
    return key_hash(group_name_hash(version->id), stamp, sizeof(stamp));
}

static bool lists_any(const uint64_t *hashes, size_t n, const Redoubt__GroupTicket *ticket) {
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < ticket->n_names; k++) {
            if (hashes[i] == ticket->names[k]) {
                return true;
            }
        }
    }
    return false;
}

static enum group_ack receipt_check(const Redoubt__GroupReceipt *receipt,
                                    const Redoubt__GroupTicket *ticket) {
    if (receipt->through < ticket->stamp) {
        return GROUP_ACK_WAITING;
    }
    if (ticket->n_names == 0 || ticket->lowest > receipt->doubted) {
        return GROUP_ACK_STORED;
    }
    if (lists_any(receipt->failed, receipt->n_failed, ticket)) {
        MARK(RECEIPT_FAILS_NAME);
        return GROUP_ACK_UNSTORABLE;
    }
    MARK_IF(lists_any(receipt->awaited, receipt->n_awaited, ticket), RECEIPT_AWAITS_NAME);
    return receipt->is_listed && !lists_any(receipt->awaited, receipt->n_awaited, ticket)
               ? GROUP_ACK_STORED
               : GROUP_ACK_WAITING;
}

enum group_ack group_ticket_check(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                  const Redoubt__GroupTicket *ticket, const char **ret_region) {
    const Redoubt__GroupReceipts *receipts = group != NULL && log != NULL ? log->receipts : NULL;
    size_t stored = 0, unable = 0;

    if (receipts == NULL || !group_epochs_share_reign(receipts->epoch, ticket->epoch)) {
        return GROUP_ACK_UNKNOWN;
    }
    for (size_t i = 0; i < receipts->n_items; i++) {
        const enum group_ack ack = receipt_check(receipts->items[i], ticket);
        stored += ack == GROUP_ACK_STORED ? 1 : 0;
        unable += ack == GROUP_ACK_UNSTORABLE ? 1 : 0;
        if (ack == GROUP_ACK_UNSTORABLE && ret_region != NULL) {
            *ret_region = receipts->items[i]->region;
        }
    }
    if (stored >= receipts->needed) {
        return GROUP_ACK_STORED;
    }
    if (!group_is_led_by(group, ticket->epoch->region) ||
        !group_epochs_share_reign(group->epoch, ticket->epoch)) {
        return GROUP_ACK_UNKNOWN;
    }
    return unable > 0 && receipts->n_items - unable < receipts->needed ? GROUP_ACK_UNSTORABLE
                                                                       : GROUP_ACK_WAITING;
}

bool group_majority_has(const Redoubt__Group *group, const Redoubt__GroupLog *log, uint64_t stamp) {
    Redoubt__GroupTicket ticket = REDOUBT__GROUP_TICKET__INIT;

    ticket.epoch = group->epoch;
    ticket.stamp = stamp;
    return group_ticket_check(group, log, &ticket, NULL) == GROUP_ACK_STORED;
}

/* An inherited state may never have been acknowledged. It would then lose against another
 * unacknowledged state with a higher ballot. A receipt can also be too vague about an old stamp. */
bool group_needs_new_stamp(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                           uint64_t stamp) {
    for (size_t i = 0; log->receipts != NULL && i < log->receipts->n_items; i++) {
        const Redoubt__GroupReceipt *receipt = log->receipts->items[i];
        if (stamp <= receipt->doubted && !receipt->is_listed) {
            return true;
        }
    }
    return !group_epochs_share_reign(epoch_of_stamp(log->history, log->n_history, stamp),
                                     group->epoch);
}

bool group_peer_confirms_config(const Redoubt__Group *group, const Redoubt__GroupPeer *peer) {
    return group_peer_agrees(group, peer) && peer->version == group->config->version &&
           group_peer_acknowledges(group, peer);
}

/* The majorities of two configurations that differ in one voter overlap. A second change is safe
 * when a majority has the present configuration in this epoch, and all earlier changes (Schultz et
 * al., "Design and Analysis of a Logless Dynamic Reconfiguration Protocol", 2021). */
bool group_may_change_voters(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                             const char *primary) {
    const Redoubt__GroupReceipts *receipts = log->receipts;
    size_t votes = group_has_voter(group->config, primary) ? 1 : 0;

    for (size_t i = 0; receipts != NULL && i < receipts->n_items; i++) {
        const Redoubt__GroupReceipt *receipt = receipts->items[i];
        const Redoubt__GroupPeer *peer = group_peer(log, receipt->region);
        votes += peer != NULL && group_peer_confirms_config(group, peer) && receipt->has_through &&
                 receipt->through >= receipts->anchor && receipt->doubted == 0;
    }
    return !group->config->acks_majority ||
           (group->config->removing == NULL && votes >= group_majority(group->config));
}

const char *group_removed_voter(const Redoubt__GroupConfig *config,
                                const Redoubt__GroupConfig *wanted) {
    for (size_t i = 0; i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *member = group_participant(config, i);

        if (!member->is_joining && group_find_participant(wanted, member->region) == NULL) {
            return member->region;
        }
    }
    return NULL;
}
