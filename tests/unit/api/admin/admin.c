/* The administrator's listener and the leader's part of joining, from a request to its answer, over
 * fakes of the HTTP listener, the node, the peer client and the store: who may ask for what, where
 * it is done, what is said, and that every admin request is answered once and freed. */
#include "api/status/node_report.h"
#include "model/json_text.h"
#include "tests/unit/api/admin/admin_rig.h"

/* --- at the administrator's listener --- */

static void test_status(void **state) {
    struct admin_status report;

    ask("GET", "/v1/status", "");
    expect(200, "\"role\":\"leader\"");
    assert_int_equal(json_struct_read(&admin_status_json, (const uint8_t *)exchange.body,
                                      strlen(exchange.body), &report, NULL),
                     OK);
    assert_string_equal(report.region, "us-east-1");
    assert_string_equal(report.status.role, "leader");
    assert_int_equal(report.status.id, SELF);
    assert_int_equal(report.status.leader, SELF);
    assert_int_equal(report.status.term, 7);
    assert_int_equal(report.status.level, 3);
    assert_true(report.status.age_ms == UINT64_MAX && report.status.disk_free == UINT64_MAX);
    assert_int_equal(report.status.n_members, 2);
    assert_true(report.status.members[0].is_leader && report.status.members[0].is_live);
    assert_int_equal(report.status.members[0].match, 99);
    assert_true(report.status.members[1].heard_ago_ms == UINT64_MAX);
    assert_true(report.status.members[1].is_disk_full && !report.status.members[0].is_disk_full);
    assert_string_equal(report.status.members[1].address, "b:1,b:2");
}

static void test_members_are_the_leaders_view(void **state) {
    fake.status.leader = OTHER;
    ask("GET", "/v1/members", "");
    assert_non_null(fake.call);
    assert_int_equal(fake.call->node, OTHER);
    assert_string_equal(fake.call->region, "us-east-1");
    assert_string_equal(fake.call->path, "/v1/admin");
    answered(OK, 200, "{\"from\":\"the leader\"}");
    expect(200, "the leader");
}

static void test_members_without_the_leader(void **state) {
    fake.status.leader = OTHER;
    ask("GET", "/v1/members", "");
    answered(ERR_REGION_UNREACHABLE, 0, "");
    expect(200, "0000000000000022");
}

static void test_a_change_at_the_leader(void **state) {
    ask("POST", "/v1/members/promote", "{\"id\":\"0000000000000033\"}");
    leader_is(OK, SELF);
    assert_int_equal(fake.change->kind, NODE_PROMOTE);
    assert_int_equal(fake.change->id, NEW);
    changed(OK, "");
    expect(200, "{\"done\":true}");
}

static void test_a_refused_change_says_why(void **state) {
    ask("POST", "/v1/members/remove", "{\"id\":\"0000000000000022\"}");
    leader_is(OK, SELF);
    assert_int_equal(fake.change->kind, NODE_REMOVE);
    changed(ERR_NO_QUORUM, "one of two voters is not heard");
    expect(409, "{\"error\":\"no_quorum\",\"reason\":\"one of two voters is not heard\"}");
}

static void test_transfer_to_any_and_raise(void **state) {
    ask("POST", "/v1/members/transfer", "");
    leader_is(OK, SELF);
    assert_int_equal(fake.change->kind, NODE_TRANSFER);
    assert_int_equal(fake.change->id, 0);
    changed(ERR_BUSY, "");
    expect(503, "\"error\":\"busy\"");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/level/raise", "{}");
    leader_is(OK, SELF);
    assert_int_equal(fake.change->kind, NODE_RAISE_LEVEL);
    changed(OK, "");
    expect(200, "done");
}

static void test_a_change_goes_to_the_leader(void **state) {
    ask("POST", "/v1/members/promote", "{\"id\":\"0000000000000033\"}");
    leader_is(OK, OTHER);
    assert_int_equal(fake.call->node, OTHER);
    assert_true(fake.call->send_once);
    assert_memory_equal(fake.call->body.data, "POST /v1/members/promote HTTP/1.1\r\n", 35);
    assert_true(call_has("\r\n\r\n{\"id\":\"0000000000000033\",\"by\":\"uid 1000/\"}"));
    answered(OK, 503, "{\"error\":\"busy\",\"reason\":\"another change runs\"}");
    expect(503, "\"error\":\"busy\"");
    expect(503, "another change runs");
}

/* A kept connection may be closed just as the question comes. */
static void test_a_question_to_the_leader_may_be_repeated(void **state) {
    ask("POST", "/v1/replication/regions", "{}");
    leader_is(OK, OTHER);
    assert_false(fake.call->send_once);
    answered(OK, 200, "{\"regions\":[]}");
    expect(200, "regions");
}

static void test_what_comes_back_without_an_answer(void **state) {
    static const struct {
        enum errc code;
        int status;
        int expected;
    } cases[] = {
        {OK, 403, 503}, /* its listener does not know us: no JSON */
        {ERR_REGION_UNREACHABLE, 0, 504},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(setup(NULL), 0);
        ask("POST", "/v1/members/transfer", "{}");
        leader_is(OK, OTHER);
        answered(cases[i].code, cases[i].status, "no");
        expect(cases[i].expected, "reason");
    }
}

/* The first retry follows at once, and the later retries after a pause. */
static void wait_for_the_retry(void) {
    if (fake.ticket == NULL && exchange.replies == 0) {
        some_time_passes();
    }
}

static void expect_the_search_to_end(void) {
    expect(503, "\"error\":\"unavailable\"");
    expect(503, "cannot reach the leader of us-east-1");
    assert_in_range(fake.passed_ms, LIMIT_ELECTION_WAIT_MS, LIMIT_ELECTION_WAIT_MS + 100);
}

/* The call was never sent, so the next leader is asked, for as long as an election may take. */
static void test_a_leader_that_is_gone(void **state) {
    ask("POST", "/v1/members/transfer", "{}");
    while (exchange.replies == 0 && fake.passed_ms < LIMIT_ADMIN_MS) {
        leader_is(OK, OTHER);
        fake.call->is_unsent = true;
        answered(ERR_REGION_UNREACHABLE, 0, "");
        wait_for_the_retry();
    }
    expect_the_search_to_end();
}

/* A leader that is to be removed hands over, and says that it does not lead: the next one is asked.
 */
static void test_the_next_leader_is_asked(void **state) {
    ask("POST", "/v1/members/remove", "{\"id\":\"0000000000000022\"}");
    leader_is(OK, OTHER);
    answered(OK, 421, "{\"error\":\"not_leader\"}");
    assert_int_equal(exchange.replies, 0);
    leader_is(OK, SELF);
    changed(ERR_NOT_LEADER, "");
    assert_int_equal(exchange.replies, 0);
    some_time_passes();
    leader_is(OK, OTHER);
    answered(OK, 200, "{\"done\":true}");
    expect(200, "done");
}

static void meet_a_former_leader(void) {
    leader_is(OK, OTHER);
    answered(OK, 421, "{\"error\":\"not_leader\"}");
}

static void test_not_for_ever(void **state) {
    ask("POST", "/v1/members/transfer", "{}");
    while (exchange.replies == 0 && fake.passed_ms < LIMIT_ADMIN_MS) {
        meet_a_former_leader();
        wait_for_the_retry();
    }
    expect_the_search_to_end();
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/members/transfer", "{}");
    meet_a_former_leader();
    meet_a_former_leader();
    fake.timer_runs = false; /* the deadline comes first */
    fake.timer.run(fake.timer.arg);
    expect(504, "outcome_unknown");
    some_time_passes(); /* for nobody */
}

static void test_without_a_leader(void **state) {
    ask("POST", "/v1/members/transfer", "{}");
    leader_is(ERR_UNAVAILABLE, 0);
    expect(503, "cannot reach the leader");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/members/transfer", "{}");
    leader_is(ERR_NO_QUORUM, 0);
    expect(409, "no_quorum");
    assert_int_equal(setup(NULL), 0);
    fake.refuse = ERR_BUSY;
    ask("POST", "/v1/members/transfer", "{}");
    expect(503, "busy");
}

static void test_the_deadline_answers(void **state) {
    struct node_change *change;

    ask("POST", "/v1/members/promote", "{\"id\":\"0000000000000033\"}");
    leader_is(OK, SELF);
    change = fake.change;
    fake.change = NULL;
    fake.timer_runs = false;
    fake.timer.run(fake.timer.arg);
    expect(504, "outcome_unknown");
    change->done_cb(change);
    run_posted(); /* and what comes later finds nobody, and frees */
}

static void test_bad_requests(void **state) {
    static const char *const bodies[] = {"[]",
                                         "{",
                                         "{\"id\":1}",
                                         "{\"id\":\"33\"}",
                                         "{\"id\":\"0000000000000000\"}",
                                         "{\"id\":\"000000000000003g\"}",
                                         "{}"};

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        assert_int_equal(setup(NULL), 0);
        ask("POST", "/v1/members/promote", bodies[i]);
        expect(400, "malformed");
    }
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/members/promote", "{}");
    expect(400, "\\\"id\\\"");
    assert_int_equal(setup(NULL), 0);
    ask("GET", "/v1/members/promote", "");
    expect(404, "not_found");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/join", "{}"); /* not here */
    expect(404, "not_found");
}

static void expect_text(const char *member, char *out, size_t size) {
    const struct buf body = {.data = (uint8_t *)exchange.body, .len = strlen(exchange.body)};

    assert_true(admin_text_read(&body, member, out, size));
}

static void test_a_token_is_shown_once_and_stored_as_digest(void **state) {
    char token[ADMIN_TOKEN_TEXT + 1];
    uint8_t digest[DIGEST_SIZE];
    char fingerprint[65], text[256];
    struct err err;

    memset(token, 'a', sizeof(token));
    for (size_t i = 1; i < ADMIN_TOKEN_TEXT; i += 2) {
        token[i] = 'b';
    }
    token[ADMIN_TOKEN_TEXT] = '\0';
    ask("POST", "/v1/tokens", "{\"lifetime\":90}");
    leader_is(OK, SELF);
    assert_int_equal(fake.type, COMMAND_JOIN_TOKEN_SET);
    assert_int_equal(fake.lifetime_ms, 90 * 1000);
    digest_sha256(token, ADMIN_TOKEN_TEXT, digest);
    assert_memory_equal(fake.digest, digest, DIGEST_SIZE);
    committed(OK, OK, NULL);
    assert_int_equal(tls_fingerprint(pki.ca, fingerprint, &err), OK);
    expect(200, fingerprint);
    expect_text("token", text, sizeof(text));
    assert_string_equal(text, token);
}

static void test_no_token(void **state) {
    ask("POST", "/v1/tokens", "");
    leader_is(OK, SELF);
    assert_int_equal(fake.lifetime_ms, 60 * 60 * 1000);
    committed(OK, ERR_LIMIT_EXCEEDED, "too many of them");
    expect(409, "too many of them");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/tokens", "{\"lifetime\":-1}");
    expect(400, "lifetime");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/tokens", "{\"lifetime\":10000000}");
    expect(400, "lifetime");
    assert_int_equal(setup(NULL), 0);
    ask("POST", "/v1/tokens", "");
    leader_is(OK, SELF);
    committed(ERR_OUTCOME_UNKNOWN, 0, NULL);
    expect(504, "outcome_unknown");
}

/* --- at the peer listener --- */

static void test_who_may_use_what(void **state) {
    static const struct {
        const char *region;
        uint64_t node;
        const char *method, *path;
        int status;
    } cases[] = {
        {"", 0, "POST", "/v1/admin", 403},
        {"", 0, "POST", "/v1/rejoin", 403},
        {"", 0, "POST", "/v1/forward", 403},
        {"", 0, "POST", "/v1/replicate", 403},
        {"", 0, "GET", "/v1/join", 403},
        {"", 0, "POST", "/v1/nothing", 403},
        {"", 0, "GET", "/health", 403},
        {"us-east-1", 0, "POST", "/v1/admin", 403}, /* the region's certificate, of no node */
        {"us-east-1", 0, "POST", "/v1/rejoin", 403},
        {"us-east-1", 0, "POST", "/v1/clock", 403},
        {"us-east-1", OTHER, "POST", "/v1/replicate", 403},
        {"us-east-1", OTHER, "POST", "/v1/nothing", 404},
        {"eu-west-1", OTHER, "POST", "/v1/admin", 403},
        {"eu-west-1", OTHER, "POST", "/v1/rejoin", 403},
        {"eu-west-1", OTHER, "POST", "/v1/clock", 403},
        {"ap-south-1", OTHER, "POST", "/v1/admin", 403},
        {"ap-south-1", OTHER, "POST", "/v1/forward", 403},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(setup(NULL), 0);
        knock(cases[i].region, cases[i].node, cases[i].method, cases[i].path, "{}");
        expect(cases[i].status, "");
        assert_null(fake.ticket);
    }
}

static void test_anybody_sees_the_authority(void **state) {
    knock("", 0, "GET", "/v1/ca", "");
    expect(200, "-----BEGIN CERTIFICATE-----");
    assert_null(strstr(exchange.body, "PRIVATE"));
    assert_int_equal(setup(NULL), 0);
    service.peer_ca = "/nowhere/ca.pem";
    knock("eu-west-1", 0, "GET", "/v1/ca", "");
    expect(503, "");
}

static void test_forwarded_is_done_or_sent_back(void **state) {
    static const char inner[] = "POST /v1/members/remove HTTP/1.1\r\nHost: leader\r\n"
                                "Content-Length: 25\r\n\r\n{\"id\":\"0000000000000022\"}";

    knock("us-east-1", OTHER, "POST", "/v1/admin", inner);
    assert_int_equal(fake.ticket->deadline_ms, 1000); /* no waiting: the asker waits */
    leader_is(OK, SELF);
    assert_int_equal(fake.change->id, OTHER);
    changed(OK, "");
    expect(200, "done");
    assert_int_equal(setup(NULL), 0);
    knock("us-east-1", OTHER, "POST", "/v1/admin", inner);
    leader_is(OK, OTHER);
    expect(421, "not_leader");
    assert_int_equal(setup(NULL), 0);
    knock("us-east-1", OTHER, "POST", "/v1/admin", inner);
    leader_is(ERR_UNAVAILABLE, 0); /* this node is handing over */
    expect(421, "not_leader");
    assert_int_equal(setup(NULL), 0);
    knock("us-east-1", OTHER, "POST", "/v1/admin", inner);
    leader_is(OK, SELF);
    changed(ERR_NOT_LEADER, "");
    expect(421, "not_leader");
    assert_int_equal(setup(NULL), 0);
    knock("us-east-1", OTHER, "POST", "/v1/admin", "{}");
    expect(400, "malformed");
}

/* --- joining --- */

#define TOKEN "abababababababababababababababababababababababababababababababab"

static char *join_body(bool with_request) {
    struct buf request, body;
    struct err err;
    char *text;

    buf_init(&request, 8192);
    buf_init(&body, 16384);
    buf_append_str(&body, "{\"id\":\"0000000000000033\",\"address\":\"" LISTENERS
                          "\",\"token\":\"" TOKEN "\"");
    if (with_request) {
        (void)unlink(pki.key);
        assert_int_equal(tls_request_create(pki.key, &request, &err), OK);
        json_text_behind(&body, ",\"request\":", request.data, request.len);
    }
    buf_append_u8(&body, '}');
    assert_false(body.failed);
    text = strndup((const char *)body.data, body.len);
    assert_non_null(text);
    buf_fini(&request);
    buf_fini(&body);
    return text;
}

static void join(bool with_request) {
    char *body = join_body(with_request);

    digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, fake.digest);
    knock("", 0, "POST", "/v1/join", body);
    free(body);
}

static void add_new(bool is_voter, const char *address) {
    struct node_member *member = &fake.status.members[fake.status.n_members++];

    *member = (struct node_member){.id = NEW, .is_voter = is_voter};
    (void)snprintf(member->address, sizeof(member->address), "%s", address);
}

static void expect_group_and_certificate(void) {
    struct admin_status report;
    char text[8192];

    expect(200, "\"certificate\":\"-----BEGIN CERTIFICATE-----");
    assert_int_equal(json_struct_read(&admin_status_json, (const uint8_t *)exchange.body,
                                      strlen(exchange.body), &report, NULL),
                     OK);
    assert_string_equal(report.region, "us-east-1");
    assert_true(report.status.n_members >= 2);
    expect_text("certificate", text, sizeof(text));
    assert_non_null(strstr(text, "-----END CERTIFICATE-----\n"));
}

static void test_a_node_joins(void **state) {
    uint8_t digest[DIGEST_SIZE];

    join(true);
    leader_is(OK, SELF);
    assert_int_equal(fake.type, COMMAND_JOIN_TOKEN_USE);
    assert_int_equal(fake.user, NEW);
    digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, digest);
    assert_memory_equal(fake.digest, digest, DIGEST_SIZE);
    committed(OK, OK, NULL);
    assert_int_equal(fake.change->kind, NODE_ADD);
    assert_int_equal(fake.change->id, NEW);
    assert_string_equal(fake.change->address, LISTENERS);
    changed(OK, "");
    expect_group_and_certificate();
}

static void test_a_node_joins_with_its_own_certificate(void **state) {
    service.peer_ca_key = NULL; /* not needed then */
    join(false);
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    changed(OK, "");
    expect(200, "\"members\":[");
    assert_null(strstr(exchange.body, "certificate"));
}

static void test_a_leader_that_cannot_sign(void **state) {
    service.peer_ca_key = NULL;
    join(true);
    leader_is(OK, SELF);
    expect(409, "region cert --node 0000000000000033 --region us-east-1");
    assert_null(fake.proposal); /* the token is still good */
}

/* Anybody can invent one, as often as he likes. */
static void test_an_invented_token_reaches_no_log(void **state) {
    static const char body[] =
        "{\"id\":\"0000000000000033\",\"address\":\"" LISTENERS "\",\"token\":\"" TOKEN "\"}";

    knock("", 0, "POST", "/v1/join", body);
    leader_is(OK, SELF);
    expect(403, "The join token is unknown");
    assert_null(fake.proposal);
}

static void test_a_token_where_there_are_none(void **state) {
    fake.has_no_tokens = true;
    test_an_invented_token_reaches_no_log(state);
}

static void test_a_bad_token_gets_nothing(void **state) {
    join(true);
    leader_is(OK, SELF);
    committed(OK, ERR_ACCESS_DENIED, "The join token has expired.");
    expect(403, "has expired");
    assert_null(strstr(exchange.body, "CERTIFICATE"));
    assert_null(fake.change);
}

/* The request for a certificate in the name of a member would make its holder that member. */
static void test_a_token_is_not_for_anothers_name(void **state) {
    static const struct {
        bool is_voter;
        const char *address;
        uint64_t used_by;
    } cases[] = {{true, LISTENERS, NEW},
                 {false, "c:1,c:2", NEW},
                 {false, LISTENERS, 0},
                 {false, LISTENERS, OTHER}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(setup(NULL), 0);
        add_new(cases[i].is_voter, cases[i].address);
        fake.used_by = cases[i].used_by;
        digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, fake.digest);
        join(true);
        leader_is(OK, SELF);
        expect(409, "is a member already");
        assert_null(strstr(exchange.body, "CERTIFICATE"));
        assert_null(fake.proposal);
    }
}

static void test_joining_again_with_the_same_token(void **state) {
    add_new(false, LISTENERS);
    fake.used_by = NEW;
    digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, fake.digest);
    join(true);
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    expect_group_and_certificate();
}

static void test_joining_at_a_follower(void **state) {
    join(true);
    leader_is(OK, OTHER);
    assert_memory_equal(fake.call->body.data, "POST /v1/join HTTP/1.1\r\n", 24);
    assert_true(call_has("\"token\":\"" TOKEN "\""));
    assert_true(call_has("CERTIFICATE REQUEST"));
    answered(OK, 200, "{\"region\":\"us-east-1\"}");
    expect(200, "us-east-1");
}

static void test_what_does_not_join(void **state) {
    static const char *const bodies[] = {"", "{}",
                                         "{\"id\":\"0000000000000033\",\"token\":\"" TOKEN "x\"}"};
    char *body;

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        assert_int_equal(setup(NULL), 0);
        knock("", 0, "POST", "/v1/join", bodies[i]);
        expect(400, "malformed");
    }
    assert_int_equal(setup(NULL), 0);
    digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, fake.digest);
    knock("", 0, "POST", "/v1/join",
          "{\"id\":\"0000000000000033\",\"address\":\"self\",\"token\":\"" TOKEN "\"}");
    leader_is(OK, SELF);
    expect(400, "HOST:PORT");
    assert_int_equal(setup(NULL), 0);
    join(false);
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    changed(ERR_BUSY, "another change runs");
    expect(503, "another change runs");
    assert_int_equal(setup(NULL), 0);
    digest_sha256(TOKEN, ADMIN_TOKEN_TEXT, fake.digest);
    knock("", 0, "POST", "/v1/join",
          "{\"id\":\"0000000000000033\",\"address\":\"" LISTENERS "\",\"token\":\"" TOKEN
          "\",\"request\":\"-----BEGIN NONSENSE-----\"}");
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    expect(400, "Cannot issue the certificate");
    assert_int_equal(setup(NULL), 0);
    body = malloc(LIMIT_ADMIN_BODY + 2);
    assert_non_null(body);
    memset(body, ' ', LIMIT_ADMIN_BODY + 1);
    body[LIMIT_ADMIN_BODY + 1] = '\0';
    knock("", 0, "POST", "/v1/join", body);
    expect(400, "too long");
    free(body);
}

/* --- coming back without data --- */

static void test_a_member_comes_back(void **state) {
    add_new(true, "c:1,c:2");
    /* It speaks for itself alone, whatever it says. */
    knock("us-east-1", NEW, "POST", "/v1/rejoin",
          "{\"id\":\"0000000000000011\",\"address\":\"" LISTENERS "\"}");
    leader_is(OK, SELF);
    assert_int_equal(fake.change->kind, NODE_REMOVE);
    assert_int_equal(fake.change->id, NEW);
    changed(OK, "");
    assert_int_equal(fake.change->kind, NODE_ADD);
    assert_string_equal(fake.change->address, LISTENERS);
    changed(OK, "");
    expect(200, "\"region\":\"us-east-1\"");
}

static void test_a_member_comes_back_with_a_token(void **state) {
    add_new(true, "c:1,c:2");
    knock("us-east-1", NEW, "POST", "/v1/rejoin",
          "{\"address\":\"" LISTENERS "\",\"token\":\"" TOKEN "\"}");
    leader_is(OK, SELF);
    assert_int_equal(fake.type, COMMAND_JOIN_TOKEN_SET);
    committed(OK, OK, NULL);
    assert_int_equal(fake.user, NEW); /* the next command: of no use to another */
    committed(OK, OK, NULL);
    assert_int_equal(fake.change->kind, NODE_REMOVE); /* and on as without */
    changed(ERR_NO_QUORUM, "too few would be left");
}

static void test_who_is_no_member_does_not_come_back(void **state) {
    knock("us-east-1", NEW, "POST", "/v1/rejoin", "{\"address\":\"" LISTENERS "\"}");
    leader_is(OK, SELF);
    expect(403, "not a member");
    assert_int_equal(setup(NULL), 0);
    add_new(true, LISTENERS);
    knock("us-east-1", NEW, "POST", "/v1/rejoin", "{\"address\":\"" LISTENERS "\"}");
    leader_is(OK, SELF);
    changed(ERR_NO_QUORUM, "too few would be left");
    expect(409, "too few would be left");
    assert_int_equal(setup(NULL), 0);
    add_new(true, LISTENERS);
    knock("us-east-1", NEW, "POST", "/v1/rejoin", "{}");
    leader_is(OK, SELF);
    expect(400, "address");
}

static void test_coming_back_at_a_follower(void **state) {
    knock("us-east-1", NEW, "POST", "/v1/rejoin", "{\"address\":\"" LISTENERS "\"}");
    leader_is(OK, OTHER);
    assert_true(call_has("{\"id\":\"0000000000000033\",\"address\":\"" LISTENERS "\",\"by\":\""));
    answered(OK, 200, "{\"region\":\"us-east-1\"}");
    expect(200, "us-east-1");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_status),
        T(test_members_are_the_leaders_view),
        T(test_members_without_the_leader),
        T(test_a_change_at_the_leader),
        T(test_a_refused_change_says_why),
        T(test_transfer_to_any_and_raise),
        T(test_a_change_goes_to_the_leader),
        T(test_what_comes_back_without_an_answer),
        T(test_a_leader_that_is_gone),
        T(test_the_next_leader_is_asked),
        T(test_not_for_ever),
        T(test_without_a_leader),
        T(test_the_deadline_answers),
        T(test_bad_requests),
        T(test_a_token_is_shown_once_and_stored_as_digest),
        T(test_no_token),
        T(test_who_may_use_what),
        T(test_anybody_sees_the_authority),
        T(test_a_question_to_the_leader_may_be_repeated),
        T(test_forwarded_is_done_or_sent_back),
        T(test_a_node_joins),
        T(test_a_node_joins_with_its_own_certificate),
        T(test_a_leader_that_cannot_sign),
        T(test_an_invented_token_reaches_no_log),
        T(test_a_token_where_there_are_none),
        T(test_a_bad_token_gets_nothing),
        T(test_a_token_is_not_for_anothers_name),
        T(test_joining_again_with_the_same_token),
        T(test_joining_at_a_follower),
        T(test_what_does_not_join),
        T(test_a_member_comes_back),
        T(test_a_member_comes_back_with_a_token),
        T(test_who_is_no_member_does_not_come_back),
        T(test_coming_back_at_a_follower),
    };

    tls_global_init();
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
