/* Drives the window of one lane by hand, and against a member behind a link that loses and reorders
 * messages. */
#include "replication/groups/group_window.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROUND_TRIP_MS = 80, START_MS = 1000, SMALL = 500 };

static char east[] = "us-east-1", west[] = "us-west-2";

static Redoubt__GroupPeer report_at(uint64_t cursor) {
    Redoubt__GroupPeer report = REDOUBT__GROUP_PEER__INIT;

    report.cursor = report.complete = cursor;
    return report;
}

static bool answer(struct group_window *window, uint64_t number, uint64_t cursor) {
    const Redoubt__GroupPeer report = report_at(cursor);

    return group_window_answer(window, number, START_MS + ROUND_TRIP_MS, &report);
}

static uint64_t add(struct group_window *window, uint64_t through) {
    return group_window_add(window, START_MS, through, SMALL);
}

static int set_up(void **state) {
    struct group_window *window = calloc(1, sizeof(*window));

    assert_non_null(window);
    assert_true(answer(window, add(window, 100), 100));
    *state = window;
    return 0;
}

static int tear_down(void **state) {
    free(*state);
    return 0;
}

static void a_page_repeats_a_few_stamps_of_a_small_page(void **state) {
    struct group_window *window = *state;

    (void)add(window, 103);
    assert_int_equal(group_window_after(window, 100, false), 100);
    (void)add(window, 150);
    assert_int_equal(group_window_after(window, 100, false), 150 - GROUP_WINDOW_OVERLAP);
    assert_int_equal(group_window_after(window, 100, true), 150);
    (void)group_window_add(window, START_MS, 160, GROUP_WINDOW_SMALL_BYTES + 1);
    assert_int_equal(group_window_after(window, 100, false), 160);
}

static void a_gap_restarts_the_chain_once(void **state) {
    struct group_window *window = *state;
    const uint64_t lost = add(window, 200), second = add(window, 300), third = add(window, 400);

    assert_true(answer(window, second, 100));
    assert_int_equal(group_window_after(window, 100, false), 100);
    (void)add(window, 400);
    assert_true(answer(window, third, 100));
    assert_int_equal(window->through, 400);
    assert_int_equal(group_window_awaited(window), 1);
    assert_false(group_window_fail(window, lost));
    assert_int_equal(window->through, 400);
}

static void an_older_report_never_replaces_a_newer_one(void **state) {
    struct group_window *window = *state;
    uint64_t first = add(window, 200), second = add(window, 300);

    assert_true(answer(window, second, 300));
    assert_false(answer(window, first, 200));

    /* The member handles the second message before the first. */
    first = add(window, 400), second = add(window, 500);
    assert_true(answer(window, first, 400));
    assert_false(answer(window, second, 300));
    first = add(window, 500), second = add(window, 600);
    assert_true(answer(window, second, 400));
    assert_true(answer(window, first, 500));

    first = add(window, 0), second = add(window, 0);
    assert_true(answer(window, second, 500));
    assert_false(answer(window, first, 500));
}

static void a_promise_or_a_new_life_outranks_a_cursor(void **state) {
    struct group_window *window = *state;
    const uint64_t first = add(window, 200), second = add(window, 300), third = add(window, 400);
    Redoubt__GroupEpoch old = REDOUBT__GROUP_EPOCH__INIT, promised = old;
    Redoubt__GroupPeer before = report_at(300), after = report_at(50), restored = report_at(10);

    old.region = east;
    promised.region = west;
    before.epoch = before.promised = after.epoch = restored.epoch = restored.promised = &old;
    after.promised = &promised;
    restored.life = 1;
    assert_true(group_window_answer(window, first, START_MS, &after));
    assert_false(group_window_answer(window, second, START_MS, &before));
    assert_true(group_window_answer(window, third, START_MS, &restored));
}

static void a_report_to_a_later_message_is_always_recorded(void **state) {
    struct group_window *window = *state;

    assert_true(answer(window, add(window, 0), 0));
}

static void repeats_slow_down_and_try_other_nodes(void **state) {
    struct group_window *window = *state;
    uint64_t at_ms, wait_ms;

    assert_int_equal(group_window_overdue_ms(window), UINT64_MAX);
    (void)add(window, 200);
    at_ms = group_window_overdue_ms(window);
    wait_ms = at_ms - START_MS;
    assert_in_range(wait_ms, ROUND_TRIP_MS + 1, 3 * ROUND_TRIP_MS);
    assert_int_equal(group_window_repeat(window, at_ms), 0);
    assert_int_equal(group_window_after(window, 100, false), 100);
    assert_int_equal(group_window_next_ms(window, GROUP_WINDOW_BURST, 1), UINT64_MAX);
    assert_int_equal(group_window_overdue_ms(window), at_ms + 2 * wait_ms);
    const unsigned address = group_window_repeat(window, at_ms + 2 * wait_ms);

    assert_int_not_equal(address, 0);
    assert_int_equal(group_window_repeat(window, group_window_overdue_ms(window)), address + 1);
}

static void under_load_tcp_has_the_time_to_repeat_a_lost_packet(void **state) {
    struct group_window *window = *state;

    for (uint64_t page = 1; page <= GROUP_WINDOW_PAGES / 2; page++) {
        (void)group_window_add(window, START_MS, 100 + 20 * page, GROUP_WINDOW_SMALL_BYTES);
    }
    assert_in_range(group_window_overdue_ms(window) - START_MS, 4 * ROUND_TRIP_MS,
                    6 * ROUND_TRIP_MS);
}

static void a_failure_gives_up_the_later_messages(void **state) {
    struct group_window *window = *state;
    const uint64_t first = add(window, 200), second = add(window, 300);

    assert_true(group_window_fail(window, first));
    assert_int_equal(group_window_awaited(window), 0);
    assert_int_equal(group_window_after(window, 100, false), 100);
    assert_true(answer(window, second, 300));
}

static void calls_and_bytes_are_bounded(void **state) {
    struct group_window *window = *state;
    const uint64_t large = group_window_add(window, START_MS, 200, GROUP_WINDOW_BYTES);

    assert_false(group_window_has_room(window));
    assert_true(answer(window, large, 200));
    while (group_window_next_ms(window, group_window_awaited(window), 1) != UINT64_MAX) {
        (void)add(window, 300);
    }
    assert_in_range(window->n, GROUP_WINDOW_PAGES, LIMIT_PEER_CONNECTIONS - 1);
    while (group_window_has_room(window)) {
        (void)add(window, 300);
    }
    assert_int_equal(window->n, GROUP_WINDOW_CALLS);
}

/* --- A link --- */

enum { WRITES_MS = 4000, RUN_MS = 6000, TIMEOUT_MS = 1000, MESSAGES_MAX = 4000 };

struct link_run {
    struct group_window *window;
    unsigned lose_every, jitter_ms;
    struct {
        uint64_t number, after, through, cursor;
        uint64_t arrives_ms, ends_ms; /* a lost message never arrives */
    } messages[MESSAGES_MAX];
    size_t n;
    uint64_t received, recorded; /* the member's cursor, and the sender's record of it */
};

static void deliver(struct link_run *run, uint64_t now_ms) {
    for (size_t i = run->n > 400 ? run->n - 400 : 0; i < run->n; i++) {
        const Redoubt__GroupPeer report = report_at(run->messages[i].cursor);
        if (run->messages[i].arrives_ms == now_ms) {
            if (run->messages[i].after <= run->received &&
                run->messages[i].through > run->received) {
                run->received = run->messages[i].through;
            }
            run->messages[i].cursor = run->received;
        } else if (run->messages[i].ends_ms == now_ms && run->messages[i].arrives_ms == 0) {
            (void)group_window_fail(run->window, run->messages[i].number);
        } else if (run->messages[i].ends_ms == now_ms &&
                   group_window_answer(run->window, run->messages[i].number, now_ms, &report)) {
            assert_true(report.cursor >= run->recorded);
            run->recorded = report.cursor;
        }
    }
}

static void send_page(struct link_run *run, uint64_t now_ms, uint64_t head) {
    const size_t i = run->n++;
    const bool is_lost = run->lose_every > 0 && run->n % run->lose_every == 0;
    const uint64_t arrives_ms = now_ms + ROUND_TRIP_MS / 2 + i * i % (run->jitter_ms + 1);

    assert_true(i < MESSAGES_MAX);
    run->messages[i].after = group_window_after(run->window, run->recorded, false);
    run->messages[i].through = head;
    run->messages[i].number = group_window_add(run->window, now_ms, head, SMALL);
    run->messages[i].arrives_ms = is_lost ? 0 : arrives_ms;
    run->messages[i].ends_ms = is_lost ? now_ms + TIMEOUT_MS : arrives_ms + ROUND_TRIP_MS / 2;
}

/* Returns the longest wait of a write. */
static uint64_t run_link(struct group_window *window, unsigned writes_per_ms, unsigned lose_every,
                         unsigned jitter_ms) {
    struct link_run *run = calloc(1, sizeof(*run));
    const uint64_t began_ms = START_MS + ROUND_TRIP_MS;
    uint64_t head = 100, longest_ms = 0;

    assert_non_null(run);
    run->window = window;
    run->lose_every = lose_every;
    run->jitter_ms = jitter_ms;
    run->received = run->recorded = head;
    for (uint64_t ms = 0; ms < RUN_MS; ms++) {
        const uint64_t now_ms = began_ms + ms;
        head += ms < WRITES_MS ? writes_per_ms : 0;
        deliver(run, now_ms);
        if (head == run->recorded || !group_window_has_room(window)) {
            continue;
        }
        const uint64_t waited_ms = ms - (run->recorded - 100) / writes_per_ms;
        longest_ms = waited_ms > longest_ms ? waited_ms : longest_ms;
        if (now_ms >= group_window_overdue_ms(window)) {
            (void)group_window_repeat(window, now_ms);
        }
        if (head > window->through &&
            now_ms >= group_window_next_ms(window, group_window_awaited(window), 1)) {
            send_page(run, now_ms, head);
        }
    }
    assert_int_equal(run->recorded, head);
    free(run);
    return longest_ms;
}

static void a_write_under_load_waits_little_more_than_a_round_trip(void **state) {
    assert_in_range(run_link(*state, 3, 0, 0), ROUND_TRIP_MS - 1, ROUND_TRIP_MS + 5);
}

static void a_lost_page_costs_little_under_light_load(void **state) {
    assert_in_range(run_link(*state, 1, 97, 0), ROUND_TRIP_MS, ROUND_TRIP_MS + 10);
}

static void the_chain_recovers_from_losses_and_reordering(void **state) {
    assert_in_range(run_link(*state, 10, 53, 9), ROUND_TRIP_MS + 20, 5 * ROUND_TRIP_MS);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_page_repeats_a_few_stamps_of_a_small_page),
        TEST(a_gap_restarts_the_chain_once),
        TEST(an_older_report_never_replaces_a_newer_one),
        TEST(a_promise_or_a_new_life_outranks_a_cursor),
        TEST(a_report_to_a_later_message_is_always_recorded),
        TEST(repeats_slow_down_and_try_other_nodes),
        TEST(under_load_tcp_has_the_time_to_repeat_a_lost_packet),
        TEST(a_failure_gives_up_the_later_messages),
        TEST(calls_and_bytes_are_bounded),
        TEST(a_write_under_load_waits_little_more_than_a_round_trip),
        TEST(a_lost_page_costs_little_under_light_load),
        TEST(the_chain_recovers_from_losses_and_reordering),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
