/* One rotation: which steps are called when, and what comes of it when something happens in their
 * midst. */
#include "tests/unit/rotation/play.h"

#define ALL_STEPS "createSecret setSecret testSecret finishSecret"

/* ---- One rotation ---- */

static void test_steps_in_order(void **state) {
    create("a");
    let_run();
    expect_calls("");
    rotate("a", "t1");
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationSucceeded"); /* RotateSecret has told that it began */
    expect_current("a", "t1");
    assert_false(is_under_way("a"));
    let_run();
    expect_calls("");
}

/* In its window, once, whatever was missed. */
static void test_the_schedule(void **state) {
    Redoubt__Secret *secret;

    create("a");
    rotate("a", "t1");
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationSucceeded");
    time_passes(29 * KIT_DAY_MS);
    let_run();
    expect_calls("");
    time_passes(2 * KIT_DAY_MS);
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationStarted RotationSucceeded");
    time_passes(400 * KIT_DAY_MS);
    let_run();
    time_passes(KIT_DAY_MS); /* the next window, where this one was over */
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationStarted RotationSucceeded");
    secret = machine_secret(&fake.m, "a");
    assert_true(secret->rotation->last_rotated_ms >= fake.now_ms - KIT_DAY_MS);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* This node's clock is ahead, and no majority's is. */
static void test_a_wrong_clock_begins_nothing(void **state) {
    create("a");
    rotate("a", "t1");
    let_run();
    expect_calls(ALL_STEPS);
    time_passes(31 * KIT_DAY_MS);
    fake.is_far = true;
    let_run();
    expect_calls("");
    fake.is_far = false;
    let_run();
    expect_calls(ALL_STEPS);
}

/* This node's clock was behind and has been corrected, so the region's time lags. */
static void test_a_requested_rotation_does_not_wait_for_the_regions_time(void **state) {
    create("a");
    fake.is_far = true;
    rotate("a", "t1");
    let_run();
    expect_calls(ALL_STEPS);
}

/* testSecret alone, and its version is gone. */
static void test_a_test_run(void **state) {
    Redoubt__Secret *secret;

    create("a");
    only_test("a", "t1");
    let_run();
    expect_calls("testSecret");
    expect_told("TestRotationSucceeded");
    expect_current("a", "v1");
    secret = machine_secret(&fake.m, "a");
    assert_int_equal(secret->n_versions, 1);
    redoubt__secret__free_unpacked(secret, NULL);
    /* One that fails is not tried again. */
    fake.at = ROTATION_TEST;
    fake.failures = 1;
    only_test("a", "t2");
    let_run();
    expect_calls("testSecret");
    expect_told("TestRotationFailed ( testSecret: it failed: KeyError )");
    time_passes(KIT_DAY_MS);
    let_run();
    expect_calls("");
}

/* ---- Failures ---- */

/* Each step fails once; then the whole rotation again with the same token. */
static void test_failures_are_tried_again(void **state) {
    static const char *const until[] = {"createSecret", "createSecret setSecret",
                                        "createSecret setSecret testSecret", ALL_STEPS};

    for (enum rotation_step step = ROTATION_CREATE; step < ROTATION_STEPS; step++) {
        char name[] = {(char)('a' + (int)step), '\0'};
        char told[128];
        create(name);
        rotate(name, "t1");
        fake.at = step;
        fake.failures = 1;
        let_run();
        expect_calls(until[step]);
        (void)snprintf(told, sizeof(told), "RotationFailed ( %s: it failed: KeyError )",
                       rotation_step_name(step));
        expect_told(told);
        expect_current(name, "v1");
        time_passes(RETRY_MS - 1);
        let_run();
        expect_calls("");
        time_passes(1);
        let_run();
        expect_calls(ALL_STEPS);
        expect_told("RotationSucceeded");
        expect_current(name, "t1");
    }
}

static void test_a_function_that_finishes_nothing(void **state) {
    create("a");
    rotate("a", "t1");
    fake.is_idle = true;
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationFailed ( finishSecret: the rotation function did not move AWSCURRENT to "
                "the new version )");
    assert_true(is_under_way("a"));
}

/* ---- The version is current before its last step ---- */

/* The first value of a secret is current at once. */
static void test_a_secret_without_a_value(void **state) {
    struct call call = {.name = "a", .suffix = "AAAAAA", .token = "v0"};

    expect_ok(do_create(&fake.m, &call));
    rotate("a", "t1");
    fake.at = ROTATION_SET;
    fake.failures = 1;
    let_run();
    expect_current("a", "t1");
    expect_calls("createSecret setSecret");
    expect_told("RotationFailed ( setSecret: it failed: KeyError )");
    assert_true(is_under_way("a"));
    time_passes(RETRY_MS);
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationSucceeded");
}

static void is_put_without_labels(const char *name, const char *token) {
    struct call call = {.name = name, .token = token, .text = "new"};

    expect_ok(do_put(&fake.m, &call));
}

static void is_put_with_both_labels(const char *name, const char *token) {
    struct call call = {
        .name = name, .token = token, .text = "new", .labels = {STAGE_PENDING, STAGE_CURRENT}};

    expect_ok(do_put(&fake.m, &call));
}

static void is_updated(const char *name, const char *token) {
    struct call call = {.name = name, .token = token, .text = "new"};

    expect_ok(do_update(&fake.m, &call));
}

static void is_moved(const char *name, const char *token) {
    struct call move = {.name = name, .stage = STAGE_CURRENT, .from = "v1", .to = token};

    expect_ok(do_stage(&fake.m, &move));
}

static void test_current_before_the_end(void **state) {
    static const struct {
        event_fn *happens;
        enum rotation_step at;
    } cases[] = {{is_put_without_labels, ROTATION_CREATE},
                 {is_put_with_both_labels, ROTATION_CREATE},
                 {is_updated, ROTATION_CREATE},
                 {is_moved, ROTATION_SET},
                 {is_moved, ROTATION_TEST}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char name[] = {(char)('a' + (int)i), '\0'};
        create(name);
        rotate(name, "t1");
        fake.at = cases[i].at;
        fake.happens = cases[i].happens;
        let_run();
        expect_calls(ALL_STEPS);
        expect_told("RotationSucceeded");
        expect_current(name, "t1");
    }
}

static void finish(enum rotation_step step) {
    if (step == ROTATION_FINISH) {
        is_moved("a", "t1");
    }
}

/* The step has done its work: nothing is left to try again. */
static void test_the_last_answer_is_lost(void **state) {
    create("a");
    rotate("a", "t1");
    fake.before = finish;
    fake.at = ROTATION_FINISH;
    fake.failures = 1;
    let_run();
    expect_calls(ALL_STEPS);
    expect_told("RotationSucceeded");
}

static void test_a_managed_rotation(void **state) {
    struct rotation_call call = {
        .name = "a", .token = "t1", .function = "redoubt-single-user", .days = 30};

    create("a");
    expect_ok(do_rotate(&fake.m, &call));
    let_run();
    expect_calls("managed");
    expect_told("RotationFailed ( createSecret: no such database )");
}

/* ---- What happens meanwhile, in each step ---- */

/* Nothing is called, and nothing told, after the rotation has ended by other means. */
static void test_it_ends_meanwhile(void **state) {
    static event_fn *const events[] = {is_deleted, is_scheduled, is_written, is_stripped,
                                       is_called_off};
    static const char *const until[] = {"createSecret", "createSecret setSecret",
                                        "createSecret setSecret testSecret", ALL_STEPS};

    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        for (enum rotation_step step = ROTATION_CREATE; step < ROTATION_STEPS; step++) {
            char name[NAME];
            (void)snprintf(name, sizeof(name), "s%zu_%d", i, (int)step);
            create(name);
            rotate(name, "t1");
            fake.at = step;
            fake.happens = events[i];
            let_run();
            expect_calls(until[step]);
            expect_told("");
            assert_true(events[i] == is_scheduled || !is_under_way(name));
            if (events[i] == is_written) {
                expect_current(name, "by hand");
            } else if (events[i] != is_deleted) {
                /* A function does not see that a rotation was cancelled. */
                expect_current(name,
                               events[i] == is_called_off && step == ROTATION_FINISH ? "t1" : "v1");
            }
        }
    }
}

/* Another one goes on with the same token, from the first step. */
static void test_a_leader_is_deposed(void **state) {
    static const char *const until[] = {"createSecret", "createSecret setSecret",
                                        "createSecret setSecret testSecret", ALL_STEPS};

    for (enum rotation_step step = ROTATION_CREATE; step < ROTATION_STEPS; step++) {
        char name[] = {(char)('a' + (int)step), '\0'};
        create(name);
        rotate(name, "t1");
        fake.at = step;
        fake.happens = is_deposed;
        let_run();
        expect_calls(until[step]);
        expect_told("");
        assert_true(is_under_way(name));
        runner_stop(fake.runner);
        runner_free(fake.runner);
        fake.runner = new_runner(PARALLEL);
        fake.is_leader = true;
        let_run();
        expect_calls(ALL_STEPS); /* nobody knows which of them were done */
        expect_told("RotationSucceeded");
        expect_current(name, "t1");
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_steps_in_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_schedule, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wrong_clock_begins_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_requested_rotation_does_not_wait_for_the_regions_time, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_test_run, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failures_are_tried_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_function_that_finishes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_secret_without_a_value, setup, teardown),
        cmocka_unit_test_setup_teardown(test_current_before_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_last_answer_is_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_managed_rotation, setup, teardown),
        cmocka_unit_test_setup_teardown(test_it_ends_meanwhile, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_leader_is_deposed, setup, teardown),
    };

    log_setup(LOG_LEVEL_ERROR, "-");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
