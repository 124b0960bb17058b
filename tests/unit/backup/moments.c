/* Any moment of a region's past comes back exactly: a node lives, its log and backups go to a
 * folder, and states that are rebuilt from there have the hash that the state had then.
 *
 * REDOUBT_SEED=n begins elsewhere. */
#include "tests/unit/backup/past.h"

#include "backup/rebuild.h"
#include "backup/restored.h"
#include "backup/retention.h"
#include "state/commands/envelope.h"
#include "storage/sign_outs.h"

enum { REBUILDS = 12, SEEDS = 3 };

static uint64_t index_at(const struct past *past, int64_t at_ms) {
    uint64_t index = past->m.index;

    while (index > 0 && past->dates[index] > at_ms) {
        index--;
    }
    return index;
}

/* Returns the entry up to which it was known, and whether that was the very state of that moment.
 */
static uint64_t expect_moment(struct past *past, int64_t at_ms, bool *ret_is_all) {
    char path[SCRATCH_PATH + 16];
    const struct rebuild_options options = {
        .repository = past->repository, .region = EAST, .path = path, .at_ms = at_ms};
    const uint64_t index = index_at(past, at_ms);
    struct rebuilt rebuilt;
    uint64_t hash = 0;
    struct view *view;
    struct err err;

    (void)snprintf(path, sizeof(path), "%s/rebuilt", past->folder);
    expect_ok_or_say(state_rebuild(&options, &rebuilt, &err), &err);
    view = view_new(rebuilt.engine);
    assert_int_equal(view_state_hash(view, &hash), OK);
    view_free(view);
    engine_close(rebuilt.engine);
    scratch_remove(path);
    assert_true(rebuilt.index <= index);
    /* Where the log is cut before a clock is right again, that is not known. */
    assert_true(!rebuilt.is_exact || rebuilt.index == index ||
                past->dates[rebuilt.index + 1] > at_ms + JUMP_MS / 2);
    assert_true(hash == past->hashes[rebuilt.index]);
    *ret_is_all = rebuilt.index == index;
    return rebuilt.index;
}

static uint64_t first_seed(void) {
    const char *given = getenv("REDOUBT_SEED");

    return given != NULL ? strtoull(given, NULL, 0) : 1;
}

/* From now on nothing before `from_ms` is promised. */
static void forget_before(struct past *past, int64_t from_ms) {
    struct retained retained;
    struct err err;

    expect_ok_or_say(retention_apply(past->repository, from_ms, past->m.now_ms, &retained, &err),
                     &err);
    assert_true(retained.from_ms <= from_ms);
    assert_true(retained.backups > 0 && retained.backups + retained.removed == past->n_backups);
}

static void any_moment_comes_back(void **state) {
    static struct past past;
    struct world world;

    for (uint64_t seed = first_seed(); seed < first_seed() + SEEDS; seed++) {
        uint64_t known[REBUILDS];
        int64_t moments[REBUILDS];
        unsigned exact = 0;
        bool is_all;
        print_message("seed %" PRIu64 "\n", seed);
        past_init(&past, &world, seed);
        while (past.m.index < STEPS) {
            const int what = below(&past, 100);
            if (what < 78) {
                change(&past);
            } else if (what < 80 && past.former != NULL) {
                send_of(&past, past.former);
            } else if (what < 92) {
                send_log(&past);
            } else if (what < 95) {
                take(&past);
            } else if (what < 98) {
                change_leader(&past);
            } else if (what < 99) {
                cut_log(&past);
            } else {
                jump(&past);
            }
        }
        while (past.jump > 0) {
            change(&past);
        }
        send_log(&past);
        assert_int_equal(expect_moment(&past, REBUILD_LATEST, &is_all), past.m.index);
        for (int i = 0; i < REBUILDS; i++) {
            const int64_t began_ms = past.dates[1];
            moments[i] = began_ms + below(&past, (unsigned)(past.m.now_ms - began_ms));
            known[i] = expect_moment(&past, moments[i], &is_all);
            exact += is_all;
        }
        print_message("%u of %d moments exactly\n", exact, REBUILDS);
        assert_true(exact > REBUILDS / 3);
        forget_before(&past, moments[0]);
        for (int i = 0; i < REBUILDS; i++) {
            if (moments[i] >= moments[0]) {
                assert_int_equal(expect_moment(&past, moments[i], &is_all), known[i]);
            }
        }
        past_fini(&past);
    }
}

/* A region's first leader may take a backup before it has applied the region's first command. */
static void a_backup_of_the_empty_state_comes_back(void **state) {
    static struct past past;
    struct world world;
    bool is_all;

    past_open(&past, &world, 1);
    send_log(&past);
    machine_begin(&past.m, EAST);
    follow(&past);
    for (int i = 0; i < 20; i++) {
        change(&past);
    }
    send_log(&past);
    assert_int_equal(past.n_backups, 1);
    assert_int_equal(past.backed_up[0], 0);
    assert_int_equal(expect_moment(&past, REBUILD_LATEST, &is_all), past.m.index);
    past_fini(&past);
}

/* Adds a heartbeat to the entry that follow() will store next. */
static void add_heartbeat(struct past *past, int64_t heard_ms) {
    Redoubt__InboundBatch heartbeat = REDOUBT__INBOUND_BATCH__INIT;
    char west[] = WEST;
    uint8_t payload[64];

    heartbeat.from_region = west;
    heartbeat.has_now_ms = true;
    heartbeat.now_ms = heard_ms;
    envelope_append(&past->tape, COMMAND_INBOUND_BATCH, 1, payload,
                    redoubt__inbound_batch__pack(&heartbeat, payload));
}

/* The node merges the record of a key that another region has deleted at `deleted_ms`. Unless
 * `heard_ms` is 0, a deferred heartbeat of that time shares the entry. */
static void merge_deletion(struct past *past, int64_t deleted_ms, int64_t heard_ms) {
    Redoubt__Deactivation record = REDOUBT__DEACTIVATION__INIT, *records = &record;
    Redoubt__Deactivations merge = REDOUBT__DEACTIVATIONS__INIT;
    char key_id[32];

    (void)snprintf(key_id, sizeof(key_id), "AKIA%016" PRIu64, past->m.index);
    record.key_id = key_id;
    record.has_is_deleted = record.is_deleted = record.has_deletion = true;
    record.deletion = (uint64_t)deleted_ms;
    merge.items = &records;
    merge.n_items = 1;
    expect_ok(machine_apply(&past->m, COMMAND_DIRECTORY_MERGE, &merge.base));
    if (heard_ms != 0) {
        add_heartbeat(past, heard_ms);
    }
    follow(past);
}

static void expect_stop_before_later_merge(bool has_heartbeats) {
    static struct past past;
    struct world world;
    bool is_all;

    past_init(&past, &world, first_seed());
    change(&past);
    take(&past);
    /* The other region's clock is ahead. */
    merge_deletion(&past, past.m.now_ms + JUMP_MS, has_heartbeats ? past.m.now_ms : 0);
    change(&past);
    merge_deletion(&past, past.m.now_ms - JUMP_MS, has_heartbeats ? past.m.now_ms : 0);
    const uint64_t index = past.m.index;
    const int64_t before_ms = past.m.now_ms + 1;

    past.m.now_ms += 2;
    merge_deletion(&past, past.m.now_ms, has_heartbeats ? before_ms - 1 : 0);
    change(&past);
    send_log(&past);
    assert_int_equal(expect_moment(&past, before_ms, &is_all), index);
    assert_int_equal(expect_moment(&past, REBUILD_LATEST, &is_all), past.m.index);
    past_fini(&past);
}

static void a_merge_is_no_older_than_its_records(void **state) {
    expect_stop_before_later_merge(false);
}

static void an_earlier_heartbeat_does_not_date_a_merge(void **state) {
    expect_stop_before_later_merge(true);
}

static void sign_out(struct past *past, const char *identity) {
    Redoubt__SignOutsMerge merge = REDOUBT__SIGN_OUTS_MERGE__INIT;
    Redoubt__SignOuts row = REDOUBT__SIGN_OUTS__INIT, *rows = &row;
    uint8_t bytes[SIGN_OUT_BYTES];

    sign_out_pack(&(struct sign_out){1, 1, past->m.now_ms, past->m.now_ms + JUMP_MS}, bytes);
    row.identity = (char *)(uintptr_t)identity;
    row.has_records = true;
    row.records = (ProtobufCBinaryData){.len = sizeof(bytes), .data = bytes};
    merge.rows = &rows;
    merge.n_rows = 1;
    expect_ok(machine_apply(&past->m, COMMAND_SIGN_OUTS_MERGE, &merge.base));
    follow(past);
}

/* The sign-out has no date, and the entry before it has an earlier one than the restored time. */
static void a_change_behind_the_stop_at_a_merge_is_reported(void **state) {
    static struct past past;
    struct world world;
    struct restored restored = {.at_ms = 0};
    char path[SCRATCH_PATH + 16];
    struct err err;

    past_init(&past, &world, first_seed());
    change(&past);
    take(&past);
    restored.at_ms = past.m.now_ms + 1;
    past.m.now_ms += 2;
    merge_deletion(&past, past.m.now_ms, restored.at_ms - 1);
    sign_out(&past, "AROA1");
    send_log(&past);

    (void)snprintf(path, sizeof(path), "%s/rebuilt", past.folder);
    const struct rebuild_options options = {
        .repository = past.repository, .region = EAST, .path = path, .at_ms = restored.at_ms};

    expect_ok_or_say(state_rebuild(&options, &restored.rebuilt, &err), &err);
    expect_ok_or_say(restored_read_since(&restored, past.repository, past.m.now_ms, &err), &err);
    assert_int_equal(restored.since.n, 1);
    assert_string_equal(restored.since.items[0].name, "sign-out/AROA1");
    since_free(&restored.since);
    engine_close(restored.rebuilt.engine);
    past_fini(&past);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_moment_comes_back),
        cmocka_unit_test(a_backup_of_the_empty_state_comes_back),
        cmocka_unit_test(a_merge_is_no_older_than_its_records),
        cmocka_unit_test(an_earlier_heartbeat_does_not_date_a_merge),
        cmocka_unit_test(a_change_behind_the_stop_at_a_merge_is_reported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
