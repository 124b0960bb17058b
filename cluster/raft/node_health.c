/* Collects recent evidence that this node can serve, and makes a node with a damaged store give
 * way.
 *
 * A node without clients would not notice a disk that hangs or a leader that cannot hear it. So it
 * syncs its log once a second, and keeps a linearizable read of its own going. Other threads judge
 * the Raft thread and the log writer by the clock, because a stuck thread publishes nothing. */
#include "cluster/raft/node_internal.h"

#include "base/log.h"
#include "base/metrics.h"
#include "cluster/raft/transport/transport_frame.h"

enum {
    PROBE_MS = 1000,    /* a log that was idle for this long is synced */
    LATE_SYNC_MS = 500, /* the leader then compares its disk with the others */
    OWN_READ_MS = 500,  /* between two reads of the node's own */
    NEWS_MS = 1000, /* nodes that find damage at the same time hear of each other in this time */
    REPORT_AGE_MS = 500, /* an older report does not show that a member is there */
};

/* ---- any thread ---- */

static uint64_t ms_since(uint64_t then_ms) {
    const uint64_t now_ms = world_mono_ms(world_system());

    return then_ms != 0 && now_ms > then_ms ? now_ms - then_ms : 0;
}

static uint64_t sync_age_ms(const struct node *node) {
    return ms_since(atomic_load(&node->health.disk.began_ms));
}

static uint64_t turn_age_ms(const struct node *node) {
    return ms_since(atomic_load_explicit(&node->health.ticked_ms, memory_order_relaxed));
}

static uint64_t stuck_limit_ms(const struct node *node) {
    const uint64_t elections_ms = 2 * (uint64_t)node->election_ms;

    return elections_ms > LIMIT_STUCK_MS ? elections_ms : LIMIT_STUCK_MS;
}

bool node_role_is_stale(const struct node *node) {
    return !atomic_load(&node->ready) && turn_age_ms(node) >= stuck_limit_ms(node);
}

void node_health_read(const struct node *node, struct node_status *status) {
    const uint64_t sync_ms = sync_age_ms(node);
    const uint64_t turn_ms = turn_age_ms(node);

    status->stalled_ms = sync_ms > turn_ms ? sync_ms : turn_ms;
    status->is_disk_stuck = sync_ms >= stuck_limit_ms(node);
    status->is_stuck = status->stalled_ms >= stuck_limit_ms(node);
    status->is_disk_slow =
        atomic_load(&node->health.disk.slow_syncs) + (sync_ms >= LIMIT_SLOW_SYNC_MS ? 1 : 0) >=
        LIMIT_SLOW_SYNCS;
    status->is_damaged = engine_is_damaged(node->options.engine);
    status->ready = status->ready && !status->is_stuck && !node_is_unfit(node);
    if (node_role_is_stale(node)) {
        status->role = node_role_name(CORE_FOLLOWER);
        status->leader = 0;
    }
}

void node_set_unfit(struct node *node, bool is_unfit) {
    atomic_store(&node->health.is_unfit, is_unfit);
}

/* ---- the disk ---- */

/* Returns true if the log may be synced as a test. A failed write ends the process, so a store that
 * is full or faulty is not tested, and can go on serving reads. */
static bool takes_probes(const struct node *node) {
    struct engine_metrics store;

    if (node->data[0] == '\0' || atomic_load(&node->disk_full) || node_is_outdated(node) ||
        engine_is_damaged(node->options.engine)) {
        return false;
    }
    engine_metrics(node->options.engine, &store);
    return store.errors == 0;
}

static void probe_disk(struct node *node) {
    struct node_health *health = &node->health;

    if (atomic_load(&health->disk.began_ms) != 0 ||
        ms_since(atomic_load(&health->disk.ended_ms)) < PROBE_MS ||
        node_now(node) - health->probed_ms < PROBE_MS) {
        return;
    }
    health->probed_ms = node_now(node);
    if (takes_probes(node)) {
        log_batch_sync(log_writer_open(node->writer));
        log_writer_submit(node->writer, 0, false);
    }
}

static void sample_done(struct proposal *proposal) {
    ((struct node_health *)proposal->arg)->is_sampling = false;
    proposal_free(proposal);
}

/* Proposes a log entry whose only purpose is to be timed by core_disk.c. The command sets the
 * region's feature level to its current value, which every release applies without effect. */
static void propose_sample(struct node *node) {
    Redoubt__SetLevel command = REDOUBT__SET_LEVEL__INIT;

    command.has_level = true;
    command.level = fsm_level(node->fsm);
    struct proposal *proposal = proposal_new(COMMAND_SET_LEVEL, &command.base);

    if (proposal == NULL) {
        return;
    }
    proposal->done_cb = sample_done;
    proposal->arg = &node->health;
    node->health.is_sampling = node_propose(node, proposal) == OK;
    if (!node->health.is_sampling) {
        proposal_free(proposal);
    }
}

void node_health_note_handover(struct node *node) {
    if (node->health.handovers != core_disk_handovers(node->core)) {
        node->health.handovers = core_disk_handovers(node->core);
        metric_add(METRIC_RAFT_TRANSFERS, 1);
        LOG_WARN("node.disk_outrun", F_U64("sync_ms", sync_age_ms(node)),
                 F_STR("detail", "this node's disk is much slower than those of the other nodes, "
                                 "so it hands the leadership over"));
    }
}

/* ---- reads ---- */

static void probe_reads(struct node *node) {
    struct node_health *health = &node->health;

    if (health->read_id == 0 && node_now(node) - health->read_ms >= OWN_READ_MS &&
        !core_is_only_voter(node->core) && !node_is_outdated(node)) {
        health->read_ms = node_now(node);
        node_turn(node, "read", core_read(node->core, health->read_ms, &health->read_id));
    }
}

void node_health_answered(struct node *node, uint64_t read_id) {
    if (read_id >= node->health.read_id) {
        node->health.read_id = 0;
    }
}

bool node_reads_hang(const struct node *node) {
    return node->health.read_id != 0 &&
           node_now(node) - node->health.read_ms >= stuck_limit_ms(node);
}

/* ---- commits ---- */

/* A follower whose disk hangs still answers heartbeats, so the leader keeps its role and serves
 * reads. Only the commit index shows that no majority stores its entries. */
static void watch_commits(struct node *node) {
    struct node_health *health = &node->health;
    const uint64_t commit = core_commit_index(node->core);

    if (commit != health->commit || commit >= core_last_index(node->core) ||
        core_role(node->core) != CORE_LEADER) {
        health->commit = commit;
        health->commit_ms = node_now(node);
    }
}

bool node_commits_hang(const struct node *node) {
    const struct node_health *health = &node->health;

    return health->commit_ms != 0 && health->commit == core_commit_index(node->core) &&
           health->commit < core_last_index(node->core) &&
           node_now(node) - health->commit_ms >= stuck_limit_ms(node);
}

/* ---- damage ---- */

/* Returns true if the other voters are a majority without this node, and one of them has a sound
 * store to copy. Of several damaged nodes, the one with the lowest id goes first. */
static bool can_be_spared(struct node *node) {
    unsigned voters = 0, others = 0, sound = 0;

    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        struct core_member member;

        core_member_at(node->core, i, &member);
        const struct node_peer *peer = node_peer_find(node, member.id);

        voters += member.role == CORE_VOTER;
        if (member.role != CORE_VOTER || member.id == node->options.id || peer == NULL ||
            peer->reported_ms == 0 || node_now(node) - peer->reported_ms >= REPORT_AGE_MS ||
            (peer->flags & (FRAME_IS_OUTDATED | FRAME_IS_AILING)) != 0) {
            continue;
        }
        if ((peer->flags & FRAME_IS_DAMAGED) != 0 && member.id < node->options.id) {
            return false;
        }
        others++;
        sound += (peer->flags & FRAME_IS_DAMAGED) == 0;
    }
    return others > voters / 2 && sound > 0;
}

/* Takes a node with a damaged store out of Raft, so that the server rebuilds it. The node stays if
 * the region would lose its quorum without it. That is safe, because a read of a damaged block
 * fails its checksum. A leader first transfers its leadership (node_members.c). */
static void check_damage(struct node *node) {
    struct node_health *health = &node->health;

    if (!engine_is_damaged(node->options.engine) || node_is_outdated(node)) {
        return;
    }
    health->damaged_ms = health->damaged_ms != 0 ? health->damaged_ms : node_now(node);
    if (node_now(node) - health->damaged_ms >= NEWS_MS && core_role(node->core) != CORE_LEADER &&
        can_be_spared(node)) {
        LOG_WARN("node.stands_aside",
                 F_STR("detail", "this node's store is damaged, so the node neither votes nor "
                                 "serves until it has rebuilt itself from another node"));
        node_standing_leave(node);
    }
}

/* ---- all together ---- */

bool node_is_unfit(const struct node *node) {
    return atomic_load(&node->health.is_unfit) || engine_is_damaged(node->options.engine);
}

uint8_t node_health_flags(const struct node *node) {
    const bool is_ailing = sync_age_ms(node) >= LIMIT_SLOW_SYNC_MS || atomic_load(&node->disk_full);

    return (uint8_t)((engine_is_damaged(node->options.engine) ? FRAME_IS_DAMAGED : 0) |
                     (is_ailing ? FRAME_IS_AILING : 0) |
                     (node_is_unfit(node) ? FRAME_IS_UNFIT : 0));
}

void node_health_tick(struct node *node) {
    atomic_store_explicit(&node->health.ticked_ms, world_mono_ms(world_system()),
                          memory_order_relaxed);
    probe_disk(node);
    if (!node->health.is_sampling && fsm_has_region(node->fsm) &&
        core_needs_sample(node->core, sync_age_ms(node) >= LATE_SYNC_MS)) {
        propose_sample(node);
    }
    probe_reads(node);
    watch_commits(node);
    check_damage(node);
}
