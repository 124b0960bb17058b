/* What administrators do, and the audit trail: one record of the node that did it, before the
 * answer; who waits for it and who does not; and nothing in it that is secret. The trail is a fake.
 */
#include "tests/unit/api/admin/admin_rig.h"
#include "tests/unit/support/trail_fake.h"

static void recorded(enum errc code) {
    trail_answers(code);
    run_posted();
}

static void test_before_the_answer(void **state) {
    ask("POST", "/v1/members/promote",
        "{\"id\":\"0000000000000033\",\"by\":\"uid 0/somebody else\"}");
    leader_is(OK, SELF);
    changed(OK, "");
    assert_int_equal(exchange.replies, 0);
    recorded(OK);
    expect(200, "{\"done\":true}");
    has("\"userIdentity\":{\"type\":\"Administrator\",\"principalId\":\"uid 1000\"}");
    has("\"eventSource\":\"admin.redoubt\",\"eventName\":\"PromoteNode\"");
    has("\"requestParameters\":{\"id\":\"0000000000000033\"},\"responseElements\":null");
    assert_int_equal(audit.submitted, 1);
}

static void test_looking_is_not_told(void **state) {
    ask("GET", "/v1/status", "");
    expect(200, "leader");
    assert_int_equal(audit.submitted, 0);
}

static void test_a_refusal_is_told(void **state) {
    ask("POST", "/v1/members/remove", "{\"id\":\"0000000000000022\"}");
    leader_is(OK, SELF);
    changed(ERR_NO_QUORUM, "one \"of\" two\nvoters");
    recorded(OK);
    expect(409, "no_quorum");
    has("\"errorCode\":\"no_quorum\",\"errorMessage\":\"one \\\"of\\\" two\\nvoters\"");
    assert_ptr_equal(strchr(audit.events, '\n'), audit.events + strlen(audit.events) - 1);
}

/* A new token lets a machine in; so would what joins with one. */
static void test_no_token(void **state) {
    char token[ADMIN_TOKEN_TEXT + 1];

    ask("POST", "/v1/tokens", "{}");
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    recorded(OK);
    expect(200, "\"token\":\"");
    (void)snprintf(token, sizeof(token), "%s",
                   strstr(exchange.body, "\"token\":\"") + strlen("\"token\":\""));
    has("CreateJoinToken");
    assert_null(strstr(audit.events, token));
}

/* Who passes on has done nothing; the other node knows who asked, and where. */
static void test_the_leader_tells(void **state) {
    ask("POST", "/v1/members/promote", "{\"id\":\"0000000000000033\"}");
    leader_is(OK, OTHER);
    assert_true(call_has("\"by\":\"uid 1000/\""));
    answered(OK, 200, "{\"done\":true}");
    expect(200, "done");
    assert_int_equal(audit.submitted, 0);

    assert_int_equal(audit_setup(NULL), 0);
    knock("us-east-1", OTHER, "POST", "/v1/admin",
          "POST /v1/members/promote HTTP/1.1\r\nHost: leader\r\nContent-Length: 48\r\n\r\n"
          "{\"id\":\"0000000000000033\",\"by\":\"uid 1000/ann\\\"a\"}");
    leader_is(OK, SELF);
    changed(OK, "");
    recorded(OK);
    expect(200, "done");
    has("{\"type\":\"Administrator\",\"principalId\":\"uid 1000\",\"userName\":\"ann\\\"a\"}");
    has("\"askedAtNode\":\"0000000000000022\"");
}

/* At the peer listener, where nobody has proven anything before their token is found. */
static void test_a_node_that_joins(void **state) {
    static const char *const strangers[] = {
        "{}", "{\"id\":\"0000000000000033\",\"address\":\"nowhere\",\"token\":\"abcdef\"}"};
    const int errors = dup(STDERR_FILENO);
    FILE *log = tmpfile();

    assert_non_null(log);
    assert_int_not_equal(dup2(fileno(log), STDERR_FILENO), -1);
    for (size_t i = 0; i < ARRAY_LEN(strangers); i++) {
        knock("", 0, "POST", "/v1/join", strangers[i]);
        if (i > 0) {
            leader_is(OK, SELF);
        }
        expect(i == 0 ? 400 : 403, i == 0 ? "id" : "The join token is unknown");
        assert_int_equal(audit.submitted, 0);
        assert_int_equal(audit_setup(NULL), 0);
    }
    assert_int_not_equal(dup2(errors, STDERR_FILENO), -1);
    (void)close(errors);
    assert_int_equal(lseek(fileno(log), 0, SEEK_END), 0); /* else they could fill a disk */
    (void)fclose(log);
    digest_sha256("abcdef", 6, fake.digest);
    knock("", 0, "POST", "/v1/join",
          "{\"id\":\"0000000000000033\",\"address\":\"nowhere\",\"token\":\"abcdef\"}");
    leader_is(OK, SELF);
    recorded(OK);
    expect(400, "address");
    has("{\"type\":\"Node\",\"principalId\":\"0000000000000033\"},"
        "\"sourceIPAddress\":\"192.0.2.7\"");
    has("\"eventName\":\"JoinNode\"");
    has("\"requestParameters\":{\"id\":\"0000000000000033\",\"address\":\"nowhere\"}");
    assert_null(strstr(audit.events, "abcdef"));
}

static void test_who_does_not_lead_tells_nothing(void **state) {
    knock("us-east-1", OTHER, "POST", "/v1/admin",
          "POST /v1/members/transfer HTTP/1.1\r\nHost: leader\r\nContent-Length: 2\r\n\r\n{}");
    leader_is(OK, OTHER);
    expect(421, "not_leader");
    assert_int_equal(audit.submitted, 0);
}

/* Without a sink an administrator can still mend the region. */
static void test_answered_without_a_record(void **state) {
    audit.is_idle = true;
    ask("POST", "/v1/members/transfer", "{}");
    leader_is(OK, SELF);
    changed(OK, "");
    assert_int_equal(exchange.replies, 0);
    some_time_passes();
    expect(200, "done");
    recorded(ERR_UNRECORDED); /* it finds nobody, and frees */

    assert_int_equal(audit_setup(NULL), 0);
    ask("POST", "/v1/members/transfer", "{}");
    leader_is(OK, SELF);
    changed(OK, "");
    recorded(ERR_BUSY);
    expect(200, "done");
}

/* Identities are another matter: nothing is begun. */
static void test_no_identities_without_a_sink(void **state) {
    audit.is_idle = true;
    ask("POST", "/v1/identities/call", "{\"how\":\"CreateAccessKey\"}");
    leader_is(OK, SELF);
    expect(503, "The audit trail cannot be written");
    assert_int_equal(audit.submitted, 0);
}

/* The deadline is over, the record under way, and then the change comes back. */
static void test_late(void **state) {
    struct node_change *change;

    ask("POST", "/v1/members/promote", "{\"id\":\"0000000000000033\"}");
    leader_is(OK, SELF);
    change = fake.change;
    fake.change = NULL;
    fake.timer_runs = false;
    fake.timer.run(fake.timer.arg);
    change->done_cb(change);
    run_posted();
    assert_int_equal(exchange.replies, 0);
    recorded(OK);
    expect(504, "outcome_unknown");
    has("\"errorCode\":\"outcome_unknown\"");
}

#define TEST(function) cmocka_unit_test_setup_teardown(test_##function, audit_setup, audit_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(before_the_answer),
        TEST(looking_is_not_told),
        TEST(a_refusal_is_told),
        TEST(no_token),
        TEST(the_leader_tells),
        TEST(a_node_that_joins),
        TEST(who_does_not_lead_tells_nothing),
        TEST(answered_without_a_record),
        TEST(no_identities_without_a_sink),
        TEST(late),
    };

    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
