/* Tests the routing of failover groups in the states that real regions pass too quickly. */
#include "tests/unit/api/group_rig.h"

static void forwarded_write(const char *path) {
    char *text = signed_text("PutSecretValue", THERE, "", BODY);

    peer_post(THERE, path, text);
    free(text);
}

static void test_follower_answers_when_it_has_the_write(void **state) {
    ask("PutSecretValue");
    assert_string_equal(fake.pending_call->region, THERE);
    assert_non_null(strstr(fake.pending_call->path, "&primary=1"));
    assert_true(fake.pending_call->send_once);
    group_log.complete = 6;
    back_now(OK, false, 200, STAMPED);
    pause_over();
    assert_int_equal(exchange.replies, 0);
    group_log.complete = 7;
    pause_over();
    assert_string_equal(exchange.body, ANSWER(""));
    assert_int_equal(fake.proposed, 0);
}

static void test_late_copy_is_reported(void **state) {
    ask("PutSecretValue");
    back_now(OK, false, 200, STAMPED);
    now_ms += LONGER_THAN_ANY_WAIT_MS;
    pause_over();
    assert_string_equal(exchange.body, ANSWER("x-redoubt-replica: behind\r\n"));
}

static void test_write_follows_the_primary(void **state) {
    ask("PutSecretValue");
    back_now(ERR_REGION_UNREACHABLE, true, 0, "");
    pause_over();
    back_now(OK, false, 200, RETRY);
    epoch.region = op_lend(HERE);
    pause_over();
    commit(OK, ERR_NOT_PRIMARY, NULL);
    pause_over();
    commit(OK, OK, NULL);
    assert_int_equal(exchange.status, 200);
    assert_non_null(strstr(exchange.headers, "x-redoubt-region: " HERE));
    assert_int_equal(fake.called, 2);
}

static void test_write_that_may_have_arrived_is_not_repeated(void **state) {
    ask("PutSecretValue");
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    assert_string_equal(exchange.body, NOT_KNOWN);
}

static void test_wait_for_a_primary_is_bounded(void **state) {
    epoch.region = op_lend(HERE);
    group.is_settling = true;
    ask("PutSecretValue");
    now_ms += LONGER_THAN_ANY_WAIT_MS;
    pause_over();
    assert_int_equal(exchange.status, 503);
    assert_int_equal(fake.proposed + fake.called, 0);
}

static void test_forwarded_write_is_not_forwarded_again(void **state) {
    forwarded_write("/v1/forward?primary=1");
    assert_non_null(strstr(exchange.body, "\r\nx-redoubt-group-stamp: retry\r\n"));
    assert_int_equal(fake.proposed + fake.called, 0);
}

static void test_forwarded_write_needs_the_group(void **state) {
    fake_groups.groups = NULL;
    forwarded_write("/v1/forward?primary=1");
    assert_non_null(strstr(exchange.body, "\r\nx-redoubt-group-stamp: retry\r\n"));
    assert_int_equal(fake.proposed + fake.called, 0);
}

static void test_name_that_has_not_arrived_is_unavailable(void **state) {
    fake.read_code = ERR_RESOURCE_NOT_FOUND;
    ask("GetSecretValue");
    assert_int_equal(exchange.status, 400);
    for (int i = 0; i < 3; i++) {
        (void)following(state);
        group.has_copy = i != 0;
        group.has_rewind_to = i == 1;
        fake_groups.pending = i == 2 ? &pending : NULL;
        ask("GetSecretValue");
        assert_int_equal(exchange.status, 503);
        assert_non_null(strstr(exchange.body, "has not received the current state"));
    }
}

static void test_signed_region_is_asked_for_an_unknown_name(void **state) {
    group.has_copy = false;
    handle("GetSecretValue", THERE, "", BODY);
    assert_null(strstr(fake.pending_call->path, "primary="));
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    assert_int_equal(exchange.status, 503);
    assert_non_null(strstr(exchange.body, "has not received the current state"));
    assert_int_equal(fake.called, 1);
}

static void test_lagging_node_catches_up_before_it_asks_for_a_name(void **state) {
    fake.is_follower = true;
    fake.barrier = ERR_UNAVAILABLE;
    handle("GetSecretValue", THERE, "", BODY);
    assert_int_equal(fake.called, 0);
    told_now(OK, OTHER);
    assert_string_equal(fake.pending_call->region, THERE);
    back_now(OK, false, 200, "HTTP/1.1 200 OK\r\n\r\n");
    assert_int_equal(fake.called, 1);
}

#define MEMBER(function) cmocka_unit_test_setup_teardown(function, following, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        MEMBER(test_follower_answers_when_it_has_the_write),
        MEMBER(test_late_copy_is_reported),
        MEMBER(test_write_follows_the_primary),
        MEMBER(test_write_that_may_have_arrived_is_not_repeated),
        MEMBER(test_wait_for_a_primary_is_bounded),
        MEMBER(test_forwarded_write_is_not_forwarded_again),
        MEMBER(test_forwarded_write_needs_the_group),
        MEMBER(test_name_that_has_not_arrived_is_unavailable),
        MEMBER(test_signed_region_is_asked_for_an_unknown_name),
        MEMBER(test_lagging_node_catches_up_before_it_asks_for_a_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
