/* Many rotations: who gets a place, what is let go of, and whatever may happen. */
#include "tests/unit/rotation/play.h"
#include "tests/unit/state/commands/group_roles.h"

#include "tests/unit/support/metric_value.h"
#include "tests/unit/support/seed.h"
#include "tests/unit/support/timing.h"

#include <sched.h>
#include <sys/resource.h>

enum { MANY = 1000 };

/* The runner keeps its list for a multiple of the time that reading the list took, so no fixed wait
 * is long enough on a busy machine. The linker replaces the clock of that measurement. */
static _Atomic uint64_t clock_ahead_us;

uint64_t __real_metric_clock_us(void);
uint64_t __wrap_metric_clock_us(void);

uint64_t __wrap_metric_clock_us(void) {
    return __real_metric_clock_us() + clock_ahead_us;
}

/* ---- Many ---- */

static void test_a_thousand_at_once(void **state) {
    for (int i = 0; i < MANY; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        rotate(name, "t1");
    }
    let_run();
    assert_int_equal(fake.n_calls, MANY * 4);
    assert_in_range(fake.most_at_work, 1, PARALLEL);
    for (int i = 0; i < MANY; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        expect_current(name, "t1");
    }
}

/* A secret of another account, whose rotation begins. */
static void rotate_of(const char *account, const char *name) {
    struct call call = {.name = name, .suffix = "AAAAAA", .token = "v1", .text = "v1"};
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;
    Redoubt__SecretRef *ref = kit_ref(&call);

    free(ref->account);
    ref->account = strdup(account);
    create.ref = ref;
    create.value = kit_call_value(&fake.m, &call);
    create.token = (char *)(uintptr_t)call.token;
    create.has_now_ms = set.has_now_ms = true;
    create.now_ms = set.now_ms = fake.now_ms;
    expect_ok(machine_apply(&fake.m, COMMAND_SECRET_CREATE, &create.base));
    rules.has_automatically_after_days = true;
    rules.automatically_after_days = 30;
    set.ref = ref;
    set.rules = &rules;
    set.function_arn = (char *)(uintptr_t)FUNCTION;
    set.token = (char *)(uintptr_t) "t1";
    expect_ok(machine_apply(&fake.m, COMMAND_ROTATION_SET, &set.base));
    redoubt__new_value__free_unpacked(create.value, NULL);
    redoubt__secret_ref__free_unpacked(ref, NULL);
}

static void rotate_other(const char *name) {
    rotate_of(OTHER, name);
}

static void wait_at_work(unsigned n) {
    for (int i = 0; atomic_load(&fake.at_work) != n; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
}

/* Looks until so many are under way: what is due is not read anew with every look. */
static void wait_places(unsigned n) {
    for (int i = 0; runner_poll(fake.runner) != n; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
}

/* Functions that hang take three quarters of the places, and another account's goes on at once. */
static void test_nobody_takes_all_places(void **state) {
    for (int i = 0; i < 2 * PARALLEL; i++) {
        char name[] = {(char)('a' + i), '\0'};
        create(name);
        rotate(name, "t1");
    }
    fake.is_slow = true;
    assert_int_equal(runner_poll(fake.runner), PARALLEL * 3 / 4);
    wait_at_work(PARALLEL * 3 / 4);
    assert_int_equal(runner_poll(fake.runner), PARALLEL * 3 / 4);
    time_passes(1);
    rotate_other("z");
    wait_places(PARALLEL * 3 / 4 + 1);
    wait_at_work(PARALLEL * 3 / 4 + 1);
    /* While others wait, half is the most. */
    runner_stop(fake.runner);
    runner_free(fake.runner);
    assert_int_equal(fake.at_work, 0);
    expect_told("");
    fake.runner = new_runner(PARALLEL);
    for (int i = 0; i < PARALLEL; i++) {
        char name[] = {(char)('a' + i), '\0'};
        rotate_other(name);
    }
    assert_int_equal(runner_poll(fake.runner), PARALLEL);
    wait_at_work(PARALLEL);
}

/* However many of an account wait for functions that hang, and however long before. */
static void test_nobody_hides_the_others(void **state) {
    for (int i = 0; i < LIMIT_ROTATION_WAITING + LIMIT_ROTATION_LOOK + 10; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        rotate(name, "t1");
    }
    time_passes(1);
    rotate_other("z");
    fake.is_slow = true;
    wait_places(PARALLEL * 3 / 4 + 1);
    wait_at_work(PARALLEL * 3 / 4 + 1);
}

/* Nor do two accounts that have taken all places: the next one that is free is for who has none. */
static void test_two_do_not_hide_a_third(void **state) {
    char latest[sizeof(fake.latest)];

    for (int i = 0; i < LIMIT_ROTATION_WAITING; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        rotate(name, "t1");
        rotate_other(name);
    }
    time_passes(1);
    rotate_of(THIRD, "z");
    fake.is_slow = true;
    wait_places(PARALLEL);
    wait_at_work(PARALLEL);
    clock_ahead_us += UINT64_C(3600) * 1000 * 1000; /* the runner's list of due rotations is old */
    lock();
    is_called_off("s0", "t1");
    is_stripped("s0", "t1");
    unlock();
    for (int i = 0; atomic_load(&fake.n_calls) == PARALLEL; i++) {
        assert_true(i < WAIT_MS / 10);
        (void)runner_poll(fake.runner);
        (void)poll(NULL, 0, 1);
    }
    lock();
    memcpy(latest, fake.latest, sizeof(latest));
    unlock();
    assert_string_equal(latest, THIRD);
}

/* What hangs is let go of when its rotation has ended, when another node leads, and when this one
 * stops. */
static void test_a_function_that_hangs(void **state) {
    create("a");
    rotate("a", "t1");
    fake.is_slow = true;
    assert_int_equal(runner_poll(fake.runner), 1);
    wait_at_work(1);
    fake.is_leader = false;
    let_run();
    expect_told("");
    assert_true(is_under_way("a"));
    fake.is_leader = true;
    assert_int_equal(runner_poll(fake.runner), 1);
    wait_at_work(1);
    lock();
    is_called_off("a", "t1");
    is_stripped("a", "t1");
    time_passes(1);
    rotate("a", "t2");
    unlock();
    for (int i = 0; atomic_load(&fake.at_work) == 1 && atomic_load(&fake.n_calls) < 3; i++) {
        assert_true(i < WAIT_MS);
        (void)runner_poll(fake.runner);
        (void)poll(NULL, 0, 1);
    }
    fake.is_slow = false;
    let_run();
    expect_current("a", "t2");
}

/* The second attempt has an earlier date than the beginning of its rotation. */
static void test_a_clock_that_went_back_cancels_no_step(void **state) {
    create("a");
    rotate("a", "t1");
    fake.at = ROTATION_CREATE;
    fake.failures = 1;
    fake.is_slow = true;
    wait_places(1);
    wait_at_work(1);
    time_passes(-10 * RETRY_MS);
    fake.is_slow = false;
    let_run();
    expect_calls("createSecret");
    time_passes(2 * RETRY_MS);
    fake.is_slow = true;
    for (int i = 0; i < 300; i++) { /* the runner checks its attempts every 100 ms */
        wait_places(1);
        (void)poll(NULL, 0, 1);
    }
    fake.is_slow = false;
    let_run();
    expect_calls("createSecret setSecret testSecret finishSecret");
}

/* What others see to, and has not been done yet, is older and comes first in the index. */
static void test_what_waits_for_others_hides_nothing(void **state) {
    for (int i = 0; i <= LIMIT_ROTATION_LOOK; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        is_scheduled(name, "");
    }
    time_passes(8 * KIT_DAY_MS);
    create("a");
    rotate("a", "t1");
    let_run();
    expect_current("a", "t1");
}

/* Of a region that comes back: it changes no password that another region knows, until it is let.
 */
static void test_none_at_all(void **state) {
    create("a");
    rotate("a", "t1");
    runner_free(fake.runner);
    fake.runner = new_runner(0);
    let_run();
    assert_int_equal(runner_poll(fake.runner), 0);
    assert_int_equal(fake.n_calls, 0);
    assert_int_equal(metric_value("redoubt_rotations_due"), 1);
    runner_free(fake.runner);
    fake.runner = new_runner(1);
    let_run();
    expect_current("a", "t1");
}

/* ---- What the metrics tell of it ---- */

/* Counted a few hundred records a look; those that fail and will be tried again are late, too. */
static void test_what_is_late_is_counted(void **state) {
    enum { LATE = LIMIT_ROTATION_COUNT + 1 };

    for (int i = 0; i < LATE; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        rotate(name, "t1");
    }
    let_run();
    assert_int_equal(metric_value("redoubt_rotations_overdue"), 0);
    runner_free(fake.runner);
    assert_int_equal(metric_value("redoubt_rotations_overdue"), -1);
    time_passes(32 * KIT_DAY_MS);
    fake.at = ROTATION_CREATE;
    fake.failures = LATE;
    fake.runner = new_runner(PARALLEL);
    let_run();
    runner_free(fake.runner);
    fake.runner = new_runner(PARALLEL); /* it counts at once, and nothing moves any more */
    (void)runner_poll(fake.runner);
    assert_int_equal(metric_value("redoubt_rotations_overdue"), -1);
    (void)runner_poll(fake.runner);
    assert_int_equal(metric_value("redoubt_rotations_overdue"), LATE);
    assert_int_equal(metric_value("redoubt_rotations_due"), 0);
    assert_int_equal(metric_value("redoubt_rotations_running"), 0);
}

/* ---- The thread ---- */

static bool is_under_way_now(const char *name) {
    bool ret;

    lock();
    ret = is_under_way(name);
    unlock();
    return ret;
}

static void start_job(void) {
    const struct job_binding bindings[JOB_KINDS] = {[JOB_ROTATIONS] = {runner_job, fake.runner}};

    scheduler_start(fake.scheduler, &(struct job_host){.world = world_system()}, bindings);
}

/* Without a wake each of them would wait for the next look, a second mostly. */
static void test_a_wake_is_heard(void **state) {
    enum { TIMES = 5 };
    uint64_t began_ms = world_mono_ms(world_system());

    start_job();
    for (int i = 0; i < TIMES; i++) {
        char name[] = {(char)('a' + i), '\0'};
        lock();
        create(name);
        rotate(name, "t1");
        unlock();
        scheduler_wake(fake.scheduler, JOB_ROTATIONS, NULL);
        for (int waited = 0; is_under_way_now(name); waited++) {
            assert_true(waited < WAIT_MS);
            (void)poll(NULL, 0, 1);
        }
    }
    assert_duration(world_mono_ms(world_system()) - began_ms, 0, TIMES * 500);
}

static atomic_int niceness, policy;

static void note_niceness(enum rotation_step step) {
    niceness = getpriority(PRIO_PROCESS, 0); /* to Linux, this thread's */
    policy = sched_getscheduler(0);
}

static void test_they_give_way_to_clients(void **state) {
    create("a");
    rotate("a", "t1");
    fake.before = note_niceness;
    start_job();
    for (int waited = 0; is_under_way_now("a"); waited++) {
        assert_true(waited < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
    assert_true(niceness >= 10);
    assert_int_equal(policy, SCHED_BATCH);
}

/* ---- Whatever may happen ---- */

static uint64_t chaos; /* the state of what decides */

static unsigned chance(unsigned n) {
    chaos = chaos * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)((chaos >> 33) % n);
}

static event_fn *const calamities[] = {is_deleted,  is_scheduled,  is_written,
                                       is_stripped, is_called_off, is_deposed};

/* Under the lock. */
static void make_chaos(enum rotation_step step) {
    fake.at = step;
    fake.failures = chance(6) == 0 ? 1 : 0;
    fake.happens = chance(8) == 0 ? calamities[chance(ARRAY_LEN(calamities))] : NULL;
    fake.is_idle = chance(12) == 0;
    fake.calls[0] = '\0';
    fake.event[0] = '\0';
}

static void expect_one_current(const char *name) {
    Redoubt__Secret *secret = machine_secret(&fake.m, name);
    unsigned current = 0, pending = 0;

    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        current += version_carries(secret->versions[i], STAGE_CURRENT) ? 1 : 0;
        pending += version_carries(secret->versions[i], STAGE_PENDING) ? 1 : 0;
    }
    assert_int_equal(current, secret != NULL ? 1 : 0);
    assert_in_range(pending, 0, 1);
    redoubt__secret__free_unpacked(secret, NULL);
}

static void do_something(const char *name, unsigned round) {
    char token[NAME];
    struct call call = {.name = name, .suffix = "AAAAAA", .token = token, .text = token};
    struct rotation_call rotation = {.name = name,
                                     .token = token,
                                     .function = FUNCTION,
                                     .days = 1 + (int)chance(40),
                                     .later = chance(4) == 0};

    (void)snprintf(token, sizeof(token), "r%u", round);
    switch (chance(5)) {
    case 0:
        (void)outcome(do_create(&fake.m, &call));
        break;
    case 1:
        (void)outcome(do_restore(&fake.m, &call));
        break;
    case 2:
        (void)outcome(do_put(&fake.m, &call));
        break;
    default:
        (void)outcome(do_rotate(&fake.m, &rotation));
        break;
    }
}

/* One place, so that a seed makes the same again. In the end, when nothing happens any more, no
 * rotation is left under way. */
static void play_seed(uint64_t seed) {
    enum { SECRETS = 5, ROUNDS = 300 };

    runner_stop(fake.runner);
    runner_free(fake.runner);
    fake.runner = new_runner(1);
    chaos = seed;
    fake.before = make_chaos;
    for (unsigned round = 0; round < ROUNDS; round++) {
        char name[] = {(char)('a' + (int)chance(SECRETS)), '\0'};
        do_something(name, round);
        time_passes((int64_t)chance(RETRY_MS * 10) * (chance(5) == 0 ? 1000 : 1));
        let_run();
        expect_one_current(name);
        fake.is_leader = fake.is_leader || chance(2) == 0;
    }
    fake.before = NULL;
    fake.failures = 0;
    fake.happens = NULL;
    fake.is_idle = false;
    fake.is_leader = true;
    for (int i = 0; i < 3; i++) {
        time_passes(50 * KIT_DAY_MS);
        let_run();
    }
    for (int i = 0; i < SECRETS; i++) {
        char name[] = {(char)('a' + i), '\0'};
        Redoubt__Secret *secret = machine_secret(&fake.m, name);
        assert_true(secret == NULL || secret->has_deletion_ms || rotation_run(secret) == NULL);
        redoubt__secret__free_unpacked(secret, NULL);
        expect_one_current(name);
    }
}

static uint64_t number_from(const char *name, uint64_t usual) {
    const char *given = getenv(name);

    return given != NULL ? strtoull(given, NULL, 0) : usual;
}

/* REDOUBT_SEED=n begins there, REDOUBT_SEEDS=n plays so many. */
static void test_chaos(void **state) {
    const uint64_t first = fresh_seed(), count = number_from("REDOUBT_SEEDS", 5);

    for (uint64_t seed = first; seed < first + count; seed++) {
        print_message("REDOUBT_SEED=%llu\n", (unsigned long long)seed);
        (void)teardown(state);
        (void)setup(state);
        play_seed(seed * 2 + 1);
    }
}

/* ---- The pace ---- */

enum { PACED_COMMITS = 10 };

static uint64_t fake_mono_ms(void *ctx) {
    return fake.mono_ms;
}

static void rotate_many(char letter, int n) {
    for (int i = 0; i < n; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "%c%d", letter, i);
        create(name);
        rotate(name, "t1");
    }
}

/* Until so many rotations have been done in all. Returns how long that took. */
static uint64_t run_until(unsigned n) {
    const uint64_t began_ms = fake.mono_ms;

    for (let_run(); fake.n_calls < 4 * n; let_run()) {
        assert_true(++fake.mono_ms - began_ms < WAIT_MS);
    }
    return fake.mono_ms - began_ms;
}

/* A runner whose clock only the test and commits move, which has seen what these take and has
 * rested since. */
static void begin_paced(unsigned parallel, unsigned commit_ms) {
    enum { FIRST = 100 };
    static struct world world;

    world = *world_system();
    world.mono_ms = fake_mono_ms;
    runner_free(fake.runner);
    fake.runner = new_runner_in(&world, parallel, PACED_COMMITS);
    fake.commit_ms = commit_ms;
    rotate_many('f', FIRST);
    (void)run_until(FIRST);
    fake.mono_ms += WAIT_MS;
    fake.n_calls = 0;
}

/* With one place: commits of two rotations at once would count each other's time. */
static void expect_gap(unsigned commit_ms, unsigned gap_ms) {
    enum { N = 60 };

    begin_paced(1, commit_ms);
    rotate_many('s', N);
    assert_in_range(run_until(N), (N - 3) * gap_ms, N * gap_ms);
}

static void test_many_begin_some_commits_apart(void **state) {
    expect_gap(2, 2 * PACED_COMMITS);
}

static void test_slow_commits_do_not_stop_them(void **state) {
    expect_gap(20, LIMIT_ROTATION_PACED_GAP_MS);
}

static bool is_due_now(const char *account, const char *name) {
    struct view *view = view_new(fake.m.engines[0]);
    Redoubt__Secret *secret = NULL;
    int64_t due_ms;
    bool ret;

    assert_int_equal(view_secret(view, account, name, &secret), OK);
    ret = rotation_due(secret, &due_ms) && due_ms <= fake.now_ms;
    redoubt__secret__free_unpacked(secret, NULL);
    view_free(view);
    return ret;
}

/* The first account's rotations are oldest and would use every gap. The other's is found when the
 * list of what is due is read anew: at its end at the latest. */
static void test_the_pace_hides_nobody(void **state) {
    enum { LATEST = LIMIT_ROTATION_WAITING + 4 * PARALLEL };

    begin_paced(PARALLEL, 2);
    rotate_many('s', LATEST + LIMIT_ROTATION_WAITING + PARALLEL);
    let_run();
    time_passes(1);
    rotate_other("z");
    while (is_due_now(OTHER, "z")) {
        (void)run_until(fake.n_calls / 4 + 1);
        assert_true(fake.n_calls / 4 < LATEST);
    }
}

/* ---- Secrets whose replica was promoted ---- */

/* The notice that the west has promoted its replica arrives. */
static void promote_in_the_west(const char *name) {
    Redoubt__InboundBatch batch = REDOUBT__INBOUND_BATCH__INIT;
    Redoubt__InboundItem item = REDOUBT__INBOUND_ITEM__INIT, *items = &item;

    expect_ok(do_add(&fake.m, &(struct call){.name = name, .targets = {WEST}}));
    item.has_kind = item.has_generation = true;
    item.kind = REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED;
    item.generation = UINT64_MAX;
    item.account = (char *)(uintptr_t)ACCOUNT;
    item.name = (char *)(uintptr_t)name;
    item.suffix = (char *)(uintptr_t) "AAAAAA";
    batch.from_region = (char *)(uintptr_t)WEST;
    batch.has_now_ms = true;
    batch.now_ms = fake.now_ms;
    batch.items = &items;
    batch.n_items = 1;
    expect_ok(machine_apply(&fake.m, COMMAND_INBOUND_BATCH, &batch.base));
}

static void keep_a(void) {
    static const struct call a[] = {{.name = "a", .suffix = "AAAAAA"}, {.name = NULL}};

    expect_ok(do_keep(&fake.m, a));
}

static void test_a_promotion_pauses_the_schedule(void **state) {
    create("a");
    rotate("a", "t1");
    let_run();
    expect_calls("createSecret setSecret testSecret finishSecret");
    promote_in_the_west("a");
    time_passes(31 * KIT_DAY_MS);
    assert_int_equal(runner_poll(fake.runner), 0);
    assert_false(is_under_way("a"));
    keep_a();
    let_run();
    expect_calls("createSecret setSecret testSecret finishSecret");
}

static void is_promoted(const char *name, const char *token) {
    promote_in_the_west(name);
}

static void test_a_promotion_stops_a_rotation_between_its_steps(void **state) {
    create("a");
    rotate("a", "t1");
    fake.at = ROTATION_CREATE;
    fake.happens = is_promoted;
    let_run();
    expect_calls("createSecret");
    expect_told("");
    keep_a();
    let_run();
    expect_current("a", "t1");
}

static void test_a_promotion_cancels_a_step_that_hangs(void **state) {
    create("a");
    rotate("a", "t1");
    fake.is_slow = true;
    wait_places(1);
    wait_at_work(1);
    lock();
    promote_in_the_west("a");
    unlock();
    let_run();
    expect_calls("createSecret");
    expect_told("");
}

static void test_paused_rotations_do_not_hide_the_others(void **state) {
    for (int i = 0; i < LIMIT_ROTATION_WAITING + 10; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name);
        rotate(name, "t1");
        promote_in_the_west(name);
    }
    time_passes(1);
    create("z");
    rotate("z", "t1");
    let_run();
    expect_calls("createSecret setSecret testSecret finishSecret");
    expect_current("z", "t1");
}

static void test_only_the_primary_of_a_group_rotates(void **state) {
    machine_create_group(&fake.m);
    for (int i = 0; i < LIMIT_ROTATION_WAITING + 10; i++) {
        char name[NAME];
        (void)snprintf(name, sizeof(name), "g%d", i);
        create(name);
        rotate(name, "t1");
    }
    time_passes(1);
    create("z");
    rotate("z", "t1");
    machine_promise(&fake.m, SOUTH);
    let_run();
    expect_calls("createSecret setSecret testSecret finishSecret");
    expect_current("z", "t1");
    machine_promise(&fake.m, EAST);
    assert_int_equal(runner_poll(fake.runner), 0);
    machine_promise(&fake.m, NULL);
    assert_int_not_equal(runner_poll(fake.runner), 0);
}

static void is_failed_over(const char *name, const char *token) {
    machine_promise(&fake.m, SOUTH);
}

static void test_a_failover_stops_a_rotation_between_its_steps(void **state) {
    machine_create_group(&fake.m);
    create("g");
    rotate("g", "t1");
    fake.at = ROTATION_CREATE;
    fake.happens = is_failed_over;
    let_run();
    expect_calls("createSecret");
    expect_told("");
    machine_promise(&fake.m, NULL);
    let_run();
    expect_current("g", "t1");
}

static void test_a_switchover_sees_the_running_attempts(void **state) {
    create("g1");
    rotate("g1", "t1");
    fake.is_slow = true;
    assert_false(runner_is_rotating(fake.runner, ACCOUNT, "g"));
    wait_places(1);
    assert_true(runner_is_rotating(fake.runner, ACCOUNT, "g"));
    assert_false(runner_is_rotating(fake.runner, ACCOUNT, "h"));
    assert_false(runner_is_rotating(fake.runner, OTHER, ""));
    fake.is_slow = false;
    let_run();
    assert_false(runner_is_rotating(fake.runner, ACCOUNT, "g"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_thousand_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nobody_takes_all_places, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nobody_hides_the_others, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_do_not_hide_a_third, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_function_that_hangs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_clock_that_went_back_cancels_no_step, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_what_waits_for_others_hides_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_none_at_all, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_late_is_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wake_is_heard, setup, teardown),
        cmocka_unit_test_setup_teardown(test_they_give_way_to_clients, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_begin_some_commits_apart, setup, teardown),
        cmocka_unit_test_setup_teardown(test_slow_commits_do_not_stop_them, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_pace_hides_nobody, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_promotion_pauses_the_schedule, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_promotion_stops_a_rotation_between_its_steps, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_promotion_cancels_a_step_that_hangs, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_paused_rotations_do_not_hide_the_others, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_the_primary_of_a_group_rotates, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_failover_stops_a_rotation_between_its_steps, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_switchover_sees_the_running_attempts, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_chaos, setup, teardown),
    };

    log_setup(LOG_LEVEL_ERROR, "-");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
