/* Additional election rules, which protect committed entries after a disk was restored.
 *
 * Raft assumes that a member keeps every entry that it has acknowledged. A member whose disk was
 * replaced by an older copy breaks that assumption, and could help to elect a leader that lacks
 * committed entries. So members report their commit index to each other (struct core_past). A node
 * that has heard of a committed entry refuses its vote to candidates that lack the entry, and does
 * not stand for election while its own log lacks it. If all disks are intact, these rules refuse
 * only candidates that could not win anyway. */
#include "cluster/raft/core/core_internal.h"

static bool is_newer(uint64_t term, uint64_t index, uint64_t than_term, uint64_t than_index) {
    return term > than_term || (term == than_term && index > than_index);
}

static bool log_is_behind(const struct core *core) {
    const uint64_t last = core_log_last(&core->log);

    return is_newer(core->past.index_term, core->past.index, core_term_at(core, last), last);
}

void core_past(const struct core *core, struct core_past *ret) {
    const uint64_t term = core_term_at(core, core->commit);

    *ret = (struct core_past){.term = raft_current_term(&core->raft),
                              .index = term != 0 ? core->commit : 0,
                              .index_term = term};
}

void core_hear_past(struct core *core, uint64_t peer, const struct core_past *past) {
    const struct raft_server *server = core_configuration_find(&core->raft.configuration, peer);
    struct core_peer *slot = core_peer(core, peer);

    if (slot != NULL) {
        /* The peer may have restarted with an older release that lacks this feature. */
        slot->takes_backlog = false;
    }
    if (slot == NULL || server->role != RAFT_VOTER) {
        return;
    }
    slot->has_told = true;
    /* Ignore the peer's report if this node knows a leader, or if the term is implausibly high. */
    if (core->leader_id != 0 || past->term > raft_current_term(&core->raft) + CORE_LEAP_MAX) {
        return;
    }
    if (past->term > raft_current_term(&core->raft) && past->term > core->past.term) {
        core->past.term = past->term;
    }
    if (is_newer(past->index_term, past->index, core->past.index_term, core->past.index)) {
        core->past.index_term = past->index_term;
        core->past.index = past->index;
    }
}

bool core_lacks_past(const struct core *core) {
    return !core_is_installing(core) && log_is_behind(core);
}

void core_forget_past(struct core *core) {
    core->past.index_term = 0;
    core->past.index = 0;
}

/* Returns true once this node has followed a leader, has received every voter's commit index, or
 * has timed out waiting for them. Until then it neither votes nor starts an election, because after
 * a restart of all nodes the node with the newest log may be the last to start. */
static bool is_complete(const struct core *core) {
    const struct raft_configuration *members = &core->raft.configuration;

    if (core->followed != 0 || core->now_ms >= core->started_ms + core->gather_ms) {
        return true;
    }
    for (unsigned i = 0; i < members->n; i++) {
        const struct core_peer *peer = core_peer_find(core, members->servers[i].id);
        if (members->servers[i].role == RAFT_VOTER && members->servers[i].id != core->raft.id &&
            (peer == NULL || !peer->has_told)) {
            return false;
        }
    }
    return true;
}

/* `core->past.term` is the highest term that a peer has reported. This node may have voted in that
 * term or an earlier one, and a disk restore may have erased the record of that vote. To avoid
 * voting twice, the node grants no vote in those terms. */
bool core_may_vote(const struct core *core, const struct raft_request_vote *request) {
    const bool is_behind = is_newer(core->past.index_term, core->past.index, request->last_log_term,
                                    request->last_log_index);
    const bool may_have_voted = !request->pre_vote && request->term <= core->past.term;

    return !is_behind && !may_have_voted && is_complete(core);
}

bool core_may_stand(const struct core *core) {
    return core->role == CORE_LEADER || core_is_installing(core) || !core_is_voter(core) ||
           core_is_only_voter(core) || (!log_is_behind(core) && is_complete(core));
}

bool core_may_win(const struct core *core) {
    return core_may_stand(core) && raft_current_term(&core->raft) >= core->past.term;
}

enum errc core_stand_later(struct core *core) {
    const bool is_follower = core->role == CORE_FOLLOWER;
    const unsigned timeout_ms = is_follower
                                    ? core->raft.follower_state.randomized_election_timeout
                                    : core->raft.candidate_state.randomized_election_timeout;
    const uint64_t expires_ms = core->now_ms + timeout_ms / 4;

    if (is_follower) {
        core_forget_leader(core); /* the leader is silent, so this node may vote for a candidate */
    }
    core->raft.election_timer_start = expires_ms > timeout_ms ? expires_ms - timeout_ms : 0;
    return core_tell_role(core);
}

enum errc core_skip_terms(struct core *core) {
    if (core->role == CORE_LEADER || !core_is_voter(core) ||
        raft_current_term(&core->raft) >= core->past.term) {
        return OK;
    }
    core->raft.current_term = core->past.term;
    core->raft.voted_for = core->raft.id;
    return core_push(core, &(struct core_effect){.kind = CORE_EFFECT_VOTE,
                                                 .term = core->raft.current_term,
                                                 .voted_for = core->raft.voted_for});
}

static bool differs(const struct core *core, uint64_t index, uint64_t term) {
    const uint64_t ours = index <= core->applied ? core_term_at(core, index) : 0;

    return ours != 0 && ours != term;
}

bool core_has_parted(const struct core *core, const struct core_message *message) {
    const struct raft_append_entries *append = &message->raft.append_entries;
    struct core_bytes entries = message->entries;

    if (message->raft.type != RAFT_APPEND_ENTRIES || core_is_installing(core) ||
        append->term < raft_current_term(&core->raft)) {
        return false;
    }
    if (differs(core, append->prev_log_index, append->prev_log_term)) {
        return true;
    }
    for (unsigned i = 0; i < append->n_entries && append->prev_log_index + 1 + i <= core->applied;
         i++) {
        const struct core_entry entry = core_message_next_entry(&entries);
        if (differs(core, append->prev_log_index + 1 + i, entry.term)) {
            return true;
        }
    }
    return false;
}
