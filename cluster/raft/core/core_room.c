/* Handles members whose disk is full: which entries they still accept, and what the leader knows
 * about them. See core.h.
 *
 * A follower with a full disk stores only commands that free space, such as deletions. A log cannot
 * have gaps, so once the follower refuses an ordinary command, it cannot store later deletions
 * either. That is harmless while the other voters form a majority. When they do not, the leader
 * stops accepting ordinary commands, and asks the follower to use its reserved disk space for the
 * entries that it lacks (its backlog). The leader limits the size of that backlog, and the follower
 * stops when its reserve is used up (core_set_let_in). */
#include "cluster/raft/core/core_internal.h"

void core_set_room(struct core *core, bool has_room) {
    core->lacks_room = !has_room;
}

void core_set_let_in(struct core *core, bool (*makes_room)(struct core_bytes command)) {
    core->makes_room = makes_room;
}

static bool needs_room(const struct core *core, const struct core_entry *entry) {
    return entry->type == CORE_COMMAND &&
           (core->makes_room == NULL ||
            !core->makes_room((struct core_bytes){entry->data, entry->len}));
}

/* Returns how many leading entries of the message a follower with a full disk accepts. The
 * shortened message is still a valid AppendEntries, and libraft commits no further than its last
 * entry. The response does not acknowledge the dropped entries, so the leader resends them with its
 * next heartbeat.
 *
 * Entries that replace existing entries are always accepted. Otherwise the follower would keep a
 * deposed leader's entries and never reach the end of the new leader's log. */
unsigned core_count_without_room(const struct core *core, const struct raft_append_entries *append,
                                 struct core_bytes entries) {
    uint64_t room = core_log_last(&core->log);
    unsigned n = 0;
    while (n < append->n_entries) {
        struct core_entry entry = core_message_next_entry(&entries);
        if (append->prev_log_index + n + 1 > room && needs_room(core, &entry)) {
            break;
        }
        n++;
    }
    return n;
}

void core_note_room(struct core *core, uint64_t id,
                    const struct raft_append_entries_result *result) {
    struct core_peer *peer = core_peer(core, id);
    if (peer != NULL && core->role == CORE_LEADER && result->term == core->term) {
        peer->lacks_room = result->capacity != 0;
        peer->lets_in = result->capacity == CORE_CAPACITY_DELETIONS;
        peer->takes_backlog = (result->features & CORE_FEATURE_BACKLOG) != 0;
    }
}

bool core_peer_lacks_room(const struct core *core, uint64_t id) {
    const struct core_peer *peer = core_peer_find(core, id);
    return core->role == CORE_LEADER && peer != NULL && peer->lacks_room;
}

unsigned core_capacity(const struct core *core) {
    if (!core->lacks_room) {
        return 0;
    }
    return core->makes_room != NULL ? CORE_CAPACITY_DELETIONS : CORE_CAPACITY_NONE;
}

static bool backlog_only_makes_room(const struct core *core, uint64_t match) {
    for (uint64_t index = match + 1; index <= core_log_last(&core->log); index++) {
        if (needs_room(core, core_log_get(&core->log, index))) {
            return false;
        }
    }
    return true;
}

/* Returns true if a follower with a full disk can catch up with this leader's log, which it must do
 * before it can store a new deletion. It cannot if it needs a snapshot or lacks too many committed
 * entries. A follower on release 0.2.0 can catch up only if none of its missing entries needs
 * space. */
static bool can_catch_up(const struct core *core, const struct core_peer *peer) {
    raft_index match = 0;
    if (!peer->lets_in || raft_match_index(&core->raft, peer->id, &match) != 0 ||
        (match == 0 ? core->log.first != 1 : core_term_at(core, match) == 0)) {
        return false;
    }
    if (!peer->takes_backlog) {
        return backlog_only_makes_room(core, match);
    }
    return core_log_bytes_after(&core->log, match) <= core->uncommitted + LIMIT_UNCOMMITTED;
}

bool core_needs_reserve_of(const struct core *core, uint64_t id) {
    const struct core_peer *peer = core_peer_find(core, id);
    return core_peer_lacks_room(core, id) && peer->takes_backlog && can_catch_up(core, peer) &&
           core_majority_lacks_room(core);
}

static bool member_refuses(const struct core *core, uint64_t id, bool makes_room) {
    const struct core_peer *peer = core_peer_find(core, id);
    if (id == core->raft.id) {
        return core->lacks_room && !(makes_room && core->makes_room != NULL);
    }
    return core_peer_lacks_room(core, id) && !(makes_room && can_catch_up(core, peer));
}

/* Returns true if full disks keep a majority from storing a command. Returns false if voters are
 * merely unreachable, because that is an ordinary loss of quorum. */
static bool majority_refuses(const struct core *core, bool makes_room) {
    const struct raft_configuration *configuration = &core->raft.configuration;
    unsigned lacking = 0;
    unsigned able = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role != RAFT_VOTER || !core_is_live(core, server->id)) {
            continue;
        }
        bool lacks = member_refuses(core, server->id, makes_room);
        lacking += lacks;
        able += !lacks;
    }
    return lacking > 0 && able <= core_configuration_voters(configuration) / 2;
}

bool core_majority_lacks_room(const struct core *core) {
    return majority_refuses(core, false);
}

bool core_takes_deletions(const struct core *core) {
    return !member_refuses(core, core->raft.id, true) && !majority_refuses(core, true);
}
