/* What waits for each region, counted for the metrics and the board; and the board itself. */
#include "replication/backlog.h"
#include "base/metrics.h" /* its table has a V too */

#include "replication/ship_board.h"
#include "tests/unit/state/commands/regions.h"
#include "tests/unit/support/job_rig.h"

/* --- in the place of the node and the clock --- */

static bool leads;
static uint64_t now_ms;

bool node_is_current_leader(const struct node *node) {
    return leads;
}

enum errc node_propose(struct node *node, struct proposal *proposal) {
    return ERR_UNAVAILABLE;
}

bool node_is_leader(const struct node *node) {
    return leads;
}

static int64_t wall_ms(void *ctx) {
    return KIT_NOW + 4000;
}

static uint64_t mono_ms(void *ctx) {
    return now_ms;
}

static const struct world world = {.wall_ms = wall_ms, .mono_ms = mono_ms};

/* --- tests --- */

/* The line of a metric and region, or nothing. */
static void expect_metric(const char *line, bool is_there) {
    struct buf text;

    buf_init(&text, LIMIT_METRICS_TEXT);
    metrics_write(&text);
    buf_append_u8(&text, 0);
    assert_false(text.failed);
    if ((strstr((const char *)text.data, line) != NULL) != is_there) {
        fail_msg("%s: %s", is_there ? "missing" : "there", line);
    }
    buf_fini(&text);
}

static void count_again(void) {
    now_ms += LIMIT_BACKLOG_MS;
    (void)rig_run();
}

static void test_counts(void **state) {
    struct regions *r = *state;
    struct ship_board *board = ship_board_new();
    struct ship_state seen;

    assert_non_null(board);
    rig.bindings[JOB_BACKLOG] = (struct job_binding){backlog_job, board};
    rig_start((struct job_host){.engine = r->east.engines[0], .world = &world});
    metrics_label(METRIC_BY_REGION, 0, WEST);
    metrics_label(METRIC_BY_REGION, 1, SOUTH);
    create(&r->west, "WWWWWW", "west");
    create(&r->east, "AAAAAA", "v1");
    expect_ok(do_add(&r->east, &to_west));

    leads = false;
    count_again();
    ship_board_read(board, WEST, &seen);
    assert_int_equal(seen.counted_ms, 0);
    expect_metric("redoubt_replication_lag_seconds{", false);

    leads = true;
    count_again();
    ship_board_read(board, WEST, &seen);
    assert_int_equal(seen.counted_ms, KIT_NOW + 4000);
    assert_int_equal(seen.sum.waiting, 1);
    assert_int_equal(seen.sum.since_ms, KIT_NOW);
    expect_metric("redoubt_replication_lag_seconds{region=\"" WEST "\"} 4.000\n", true);
    expect_metric("redoubt_replication_lag_seconds{region=\"" SOUTH "\"} 0.000\n", true);
    expect_metric("redoubt_replication_waiting_entries{region=\"" WEST "\"} 1\n", true);

    assert_int_equal(exchange(&r->east, &r->west), V(NAME_TAKEN));
    count_again();
    ship_board_read(board, WEST, &seen);
    assert_int_equal(seen.sum.waiting, 0);
    assert_int_equal(seen.sum.failed, 1);
    expect_metric("redoubt_replication_lag_seconds{region=\"" WEST "\"} 0.000\n", true);
    expect_metric("redoubt_replication_failed_links{region=\"" WEST "\"} 1\n", true);

    leads = false; /* another node's numbers count now */
    count_again();
    ship_board_read(board, WEST, &seen);
    assert_int_equal(seen.sum.failed, 0);
    expect_metric("redoubt_replication_failed_links{", false);
    rig_stop();
    ship_board_free(board);
}

static void test_a_full_board(void **state) {
    struct ship_board *board = ship_board_new();
    struct ship_count count = {.region = "late", .sum = {.waiting = 1}};
    struct ship_state seen;
    char name[32];

    for (int i = 0; i < LIMIT_SHIP_ROWS; i++) {
        (void)snprintf(name, sizeof(name), "r%d", i);
        ship_board_fail(board, name, OUTAGE_UNREACHABLE, "away", 1000 + i, 0);
    }
    ship_board_fail(board, "late", OUTAGE_REFUSED, "no room", 1, 0);
    ship_board_read(board, "late", &seen);
    assert_int_equal(seen.outage, OUTAGE_NONE);
    ship_board_restore(board, "r7"); /* well: it makes room */
    ship_board_count(board, &count, 1, 5);
    ship_board_read(board, "late", &seen);
    assert_int_equal(seen.sum.waiting, 1);
    ship_board_read(board, "r7", &seen);
    assert_string_equal(seen.error, "");
    ship_board_read(board, "r8", &seen);
    assert_int_equal(seen.since_ms, 1008);
    ship_board_free(board);

    /* Nobody asks. */
    ship_board_fail(NULL, "a", OUTAGE_LOCAL, "x", 1, 1);
    ship_board_restore(NULL, "a");
    ship_board_read(NULL, "a", &seen);
    assert_string_equal(seen.region, "a");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_counts),
        T(test_a_full_board),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
