/* What a server does for its region's backups, with clocks and a node that the test plays: what is
 * taken and removed when, also where clocks are wrong, two nodes lead, or both threads run. */
#include "tests/unit/backup/manager/rig.h"

#include "base/folder.h"

#include <unistd.h>

enum { KEPT = 12, TURNS = 60, CHANGES = 300, WAIT_MS = 20000 };

/* ---- When ---- */

static void test_what_is_due(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);

    fake.leads = false;
    turn(manager);
    assert_int_equal(access(fake.target, F_OK), -1);
    fake.leads = true;
    turn(manager);
    assert_int_equal(status_of(manager).backups, 1);
    assert_int_equal(status_of(manager).lag_ms, 0);
    assert_int_equal(fake.held_from, fake.past.m.index);
    write_some(3);
    assert_int_equal(status_of(manager).entries, 3);
    pass(INTERVAL_MS - 1000);
    turn(manager);
    assert_int_equal(status_of(manager).backups, 1);
    pass(1000);
    turn(manager);
    assert_int_equal(status_of(manager).backups, 2);
    expect_all_safe();
    finish(manager);
}

/* Without a backup of its series a log cannot be played, however much of it is in the target. */
static void test_nothing_is_safe_before_its_backup(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);

    (void)manager_send_log(manager);
    assert_int_equal(status_of(manager).entries, 0);
    assert_int_equal(status_of(manager).lag_ms, UINT64_MAX);
    turn(manager);
    assert_int_equal(status_of(manager).lag_ms, 0);
    turn(manager);
    manager->is_broken = true; /* another series begins */
    for (unsigned i = 1; i <= 3; i++) {
        write_some(1);
        pass(1000);
        (void)manager_send_log(manager);
        assert_int_equal(status_of(manager).entries, 0);
        assert_int_equal(status_of(manager).lag_ms, 1000 * i);
    }
    turn(manager);
    assert_int_equal(status_of(manager).lag_ms, 0);
    expect_all_safe();
    finish(manager);
}

/* A backup that a clock has dated into the future must not keep others from being made. */
static void test_clocks_that_jump(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);

    turn(manager);
    fake.wall_ms += 1000 * (int64_t)INTERVAL_MS;
    turn(manager);
    assert_int_equal(status_of(manager).backups, 2);
    fake.wall_ms -= 1000 * (int64_t)INTERVAL_MS;
    turn(manager);
    assert_int_equal(status_of(manager).backups, 3);
    turn(manager);
    assert_int_equal(status_of(manager).backups, 3);
    finish(manager);
}

/* By its date a backup is found: one of today that is dated 1970 would be taken for any moment. */
static void test_no_date_before_the_time_is_known(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);

    fake.region_ms = 0;
    turn(manager);
    assert_int_equal(status_of(manager).backups, 0);
    fake.region_ms = fake.wall_ms;
    turn(manager);
    assert_int_equal(status_of(manager).backups, 1);
    finish(manager);
}

static void test_a_wrong_clock_removes_little(void **state) {
    struct backup_manager *manager = make(KEPT * (uint64_t)INTERVAL_MS);

    for (unsigned i = 0; i < KEPT; i++) {
        write_some(1);
        turn(manager);
        pass(INTERVAL_MS);
    }
    assert_int_equal(status_of(manager).backups, KEPT);
    fake.wall_ms += 1000 * (int64_t)INTERVAL_MS; /* of this node alone */
    turn(manager);
    assert_int_equal(status_of(manager).backups, KEPT + 1);
    fake.region_ms = fake.wall_ms; /* of all */
    pass(INTERVAL_MS);
    turn(manager);
    pass(LIMIT_BACKUP_LOOK_MS);
    turn(manager);
    assert_in_range(status_of(manager).backups, KEPT * 3 / 4, KEPT);
    expect_all_safe();
    finish(manager);
}

/* A machine without a clock of its own begins in 1970. */
static void test_a_clock_that_is_behind_removes_nothing(void **state) {
    struct backup_manager *manager = make(KEPT * (uint64_t)INTERVAL_MS);

    for (unsigned i = 0; i < KEPT; i++) {
        write_some(1);
        turn(manager);
        pass(INTERVAL_MS);
    }
    fake.wall_ms -= 1000 * (int64_t)INTERVAL_MS;
    turn(manager);
    assert_int_equal(status_of(manager).backups, KEPT + 1);
    fake.wall_ms += 1000 * (int64_t)INTERVAL_MS;
    turn(manager);
    assert_in_range(status_of(manager).backups, KEPT + 1, KEPT + 2);
    for (unsigned i = 0; i < 3 * KEPT; i++) {
        pass(INTERVAL_MS);
        turn(manager);
    }
    assert_in_range(status_of(manager).backups, KEPT, KEPT + 2);
    expect_all_safe();
    finish(manager);
}

static void test_old_ones_go(void **state) {
    struct backup_manager *manager = make(4 * (uint64_t)INTERVAL_MS);

    for (unsigned i = 0; i < 3 * KEPT; i++) {
        write_some(1);
        turn(manager);
        pass(INTERVAL_MS);
    }
    assert_in_range(status_of(manager).backups, 5, 7);
    expect_all_safe();
    finish(manager);
}

/* Of a process that was killed; it may be as large as the state. */
static void test_what_a_proof_has_left_goes(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);
    char left[SCRATCH_PATH + 32];
    struct err err;

    (void)snprintf(left, sizeof(left), "%s/backup-proof", fake.past.folder);
    expect_ok_or_say(folder_make(left, &err), &err);
    fake.leads = false;
    turn(manager);
    assert_int_equal(access(left, F_OK), -1);
    fake.leads = true;
    manager->options.verify_interval_ms = 1;
    manager->options.disk_reserve = UINT64_MAX / 2; /* there is no room for another one */
    fake.disk_free = 1;
    expect_ok_or_say(folder_make(left, &err), &err);
    turn(manager);
    turn(manager);
    assert_string_not_equal(status_of(manager).proof_error, "");
    assert_int_equal(access(left, F_OK), -1);
    finish(manager);
}

static void test_a_proof_ends_when_the_disk_gets_full(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);

    manager->options.disk_reserve = 1000;
    fake.disk_free = 1000;
    (void)manager_send_log(manager);
    turn(manager);
    atomic_store(&manager->is_interrupted, false); /* a proof begins */
    (void)manager_send_log(manager);
    assert_false(atomic_load(&manager->is_interrupted));
    fake.disk_free = 999;
    (void)manager_send_log(manager);
    assert_true(atomic_load(&manager->is_interrupted));
    finish(manager);
}

/* ---- Who ---- */

/* Each thinks that it leads; the log is cut now and then, as behind a snapshot, but for what is
 * held. */
static void test_two_leaders(void **state) {
    struct backup_manager *managers[] = {make(UINT32_MAX), make(UINT32_MAX)};

    for (unsigned i = 0; i < TURNS; i++) {
        write_some((unsigned)below(&fake.past, 4));
        turn(managers[below(&fake.past, 2)]);
        pass(1 + below(&fake.past, 2 * LIMIT_SEGMENT_MS));
    }
    turn(managers[0]);
    expect_all_safe();
    turn(managers[1]);
    expect_all_safe();
    finish(managers[0]);
    finish(managers[1]);
}

/* ---- What is asked for ---- */

/* Its old nodes run beside a restored region, and use the same target. */
static void test_another_history(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);
    struct take_options theirs = {.engine = fake.past.engine,
                                  .series = "00000009-000000000001-00000001"};
    struct backup_status status;
    struct taken taken;
    struct err err;

    turn(manager);
    theirs.repository = open_target();
    expect_ok_or_say(backup_take(&theirs, &taken, &err), &err);
    repository_close(theirs.repository);
    pass(LIMIT_BACKUP_LOOK_MS);
    turn(manager);
    assert_int_equal(status_of(manager).backups, 2); /* none because of theirs */
    pass(LIMIT_BACKUP_LOOK_MS);
    turn(manager);
    backup_manager_status(manager, &status);
    assert_non_null(strstr(status.error, "another copy of this region"));
    assert_int_equal(status.backups, 2);
    write_some(3);
    pass(INTERVAL_MS);
    turn(manager);
    assert_int_equal(status_of(manager).backups, 3);
    expect_all_safe();
    finish(manager);
}

/* An administrator asks a node that does not lead. The log goes on behind that backup as behind the
 * leader's, which need not take another one. */
static void test_a_backup_of_a_follower(void **state) {
    struct backup_manager *leader = make(UINT32_MAX), *follower = make(UINT32_MAX);
    struct backup_job job;
    struct err err;
    uint64_t id;

    turn(leader);
    write_some(3);
    (void)manager_send_log(leader);
    fake.leads = false;
    expect_ok_or_say(backup_manager_create(follower, NULL, &id, &err), &err);
    (void)manager_keep_backups(follower);
    assert_true(backup_manager_job(follower, id, &job) && job.is_done && job.code == OK);
    fake.leads = true;
    write_some(3);
    (void)manager_send_log(leader);
    assert_int_equal(status_of(leader).lag_ms, 0);
    expect_all_safe();
    pass(LIMIT_BACKUP_LOOK_MS);
    turn(leader);
    assert_int_equal(status_of(leader).backups, 2);
    finish(leader);
    finish(follower);
}

static void test_jobs(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);
    uint64_t ids[LIMIT_BACKUP_JOBS], other;
    struct backup_job job;
    struct err err;

    assert_int_equal(backup_manager_create(manager, "ftp://there", &other, &err),
                     ERR_INVALID_PARAMETER);
    manager->backups_ticker.is_there = true; /* no thread: the test takes its turns */
    bell_init(&manager->backups_ticker.bell);
    for (size_t i = 0; i < LIMIT_BACKUP_JOBS; i++) {
        expect_ok_or_say(backup_manager_create(manager, NULL, &ids[i], &err), &err);
    }
    assert_int_equal(backup_manager_create(manager, NULL, &other, &err), ERR_BUSY);
    assert_true(backup_manager_job(manager, ids[1], &job) && job.begun_ms == 0);
    (void)manager_keep_backups(manager);
    assert_true(backup_manager_job(manager, ids[0], &job) && job.is_done && job.code == OK);
    assert_true(job.taken.is_full && strcmp(job.target, fake.target) == 0);
    assert_true(backup_manager_job(manager, ids[1], &job) && !job.is_done);
    expect_ok_or_say(backup_manager_create(manager, NULL, &other, &err), &err); /* in its place */
    assert_false(backup_manager_job(manager, ids[0], &job));
    assert_false(backup_manager_job(manager, 0, &job));
    manager->backups_ticker.is_there = false;
    finish(manager);
}

/* ---- Both threads ---- */

static void test_threads(void **state) {
    struct backup_manager *manager = make(UINT32_MAX);
    struct backup_status status;
    struct backup_job job;
    struct err err;
    uint64_t id = 0;

    backup_manager_start(manager);
    for (unsigned i = 0; i < CHANGES; i++) {
        write_some(1);
        if (i % 100 == 50) {
            expect_ok_or_say(backup_manager_create(manager, NULL, &id, &err), &err);
        }
        if (i % 100 == 99) {
            fake.leads = !fake.leads;
        }
        assert_true(id == 0 || backup_manager_job(manager, id, &job));
        backup_manager_status(manager, &status);
    }
    fake.leads = true;
    for (int i = 0; i < WAIT_MS; i++) {
        backup_manager_status(manager, &status);
        if (status.backups > 0 && status.entries == 0 && status.series[0] != '\0') {
            break;
        }
        (void)usleep(1000);
    }
    assert_int_equal(status.entries, 0);
    finish(manager);
    expect_all_safe();
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_due, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nothing_is_safe_before_its_backup, setup, teardown),
        cmocka_unit_test_setup_teardown(test_clocks_that_jump, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_date_before_the_time_is_known, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_a_proof_has_left_goes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_proof_ends_when_the_disk_gets_full, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wrong_clock_removes_little, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_clock_that_is_behind_removes_nothing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_old_ones_go, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_leaders, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_history, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_of_a_follower, setup, teardown),
        cmocka_unit_test_setup_teardown(test_jobs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_threads, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
