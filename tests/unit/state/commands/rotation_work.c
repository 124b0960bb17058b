/* The rotation that is under way, in the state machine: when it is due, how it begins, fails, is
 * tried again and ends, and what ends it from outside. docs/reference/aws.md 3.14. */
#include "tests/unit/state/commands/rotate.h"

#include "state/commands/rotation.h"
#include "storage/rotation.h"

#define FUNCTION  "arn:aws:lambda:us-east-1:123456789012:function:rotate"
#define KIT_TODAY (KIT_NOW / KIT_DAY_MS) /* 14 November 2023, 22:13 */

enum { HOUR_MS = 3600000, SOON_MS = 60000 };

static void rotate(struct machine *m, const char *token, int64_t days, const char *expression) {
    const struct rotation_call call = {
        .name = "a", .token = token, .function = FUNCTION, .days = days, .expression = expression};
    Redoubt__Result *result = do_rotate(m, &call);

    assert_int_equal(result->code, OK);
    assert_null(result->ended_rotation);
    command_result_free(result);
}

/* UpdateSecretVersionStage, as finishSecret calls it. */
static void move_current(struct machine *m, const char *from, const char *to) {
    struct call named = {.name = "a"};
    Redoubt__StageUpdate *update = malloc(sizeof(*update));

    redoubt__stage_update__init(update);
    update->ref = kit_ref(&named);
    update->stage = strdup("AWSCURRENT");
    update->remove_from = strdup(from);
    update->move_to = strdup(to);
    update->has_now_ms = true;
    update->now_ms = m->now_ms;
    expect_ok(kit_apply_owned(m, COMMAND_STAGE_UPDATE, &update->base));
}

/* The rotation of version `token` is over, in this way. */
static void expect_end(Redoubt__Result *result, const char *token, Redoubt__RotationOutcome outcome,
                       const char *reason) {
    const Redoubt__RotationRun *run = result->ended_rotation;

    assert_int_equal(result->code, OK);
    assert_non_null(run);
    assert_string_equal(run->token, token);
    assert_int_equal(run->outcome, outcome);
    if (reason == NULL) {
        assert_null(run->reason);
    } else {
        assert_string_equal(run->reason, reason);
    }
    command_result_free(result);
}

static void expect_nothing(Redoubt__Result *result) {
    assert_int_equal(result->code, OK);
    assert_null(result->name);
    assert_null(result->ended_rotation);
    command_result_free(result);
}

static void expect_run(const struct machine *m, const char *token, unsigned failures) {
    Redoubt__Secret *secret = machine_secret(m, "a");
    const Redoubt__RotationRun *run = rotation_run(secret);

    if (token == NULL) {
        assert_null(run);
    } else {
        assert_non_null(run);
        assert_string_equal(run->token, token);
        assert_int_equal(run->failures, failures);
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

/* When the service goes on with the secret, by the index; 0: never. */
static bool see(void *arg, const struct due *due) {
    int64_t *ret = arg;

    *ret = due->kind == DUE_ROTATE ? due->due_ms : *ret;
    return true;
}

static int64_t due(const struct machine *m) {
    int64_t ret = 0;

    assert_int_equal(view_each_due(machine_view(m), INT64_MAX, NULL, see, &ret), OK);
    return ret;
}

static void expect_due_in(const struct machine *m, int64_t start_ms, int64_t end_ms) {
    assert_true(due(m) >= start_ms);
    assert_true(due(m) < end_ms);
}

static size_t count_versions(const struct machine *m) {
    Redoubt__Secret *secret = machine_secret(m, "a");
    size_t n = secret->n_versions;

    redoubt__secret__free_unpacked(secret, NULL);
    return n;
}

/* --- By the schedule --- */

static void test_from_one_window_to_the_next(void **state) {
    struct machine *m = *state;
    Redoubt__Result *result;

    rotate(m, "t2", 10, NULL);
    assert_int_equal(due(m), m->now_ms); /* at once */
    expect_run(m, "t2", 0);
    put_value(m, "t2", "AWSPENDING");
    expect_nothing(do_end(m, "a", "AAAAAA", "t2", NULL)); /* it is not current yet */
    move_current(m, "t1", "t2");
    assert_int_equal(due(m), KIT_NOW); /* until the end is told: by another leader perhaps */
    expect_end(do_end(m, "a", "AAAAAA", "t2", NULL), "t2",
               REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    expect_run(m, NULL, 0);
    expect_nothing(do_end(m, "a", "AAAAAA", "t2", NULL));
    expect_due_in(m, (KIT_TODAY + 10) * KIT_DAY_MS, (KIT_TODAY + 11) * KIT_DAY_MS - HOUR_MS);
    expect_nothing(do_begin(m, "a", "AAAAAA", "t3")); /* before its time */
    m->now_ms = due(m);
    result = do_begin(m, "a", "AAAAAA", "t3");
    assert_string_equal(result->version_id, "t3");
    command_result_free(result);
    expect_run(m, "t3", 0);
    /* Two leaders, or one that did not hear of its success. */
    result = do_begin(m, "a", "AAAAAA", "t4");
    assert_string_equal(result->version_id, "t3");
    command_result_free(result);
    assert_int_equal(count_versions(m), 3);
}

/* 3.14.5: failures are tried again, soon in the same window, then in later ones. */
static void test_failures(void **state) {
    struct machine *m = *state;
    Redoubt__Secret *secret;
    int64_t midnight = (KIT_TODAY + 1) * KIT_DAY_MS;
    uint64_t revision;

    rotate(m, "t2", 0, "cron(0 8 * * ? *)");
    put_value(m, "t2", "AWSCURRENT");
    expect_end(do_end(m, "a", "AAAAAA", "t2", NULL), "t2",
               REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    m->now_ms = midnight + 8 * HOUR_MS + 10 * SOON_MS;
    if (due(m) > m->now_ms) {
        m->now_ms = due(m);
    }
    command_result_free(do_begin(m, "a", "AAAAAA", "t3"));
    secret = machine_secret(m, "a");
    revision = secret->revision;
    for (unsigned i = 0; i < LIMIT_ROTATION_TRIES; i++) {
        int64_t retry_ms = rotation_retry(secret, SOON_MS, m->now_ms);
        if (i + 1 < LIMIT_ROTATION_TRIES) {
            assert_int_equal(retry_ms, m->now_ms + ((int64_t)SOON_MS << i));
        } else { /* tomorrow */
            assert_true(retry_ms >= midnight + 32 * HOUR_MS && retry_ms < midnight + 48 * HOUR_MS);
        }
        command_result_free(do_end(m, "a", "AAAAAA", "t3", "setSecret: no answer"));
        assert_int_equal(due(m), m->now_ms + 60000);
        expect_run(m, "t3", i + 1);
        redoubt__secret__free_unpacked(secret, NULL);
        secret = machine_secret(m, "a");
    }
    assert_int_equal(secret->revision, revision); /* other regions have nothing to learn */
    assert_string_equal(rotation_run(secret)->reason, "setSecret: no answer");
    redoubt__secret__free_unpacked(secret, NULL);
}

/* The last hour is no time to try for longer: the next window is. */
static void test_no_attempt_outside_of_the_window(void **state) {
    struct machine *m = *state;
    const struct rotation_call call = {.name = "a",
                                       .token = "t2",
                                       .function = FUNCTION,
                                       .expression = "cron(0 8 * * ? *)",
                                       .duration = "1h"};
    int64_t end_ms = (KIT_TODAY + 1) * KIT_DAY_MS + 9 * HOUR_MS;
    Redoubt__Secret *secret;

    command_result_free(do_rotate(m, &call));
    put_value(m, "t2", "AWSCURRENT");
    command_result_free(do_end(m, "a", "AAAAAA", "t2", NULL));
    m->now_ms = end_ms - SOON_MS / 2;
    command_result_free(do_begin(m, "a", "AAAAAA", "t3"));
    secret = machine_secret(m, "a");
    assert_true(rotation_retry(secret, SOON_MS, m->now_ms) >= end_ms + 23 * HOUR_MS);
    assert_true(rotation_retry(secret, SOON_MS, m->now_ms) < end_ms + 24 * HOUR_MS);
    assert_int_equal(rotation_retry(secret, SOON_MS / 4, m->now_ms), m->now_ms + SOON_MS / 4);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* Nobody was there for a week: one rotation, in the next window, and a count of days waits for no
 * hour of the day. */
static void test_missed_windows(void **state) {
    struct machine *m = *state;
    int64_t start_ms;

    rotate(m, "t2", 0, "cron(0 8 * * ? *)");
    put_value(m, "t2", "AWSCURRENT");
    command_result_free(do_end(m, "a", "AAAAAA", "t2", NULL));
    m->now_ms = (KIT_TODAY + 8) * KIT_DAY_MS + 5 * HOUR_MS;
    start_ms = (KIT_TODAY + 8) * KIT_DAY_MS + 8 * HOUR_MS;
    expect_nothing(do_begin(m, "a", "AAAAAA", "t3"));
    expect_due_in(m, start_ms, start_ms + 16 * HOUR_MS);
    m->now_ms = due(m);
    command_result_free(do_begin(m, "a", "AAAAAA", "t3"));
    put_value(m, "t3", "AWSCURRENT");
    command_result_free(do_end(m, "a", "AAAAAA", "t3", NULL));
    expect_due_in(m, start_ms + KIT_DAY_MS, start_ms + KIT_DAY_MS + 16 * HOUR_MS);

    rotate(m, "t4", 2, NULL);
    put_value(m, "t4", "AWSCURRENT");
    command_result_free(do_end(m, "a", "AAAAAA", "t4", NULL));
    m->now_ms += 20 * KIT_DAY_MS;
    command_result_free(do_begin(m, "a", "AAAAAA", "t5"));
    expect_run(m, "t5", 0);
}

/* 3.14.5: secrets of one schedule do not all begin in one minute. */
static void test_secrets_are_spread_over_the_window(void **state) {
    enum { SECRETS = 500, SLOTS = 10 };
    struct machine *m = *state;
    unsigned in_slot[SLOTS] = {0};
    int64_t start_ms = (KIT_TODAY + 1) * KIT_DAY_MS + 8 * HOUR_MS;

    for (int i = 0; i < SECRETS; i++) {
        char name[16];
        struct call call = {.name = name, .suffix = "AAAAAA", .token = "t1", .text = "v1"};
        struct rotation_call later = {.name = name,
                                      .token = "t1", /* the current one's: only configured */
                                      .function = FUNCTION,
                                      .expression = "cron(0 8 * * ? *)",
                                      .duration = "1h"};
        Redoubt__Secret *secret;
        int64_t due_ms = 0;
        (void)snprintf(name, sizeof(name), "s%d", i);
        expect_ok(do_create(m, &call));
        expect_ok(do_rotate(m, &later));
        secret = machine_secret(m, name);
        assert_true(rotation_due(secret, &due_ms));
        assert_true(due_ms >= start_ms && due_ms < start_ms + 50 * SOON_MS);
        in_slot[(due_ms - start_ms) * SLOTS / (50 * SOON_MS)]++;
        redoubt__secret__free_unpacked(secret, NULL);
    }
    for (int i = 0; i < SLOTS; i++) {
        assert_in_range(in_slot[i], SECRETS / SLOTS / 2, SECRETS / SLOTS * 2);
    }
}

/* Not either where a region comes back at the beginning of a window, after it had missed others. */
static void test_late_secrets_are_spread_too(void **state) {
    enum { SECRETS = 100 };
    struct machine *m = *state;
    int now = 0;

    for (int i = 0; i < SECRETS; i++) {
        char name[16];
        struct call call = {.name = name, .suffix = "AAAAAA", .token = "t1", .text = "v1"};
        struct rotation_call later = {
            .name = name, .token = "t1", .function = FUNCTION, .expression = "cron(0 8 * * ? *)"};
        Redoubt__Secret *secret;
        (void)snprintf(name, sizeof(name), "s%d", i);
        m->now_ms = KIT_NOW;
        expect_ok(do_create(m, &call));
        expect_ok(do_rotate(m, &later));
        m->now_ms = (KIT_TODAY + 5) * KIT_DAY_MS + 9 * HOUR_MS; /* of 13.3 hours */
        command_result_free(do_begin(m, name, "AAAAAA", "t2"));
        secret = machine_secret(m, name);
        now += rotation_run(secret) != NULL ? 1 : 0;
        redoubt__secret__free_unpacked(secret, NULL);
    }
    assert_in_range(now, 1, SECRETS / 4);
}

/* --- Tests --- */

/* 3.14.4: a temporary version with a copy of the current value, which goes again. */
static void test_a_test(void **state) {
    struct machine *m = *state;
    const struct rotation_call call = {
        .name = "a", .token = "t2", .function = FUNCTION, .days = 10, .later = true};
    Redoubt__Result *result = do_rotate(m, &call);

    assert_int_equal(result->code, OK);
    assert_null(result->version_id);
    command_result_free(result);
    expect_run(m, "t2", 0);
    assert_true(machine_has_value(m, "a", "t2"));
    expect_ok(do_rotate(m, &call)); /* the same call again */
    assert_int_equal(count_versions(m), 2);
    expect_end(do_end(m, "a", "AAAAAA", "t2", NULL), "t2",
               REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    assert_int_equal(count_versions(m), 1);
    assert_false(machine_has_value(m, "a", "t2"));
    expect_due_in(m, (KIT_TODAY + 10) * KIT_DAY_MS, (KIT_TODAY + 11) * KIT_DAY_MS);
    /* One that fails is over too. */
    expect_ok(do_rotate(m, &call));
    expect_end(do_end(m, "a", "AAAAAA", "t2", "no"), "t2",
               REDOUBT__ROTATION_OUTCOME__ROTATION_FAILED, "no");
    assert_int_equal(count_versions(m), 1);
    /* So is one during which the value changes. */
    expect_ok(do_rotate(m, &call));
    put_value(m, "t3", NULL);
    expect_run(m, NULL, 0);
    assert_int_equal(count_versions(m), 2);
}

/* Who makes the copy the current version keeps it. */
static void test_a_test_that_was_made_current(void **state) {
    struct machine *m = *state;
    const struct rotation_call call = {
        .name = "a", .token = "t2", .function = FUNCTION, .days = 10, .later = true};

    expect_ok(do_rotate(m, &call));
    move_current(m, "t1", "t2");
    command_result_free(do_end(m, "a", "AAAAAA", "t2", NULL));
    assert_true(machine_has_value(m, "a", "t2"));
}

/* --- What ends it from outside --- */

/* All steps are done, and the service has not heard of the last one yet. */
static void test_what_comes_too_late_to_abandon_it(void **state) {
    struct machine *m = *state;
    struct call value = {.name = "a", .token = "t3", .text = "v3"};
    struct call delete = {.name = "a", .force = true, .deletion_ms = KIT_NOW};

    rotate(m, "t2", 10, NULL);
    put_value(m, "t2", "AWSPENDING");
    move_current(m, "t1", "t2");
    expect_end(do_put(m, &value), "t2", REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    rotate(m, "t4", 10, NULL);
    put_value(m, "t4", "AWSPENDING");
    move_current(m, "t3", "t4");
    expect_end(do_cancel(m, "a"), "t4", REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    rotate(m, "t5", 10, NULL);
    put_value(m, "t5", "AWSPENDING");
    move_current(m, "t4", "t5");
    expect_end(do_delete(m, &delete), "t5", REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
}

/* Its version is current from its first value on, and setSecret was not called yet. */
static void test_a_current_version_is_no_success(void **state) {
    struct machine *m = *state;
    struct call value = {.name = "a", .token = "t3", .text = "v3"};
    const struct rotation_call again = {.name = "a", .token = "t6"};

    rotate(m, "t2", 10, NULL);
    put_value(m, "t2", NULL);
    expect_run(m, "t2", 0);
    expect_end(do_put(m, &value), "t2", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "a new version was created");
    rotate(m, "t4", 10, NULL);
    put_value(m, "t4", NULL);
    expect_end(do_end(m, "a", "AAAAAA", "t4", NULL), "t4",
               REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
    /* Moved by hand, and a step fails. */
    rotate(m, "t5", 10, NULL);
    put_value(m, "t5", "AWSPENDING");
    move_current(m, "t4", "t5");
    command_result_free(do_end(m, "a", "AAAAAA", "t5", "setSecret: no answer"));
    expect_run(m, "t5", 1);
    expect_end(do_rotate(m, &again), "t5", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "another rotation began before its last step");
    /* The release before goes on as it did. */
    m->level = 6;
    put_value(m, "t6", NULL);
    value.token = "t7";
    expect_end(do_put(m, &value), "t6", REDOUBT__ROTATION_OUTCOME__ROTATION_SUCCEEDED, NULL);
}

static void test_what_abandons_it(void **state) {
    struct machine *m = *state;
    struct call value = {.name = "a", .token = "t3", .text = "v3"};
    struct call update = {.name = "a", .token = "t5", .text = "v5"};
    struct call delete = {.name = "a", .force = true, .deletion_ms = KIT_NOW};

    rotate(m, "t2", 10, NULL);
    expect_end(do_put(m, &value), "t2", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "a new version was created");
    rotate(m, "t4", 10, NULL);
    expect_end(do_update(m, &update), "t4", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "a new version was created");
    rotate(m, "t6", 10, NULL);
    expect_end(do_cancel(m, "a"), "t6", REDOUBT__ROTATION_OUTCOME__ROTATION_CANCELLED,
               "rotation was turned off");
    assert_int_equal(due(m), 0);
    value.token = "t7";
    expect_ok(do_put(m, &value));
    rotate(m, "t8", 10, NULL);
    expect_end(do_delete(m, &delete), "t8", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "the secret was deleted");
    assert_int_equal(due(m), 0);
}

/* It rests while the secret is scheduled for deletion, and goes on when it is restored. */
static void test_a_scheduled_deletion(void **state) {
    struct machine *m = *state;
    struct call delete = {.name = "a", .deletion_ms = KIT_NOW + 7 * KIT_DAY_MS};
    struct call named = {.name = "a"};
    Redoubt__SecretRestore *restore = malloc(sizeof(*restore));

    rotate(m, "t2", 10, NULL);
    expect_ok(do_delete(m, &delete));
    assert_int_equal(due(m), 0);
    expect_nothing(do_begin(m, "a", "AAAAAA", "t3"));
    command_result_free(do_end(m, "a", "AAAAAA", "t2", "marked for deletion"));
    redoubt__secret_restore__init(restore);
    restore->ref = kit_ref(&named);
    restore->has_now_ms = true;
    restore->now_ms = m->now_ms;
    expect_ok(kit_apply_owned(m, COMMAND_SECRET_RESTORE, &restore->base));
    assert_int_equal(due(m), m->now_ms + 60000);
    expect_run(m, "t2", 1);
}

/* The history has an end. */
static void test_the_past_is_bounded(void **state) {
    struct machine *m = *state;
    Redoubt__Secret *secret;

    for (int i = 0; i < LIMIT_ROTATIONS_PAST + 3; i++) {
        char token[16];
        (void)snprintf(token, sizeof(token), "r%d", i);
        m->now_ms++;
        rotate(m, token, 10, NULL);
        put_value(m, token, "AWSCURRENT");
        command_result_free(do_end(m, "a", "AAAAAA", token, NULL));
    }
    secret = machine_secret(m, "a");
    assert_int_equal(secret->rotation_work->n_past, LIMIT_ROTATIONS_PAST);
    assert_string_equal(secret->rotation_work->past[0]->token, "r10");
    assert_string_equal(secret->rotation_work->past[LIMIT_ROTATIONS_PAST - 1]->token, "r3");
    redoubt__secret__free_unpacked(secret, NULL);
}

/* 4.6: the former primary's region goes on with it, not this one; what is left of it here keeps no
 * other from beginning. */
static void test_a_replica_is_promoted(void **state) {
    struct machine *m = *state;
    struct machine west;
    struct call link = {.name = "a", .targets = {WEST}};
    const struct rotation_call again = {.name = "a", .token = "t3", .function = FUNCTION};
    Redoubt__Secret *secret;

    machine_init(&west, WEST);
    expect_ok(do_add(m, &link));
    rotate(m, "t2", 10, NULL);
    assert_int_equal(exchange(m, &west), REDOUBT__VERDICT__VERDICT_APPLIED);
    secret = machine_secret(&west, "a");
    assert_int_equal(secret->n_versions, 2);
    assert_null(secret->rotation_work);
    redoubt__secret__free_unpacked(secret, NULL);
    assert_int_equal(due(&west), 0);
    expect_end(do_promote(&west, &link), "t2", REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
               "the replica was promoted");
    expect_ok(do_rotate(&west, &again));
    machine_fini(&west);
}

/* The same where the primary's region is lost, and all its replicas are promoted together. */
static void test_replicas_are_promoted(void **state) {
    struct machine *m = *state;
    struct machine west;
    struct call link = {.name = "a", .targets = {WEST}};
    const struct call all[] = {{.name = "a", .suffix = "AAAAAA"}, {.name = NULL}};
    const Redoubt__RotationRun *ended;
    Redoubt__Result *result;

    machine_init(&west, WEST);
    expect_ok(do_add(m, &link));
    rotate(m, "t2", 10, NULL);
    assert_int_equal(exchange(m, &west), REDOUBT__VERDICT__VERDICT_APPLIED);
    result = do_promote_all(&west, EAST, all);
    assert_int_equal(result->n_ended_rotations, 1);
    assert_string_equal(result->ended_rotations[0]->name, "a");
    ended = result->ended_rotations[0]->run;
    assert_string_equal(ended->token, "t2");
    assert_int_equal(ended->outcome, REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED);
    command_result_free(result);
    machine_fini(&west);
}

static void test_malformed_commands(void **state) {
    struct machine *m = *state;
    uint64_t before = machine_hash(m);
    static char lengthy[LIMIT_ROTATION_REASON + 2];

    memset(lengthy, 'x', sizeof(lengthy) - 1);
    expect_refusal(do_begin(m, "a", "AAAAAA", ""), ERR_MALFORMED, NULL);
    expect_refusal(do_end(m, "a", "AAAAAA", "", NULL), ERR_MALFORMED, NULL);
    expect_refusal(do_end(m, "a", "AAAAAA", "t2", lengthy), ERR_MALFORMED, NULL);
    expect_nothing(do_begin(m, "b", "AAAAAA", "t2"));
    expect_nothing(do_end(m, "b", "AAAAAA", "t2", NULL));
    assert_int_equal(machine_hash(m), before);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_from_one_window_to_the_next, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_failures, rotation_setup, rotation_teardown),
        cmocka_unit_test_setup_teardown(test_no_attempt_outside_of_the_window, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_missed_windows, rotation_setup, rotation_teardown),
        cmocka_unit_test_setup_teardown(test_secrets_are_spread_over_the_window, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_late_secrets_are_spread_too, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_a_test, rotation_setup, rotation_teardown),
        cmocka_unit_test_setup_teardown(test_a_test_that_was_made_current, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_what_comes_too_late_to_abandon_it, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_a_current_version_is_no_success, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_what_abandons_it, rotation_setup, rotation_teardown),
        cmocka_unit_test_setup_teardown(test_a_scheduled_deletion, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_the_past_is_bounded, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_a_replica_is_promoted, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_replicas_are_promoted, rotation_setup,
                                        rotation_teardown),
        cmocka_unit_test_setup_teardown(test_malformed_commands, rotation_setup, rotation_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
