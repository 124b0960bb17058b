/* Objects of a target are removed or damaged. Whenever the status or a listing promises a point in
 * time, its restore succeeds. The server reports each fault and makes the latest state safe again.
 *
 * REDOUBT_SEED=n runs the property test with another seed. */
#include "tests/unit/backup/manager/rig.h"

#include "backup/coverage.h"
#include "backup/detour.h"
#include "tests/unit/support/shell.h"

#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

enum kind { MANIFEST, ROWS, DIGESTS, SEGMENT, KEY, INVENTORY, KINDS };
enum harm { REMOVE, TRUNCATE, EXTEND, FLIP, FLIP_HEADER, HARMS };
enum { PATH = 2 * SCRATCH_PATH, SAMPLES = 2, CHECKS_MAX = 40, HEADER = 24 };

static const char *const patterns[KINDS] = {"backups/*", "state/*/rows-*", "state/*/digests-*",
                                            "log/*/*",   "keys/*",         "checked"};
static const struct read_budget everything = {UINT64_MAX, UINT64_MAX}, nothing = {0, 0};
static const uint64_t forever_ms = UINT32_MAX;

/* ---- The region ---- */

static void wait_for(int64_t ms) {
    pass(ms);
    fake.past.m.now_ms = fake.wall_ms;
}

/* Each change gets a segment of its own. */
static void write_segments(struct backup_manager *manager, int n) {
    for (int i = 0; i < n; i++) {
        write_some(1);
        pass(fake.past.m.now_ms - fake.wall_ms);
        (void)manager_send_log(manager);
        wait_for(LIMIT_SEGMENT_MS);
    }
}

/* Runs the server through one check, with enough turns to heal and to save what it has found. */
static struct backup_status run_check(struct backup_manager *manager) {
    struct backup_status status;

    wait_for(2 * CHECK_MS);
    for (int i = 0; i < 5; i++) {
        turn(manager);
        wait_for(LIMIT_TARGET_REWRITE_MS);
    }
    backup_manager_status(manager, &status);
    return status;
}

static void take_backup(struct backup_manager *manager) {
    wait_for(INTERVAL_MS);
    (void)run_check(manager);
}

/* ---- Harm ---- */

/* Returns an object of this kind: the one at `at` in order of name, from the end if negative. */
static const char *find_object(enum kind kind, int at) {
    static char path[PATH];
    glob_t found;

    (void)snprintf(path, sizeof(path), "%s/" EAST "/%s", fake.target, patterns[kind]);
    assert_int_equal(glob(path, 0, NULL, &found), 0);
    (void)snprintf(
        path, sizeof(path), "%s",
        found.gl_pathv[at < 0 ? found.gl_pathc - (size_t)-at : (size_t)at % found.gl_pathc]);
    globfree(&found);
    return path;
}

static void flip_bit(const char *path, long offset) {
    FILE *file = fopen(path, "r+b");
    int byte;

    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    byte = fgetc(file) ^ 1 << below(&fake.past, 8);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_int_not_equal(fputc(byte, file), EOF);
    assert_int_equal(fclose(file), 0);
}

static void harm_object(const char *path, enum harm harm) {
    struct stat file;

    assert_int_equal(stat(path, &file), 0);
    if (harm == REMOVE) {
        assert_int_equal(remove(path), 0);
    } else if (harm == EXTEND) {
        assert_int_equal(truncate(path, file.st_size + 1 + below(&fake.past, 100)), 0);
    } else if (harm == TRUNCATE) {
        assert_int_equal(truncate(path, below(&fake.past, (unsigned)file.st_size + !file.st_size)),
                         0);
    } else {
        flip_bit(path,
                 below(&fake.past, harm == FLIP ? (unsigned)file.st_size + !file.st_size : HEADER));
    }
}

/* ---- Promises ---- */

/* Does what `redoubt backup list` does, but reads known objects again only within `scrub`. */
static struct coverage list(struct read_budget required, struct read_budget scrub, bool saves) {
    struct inventory inventory = {.n = 0};
    const struct survey_options options = {.repository = open_target(),
                                           .inventory = &inventory,
                                           .now_ms = fake.wall_ms,
                                           .keep_ms = forever_ms,
                                           .required = required,
                                           .scrub = scrub,
                                           .has_recovery_key = fake.recovery_key != NULL};
    struct coverage coverage;
    struct err err;

    expect_ok_or_say(inventory_load(&inventory, options.repository, &err), &err);
    expect_ok_or_say(coverage_read(&options, &coverage, &err), &err);
    if (saves) {
        expect_ok_or_say(inventory_save(&inventory, options.repository, &err), &err);
    }
    inventory_fini(&inventory);
    repository_close(options.repository);
    return coverage;
}

static bool is_promised(const struct coverage *coverage, int64_t at_ms) {
    for (size_t i = 0; i < coverage->n_spans; i++) {
        const struct coverage_span *span = &coverage->spans[i];
        if (span->why[0] == '\0' && span->from_ms <= at_ms && at_ms <= span->to_ms) {
            return true;
        }
    }
    return false;
}

/* The restore must give exactly the state that the region had then. */
static void expect_restore(int64_t at_ms) {
    char path[PATH];
    const struct rebuild_options options = {
        .repository = open_target(), .region = EAST, .path = path, .at_ms = at_ms};
    uint64_t index = fake.past.m.index, hash = 0;
    struct rebuilt rebuilt;
    struct detour detour;
    struct view *view;
    struct err err;

    while (fake.past.dates[index] > at_ms) {
        index--;
    }
    (void)snprintf(path, sizeof(path), "%s/rebuilt", fake.past.folder);
    expect_ok_or_say(state_rebuild_around(&options, &rebuilt, &detour, &err), &err);
    view = view_new(rebuilt.engine);
    assert_int_equal(view_state_hash(view, &hash), OK);
    view_free(view);
    assert_int_equal(rebuilt.index, index);
    assert_true(hash == fake.past.hashes[index]);
    engine_close(rebuilt.engine);
    scratch_remove(path);
    repository_close(options.repository);
}

/* Restores the point in time that the harm has put at risk, and some others, if they are promised.
 * A wrong rule shows at the ends of a span first. Takes the coverage. */
static void expect_promises(struct coverage coverage, int64_t at_risk_ms) {
    if (is_promised(&coverage, at_risk_ms)) {
        expect_restore(at_risk_ms);
    }
    for (int i = 0; i < SAMPLES && coverage.n_spans > 0; i++) {
        const struct coverage_span *span =
            &coverage.spans[below(&fake.past, (unsigned)coverage.n_spans)];
        const int64_t moments[] = {
            span->from_ms, span->to_ms,
            span->from_ms + below(&fake.past, (unsigned)(span->to_ms - span->from_ms + 1))};
        if (span->why[0] == '\0') {
            expect_restore(moments[below(&fake.past, ARRAY_LEN(moments))]);
        }
    }
    coverage_fini(&coverage);
}

/* Returns a point in time whose restore reads this object, if any does. */
static int64_t time_at_risk(const char *path, enum kind kind) {
    const char *name = strchr(path + strlen(fake.target) + strlen("/" EAST "/"), '/');

    if (kind == SEGMENT) {
        return fake.past.dates[strtoull(strrchr(path, '/') + 1, NULL, 16)];
    }
    return kind < SEGMENT ? strtoll(strchr(name, '-') + 1, NULL, 16) : fake.wall_ms;
}

static void expect_recovery_key_opens(void) {
    static struct recovered recovered;
    struct repository *repository = open_target();
    struct recovery_key *key = NULL;
    char path[PATH];
    struct err err;

    (void)snprintf(path, sizeof(path), "%s/recovery.pem", fake.past.folder);
    expect_ok_or_say(recovery_key_open(path, true, &key, &err), &err);
    expect_ok_or_say(recovery_read(repository, key, &recovered, &err), &err);
    assert_int_equal(recovered.roots[0].key[0], 7);
    recovery_key_free(key);
    repository_close(repository);
}

static bool has_read_all_since(const struct backup_manager *manager, int64_t since_ms) {
    const struct inventory *inventory = &manager->backups.checks.inventory;

    for (size_t i = 0; i < inventory->n; i++) {
        if (inventory->objects[i].is_listed && inventory->objects[i].read_ms <= since_ms) {
            return false;
        }
    }
    return true;
}

/* With `is_newest`, the object is one that the latest state needs. */
static void harm_and_heal(struct backup_manager *manager, enum kind kind, enum harm harm,
                          bool is_newest) {
    const int newest = kind == SEGMENT ? -1 - below(&fake.past, 2) : -1;
    const char *path = find_object(kind, is_newest ? newest : below(&fake.past, 1000));
    const int64_t at_risk_ms = time_at_risk(path, kind), harmed_ms = fake.wall_ms;
    struct backup_status status;
    int checks = 0;

    print_message("harm %d to %s\n", harm, path + strlen(fake.target));
    harm_object(path, harm);
    /* A listing shows a removal at once. Only reading shows damage. */
    expect_promises(list(everything, harm == REMOVE ? nothing : everything, false), at_risk_ms);
    do {
        assert_true(checks++ < CHECKS_MAX);
        status = run_check(manager);
    } while (!has_read_all_since(manager, harmed_ms));
    if (kind == KEY || (is_newest && kind != INVENTORY)) {
        assert_true(status.is_damaged && status.fault_ms > harmed_ms);
    }
    assert_false(status.is_unrepaired);
    assert_int_equal(status.lag_ms, 0);
    expect_restore(REBUILD_LATEST);
    expect_recovery_key_opens();
    assert_true(status.complete_ms > 0);
    expect_restore(status.complete_ms +
                   below(&fake.past, (unsigned)(fake.wall_ms - status.complete_ms)));
    /* Without reading anything again, a listing knows what the server has found. */
    if (kind != INVENTORY) {
        expect_promises(list(everything, nothing, false), at_risk_ms);
    }
}

static void every_promise_is_kept(void **state) {
    const char *given = getenv("REDOUBT_SEED");
    const uint64_t seed = given != NULL ? strtoull(given, NULL, 0) : 1;
    static char public_key[PATH];
    struct backup_manager *manager;

    print_message("seed %" PRIu64 "\n", seed);
    fake.past.rng = seed;
    assert_true(shell_run(fake.past.folder,
                          "umask 077 && openssl genpkey -quiet -algorithm RSA -out recovery.pem && "
                          "openssl pkey -in recovery.pem -pubout -out recovery.pub"));
    (void)snprintf(public_key, sizeof(public_key), "%s/recovery.pub", fake.past.folder);
    fake.recovery_key = public_key;
    manager = make(forever_ms);
    (void)run_check(manager);
    for (unsigned round = 0; round < (unsigned)KINDS * HARMS; round++) {
        write_segments(manager, 1 + below(&fake.past, 3));
        if (below(&fake.past, 3) == 0) { /* another node becomes the leader */
            finish(manager);
            manager = make(forever_ms);
        }
        take_backup(manager);
        write_segments(manager, 2 + below(&fake.past, 2));
        harm_and_heal(manager, (enum kind)((round + seed) % KINDS), (enum harm)(round / KINDS),
                      (round / KINDS + seed) % 2 == 1);
    }
    finish(manager);
    fake.recovery_key = NULL;
}

/* ---- Single rules ---- */

/* Returns a leader whose target has one backup, and this many segments after it. */
static struct backup_manager *begin_with(int segments) {
    struct backup_manager *manager = make(forever_ms);

    (void)run_check(manager);
    write_segments(manager, segments);
    (void)run_check(manager);
    return manager;
}

static void a_gap_is_a_problem_and_then_a_notice(void **state) {
    struct backup_manager *manager = begin_with(6);
    const char *path = find_object(SEGMENT, 3);
    const int64_t lost_ms = time_at_risk(path, SEGMENT);
    struct backup_status status;
    struct coverage coverage;

    harm_object(path, REMOVE);
    wait_for(CHECK_MS);
    (void)manager_keep_backups(manager);
    backup_manager_status(manager, &status);
    assert_true(status.is_unrepaired && status.is_damaged && status.complete_ms == 0);
    assert_int_equal(status.lag_ms, UINT64_MAX);
    assert_non_null(strstr(status.fault, strrchr(path, '/')));
    status = run_check(manager);
    assert_true(status.is_damaged && !status.is_unrepaired && status.lag_ms == 0);
    assert_true(status.backups == 2 && status.complete_ms == status.newest_ms);
    coverage = list(everything, nothing, false);
    assert_false(is_promised(&coverage, lost_ms));
    assert_true(is_promised(&coverage, fake.past.dates[3]));
    coverage_fini(&coverage);
    /* The next leader knows that the gap has been reported. */
    finish(manager);
    manager = make(forever_ms);
    wait_for(LIMIT_BACKUP_ALARM_MS);
    status = run_check(manager);
    assert_true(!status.is_damaged && status.faults == 1);
    finish(manager);
}

/* The region was quiet until the second backup, so the later gap is no reason to refuse. */
static void a_later_gap_costs_no_earlier_moment(void **state) {
    struct backup_manager *manager = begin_with(2);
    const int64_t quiet_ms = fake.wall_ms;
    struct coverage coverage;

    take_backup(manager);
    write_segments(manager, 2);
    harm_object(find_object(SEGMENT, -2), REMOVE);
    coverage = list(everything, nothing, false);
    assert_int_equal(coverage.n_findings, 1);
    assert_true(is_promised(&coverage, quiet_ms));
    expect_restore(quiet_ms);
    coverage_fini(&coverage);
    finish(manager);
}

static void a_check_reads_a_bounded_part(void **state) {
    struct backup_manager *manager = begin_with(4 * LIMIT_BACKUP_SCRUB_OBJECTS);
    const struct inventory *inventory = &manager->backups.checks.inventory;
    struct coverage coverage;
    size_t read = 0;

    (void)run_check(manager);
    (void)run_check(manager);
    for (size_t i = 0; i < inventory->n; i++) {
        read += inventory->objects[i].is_fresh;
    }
    assert_in_range(read, LIMIT_BACKUP_SCRUB_OBJECTS, LIMIT_BACKUP_SCRUB_OBJECTS + 4);
    /* Segments that nobody has read are not promised, and are no fault. */
    write_segments(manager, 8);
    coverage = list((struct read_budget){2, UINT64_MAX}, nothing, false);
    assert_true(coverage.survey.unread >= 6 && coverage.n_findings == 0);
    assert_false(is_promised(&coverage, fake.past.dates[fake.past.m.index]));
    assert_non_null(strstr(coverage.spans[coverage.n_spans - 1].why, "not been checked"));
    coverage_fini(&coverage);
    finish(manager);
}

/* The server has just read the damaged segment, so its own turn would not come for several checks.
 */
static void the_server_learns_what_verify_found(void **state) {
    struct backup_manager *manager = begin_with(4 * LIMIT_BACKUP_SCRUB_OBJECTS);
    const struct inventory_object *segment = NULL;
    struct coverage coverage;
    char path[PATH];

    (void)run_check(manager);
    do {
        segment = inventory_next(&manager->backups.checks.inventory, SERIES_FOLDER, segment);
    } while (!segment->is_fresh);
    (void)snprintf(path, sizeof(path), "%s/" EAST "/%s", fake.target, segment->name);
    harm_object(path, FLIP);
    coverage = list(everything, everything, true);
    coverage_fini(&coverage);
    wait_for(CHECK_MS);
    (void)manager_keep_backups(manager);
    assert_int_equal(manager->status.faults, 1);
    finish(manager);
}

static void a_target_that_damages_everything_is_not_flooded(void **state) {
    struct backup_manager *manager = begin_with(1);
    struct backup_status status;

    for (int second = 0; second < 600; second += 5) {
        harm_object(find_object(ROWS, -1), EXTEND);
        wait_for(5000);
        (void)manager_send_log(manager);
        (void)manager_keep_backups(manager);
    }
    backup_manager_status(manager, &status);
    assert_true(status.is_unrepaired && status.lag_ms == UINT64_MAX);
    assert_in_range(status.backups, 3, 6);
    finish(manager);
}

static void a_lost_old_backup_is_reported_until_it_would_have_expired(void **state) {
    struct backup_manager *manager = make(6 * (uint64_t)INTERVAL_MS);

    for (int i = 0; i < 3; i++) {
        take_backup(manager);
    }
    harm_object(find_object(MANIFEST, 0), REMOVE);
    assert_int_equal(run_check(manager).faults, 1);
    for (int i = 0; i < 6; i++) {
        take_backup(manager);
    }
    assert_int_equal(status_of(manager).faults, 0);
    finish(manager);
}

static void the_saved_inventory_of_format_1_opens(void **state) {
    struct repository *repository = open_target();
    struct inventory inventory = {.n = 0};
    const struct inventory_object *segment;
    char command[2 * PATH];
    struct err err;

    (void)snprintf(command, sizeof(command),
                   "mkdir -p %s/" EAST " && cp tests/golden/checked_1/checked %s/" EAST,
                   fake.target, fake.target);
    assert_true(shell_run(".", command));
    expect_ok_or_say(inventory_load(&inventory, repository, &err), &err);
    assert_true(inventory.n == 2 && inventory.found_ms == 1700000003000);
    assert_true(inventory.n_reported == 1 && inventory.reported[0] == 0x12345678);
    segment =
        inventory_find(&inventory, "log/00000001-018bcfe56800-0000000a/0000000000000001-0000000b");
    assert_true(segment->state == OBJECT_INTACT && segment->is_settled && segment->end == 5);
    assert_true(segment->read_ms == 1700000002000 && segment->last_ms == 1700000001000);
    segment =
        inventory_find(&inventory, "log/00000001-018bcfe56800-0000000a/0000000000000005-0000000b");
    assert_true(segment->state == OBJECT_DAMAGED && !segment->is_settled);
    inventory_fini(&inventory);
    repository_close(repository);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_gap_is_a_problem_and_then_a_notice),
        TEST(a_later_gap_costs_no_earlier_moment),
        TEST(a_check_reads_a_bounded_part),
        TEST(the_server_learns_what_verify_found),
        TEST(a_target_that_damages_everything_is_not_flooded),
        TEST(a_lost_old_backup_is_reported_until_it_would_have_expired),
        TEST(the_saved_inventory_of_format_1_opens),
        TEST(every_promise_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
