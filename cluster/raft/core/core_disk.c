/* Hands the leadership over when the leader's disk is much slower than those of its followers.
 *
 * A leader applies an entry only after its own sync, so its disk sets the pace of the whole region.
 * The leader times one entry at a time: how long its own disk takes, and how long the other voters
 * take to form a majority without it. Both times belong to the same entry, so a region in which all
 * disks are slow keeps its leader. */
#include "cluster/raft/core/core_internal.h"

enum {
    SLOWER_FACTOR = 4,
    /* A single sync counts as slow from this part of stall_ms on. */
    SLOW_PERCENT = 40,
    /* If a follower was down, the other voters may have taken hours to store the timed entry. The
     * leader therefore also hands over when its own sync is this many times stall_ms later than
     * theirs. */
    BEHIND_STALLS = 2,
};

static bool can_be_replaced(const struct core *core) {
    return core->stall_ms != 0 && core->role == CORE_LEADER &&
           core_configuration_voters(&core->raft.configuration) >= 3;
}

static bool others_have_stored(const struct core *core, uint64_t index) {
    const struct raft_configuration *configuration = &core->raft.configuration;
    unsigned n = 0;

    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        raft_index match = 0;

        n += server->role == RAFT_VOTER && server->id != core->raft.id &&
             raft_match_index(&core->raft, server->id, &match) == 0 && match >= index;
    }
    return n > core_configuration_voters(configuration) / 2;
}

bool core_disk_is_outrun(const struct core *core) {
    const struct core_disk *disk = &core->disk;
    const uint64_t own_ms = core->now_ms - disk->began_ms;

    return disk->index != 0 && disk->is_stored_elsewhere &&
           own_ms >= (uint64_t)core->stall_ms * SLOW_PERCENT / 100 &&
           (own_ms >= SLOWER_FACTOR * disk->others_ms ||
            own_ms >= disk->others_ms + (uint64_t)BEHIND_STALLS * core->stall_ms);
}

static void follow_sample(struct core *core) {
    struct core_disk *disk = &core->disk;
    const uint64_t own_ms = core->now_ms - disk->began_ms;

    if (!disk->is_stored_elsewhere && others_have_stored(core, disk->index)) {
        disk->is_stored_elsewhere = true;
        disk->others_ms = own_ms;
    }
    const bool is_outrun = core_disk_is_outrun(core);

    if (core->persisted >= disk->index) {
        disk->lost_ms = is_outrun ? disk->lost_ms + own_ms : 0;
        disk->index = 0;
    } else if (is_outrun && disk->lost_ms + own_ms >= core->stall_ms &&
               !core_is_transferring(core) && core_transfer_begin(core, 0)) {
        core->disk_handovers++;
    }
}

void core_disk_advance(struct core *core) {
    struct core_disk *disk = &core->disk;
    const uint64_t last = core_log_last(&core->log);
    const bool has_appended = last > disk->last;

    if (!can_be_replaced(core) || disk->term != core->term) {
        *disk = (struct core_disk){.term = core->term};
    }
    disk->last = last;
    if (disk->index != 0) {
        follow_sample(core);
    }
    /* An older entry would not do: the others may have spent their time on it already. */
    if (disk->index == 0 && has_appended && can_be_replaced(core)) {
        disk->index = last;
        disk->began_ms = core->now_ms;
        disk->is_stored_elsewhere = false;
    }
}

bool core_needs_sample(const struct core *core, bool is_sync_late) {
    return can_be_replaced(core) && core->disk.index == 0 &&
           (is_sync_late || core->disk.lost_ms > 0);
}

uint64_t core_disk_handovers(const struct core *core) {
    return core->disk_handovers;
}
