/* What nodes of a region hand to their leader besides requests: first reads of a day, and batches
 * of other regions. Over the same fakes as api_pipeline. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/listeners/peer_listener.h"
#include "api/pipeline/request_state.h"
#include "base/limits.h"
#include "base/log.h"
#include "tests/unit/api/pipeline_rig.h"

/* --- the first read of a day --- */

#define READ "{\"Name\":\"db\"}"

/* Linearizable, as most are; `id` leads. */
static void read_first(uint64_t id) {
    fake.is_first_read = true;
    fake.leader = id;
    ask("GetSecretValue");
    told_now(OK, id);
}

static void test_first_read_is_written(void **state) {
    read_first(SELF);
    assert_int_equal(exchange.replies, 0);
    assert_int_equal(fake.proposed, 1);
    assert_int_equal(fake.proposals[0]->type, COMMAND_SECRETS_TOUCH);
    commit(OK, OK, NULL);
    answered(200, NULL, READ);
    (void)leader(state);
    ask("GetSecretValue"); /* a later one */
    told_now(OK, SELF);
    answered(200, NULL, READ);
    assert_int_equal(fake.proposed, 0);
}

/* What was read is answered, whatever becomes of the date. */
static void test_first_read_without_a_date(void **state) {
    static const enum errc lost[] = {ERR_NOT_LEADER, ERR_OUTCOME_UNKNOWN, ERR_UNAVAILABLE};

    for (size_t i = 0; i < ARRAY_LEN(lost); i++) {
        (void)leader(state);
        read_first(SELF);
        commit(lost[i], -1, NULL);
        answered(200, NULL, READ);
    }
    (void)leader(state);
    fake.propose = ERR_BUSY;
    read_first(SELF);
    answered(200, NULL, READ);
    (void)leader(state);
    read_first(SELF);
    assert_false(is_timed(true));
    strike(false); /* the commit takes too long */
    answered(200, NULL, READ);
    finish(OK, OK, NULL);
    run_posted();
}

static void test_first_read_at_a_follower(void **state) {
    static const char answer[] = "HTTP/1.1 200 OK\r\n\r\n{}";

    read_first(OTHER);
    assert_int_equal(exchange.replies, 0);
    assert_int_equal(fake.proposed, 0);
    assert_int_equal(fake.pending_call->node, OTHER);
    assert_string_equal(fake.pending_call->region, "us-east-1");
    assert_true(fake.pending_call->is_forward && fake.pending_call->is_optional);
    back_now(OK, false, 200, answer);
    assert_string_equal(exchange.body, answer);
}

/* The leader does not answer, or with something else than the secret: this node has read it. */
static void test_first_read_without_the_leader(void **state) {
    static const struct {
        enum errc code;
        int status;
        const char *response;
    } cases[] = {{ERR_REGION_UNREACHABLE, 0, ""},
                 {OK, 421, "not the leader"},
                 {OK, 503, "out of memory"},
                 {OK, 200, "HTTP/1.1 400 Bad Request\r\n\r\n{\"__type\":\"ThrottlingException\"}"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)follower(state);
        read_first(OTHER);
        back_now(cases[i].code, false, cases[i].status, cases[i].response);
        answered(200, NULL, READ);
        assert_int_equal(fake.called, 1);
    }
    (void)follower(state);
    fake.call = ERR_BUSY;
    read_first(OTHER);
    answered(200, NULL, READ);
    (void)follower(state);
    read_first(0); /* nobody leads */
    answered(200, NULL, READ);
    assert_int_equal(fake.called, 0);
}

static void test_first_read_does_not_wait_for_long(void **state) {
    read_first(OTHER);
    now_ms += NOTE_MS;
    look();
    assert_int_equal(exchange.replies, 0); /* the leader may just answer */
    now_ms += 100;
    look();
    answered(200, NULL, READ);
    assert_false(atomic_load(&fake.pending_call->is_cancelled)); /* it keeps its connection */
    back_now(OK, false, 200, "HTTP/1.1 200 OK\r\n\r\n{}");
    assert_int_equal(exchange.replies, 1);
}

/* The state of the node that was asked, whoever leads: nothing is written or handed over. */
static void test_stale_first_read_stays_here(void **state) {
    static const uint64_t leaders[] = {OTHER, SELF};

    for (size_t i = 0; i < ARRAY_LEN(leaders); i++) {
        (void)(leaders[i] == SELF ? leader(state) : follower(state));
        fake.is_first_read = true;
        fake.leader = leaders[i];
        fake.age_ms = 12345;
        handle("GetSecretValue", "us-east-1", "x-redoubt-consistency: stale\r\n",
               "{\"SecretId\":\"db\"}");
        assert_int_equal(exchange.status, 200);
        assert_string_equal(exchange.headers, REQUEST_ID STALE_HEADERS("12345"));
        assert_string_equal(exchange.body, "{\"Name\":\"db (stale)\"}");
        assert_int_equal(fake.asked + fake.called + fake.proposed, 0);
    }
}

static void test_first_read_without_room(void **state) {
    fake.lacks_room = true;
    read_first(SELF);
    answered(200, NULL, READ);
    assert_int_equal(fake.proposed, 0);
}

/* Two hops at most: who has ceased to lead meanwhile hands no read on. */
static void test_first_read_is_not_passed_on_twice(void **state) {
    char *inner = signed_text("GetSecretValue", "us-east-1", "", "{\"SecretId\":\"db\"}");

    fake.is_first_read = true;
    fake.leader = THIRD;
    exchange.peer_node = OTHER;
    peer_post("us-east-1", "/v1/forward", inner);
    free(inner);
    told_now(OK, THIRD);
    assert_int_equal(exchange.status, 200);
    assert_non_null(strstr(exchange.body, READ));
    assert_int_equal(fake.called, 0);
}

/* --- the same of a node of the release before --- */

static void touch_post(const char *region, const void *body, size_t len) {
    char head[128];
    char text[65536];
    int n = snprintf(head, sizeof(head),
                     "POST /v1/touch HTTP/1.1\r\nHost: x\r\nContent-Length: %zu\r\n\r\n", len);

    assert_true((size_t)n + len <= sizeof(text));
    memcpy(text, head, (size_t)n);
    memcpy(text + n, body, len);
    exchange.peer_region = region;
    exchange.peer_node = OTHER;
    assert_int_equal(http_request_read((const uint8_t *)text, (size_t)n + len, &exchange.request),
                     OK);
    peer_handle(&exchange, &service);
}

static void test_touch_is_taken(void **state) {
    /* Two items, empty but for a day: field 1 of field 3. */
    static const uint8_t two[] = {0x0a, 2, 0x18, 9, 0x0a, 2, 0x18, 9};
    uint8_t many[(LIMIT_BATCH_GET + 1) * 2];
    static const struct {
        const char *region;
        bool is_follower;
        size_t len;
        int status;
    } cases[] = {{"eu-west-1", false, sizeof(two), 403}, /* another region has no say here */
                 {"us-east-1", true, sizeof(two), 421},
                 {"us-east-1", false, 0, 400},
                 {"us-east-1", false, sizeof(two) - 1, 400}};

    touch_post("us-east-1", two, sizeof(two));
    assert_int_equal(exchange.status, 200);
    assert_int_equal(fake.proposals[0]->type, COMMAND_SECRETS_TOUCH);
    assert_int_equal(fake.proposed_touches, 2);
    finish(OK, OK, NULL);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)leader(state);
        fake.is_follower = cases[i].is_follower;
        touch_post(cases[i].region, two, cases[i].len);
        assert_int_equal(exchange.status, cases[i].status);
        assert_int_equal(fake.proposed, 0);
    }
    for (size_t i = 0; i < sizeof(many); i += 2) {
        many[i] = 0x0a;
        many[i + 1] = 0;
    }
    (void)leader(state);
    touch_post("us-east-1", many, sizeof(many));
    assert_int_equal(exchange.status, 400);
    (void)leader(state);
    fake.propose = ERR_BUSY;
    touch_post("us-east-1", two, sizeof(two));
    assert_int_equal(exchange.status, 503);
}

/* --- batches of other regions --- */

#define FOR_PATH "/v1/replicate/for?region="

static void replicate(void) {
    peer_post("eu-west-1", "/v1/replicate", "batch");
}

static void replicate_for(const char *by, const char *path) {
    exchange.peer_node = OTHER;
    peer_post(by, path, "batch");
}

/* Verdicts are answers. */
static void test_replicate_at_the_leader(void **state) {
    fake.inbound_prerequisites = 1;
    replicate();
    assert_int_equal(fake.tickets[0]->kind, TICKET_READ);
    assert_int_equal(fake.proposed, 0);
    told_now(OK, 0);
    commit(OK, OK, NULL);
    commit(OK, OK, NULL);
    assert_int_equal(exchange.status, 200);
    assert_string_equal(exchange.body, "verdicts");
    assert_int_equal(fake.asked, 1);
    (void)leader(state);
    replicate();
    told_now(ERR_NO_QUORUM, 0);
    assert_int_equal(exchange.status, 503);
    (void)leader(state);
    fake.ask = ERR_BUSY;
    replicate();
    assert_int_equal(exchange.status, 503);
    assert_int_equal(fake.proposed, 0);
}

static void test_replicate_goes_to_the_leader(void **state) {
    static const struct {
        enum errc code;
        int status;
        const char *body;
        int answered;
    } cases[] = {
        {OK, 200, "verdicts", 200},           {OK, 403, "no", 403}, {OK, 503, "not now", 503},
        {OK, 421, "not the leader", 503}, /* which a shipper would take for a refusal */
        {ERR_REGION_UNREACHABLE, 0, "", 503},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)follower(state);
        replicate();
        assert_int_equal(fake.tickets[0]->kind, TICKET_LEADER);
        told_now(OK, OTHER);
        assert_int_equal(fake.pending_call->node, OTHER);
        assert_string_equal(fake.pending_call->region, "us-east-1");
        assert_string_equal(fake.pending_call->path, FOR_PATH "eu-west-1");
        assert_false(fake.pending_call->is_forward);
        assert_int_equal(fake.pending_call->body.len, 5);
        assert_memory_equal(fake.pending_call->body.data, "batch", 5);
        back_now(cases[i].code, false, cases[i].status, cases[i].body);
        assert_int_equal(exchange.status, cases[i].answered);
        if (cases[i].answered == cases[i].status) {
            assert_string_equal(exchange.body, cases[i].body);
        }
        assert_int_equal(fake.proposed, 0);
        assert_int_equal(fake.called, 1);
        assert_false(is_timed(true));
    }
    (void)follower(state);
    replicate();
    told_now(ERR_UNAVAILABLE, 0);
    assert_int_equal(exchange.status, 503);
    (void)follower(state);
    fake.call = ERR_BUSY;
    replicate();
    told_now(OK, OTHER);
    assert_int_equal(exchange.status, 503);
    (void)follower(state);
    replicate();
    fake.is_follower = false; /* it has become the leader meanwhile */
    told_now(OK, SELF);
    told_now(OK, 0);
    commit(OK, OK, NULL);
    assert_string_equal(exchange.body, "verdicts");
}

static void test_replicate_for_a_region(void **state) {
    replicate_for("us-east-1", FOR_PATH "eu-west-1");
    told_now(OK, 0);
    commit(OK, OK, NULL);
    assert_int_equal(exchange.status, 200);
    assert_string_equal(exchange.body, "verdicts");
    (void)follower(state);
    replicate_for("us-east-1", FOR_PATH "eu-west-1");
    assert_int_equal(exchange.status, 421);
    assert_int_equal(fake.asked, 0);
    (void)leader(state);
    replicate_for("us-east-1", FOR_PATH "eu-west-1");
    told_now(OK, 0);
    commit(ERR_NOT_LEADER, -1, NULL);
    assert_int_equal(exchange.status, 421);
}

/* Who may say for whom a batch is: only a node of this region, and only for a peer of it. */
static void test_replicate_for_is_guarded(void **state) {
    static const struct {
        const char *by;
        const char *path;
        uint64_t node;
    } cases[] = {
        {"eu-west-1", FOR_PATH "eu-west-1", OTHER}, /* not even for itself */
        {"eu-west-1", FOR_PATH "us-east-1", OTHER},
        {"ap-south-1", FOR_PATH "eu-west-1", OTHER},
        {"us-east-1", FOR_PATH "eu-west-1", 0}, /* no node's certificate */
        {"us-east-1", FOR_PATH "us-east-1", OTHER},
        {"us-east-1", FOR_PATH "eu-west-11", OTHER},
        {"us-east-1", FOR_PATH "eu-west-", OTHER},
        {"us-east-1", FOR_PATH, OTHER},
        {"us-east-1", "/v1/replicate/for", OTHER},
        {"us-east-1", "/v1/replicate/for?name=abc&region=eu-west-1", OTHER},
        {"us-east-1", "/v1/replicate", OTHER},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)leader(state);
        exchange.peer_node = cases[i].node;
        peer_post(cases[i].by, cases[i].path, "batch");
        assert_int_equal(exchange.status, 403);
        assert_int_equal(fake.asked, 0);
        assert_int_equal(fake.proposed, 0);
    }
}

static void test_replicate_follows_a_new_leader(void **state) {
    replicate();
    fake.leader = OTHER;
    told_now(OK, OTHER);
    look();
    assert_false(atomic_load(&fake.pending_call->is_cancelled));
    fake.leader = THIRD;
    look();
    assert_true(atomic_load(&fake.pending_call->is_cancelled));
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    told_now(OK, THIRD);
    assert_int_equal(fake.pending_call->node, THIRD);
    back_now(OK, false, 200, "verdicts");
    assert_int_equal(exchange.status, 200);
}

static void test_replicate_late(void **state) {
    for (int i = 0; i < 2; i++) {
        (void)leader(state);
        replicate();
        deadline();
        assert_int_equal(exchange.status, 503);
        told_now(OK, 0);
        (void)teardown(state);
        (void)follower(state);
        replicate();
        told_now(OK, OTHER);
        now_ms += LIMIT_REQUEST_MS;
        look();
        assert_int_equal(exchange.status, 503);
        back_now(OK, false, 200, "verdicts");
        (void)teardown(state);
        (void)follower(state);
        replicate();
        told(OK, OTHER);
        deadline();
        run_posted();
        assert_int_equal(fake.called, 0);
        assert_int_equal(exchange.status, 503);
    }
}

/* --- the log --- */

/* What `run` writes to it, debug lines too. */
static void expect_line(void (*run)(void), const char *line) {
    const int terminal = dup(STDERR_FILENO);
    char text[4096] = "";
    FILE *log = tmpfile();

    assert_non_null(log);
    log_setup(LOG_LEVEL_DEBUG, "");
    assert_int_not_equal(dup2(fileno(log), STDERR_FILENO), -1);
    run();
    assert_int_not_equal(dup2(terminal, STDERR_FILENO), -1);
    log_setup(LOG_LEVEL_INFO, "");
    assert_int_equal(close(terminal), 0);
    rewind(log);
    assert_true(fread(text, 1, sizeof(text) - 1, log) > 0);
    assert_int_equal(fclose(log), 0);
    assert_non_null(strstr(text, line));
}

static void come_late(void) {
    ask("PutSecretValue");
    deadline();
    finish(OK, OK, NULL);
    run_posted();
}

static void refuse_a_batch(void) {
    replicate_for("us-east-1", FOR_PATH "eu-west-1");
}

static void test_log_says_whose_it_is(void **state) {
    expect_line(come_late, "event=request.late request=\"00000000-0000-4000-8000-000000000000\" "
                           "op=\"PutSecretValue\"");
    (void)follower(state);
    expect_line(refuse_a_batch,
                "event=peer.replicate from=\"eu-west-1\" code=\"ServiceUnavailable\" errc=307");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        LEADING(test_first_read_is_written),
        LEADING(test_first_read_without_a_date),
        FOLLOWING(test_first_read_at_a_follower),
        FOLLOWING(test_first_read_without_the_leader),
        FOLLOWING(test_first_read_does_not_wait_for_long),
        FOLLOWING(test_stale_first_read_stays_here),
        LEADING(test_first_read_without_room),
        FOLLOWING(test_first_read_is_not_passed_on_twice),
        LEADING(test_touch_is_taken),
        LEADING(test_replicate_at_the_leader),
        FOLLOWING(test_replicate_goes_to_the_leader),
        LEADING(test_replicate_for_a_region),
        LEADING(test_replicate_for_is_guarded),
        FOLLOWING(test_replicate_follows_a_new_leader),
        LEADING(test_replicate_late),
        LEADING(test_log_says_whose_it_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
