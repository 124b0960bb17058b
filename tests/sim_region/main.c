/* Simulates a region: real nodes but for the network, the disk below RocksDB and the clocks, under
 * everything that can go wrong, and an auditor that predicts every answer.
 *
 *   sim_region                       the fixed list of seeds, and a few that begin at fresh_seed()
 *   sim_region --seed N [--steps M]  one seed, of M virtual milliseconds
 *   sim_region --from A --to B       many
 *
 * A failure names the seed and prints what happened last; the same seed fails again the same way. A
 * seed that failed joins `kept` below in the commit that mends it. */
#include "region.h"
#include "tests/sim_kit/seeds.h"
#include "tests/unit/support/seed.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEFAULT_MS = 8000, FRESH = 8, SETTLE_MS = 3000, PROVE_MS = 12000, END_MS = 1500 };

/* ---- what a failure tells ---- */

static void print_nodes(const struct region *region) {
    for (unsigned id = 1; id <= GROUP_NODES; id++) {
        const struct sim_node *node = &region->group.nodes[id];
        if (!node->is_up || node->core == NULL) {
            (void)fprintf(stderr, "node %u down\n", id);
            continue;
        }
        (void)fprintf(stderr,
                      "node %u role %d term %" PRIu64 " leader %" PRIu64 " log %" PRIu64
                      "..%" PRIu64 " commit %" PRIu64 " applied %" PRIu64 " snapshot %" PRIu64
                      " installing %" PRIu64 " reads %zu pending %zu members at %" PRIu64 ":",
                      id, (int)core_role(node->core), core_term(node->core),
                      core_leader_id(node->core), core_first_index(node->core),
                      core_last_index(node->core), core_commit_index(node->core),
                      core_applied_index(node->core), node->snapshot_index, node->install.index,
                      node->n_readings, node->n_pending, node->members_index);
        for (unsigned other = 1; other <= GROUP_NODES; other++) {
            (void)fprintf(stderr, " %d", (int)node->members[other]);
        }
        (void)fprintf(stderr, "\n");
    }
}

static void tell_last(void *arg) {
    struct region *region = arg;

    trace_print(&region->trace, stderr);
    print_nodes(region);
}

/* ---- a run ---- */

static void run_until(struct region *region, uint64_t end_us) {
    while (group_step(&region->group, end_us)) {
    }
    region->group.now_us = end_us;
}

/* The group works: a write and a read on every node that votes. Only this shows a group that is
 * safe because it stands still. */
static void prove_life(struct region *region) {
    struct sim_node *leader = group_leader(&region->group);
    uint64_t end_us = region->group.now_us + PROVE_MS * MS;
    bool is_done = false;

    if (leader == NULL) {
        sim_fail("no leader %d ms after healing", SETTLE_MS);
    }
    for (unsigned id = 1; id <= GROUP_NODES; id++) {
        if (leader->members[id] != MEMBER_VOTER) {
            continue;
        }
        for (unsigned is_read = 0; is_read < 2; is_read++) {
            struct client *client = &region->clients[is_read];
            client_prove(region, client, id, is_read != 0);
        }
        do {
            is_done = region->clients[0].is_done && region->clients[1].is_done;
        } while (!is_done && group_step(&region->group, end_us));
        if (!is_done) {
            sim_fail("healed, and node %u does not answer within %d ms", id, PROVE_MS);
        }
    }
}

/* And all who vote come to the same. */
static void check_equal(struct region *region) {
    const struct sim_node *leader = group_leader(&region->group);

    if (leader == NULL) {
        sim_fail("no leader at the end");
    }
    if (fsm_applied(leader->fsm) != region->audit.last ||
        core_last_index(leader->core) != region->audit.last || region->floor > region->audit.last) {
        sim_fail("the leader has not come to %" PRIu64, region->audit.last);
    }
    for (unsigned id = 1; id <= GROUP_NODES; id++) {
        const struct sim_node *node = &region->group.nodes[id];
        if (leader->members[id] != MEMBER_VOTER) {
            continue;
        }
        if (fsm_applied(node->fsm) != region->audit.last ||
            node->members_index != leader->members_index ||
            core_leader_id(node->core) != leader->id) {
            sim_fail("voter %u differs from leader %u", id, leader->id);
        }
        audit_state(region, id, region->audit.last, node->engine);
        (void)audit_read(region, id, DEED_NAMES, node->engine);
    }
}

static struct group_counts total;
static struct client_counts total_clients;
static uint64_t total_committed;

/* How the trouble of some seeds ends. */
static void stage(struct region *region) {
    enum { TURNS = 3, ELECT_MS = 900 };

    fault_pause(&region->group);
    run_until(region, region->group.now_us + ELECT_MS * MS);
    fault_isolate_leader(&region->group);
    for (unsigned i = 0; i < TURNS; i++) {
        run_until(region,
                  region->group.now_us + dice_roll(&region->group.dice, 150 * MS, 450 * MS));
        fault_restart_followers(&region->group);
    }
}

/* Returns the hash of all that happened. */
static uint64_t run_seed(uint64_t seed, uint64_t ms) {
    struct region *region = malloc(sizeof(*region));
    uint64_t hash;

    CHECK(region != NULL);
    sim_run_begin(&(struct sim_run){.program = "sim_region",
                                    .seed = seed,
                                    .ms = ms,
                                    .now_us = &region->group.now_us,
                                    .tell = tell_last,
                                    .arg = region});
    region_init(region, seed);
    run_until(region, region->group.now_us + ms * MS);
    if (dice_chance(&region->group.dice, 400)) {
        stage(region);
    }
    fault_heal(&region->group);
    run_until(region, region->group.now_us + SETTLE_MS * MS);
    prove_life(region);
    run_until(region, region->group.now_us + END_MS * MS);
    check_equal(region);
    add_counts(&total, &region->group.counts, sizeof(total));
    add_counts(&total_clients, &region->counts, sizeof(total_clients));
    total_committed += region->audit.last;
    hash = region->trace.hash;
    region_fini(region);
    sim_run_end();
    free(region);
    return hash;
}

static void print_totals(uint64_t seeds, uint64_t hash) {
    printf("%" PRIu64 " seeds, trace %016" PRIx64 ": committed %" PRIu64 ", writes %" PRIu64
           ", reads %" PRIu64 " and stale %" PRIu64 ", no answer %" PRIu64 ", retries %" PRIu64
           ", refused %" PRIu64 "\n",
           seeds, hash, total_committed, total_clients.writes, total_clients.reads,
           total_clients.stale_reads, total_clients.unknown, total_clients.retries,
           total_clients.refused);
    printf("faults %" PRIu64 ", crashes %" PRIu64 " (%" PRIu64
           " between effects), elections %" PRIu64 ", transfers %" PRIu64 ", messages %" PRIu64
           ", lost %" PRIu64 ", shortened %" PRIu64 ", checkpoints %" PRIu64 ", installs %" PRIu64
           ", changes %" PRIu64 " with promotions %" PRIu64 ", full disks %" PRIu64 "\n",
           total.faults, total.crashes, total.torn, total.elections, total.transfers,
           total.messages, total.lost, total.shortened, total.checkpoints, total.installs,
           total.changes, total.promotions, total.full);
    (void)fflush(stdout);
}

static const struct {
    uint64_t from, to, ms;
} kept[] = {
    {1, 30, DEFAULT_MS},
    {1082, 1082, DEFAULT_MS}, /* a node that is to die between the effects of its start */
};

/* The first seed twice: it must repeat exactly, or no failure could be found again. */
static void run_list(void) {
    uint64_t seeds = 0;
    uint64_t hash = 0;
    uint32_t fresh;

    if (run_seed(1, DEFAULT_MS) != run_seed(1, DEFAULT_MS)) {
        (void)fprintf(stderr, "FAILED: seed 1 does not repeat\n");
        exit(1);
    }
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        for (uint64_t seed = kept[i].from; seed <= kept[i].to; seed++) {
            hash ^= run_seed(seed, kept[i].ms);
            seeds++;
        }
    }
    fresh = (uint32_t)fresh_seed();
    printf("fresh seeds: sim_region --from %" PRIu32 " --to %" PRIu64 "\n", fresh,
           (uint64_t)fresh + FRESH - 1);
    (void)fflush(stdout);
    for (uint64_t seed = fresh; seed < (uint64_t)fresh + FRESH; seed++) {
        (void)run_seed(seed, DEFAULT_MS);
        seeds++;
    }
    print_totals(seeds, hash);
}

int main(int argc, char **argv) {
    struct seeds seeds = {.ms = DEFAULT_MS};
    uint64_t hash = 0;

    /* Databases come and go by the hundred: their memory is kept for the next. */
    (void)mallopt(M_MMAP_THRESHOLD, 256 * 1024 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, 256 * 1024 * 1024);
    if (!seeds_parse(argc, argv, &seeds, NULL)) {
        (void)fprintf(stderr, "usage: sim_region [--seed N | --from N --to N] [--steps MS]\n");
        return 2;
    }
    if (seeds.from == 0 && seeds.to == 0) {
        run_list();
        return 0;
    }
    for (uint64_t seed = seeds.from; seed <= seeds.to; seed++) {
        hash ^= run_seed(seed, seeds.ms);
    }
    print_totals(seeds.to - seeds.from + 1, hash);
    return 0;
}
