/* Tracks member health that Raft does not cover: whether a member's store still holds what the
 * member has acknowledged, whether a second process uses its identity, and whether it is sealed.
 *
 * Members report to each other several times per election timeout. A node becomes outdated when it
 * learns that its store lacks a term or entries that it had acknowledged (transport/promises.h), or
 * that its identity is duplicated. It records that on disk and leaves Raft, because its votes and
 * acknowledgements can no longer be trusted. The server then rebuilds the node as a learner
 * (server/node/node_rebuild.c). */
#include "cluster/raft/node_internal.h"

#include "base/log.h"
#include "base/node_id.h"
#include "cluster/raft/transport/transport_frame.h"
#include "crypto/keyring.h"

enum {
    REPORT_MS = 100,
    REPORT_LOST_MS = 1000,
    CALM_MS = 3000, /* a rebuild waits this long after the last report of a duplicate identity */
    SYNC_MS = 1000, /* delay from the last applied entry to the sync in sync_applied */
    PATIENCE_ELECTIONS = 20, /* election timeouts to wait for a node that has newer entries */
};

void node_standing_init(struct node *node, const struct log_image *image, bool is_outdated) {
    struct node_standing *standing = &node->standing;
    const uint64_t end = image->n_entries > 0 ? image->first_index + image->n_entries - 1 : 0;

    standing->begun = (struct promise){
        .term = image->term, .index = end > image->snapshot.index ? end : image->snapshot.index};
    standing->is_new = image->term == 0;
    standing->doubted_ms = node_now(node);
    standing->blocked_ms = node_now(node);
    atomic_store(&standing->is_outdated, is_outdated);
}

bool node_is_outdated(const struct node *node) {
    return atomic_load(&node->standing.is_outdated);
}

void node_standing_leave(struct node *node) {
    atomic_store(&node->standing.is_outdated, true);
    node->standing.doubted_ms = node_now(node);
}

/* Marks this node as outdated. The flag is written to disk, so that it survives a restart. */
static void stand_aside(struct node *node) {
    log_batch_origin(log_writer_open(node->writer), LOG_ORIGIN_OUTDATED);
    log_writer_submit(node->writer, 0, false);
    node_standing_leave(node);
}

static void look_at_promises(struct node *node, const struct transport_hello *hello) {
    const struct node_standing *standing = &node->standing;
    const struct promise before = promises_before(hello->promises, standing->run);

    if (standing->is_new || !promise_exceeds(&before, &standing->begun)) {
        return;
    }
    LOG_ERROR("node.outdated", F_NODE("told_by", hello->node), F_U64("promised_term", before.term),
              F_U64("promised_index", before.index), F_U64("stored_term", standing->begun.term),
              F_U64("stored_index", standing->begun.index),
              F_STR("detail",
                    "this node's store is an older copy: it lacks writes that the node has "
                    "acknowledged. The node neither votes nor serves until it is rebuilt"));
    stand_aside(node);
}

static void look_at_twin(struct node *node, const struct transport_hello *hello) {
    node->standing.doubted_ms = node_now(node);
    if (node_is_outdated(node)) {
        return;
    }
    LOG_ERROR("node.twin", F_STR("address", node->address), F_STR("other", hello->twin),
              F_NODE("told_by", hello->node),
              F_STR("detail", "another process runs with this node's identity, for example on a "
                              "cloned machine. Neither process votes until you stop one of them"));
    stand_aside(node);
}

void node_standing_hello(struct node *node, const struct transport_hello *hello) {
    struct node_peer *peer = node_peer_find(node, hello->node);

    if (peer != NULL) {
        peer->run = hello->run;
    }
    if (!hello->is_refused) {
        core_hear_past(node->core, hello->node, hello->past);
    }
    if (node_members_ignore(node, hello->node)) {
        return;
    }
    if (hello->twin[0] != '\0') {
        look_at_twin(node, hello);
    } else if (!node_is_outdated(node)) {
        look_at_promises(node, hello);
    }
}

void node_standing_recall(struct node *node, uint64_t id, struct promises *ret) {
    const struct node_peer *peer = node_peer_find(node, id);

    if (peer != NULL) {
        *ret = peer->promises;
    }
}

void node_standing_hear(struct node *node, uint64_t from, struct core_bytes message) {
    struct node_peer *peer = node_peer_find(node, from);
    struct promise made;

    if (peer != NULL && promise_of_message(message, &made)) {
        promises_add(&peer->promises, peer->run, &made);
    }
}

/* ---- committed entries after a full restart ---- */

/* After a restart, this node reports its applied index as committed, so the index must be durable.
 * Normally the next sync of the log persists it. If writes have stopped, no such sync follows, so
 * this function requests one. */
static void sync_applied(struct node *node) {
    struct node_standing *standing = &node->standing;
    const uint64_t applied = core_applied_index(node->core);

    if (applied != standing->applied) {
        standing->applied = applied;
        standing->applied_ms = node_now(node);
        standing->is_applied_synced = false;
    } else if (!standing->is_applied_synced && node_now(node) - standing->applied_ms >= SYNC_MS) {
        standing->is_applied_synced = true;
        log_batch_sync(log_writer_open(node->writer));
        log_writer_submit(node->writer, 0, false);
    }
}

static bool is_heard(struct node *node, const struct core_member *member) {
    const struct node_peer *peer = node_peer_find(node, member->id);
    const uint64_t now_ms = node_now(node);

    return member->id == node->options.id ||
           (member->heard_ms != 0 && now_ms - member->heard_ms < REPORT_LOST_MS) ||
           (peer != NULL && peer->reported_ms != 0 && now_ms - peer->reported_ms < REPORT_LOST_MS &&
            (peer->flags & FRAME_IS_OUTDATED) == 0);
}

static bool majority_is_heard(struct node *node) {
    unsigned voters = 0, heard = 0;

    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        struct core_member member;
        core_member_at(node->core, i, &member);
        if (member.role == CORE_VOTER) {
            voters++;
            heard += is_heard(node, &member);
        }
    }
    return heard > voters / 2;
}

/* Handles the case that another node has reported committed entries that this node lacks. Normally
 * that node becomes the leader or passes the entries on. If no leader is elected in time, this node
 * stops waiting, and the region continues without those entries. */
static void look_at_past(struct node *node) {
    struct node_standing *standing = &node->standing;
    const uint64_t patience_ms = (uint64_t)PATIENCE_ELECTIONS * node->election_ms;

    if (!core_lacks_past(node->core) || core_leader_id(node->core) != 0 ||
        !majority_is_heard(node)) {
        standing->blocked_ms = node_now(node);
    } else if (node_now(node) - standing->blocked_ms >= patience_ms) {
        LOG_ERROR("node.past_lost", F_U64("last_index", core_last_index(node->core)),
                  F_STR("detail",
                        "another node reported committed writes that this node lacks, but no "
                        "leader was elected in time. The region continues without those writes"));
        core_forget_past(node->core);
    }
}

void node_standing_parted(struct node *node, uint64_t leader) {
    LOG_ERROR(
        "node.parted", F_NODE("leader", leader), F_U64("applied", core_applied_index(node->core)),
        F_STR(
            "detail",
            "the region was restored from older copies and continued without writes that this node "
            "has. The node neither votes nor serves until it is rebuilt. Its old store is kept"));
    stand_aside(node);
}

/* ---- reports ---- */

/* Forgets what a member acknowledged before its current process started. Called when the member
 * reports that it started with an empty log. It has then joined as a new member, and is not
 * expected to have the entries that it acknowledged earlier. */
static void forget_former_runs(struct node_peer *peer) {
    const struct promises promises = peer->promises;

    peer->promises = (struct promises){.older = {.term = 0}};
    for (size_t i = 0; i < PROMISE_RUNS; i++) {
        if (promises.runs[i].run == peer->run) {
            promises_add(&peer->promises, peer->run, &promises.runs[i].made);
        }
    }
}

void node_standing_report(struct node *node, uint64_t from, const struct frame_report *report) {
    struct node_peer *peer = node_peer_find(node, from);

    if (peer == NULL || node_members_ignore(node, from)) {
        return;
    }
    peer->flags = report->flags;
    peer->reported_ms = node_now(node);
    core_set_unfit(node->core, from, (report->flags & FRAME_IS_UNFIT) != 0);
    if ((report->flags & FRAME_IS_NEW) != 0) {
        forget_former_runs(peer);
    }
    if ((report->flags & FRAME_HAS_TWIN) != 0) {
        node->standing.doubted_ms = node_now(node);
    } else if (report->leader != 0 && report->leader != node->options.id) {
        node->standing.led_ms = node_now(node);
    }
    for (size_t i = 0; i < report->n_members; i++) {
        struct node_peer *member = node_peer_find(node, report->members[i].node);
        if (member != NULL && member != peer) {
            promises_add(&member->promises, report->members[i].run, &report->members[i].made);
        }
    }
}

/* Adds each member's match index to the report. Only the leader knows these indexes, so it sends
 * them to the other members, which keep them if the leader fails. */
static void write_promises(struct node *node, struct frame_report *report) {
    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        const struct node_peer *peer;
        struct core_member member;
        core_member_at(node->core, i, &member);
        peer = node_peer_find(node, member.id);
        if (peer == NULL || member.match == 0) {
            continue;
        }
        report->members[report->n_members].node = member.id;
        report->members[report->n_members].run =
            member.id == node->options.id ? node->standing.run : peer->run;
        report->members[report->n_members].made =
            (struct promise){.term = core_term(node->core), .index = member.match};
        report->n_members++;
    }
}

void node_standing_tick(struct node *node) {
    struct node_standing *standing = &node->standing;
    struct frame_report report = {.leader = core_leader_id(node->core)};

    if (node_now(node) - standing->told_ms < REPORT_MS) {
        return;
    }
    standing->told_ms = node_now(node);
    if (!core_is_only_voter(node->core) && !node_is_outdated(node)) {
        sync_applied(node);
        look_at_past(node);
    }
    if (node_is_outdated(node)) {
        report.leader = 0; /* an outdated node's view of the leader is unreliable */
        report.flags |= FRAME_IS_OUTDATED;
    } else if (core_role(node->core) == CORE_LEADER) {
        write_promises(node, &report);
    }
    report.flags |= node_health_flags(node);
    report.flags |= standing->is_new ? FRAME_IS_NEW : 0;
    if (node->options.keyring != NULL && keyring_is_sealed(node->options.keyring)) {
        report.flags |= FRAME_IS_SEALED;
    }
    for (size_t i = 0; i < node->n_peers; i++) {
        node_send_report(node, node->peers[i].id, &report);
    }
}

bool node_standing_may_rebuild(const struct node *node) {
    const struct node_standing *standing = &node->standing;
    const uint64_t now_ms = node_now(node);

    return node_is_outdated(node) && now_ms - standing->doubted_ms >= CALM_MS &&
           standing->led_ms != 0 && now_ms - standing->led_ms < REPORT_LOST_MS;
}
