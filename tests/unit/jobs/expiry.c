/* The leader's jobs over a real store and state machine, with a clock and a node that the test
 * plays: what is proposed when, what is not, and what comes of it. */
#define KIT_TWINS 1
#include "base/metrics.h" /* its table has a V too */

#include "tests/unit/jobs/expiry_fakes.h"
#include "tests/unit/state/commands/commands.h"
#include "tests/unit/state/commands/group_roles.h"
#include "tests/unit/support/job_rig.h"

#include "jobs/expiry.h"
#include "storage/directory.h"
#include "storage/overwritten.h"
#include "storage/vault.h"

#include <unistd.h>

enum { KEY_NAMES = 64, MANY = 200, INTERVAL_MS = 20 };

/* ---- The test's hand ---- */

/* Starts the job anew, with fake.options. With a keyring, it also makes session keys. */
static void restart(struct keyring *keyring) {
    rig_stop();
    fake.options.makes_session_keys = keyring != NULL;
    rig.bindings[JOB_EXPIRY] = (struct job_binding){expiry_job, &fake.options};
    rig_start((struct job_host){.region = EAST,
                                .world = &fake_world,
                                .engine = fake.m.engines[0],
                                .node = &the_node,
                                .keyring = keyring != NULL ? keyring : fake.keyring});
}

static int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    machine_init(&fake.m, EAST);
    fake.quotas = quotas_default;
    fake.region_ms = KIT_NOW;
    fake.wall_ms = KIT_NOW + 400 * KIT_DAY_MS;
    fake.mono_ms = 5000;
    fake.is_leader = true;
    fake.options = (struct expiry_options){.quotas = &fake.quotas, .interval_ms = INTERVAL_MS};
    fake.keyring = keyring_new((const uint8_t[KEYRING_KEY]){1}, EAST, &fake_world);
    restart(NULL);
    return 0;
}

static int teardown(void **state) {
    rig_stop();
    keyring_free(fake.keyring);
    machine_fini(&fake.m);
    return 0;
}

/* The state machine's commands follow. */
static void time_passes(int64_t ms) {
    fake.region_ms += ms;
    fake.m.now_ms = fake.region_ms;
}

struct jobs_report {
    int64_t purged, pruned, keys_rotated, keys_purged, failed;
};

static struct jobs_report totals_minus(struct jobs_report before) {
    return (struct jobs_report){metric_total(METRIC_JOBS_PURGED) - before.purged,
                                metric_total(METRIC_JOBS_PRUNED) - before.pruned,
                                metric_total(METRIC_JOBS_KEYS_ROTATED) - before.keys_rotated,
                                metric_total(METRIC_JOBS_KEYS_PURGED) - before.keys_purged,
                                metric_total(METRIC_JOBS_FAILED) - before.failed};
}

/* Makes the job check once, and returns what it has counted. */
static struct jobs_report look(void) {
    const struct jobs_report before = totals_minus((struct jobs_report){0});

    scheduler_wake(rig.scheduler, JOB_EXPIRY, NULL);
    (void)rig_run();
    return totals_minus(before);
}

static void expect_look(unsigned purged, unsigned pruned) {
    struct jobs_report report = look();

    assert_int_equal(report.purged, purged);
    assert_int_equal(report.pruned, pruned);
    assert_int_equal(report.failed, 0);
}

static void create(const char *name, const char *suffix) {
    struct call call = {.name = name, .suffix = suffix, .token = "t1", .text = "v1"};
    expect_ok(do_create(&fake.m, &call));
}

static void put_many(const char *name, int n) {
    for (int i = 0; i < n; i++) {
        char token[16];
        struct call call = {.name = name, .token = token, .text = token};
        (void)snprintf(token, sizeof(token), "n%d", i);
        expect_ok(do_put(&fake.m, &call));
    }
}

static void schedule(const char *name, int days) {
    struct call call = {.name = name, .deletion_ms = fake.m.now_ms + days * KIT_DAY_MS};
    expect_ok(do_delete(&fake.m, &call));
}

static size_t count_versions(const char *name) {
    Redoubt__Secret *secret = machine_secret(&fake.m, name);
    size_t n = secret == NULL ? 0 : secret->n_versions;

    redoubt__secret__free_unpacked(secret, NULL);
    return n;
}

static bool exists(const char *name) {
    Redoubt__Secret *secret = machine_secret(&fake.m, name);
    bool is_there = secret != NULL;

    redoubt__secret__free_unpacked(secret, NULL);
    return is_there;
}

static bool count_due(void *arg, const struct due *due) {
    ++*(unsigned *)arg;
    return true;
}

static unsigned due_ever(void) {
    unsigned n = 0;

    assert_int_equal(view_each_due(machine_view(&fake.m), INT64_MAX, NULL, count_due, &n), OK);
    return n;
}

static uint64_t count_secrets(void) {
    uint64_t n = 0;

    assert_int_equal(view_secret_count(machine_view(&fake.m), ACCOUNT, &n), OK);
    return n;
}

/* ---- The end of the window ---- */

/* 3.8: 30 days are the default; the name is free again, and nothing is left. */
static void test_the_window_ends(void **state) {
    Redoubt__Secret *secret;
    uint64_t empty = machine_hash(&fake.m);

    create("a", "AAAAAA");
    put_many("a", 3);
    schedule("a", 30);
    assert_int_equal(due_ever(), 1);
    time_passes(30 * KIT_DAY_MS - 1);
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    time_passes(1);
    expect_look(1, 0);
    assert_int_equal(fake.proposed, 1);
    assert_false(exists("a"));
    assert_false(machine_has_value(&fake.m, "a", "t1"));
    assert_false(machine_has_value(&fake.m, "a", "n2"));
    assert_int_equal(due_ever(), 0);
    assert_int_equal(count_secrets(), 0);
    assert_true(machine_hash(&fake.m) == empty); /* no row of any index is left */
    expect_look(0, 0);

    create("a", "BBBBBB");
    secret = machine_secret(&fake.m, "a");
    assert_string_equal(secret->suffix, "BBBBBB");
    assert_int_equal(secret->n_versions, 1);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* All clocks of the region are days ahead of what they told before the start, or it was off. */
static void test_a_leap_over_the_start(void **state) {
    char data[] = "/tmp/redoubt-jobs-XXXXXX", path[64];

    fake.options.data = mkdtemp(data);
    assert_non_null(fake.options.data);
    (void)snprintf(path, sizeof(path), "%s/region-time", data);
    create("a", "AAAAAA");
    schedule("a", 7);
    for (int start = 0; start < 3; start++) {
        restart(NULL);
        expect_look(0, 0);
        assert_true(exists("a"));
        time_passes(start == 0 ? 8 * KIT_DAY_MS : 0); /* then nobody sets it right, twice */
    }
    fake.mono_ms += 10 * 60 * 1000 - 1;
    expect_look(0, 0);
    fake.mono_ms++;
    expect_look(1, 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(data), 0);
}

/* 3.8: RestoreSecret before the end; versions are intact. */
static void test_a_restored_secret_stays(void **state) {
    Redoubt__SecretRestore restore = REDOUBT__SECRET_RESTORE__INIT;
    struct call call = {.name = "a"};

    create("a", "AAAAAA");
    put_many("a", 3);
    schedule("a", 30);
    time_passes(29 * KIT_DAY_MS);
    restore.ref = kit_ref(&call);
    restore.has_now_ms = true;
    restore.now_ms = fake.m.now_ms;
    expect_ok(machine_apply(&fake.m, COMMAND_SECRET_RESTORE, &restore.base));
    redoubt__secret_ref__free_unpacked(restore.ref, NULL);
    time_passes(10 * KIT_DAY_MS);
    expect_look(0, 0);
    assert_int_equal(count_versions("a"), 4);
    assert_int_equal(due_ever(), 0);
    /* Scheduled anew: its own end counts. */
    schedule("a", 7);
    time_passes(6 * KIT_DAY_MS);
    expect_look(0, 0);
    time_passes(KIT_DAY_MS);
    expect_look(1, 0);
}

/* More than a batch: one look sees to all, the rest of the account is left alone. */
static void test_many_at_once(void **state) {
    for (int i = 0; i < MANY; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name, "AAAAAA");
        if (i % 2 == 0) {
            schedule(name, 7 + i % 3);
        }
    }
    time_passes(7 * KIT_DAY_MS);
    expect_look(MANY / 2 / 3 + 1, 0);
    time_passes(2 * KIT_DAY_MS);
    expect_look(MANY / 2 - MANY / 2 / 3 - 1, 0);
    assert_int_equal(count_secrets(), MANY / 2);
}

/* ---- Old versions ---- */

/* 3.5: more than 100 versions, none younger than 24 hours goes. */
static void test_old_versions_go(void **state) {
    create("a", "AAAAAA");
    put_many("a", 119); /* 120 versions */
    time_passes(KIT_DAY_MS / 2);
    expect_look(0, 0);
    assert_int_equal(count_versions("a"), 120);
    time_passes(KIT_DAY_MS / 2);
    expect_look(0, 1);
    assert_int_equal(count_versions("a"), 100);
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 1);
}

/* What is due and cannot be done yet costs no commands, and does not hold up what is behind it. */
static void test_what_is_stuck_is_passed_over(void **state) {
    fake.quotas.versions_kept = 300;
    for (int i = 0; i < LIMIT_JOBS_BATCH + 5; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name, "AAAAAA");
        put_many(name, 101);
    }
    create("last", "AAAAAA");
    schedule("last", 7);
    time_passes(7 * KIT_DAY_MS);
    assert_int_equal(due_ever(), LIMIT_JOBS_BATCH + 6);
    expect_look(1, 0);
    assert_int_equal(fake.proposed, 1);
    assert_false(exists("last"));
    fake.quotas.versions_kept = 100;
    expect_look(0, LIMIT_JOBS_BATCH + 5);
    expect_look(0, 0);
}

/* It can be restored as it was. */
static void test_scheduled_secrets_keep_their_versions(void **state) {
    create("a", "AAAAAA");
    put_many("a", 119);
    schedule("a", 30);
    time_passes(2 * KIT_DAY_MS);
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    assert_int_equal(count_versions("a"), 120);
}

/* ---- Clocks, leaders, nodes ---- */

static void test_only_the_leader_looks(void **state) {
    create("a", "AAAAAA");
    schedule("a", 7);
    time_passes(7 * KIT_DAY_MS);
    fake.is_leader = false;
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    fake.is_leader = true;
    expect_look(1, 0);
}

static void test_nothing_is_due_without_a_time(void **state) {
    create("a", "AAAAAA");
    schedule("a", 7);
    time_passes(7 * KIT_DAY_MS);
    fake.is_timeless = true;
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    fake.is_timeless = false;
    expect_look(1, 0);
}

/* Back: nothing is due. Beyond the calendar of the commands: they refuse, nothing is lost. */
static void test_times_out_of_the_way(void **state) {
    create("a", "AAAAAA");
    schedule("a", 7);
    fake.region_ms = 0;
    expect_look(0, 0);
    fake.region_ms = -KIT_NOW;
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    fake.region_ms = INT64_MAX / 2;
    expect_look(0, 0);
    assert_true(exists("a"));
}

static void test_what_was_not_decided_is_tried_again(void **state) {
    for (int i = 0; i < 3; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "s%d", i);
        create(name, "AAAAAA");
        schedule(name, 7);
    }
    time_passes(7 * KIT_DAY_MS);
    fake.mode = NODE_REFUSES;
    assert_int_equal(look().failed, 1); /* and the others were not tried */
    fake.mode = NODE_FORGETS;
    assert_int_equal(look().failed, 3);
    fake.mode = NODE_APPLIES;
    expect_look(3, 0);
}

/* ---- The job's pace ---- */

static void run_for(unsigned ms) {
    for (unsigned i = 0; i < ms; i++, fake.mono_ms++) {
        (void)rig_run();
    }
}

/* A row that cannot be handled does not make the job check more often. */
static void test_the_job_rests(void **state) {
    fake.quotas.versions_kept = 300;
    create("a", "AAAAAA");
    put_many("a", 119);
    fake.region_ms += 2 * KIT_DAY_MS;
    run_for(3 * INTERVAL_MS);
    assert_int_equal(fake.looks, 3);
    assert_int_equal(fake.proposed, 0);
}

static void test_a_stop_while_a_command_is_in_flight(void **state) {
    create("a", "AAAAAA");
    schedule("a", 7);
    fake.region_ms += 7 * KIT_DAY_MS;
    fake.mode = NODE_HOLDS;
    (void)rig_run();
    assert_int_equal(fake.n_held, 1);
    /* It waits for the node; what node_stop says ends that. */
    scheduler_stop(rig.scheduler);
    fake.held[0]->code = ERR_UNAVAILABLE;
    fake.held[0]->done_cb(fake.held[0]);
    rig_stop();
    assert_true(exists("a"));
}

/* --- keys of session tokens --- */

static bool note_key(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    char *text = arg;
    size_t len = strlen(text);

    (void)snprintf(text + len, KEY_NAMES - len, " %s", name + strlen("session-key/"));
    return true;
}

/* Numbers, each behind a blank. */
static const char *session_keys(void) {
    static char text[KEY_NAMES];

    text[0] = '\0';
    assert_int_equal(
        view_each_directory_entry(machine_view(&fake.m), "session-key/", "", note_key, text), OK);
    return text;
}

/* A region that is being made, before it has its root key: it is looked at four times a second, and
 * the root keeper has said what is missing. */
static void test_a_sealed_node_says_nothing(void **state) {
    struct keyring *keyring = keyring_new_sealed(EAST, &fake_world);
    FILE *log = tmpfile();
    const int errors = dup(STDERR_FILENO);

    assert_non_null(log);
    restart(keyring);
    assert_int_not_equal(dup2(fileno(log), STDERR_FILENO), -1);
    (void)look();
    assert_int_not_equal(dup2(errors, STDERR_FILENO), -1);
    (void)close(errors);
    assert_int_equal(lseek(fileno(log), 0, SEEK_END), 0);
    assert_string_equal(session_keys(), "");
    (void)fclose(log);
    rig_stop();
    keyring_free(keyring);
}

/* One at once, another every month, and the former goes when nothing that it sealed can live. */
static void test_session_keys(void **state) {
    struct jobs_report report;

    restart(fake.keyring);
    fake.mode = NODE_HAS_CHANGED;
    report = look();
    assert_int_equal(report.failed, 1); /* it looks again */
    fake.mode = NODE_APPLIES;
    report = look();
    assert_string_equal(session_keys(), " 1");
    fake.region_ms += 30 * KIT_DAY_MS - 1;
    report = look();
    assert_string_equal(session_keys(), " 1");
    fake.region_ms += 1;
    report = look();
    report = look();
    assert_string_equal(session_keys(), " 1 2");
    fake.region_ms += LIMIT_SESSION_S * 1000 + LIMIT_SESSION_KEY_SETTLES_MS;
    report = look();
    assert_string_equal(session_keys(), " 1 2");
    fake.region_ms += 3600 * 1000;
    report = look();
    assert_string_equal(session_keys(), " 2");
    assert_int_equal(report.failed, 0);
    assert_int_equal(fake.proposed, 4);
}

/* The former key has a successor for an hour, and sessions that live, whatever clocks say that are
 * days ahead over a start. */
static void test_a_leap_ends_no_sessions(void **state) {
    char data[] = "/tmp/redoubt-jobs-XXXXXX", path[64];
    const int64_t passes_ms[] = {0, 30 * KIT_DAY_MS, 8 * KIT_DAY_MS};
    const char *const keys[] = {" 1", " 1 2", " 1 2"};

    fake.options.data = mkdtemp(data);
    assert_non_null(fake.options.data);
    (void)snprintf(path, sizeof(path), "%s/region-time", data);
    for (size_t start = 0; start < ARRAY_LEN(keys); start++) {
        restart(fake.keyring);
        fake.region_ms += passes_ms[start];
        (void)look();
        fake.mono_ms += start == 1 ? 10 * 60 * 1000 : 0; /* a month off, and it is renewed */
        (void)look();
        assert_string_equal(session_keys(), keys[start]);
    }
    fake.mono_ms += 10 * 60 * 1000;
    (void)look();
    assert_string_equal(session_keys(), " 2");
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(data), 0);
}

/* Who leads a region that is only being made does not rest for an interval first: clients wait. */
static void test_a_young_region_has_its_key_soon(void **state) {
    rig_stop();
    machine_fini(&fake.m);
    machine_open(&fake.m);
    fake.options.interval_ms = 3600 * 1000;
    restart(fake.keyring);
    run_for(1000);
    assert_int_equal(fake.proposed, 0);
    machine_begin(&fake.m, EAST);
    run_for(250);
    assert_int_equal(fake.proposed, 1);
    assert_string_equal(session_keys(), " 1");
}

/* ---- KMS keys ---- */

/* One event of the key, which begins and ends with these. */
static void told(const char *name, const char *id, const char *details) {
    char text[512];

    (void)snprintf(text, sizeof(text), "\"eventSource\":\"kms.amazonaws.com\",\"eventName\":\"%s\"",
                   name);
    assert_non_null(strstr(fake.told, text));
    (void)snprintf(text, sizeof(text),
                   "\"resources\":[{\"accountId\":\"" ACCOUNT "\",\"type\":\"AWS::KMS::Key\","
                   "\"ARN\":\"arn:aws:kms:" EAST ":" ACCOUNT ":key/%s\"}],"
                   "\"serviceEventDetails\":{%s\"keyId\":\"%s\"}",
                   id, details, id);
    assert_non_null(strstr(fake.told, text));
    assert_ptr_equal(strchr(fake.told, '\n'), fake.told + strlen(fake.told) - 1);
    fake.told[0] = '\0';
}

/* A customer's key with one version, as KEY_CREATE leaves none. */
static void put_key(Redoubt__Key *key) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;

    put.account = (char *)(uintptr_t)ACCOUNT;
    put.key = key;
    put.has_from_revision = key->revision > 0;
    put.from_revision = key->revision;
    key->has_revision = true;
    key->revision++;
    expect_ok(machine_apply(&fake.m, COMMAND_KEY_PUT, &put.base));
}

static Redoubt__Key *read_key(const char *id) {
    Redoubt__Key *key = NULL;

    assert_int_equal(view_key(machine_view(&fake.m), ACCOUNT, id, &key), OK);
    return key;
}

/* New material each 90 days while it is enabled, its end when the waiting period is over. */
static void test_keys_age(void **state) {
    struct jobs_report report;
    Redoubt__Key *key = NULL;
    char id[UUID_TEXT];
    struct err err;

    fake.options.trail = (struct trail *)&fake;
    restart(fake.keyring);
    assert_int_equal(vault_new_key(fake.keyring, &fake_world, ACCOUNT, &key, &err), OK);
    (void)snprintf(id, sizeof(id), "%s", key->id);
    key->has_is_customers = true;
    key->is_customers = true;
    key->has_rotation_days = true;
    key->rotation_days = 90;
    key->has_next_rotation_ms = true;
    key->next_rotation_ms = fake.region_ms + 90 * KIT_DAY_MS;
    put_key(key);
    redoubt__key__free_unpacked(key, NULL);

    fake.mono_ms += LIMIT_JOBS_KEYS_MS;
    report = look();
    assert_int_equal(report.keys_rotated + report.failed, 0);
    time_passes(90 * KIT_DAY_MS);
    fake.looks = 0;
    run_for(INTERVAL_MS + 1); /* all keys are read once a minute, unless the job is woken */
    assert_int_equal(fake.looks, 1);
    assert_string_equal(fake.told, "");
    fake.mono_ms += LIMIT_JOBS_KEYS_MS;
    report = look();
    assert_int_equal(report.keys_rotated, 1);
    told("RotateKey", id, "\"rotationType\":\"AUTOMATIC\",");
    key = read_key(id);
    assert_int_equal(key->n_versions, 2);
    assert_int_equal(key->n_rotations, 1);
    assert_int_equal(key->next_rotation_ms, fake.region_ms + 90 * KIT_DAY_MS);

    key->state = REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
    key->has_deletion_ms = true;
    key->deletion_ms = fake.region_ms + 100 * KIT_DAY_MS;
    put_key(key);
    redoubt__key__free_unpacked(key, NULL);
    time_passes(99 * KIT_DAY_MS); /* beyond the next rotation, which does not happen any more */
    fake.mono_ms += LIMIT_JOBS_KEYS_MS;
    report = look();
    assert_int_equal(report.keys_rotated + report.keys_purged, 0);
    assert_string_equal(fake.told, "");
    time_passes(KIT_DAY_MS);
    fake.mono_ms += LIMIT_JOBS_KEYS_MS;
    report = look();
    assert_int_equal(report.keys_purged, 1);
    told("DeleteKey", id, "");
    assert_null(read_key(id));
}

/* More of them expire than one batch holds, and the one that was overwritten a day later stays. */
static void test_overwritten_secrets_expire(void **state) {
    struct machine west;
    uint64_t count = 0;

    machine_init(&west, WEST);
    for (int i = 0; i <= LIMIT_JOBS_BATCH + 1; i++) {
        char name[16];
        const struct call call = {.name = name,
                                  .suffix = "WWWWWW",
                                  .token = "t1",
                                  .text = "west",
                                  .targets = {EAST},
                                  .force = true};
        (void)snprintf(name, sizeof(name), "s%d", i);
        west.now_ms += i > LIMIT_JOBS_BATCH ? KIT_DAY_MS : 0;
        create(name, "AAAAAA");
        expect_ok(do_create(&west, &call));
        assert_int_equal(exchange(&west, &fake.m), REDOUBT__VERDICT__VERDICT_APPLIED);
    }
    machine_fini(&west);
    time_passes(30 * KIT_DAY_MS - 1);
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 0);
    time_passes(1);
    expect_look(0, 0);
    assert_int_equal(view_overwritten_count(machine_view(&fake.m), ACCOUNT, &count), OK);
    assert_int_equal(count, 1);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static void test_only_the_primary_of_a_group_purges(void **state) {
    machine_create_group(&fake.m);
    for (int i = 0; i <= LIMIT_JOBS_BATCH; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "g%d", i);
        create(name, "AAAAAA");
        schedule(name, 7);
    }
    create("z", "AAAAAA");
    schedule("z", 8);
    time_passes(9 * KIT_DAY_MS);
    machine_promise(&fake.m, SOUTH);
    expect_look(1, 0);
    machine_promise(&fake.m, EAST);
    expect_look(0, 0);
    assert_int_equal(fake.proposed, 1);
    machine_promise(&fake.m, NULL);
    expect_look(LIMIT_JOBS_BATCH + 1, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_the_primary_of_a_group_purges, setup, teardown),
        TEST(test_the_window_ends),
        TEST(test_a_leap_over_the_start),
        TEST(test_a_restored_secret_stays),
        TEST(test_many_at_once),
        TEST(test_old_versions_go),
        TEST(test_what_is_stuck_is_passed_over),
        TEST(test_scheduled_secrets_keep_their_versions),
        TEST(test_only_the_leader_looks),
        TEST(test_nothing_is_due_without_a_time),
        TEST(test_times_out_of_the_way),
        TEST(test_what_was_not_decided_is_tried_again),
        TEST(test_the_job_rests),
        TEST(test_a_stop_while_a_command_is_in_flight),
        TEST(test_a_sealed_node_says_nothing),
        TEST(test_session_keys),
        TEST(test_a_leap_ends_no_sessions),
        TEST(test_a_young_region_has_its_key_soon),
        TEST(test_keys_age),
        TEST(test_overwritten_secrets_expire),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
