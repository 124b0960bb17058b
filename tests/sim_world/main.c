/* Simulates the world: several regions that replicate to each other, each a Raft group of real
 * nodes but for the network, the disk below RocksDB and the clocks, under everything that can go
 * wrong.
 *
 *   sim_world                       the fixed list of seeds, and a few that begin at fresh_seed()
 *   sim_world --seed N [--steps M]  one seed, of M virtual milliseconds of trouble
 *   sim_world --from A --to B       many
 *   --past ...                      regions go back in time, too (past.h)
 *   --groups ...                    the regions are a failover group (groups.h)
 *   --majority ...                  that group acknowledges writes by majority (majority.h)
 *   ... --trace                     tells everything as it happens
 *
 * A failure names the seed and prints what happened last; the same seed fails again the same way. A
 * seed that failed joins `kept` below in the commit that mends it. */
#include "base/log.h"
#include "tests/sim_kit/seeds.h"
#include "tests/unit/support/seed.h"
#include "verdict.h"
#include "world.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEFAULT_MS = 2500,
    FRESH = 6,
    COVERING_SEEDS = 60, /* so many have seen everything */
    PAST_SEEDS = 20,     /* of runs with a past */
    GROUP_SEEDS = 24,    /* the fixed list of runs with a failover group */
    GROUP_MS = 5000,
    MAJORITY_SEEDS = 20, /* the fixed list of runs with majorities */
    MAJORITY_MS = 7000,
    TELL_EVERY = 500,
    LOOK_MS = 50,
    RETRIES = 12,
    /* From healing to rest: an election, the longest wait of a shipper, and what is shipped then. A
     * link to a region that nobody knows may have to wait for the sweep until it has failed. */
    DRAIN_MS = LIMIT_SHIP_SWEEP_MS + 3000,
    /* A comparison that failed is tried again after ten seconds; the links wait for it. */
    PAST_DRAIN_MS = DRAIN_MS + 10 * 1000,
};

static const struct {
    const char *option;
    const char *program;
    uint64_t ms;
} kinds[WORLD_KINDS] = {
    [WORLD_PLAIN] = {NULL, "sim_world", DEFAULT_MS},
    [WORLD_PAST] = {"--past", "sim_world --past", DEFAULT_MS},
    [WORLD_GROUPS] = {"--groups", "sim_world --groups", GROUP_MS},
    [WORLD_MAJORITY] = {"--majority", "sim_world --majority", MAJORITY_MS},
};

static bool is_told; /* everything, as it happens */
static enum world_kind kind;
static uint64_t longest_drain_ms;

/* ---- a run ---- */

static void tell_last(void *arg) {
    struct sim_world *world = arg;

    if (!world->is_told) {
        world_tell(world, world->trace.count < TRACE_ROWS ? 0 : world->trace.count - TRACE_ROWS);
    }
}

static void run_until_quiet(struct sim_world *world) {
    uint64_t most_ms = world->past == NULL ? DRAIN_MS : PAST_DRAIN_MS;
    uint64_t begin_us = world->now_us;
    uint64_t took_ms;

    do {
        world_run(world, world->now_us + LOOK_MS * MS);
        took_ms = (world->now_us - begin_us) / MS;
        if (took_ms > most_ms) {
            world_tell_unrest(world);
            sim_fail("healed, and not at rest within %" PRIu64 " ms", most_ms);
        }
    } while (!world_is_quiet(world));
    if (longest_drain_ms < took_ms) {
        longest_drain_ms = took_ms;
    }
}

/* What has failed is asked for again: its reason may have gone, and nobody has looked since. That
 * may take a name that others wait for, so they ask once more. */
static void retry_failed(struct sim_world *world) {
    uint64_t roles;

    for (unsigned turn = 0; turn < RETRIES; turn++) {
        roles = world_roles(world);
        for (unsigned i = 0; i < world->n_regions; i++) {
            client_retry_failed(&world->regions[i]);
        }
        run_until_quiet(world);
        if (world_roles(world) == roles) {
            return;
        }
    }
    sim_fail("names change hands without end");
}

static struct world_counts total;

static void add_group(struct world_counts *counts, const struct group_counts *group) {
    counts->crashes += group->crashes;
    counts->elections += group->elections;
    counts->transfers += group->transfers;
    counts->installs += group->installs;
}

/* Returns the hash of all that happened. */
static uint64_t run_seed(uint64_t seed, uint64_t ms) {
    struct sim_world *world = malloc(sizeof(*world));
    uint64_t hash;

    CHECK(world != NULL);
    sim_run_begin(&(struct sim_run){.program = kinds[kind].program,
                                    .seed = seed,
                                    .ms = ms,
                                    .now_us = &world->now_us,
                                    .tell = tell_last,
                                    .arg = world});
    world_init(world, seed, kind);
    world->is_told = is_told;
    world_run(world, world->now_us + ms * MS);
    if (world->ambush_end_us > world->now_us) {
        world_run(world, world->ambush_end_us);
    }
    world_heal(world);
    if (world->groups != NULL) {
        group_clients_settle(world);
        if (world->majority != NULL) {
            majority_scenes(world);
        }
    } else {
        run_until_quiet(world);
        retry_failed(world);
        world_judge(world);
    }
    hash = world->trace.hash;
    for (unsigned i = 0; i < world->n_regions; i++) {
        add_group(&world->counts, &world->regions[i].group.counts);
    }
    add_counts(&total, &world->counts, sizeof(total));
    world_fini(world);
    sim_run_end();
    free(world);
    return hash;
}

/* ---- many runs ---- */

static const char *verdict_name(size_t number) {
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&redoubt__verdict__descriptor, (int)number);

    return value == NULL ? "?" : value->name + strlen("VERDICT_");
}

static void print_verdicts(const char *what, const uint64_t counts[VERDICTS]) {
    printf("%s", what);
    for (size_t i = 0; i < VERDICTS; i++) {
        if (counts[i] > 0) {
            printf(" %s %" PRIu64, verdict_name(i), counts[i]);
        }
    }
    printf("\n");
}

static void print_totals(uint64_t seeds, uint64_t hash) {
    printf("%" PRIu64 " seeds, trace %016" PRIx64 ", at rest after %" PRIu64 " ms at most\n", seeds,
           hash, longest_drain_ms);
#define X(name) printf(#name " %" PRIu64 " ", total.name);
    WORLD_COUNTS(X)
    if (kind == WORLD_GROUPS || kind == WORLD_MAJORITY) {
        printf("\n");
        GROUP_COUNTS(X)
        if (kind == WORLD_MAJORITY) {
            MAJORITY_COUNTS(X)
            MAJORITY_RARE_COUNTS(X)
        }
    } else {
        CLOUD_COUNTS(X)
    }
#undef X
    printf("returns %" PRIu64 " sure %" PRIu64, total.returns, total.sure);
    print_verdicts("\nverdicts:", total.verdicts);
    print_verdicts("failures:", total.failures);
    (void)fflush(stdout);
}

static void must_have(const char *what, uint64_t count) {
    if (count == 0) {
        (void)fprintf(stderr, "FAILED: never seen in all these seeds: %s\n", what);
        exit(1);
    }
}

/* Only a walk that has been everywhere says something. Not to be met is OTHER_ARN: a primary's next
 * secret of a name waits until the replica of the former one is gone. */
static void check_coverage(void) {
    static const Redoubt__Verdict seen[] = {
        REDOUBT__VERDICT__VERDICT_APPLIED,    REDOUBT__VERDICT__VERDICT_STALE,
        REDOUBT__VERDICT__VERDICT_NAME_TAKEN, REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY,
        REDOUBT__VERDICT__VERDICT_PROMOTED,   REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE,
    };

#define X(name) must_have(#name, total.name);
    WORLD_COUNTS(X)
    CLOUD_COUNTS(X)
#undef X
    for (size_t i = 0; i < ARRAY_LEN(seen); i++) {
        must_have(verdict_name(seen[i]), total.verdicts[seen[i]]);
    }
    must_have("links to unknown regions", total.failures[REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION]);
}

static void check_past_coverage(void) {
    must_have("regions that go back in time", total.returns);
    must_have("links in sync after that", total.sure);
}

static void check_group_coverage(void) {
#define X(name) must_have(#name, total.name);
    GROUP_COVERAGE(X)
#undef X
    must_have("regions that go back in time", total.returns);
    must_have("partitions", total.cuts);
}

static void check_majority_coverage(void) {
#define X(name) must_have(#name, total.name);
    MAJORITY_COUNTS(X)
    X(switchovers)
    X(failovers)
    X(conflicts)
    X(returns)
#undef X
}

static void run_seeds(uint64_t from, uint64_t to, uint64_t ms) {
    uint64_t hash = 0;

    for (uint64_t seed = from; seed <= to; seed++) {
        hash ^= run_seed(seed, ms);
        if ((seed - from + 1) % TELL_EVERY == 0) {
            print_totals(seed - from + 1, hash);
        }
    }
    print_totals(to - from + 1, hash);
    if (kind == WORLD_MAJORITY && to - from + 1 >= MAJORITY_SEEDS) {
        check_majority_coverage();
    } else if (kind == WORLD_GROUPS && to - from + 1 >= GROUP_SEEDS) {
        check_group_coverage();
    } else if (kind == WORLD_PAST && to - from + 1 >= PAST_SEEDS) {
        check_past_coverage();
    } else if (kind == WORLD_PLAIN && to - from + 1 >= COVERING_SEEDS) {
        check_coverage();
    }
}

static const struct {
    uint64_t from, to, ms;
} kept[] = {
    {1, COVERING_SEEDS, DEFAULT_MS},
    {140, 140, 2500},   /* somebody changes and deletes a replica in AWS in the midst of a write */
    {317, 317, 2500},   /* a replica in AWS was removed in the midst of a change, and comes back */
    {758, 758, 2500},   /* the primary prunes a version while AWS's reads lag behind its write */
    {938, 938, 2500},   /* another secret takes a name in AWS before its list shows that */
    {1096, 1096, 2500}, /* a link to a region that nobody knows waits behind a delete notice */
    {1622, 1622, 2500}, /* an item with force waits until the link has none any more */
    {2369, 2369, 2500}, /* one read shows somebody's change in AWS, and the next one lags */
};

/* The first seed twice: it must repeat exactly, or no failure could be found again. */
static void run_list(void) {
    uint32_t fresh;

    if (kind == WORLD_MAJORITY) {
        run_seeds(1, MAJORITY_SEEDS, MAJORITY_MS);
        run_seeds(701, 701, MAJORITY_MS); /* the candidate cannot store two secrets */
        return;
    }
    if (kind == WORLD_GROUPS) {
        run_seeds(1, GROUP_SEEDS, GROUP_MS);
        return;
    }
    if (kind == WORLD_PAST) {
        run_seeds(1, PAST_SEEDS, DEFAULT_MS);
        return;
    }
    if (run_seed(1, DEFAULT_MS) != run_seed(1, DEFAULT_MS)) {
        (void)fprintf(stderr, "FAILED: seed 1 does not repeat\n");
        exit(1);
    }
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        run_seeds(kept[i].from, kept[i].to, kept[i].ms);
    }
    fresh = (uint32_t)fresh_seed();
    printf("fresh seeds: sim_world --from %" PRIu32 " --to %" PRIu64 "\n", fresh,
           (uint64_t)fresh + FRESH - 1);
    (void)fflush(stdout);
    run_seeds(fresh, (uint64_t)fresh + FRESH - 1, DEFAULT_MS);
}

int main(int argc, char **argv) {
    struct seeds seeds = {.ms = DEFAULT_MS};

    /* Databases come and go by the hundred: their memory is kept for the next. */
    (void)mallopt(M_MMAP_THRESHOLD, 256 * 1024 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, 256 * 1024 * 1024);
    log_setup((enum log_level)(LOG_LEVEL_ERROR + 1), "sim"); /* nothing */
    for (enum world_kind i = WORLD_PAST; argc > 1 && i < WORLD_KINDS; i++) {
        kind = strcmp(argv[1], kinds[i].option) == 0 ? i : kind;
    }
    seeds.ms = kinds[kind].ms;
    const int modes = kind != WORLD_PLAIN;

    if (!seeds_parse(argc - modes, argv + modes, &seeds, &is_told)) {
        (void)fprintf(
            stderr,
            "usage: sim_world [--past | --groups | --majority] [--seed N | --from N --to N] "
            "[--steps MS] [--trace]\n");
        return 2;
    }
    if (kind == WORLD_GROUPS || kind == WORLD_MAJORITY) {
        disks_stay_open(); /* the other kinds of run cover the store's recovery */
    }
    if (seeds.from == 0 && seeds.to == 0) {
        run_list();
    } else {
        run_seeds(seeds.from, seeds.to, seeds.ms);
    }
    disks_close_spares();
    return 0;
}
