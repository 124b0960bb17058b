/* A rehearsal keeps only the soft fields, and no committed transaction sees them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "storage/groups/groups.h"
#include "storage/soft_state.h"
#include "tests/unit/storage/scratch.h"

enum { ID = 7, STORED_MS = 1000 * 1000, BEAT_MS = LIMIT_GROUP_HEARTBEAT_MS };

static struct engine *engine;
static struct txn *txn;
static uint64_t applied;
static char west[] = "us-west-2";

static void put_log(int64_t heard_ms, uint64_t cursor) {
    Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;
    Redoubt__GroupPeer peer = REDOUBT__GROUP_PEER__INIT, *peers = &peer;

    peer.region = west;
    FIELD_SET(&peer, heard_ms, heard_ms);
    FIELD_SET(&peer, cursor, cursor);
    log.peers = &peers;
    log.n_peers = 1;
    txn_put_group_log(txn, ID, &log);
}

static int64_t heard_in(const struct view *view) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

    assert_int_equal(view_group_log(view, ID, &log), OK);
    return log->peers[0]->heard_ms;
}

static int64_t heard_by_readers(void) {
    struct view *view = view_new(engine);
    const int64_t heard_ms = heard_in(view);

    view_free(view);
    return heard_ms;
}

static bool rehearse(int64_t heard_ms, uint64_t cursor) {
    txn_begin_rehearsal(txn);
    put_log(heard_ms, cursor);
    return txn_end_rehearsal(txn) != REHEARSAL_NEWS;
}

static int set_up(void **state) {
    engine = scratch_open(NULL);
    txn = txn_new(engine);
    put_log(STORED_MS, 1);
    txn_commit(txn, ++applied);
    return 0;
}

static int tear_down(void **state) {
    txn_free(txn);
    engine_close(engine);
    return 0;
}

static void test_readers_see_the_latest_time_and_commands_the_stored_one(void **state) {
    for (int64_t beat = 1; beat <= 10; beat++) {
        assert_true(rehearse(STORED_MS + beat * BEAT_MS, 1));
        assert_int_equal(heard_by_readers(), STORED_MS + beat * BEAT_MS);
        assert_int_equal(heard_in(txn_view(txn)), STORED_MS);
    }
    txn_commit(txn, ++applied);
    assert_int_equal(heard_by_readers(), STORED_MS + 10 * BEAT_MS);
}

static void test_a_committed_change_ends_the_soft_version(void **state) {
    assert_true(rehearse(STORED_MS + BEAT_MS, 1));
    put_log(STORED_MS, 2);
    txn_commit(txn, ++applied);
    assert_int_equal(heard_by_readers(), STORED_MS);
}

static void test_a_repeated_time_changes_nothing(void **state) {
    assert_true(rehearse(STORED_MS + BEAT_MS, 1));
    txn_begin_rehearsal(txn);
    put_log(STORED_MS + BEAT_MS, 1);
    assert_int_equal(txn_end_rehearsal(txn), REHEARSAL_NOTHING);
}

static void test_news_is_not_kept(void **state) {
    assert_false(rehearse(STORED_MS + BEAT_MS, 2));
    assert_false(rehearse(STORED_MS + LIMIT_GROUP_SILENCE_MS, 1));
    assert_false(rehearse(STORED_MS - 1, 1));

    txn_begin_rehearsal(txn);
    put_log(STORED_MS + BEAT_MS, 1);
    txn_put_group_head(txn, ID, 5);
    assert_int_equal(txn_end_rehearsal(txn), REHEARSAL_NEWS);

    txn_commit(txn, ++applied);
    uint64_t head = 1;

    assert_int_equal(view_group_head(txn_view(txn), ID, &head), OK);
    assert_int_equal(head, 0);
    assert_int_equal(heard_by_readers(), STORED_MS);
}

static void put_watermark(int64_t heard_ms, uint64_t waiting) {
    Redoubt__Watermark watermark = REDOUBT__WATERMARK__INIT;

    watermark.region = west;
    FIELD_SET(&watermark, heard_ms, heard_ms);
    FIELD_SET(&watermark, complete_ms, heard_ms - 1);
    FIELD_SET(&watermark, waiting, waiting);
    txn_put_watermark(txn, &watermark);
}

static void test_a_watermark_is_soft_only_while_nothing_waits(void **state) {
    for (uint64_t waiting = 0; waiting <= 1; waiting++) {
        Redoubt__Watermark *seen = NULL;

        put_watermark(STORED_MS, waiting);
        txn_commit(txn, ++applied);
        txn_begin_rehearsal(txn);
        put_watermark(STORED_MS + BEAT_MS, waiting);
        assert_int_equal(txn_end_rehearsal(txn), waiting == 0 ? REHEARSAL_SOFT : REHEARSAL_NEWS);
        struct view *view = view_new(engine);

        assert_int_equal(view_watermark(view, west, &seen), OK);
        assert_int_equal(seen->complete_ms, STORED_MS - 1 + (waiting == 0 ? BEAT_MS : 0));
        redoubt__watermark__free_unpacked(seen, NULL);
        view_free(view);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_readers_see_the_latest_time_and_commands_the_stored_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_committed_change_ends_the_soft_version, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_repeated_time_changes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_news_is_not_kept, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_watermark_is_soft_only_while_nothing_waits, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
