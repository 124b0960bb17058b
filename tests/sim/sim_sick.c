/* Disks that hang or crawl in an otherwise healthy group. This checks progress, and that the
 * leadership moves only when that helps. */
#include "sim_group.h"

#include <inttypes.h>

enum {
    /* The leader's patience, and then a transfer that may have to be repeated once. */
    BOUND_MS = SIM_STALL_MS + 4 * SIM_ELECTION_MS,
    SLOW_SYNC_MS = SIM_STALL_MS * 4 / 5,
    QUICK_MS = SIM_ELECTION_MS, /* a healthy group acknowledges a write in this time */
    WATCH_MS = 6 * SIM_STALL_MS,
    STEP_MS = 50,
};

enum sickness { LEADER_HANGS, LEADER_CRAWLS, FOLLOWER_HANGS, ALL_CRAWL, SICKNESSES };

static void submit(struct sim_group *group) {
    struct sim_node *leader = sim_group_leader(group);

    if (leader != NULL && group->now_ms >= leader->paused_until_ms) {
        sim_node_submit(group, leader, 1);
    }
}

static void run(struct sim_group *group, uint64_t ms, bool has_clients) {
    for (const uint64_t end_ms = group->now_ms + ms; group->now_ms < end_ms;) {
        if (has_clients) {
            submit(group);
        }
        sim_run_for(group, sim_random_range(&group->random, 1, STEP_MS));
    }
}

static void expect_write(struct sim_group *group, uint64_t within_ms, enum sickness sickness) {
    const struct sim_node *leader = sim_group_leader(group);
    const uint64_t index = leader != NULL ? core_last_index(leader->core) + 1 : UINT64_MAX;

    submit(group);
    sim_run_for(group, within_ms);
    if (group->check.acknowledged_max < index) {
        sim_fail("sickness %d: a write takes more than %" PRIu64 " ms", (int)sickness, within_ms);
    }
}

static void sicken(struct sim_group *group, struct sim_node *leader, enum sickness sickness,
                   uint64_t until_ms) {
    unsigned follower = 1;

    while (follower == leader->id || leader->members[follower] != SIM_VOTER) {
        follower++;
    }
    for (unsigned id = 1; id <= SIM_NODES; id++) {
        const bool is_leader = id == leader->id;

        if (sickness == ALL_CRAWL || (sickness == LEADER_CRAWLS && is_leader)) {
            group->nodes[id].sync_ms = SLOW_SYNC_MS;
        } else if (sickness == LEADER_HANGS ? is_leader
                                            : sickness == FOLLOWER_HANGS && id == follower) {
            group->nodes[id].hung_until_ms = until_ms;
        }
    }
}

void sim_sicken_disks(struct sim_group *group) {
    const enum sickness sickness =
        (enum sickness)sim_random_range(&group->random, 0, SICKNESSES - 1);
    const bool has_clients = sim_random_chance(&group->random, 60);
    const uint64_t until_ms = group->now_ms + BOUND_MS + WATCH_MS + 2 * QUICK_MS;
    uint64_t elections = group->counts.elections;

    group->counts.sick++;
    sicken(group, sim_group_leader(group), sickness, until_ms);
    run(group, BOUND_MS, has_clients);
    elections += sickness == LEADER_HANGS || sickness == LEADER_CRAWLS ? 1 : 0;
    if (sickness != ALL_CRAWL) {
        expect_write(group, QUICK_MS, sickness);
    }
    run(group, WATCH_MS, has_clients);
    if (group->counts.elections != elections) {
        sim_fail("sickness %d: %" PRIu64 " elections instead of %" PRIu64, (int)sickness,
                 group->counts.elections, elections);
    }

    for (unsigned id = 1; id <= SIM_NODES; id++) {
        group->nodes[id].sync_ms = 0;
    }
    sim_run_for(group, WATCH_MS);
    expect_write(group, QUICK_MS, sickness);
    sim_run_for(group, SIM_STALL_MS);
}
