/* Runs operations of the test's own through the pipeline, to check what it does for every task
 * (api/task.h): restarts, members that only local callers may set, and a lack of memory. */
#include "api/admin/admin.h"
#include "tests/unit/api/admin/admin_rig.h"

#define IN(X) IN_TEXT(X, open, F_NONE, 16) IN_TEXT(X, local, F_LOCAL, 16)
OP_IN(IN)

#define TEST_OP(class, function)                                                                   \
    {                                                                                              \
        ADMIN_OP(class, "Test", "POST /v1/test", FOR_SOCKET | VIA_PEER), .in = &in_shape,          \
                                                                         .admin.run = (function)   \
    }

static unsigned starts, finished_works;

static int setup_task(void **state) {
    starts = finished_works = 0;
    return setup(state);
}

static void start(const struct op *op, enum op_via via, const char *body) {
    load("POST", "/v1/test", body);
    request_start_admin(&exchange, &service, op, via, NULL);
    leader_is(OK, SELF);
}

static enum errc propose(struct task *task, task_fn *then) {
    Redoubt__SetLevel command = REDOUBT__SET_LEVEL__INIT;

    return task_propose(task, COMMAND_SET_LEVEL, &command.base, then);
}

/* --- Restarts --- */

static void finish_work(void *work) {
    finished_works++;
}

static enum errc count_start(struct task *task) {
    assert_null(task->work);
    assert_non_null(task_work_new(task, 1, finish_work));
    buf_printf(task->body, "{\"start\":%u}", ++starts);
    return propose(task, task_done);
}

static const struct op counting = TEST_OP(WRITE, count_start);

static void test_a_task_restarts_at_the_same_leader(void **state) {
    start(&counting, VIA_SOCKET, "{}");
    committed(ERR_NOT_LEADER, OK, NULL);
    leader_is(OK, SELF);
    committed(OK, OK, NULL);
    assert_string_equal(exchange.body, "{\"start\":2}");
    assert_int_equal(finished_works, 2);
}

static void test_a_task_moves_to_the_next_leader(void **state) {
    start(&counting, VIA_SOCKET, "{\"open\":\"a\"}");
    committed(ERR_NOT_LEADER, OK, NULL);
    leader_is(OK, OTHER);
    assert_true(call_has("POST /v1/test HTTP/1.1\r\n") && call_has("\"open\":\"a\""));
    answered(OK, 200, "{\"from\":\"the leader\"}");
    assert_string_equal(exchange.body, "{\"from\":\"the leader\"}");
    assert_int_equal(starts, 1);
}

static void test_an_unknown_outcome_restarts_nothing(void **state) {
    start(&counting, VIA_SOCKET, "{}");
    committed(ERR_OUTCOME_UNKNOWN, OK, NULL);
    expect(504, "outcome_unknown");
    assert_int_equal(starts, 1);
}

static void test_an_outdated_command_restarts_the_task(void **state) {
    start(&counting, VIA_SOCKET, "{}");
    committed(OK, ERR_OUTDATED, NULL);
    committed(OK, OK, NULL);
    assert_string_equal(exchange.body, "{\"start\":2}");
}

static void test_outdated_commands_are_limited(void **state) {
    start(&counting, VIA_SOCKET, "{}");
    for (unsigned i = 0; i < LIMIT_OUTDATED; i++) {
        committed(OK, ERR_OUTDATED, NULL);
    }
    expect(503, "\"error\":\"unavailable\"");
    assert_int_equal(starts, LIMIT_OUTDATED);
    assert_int_equal(finished_works, LIMIT_OUTDATED);
}

/* --- Local members --- */

static enum errc echo(struct task *task) {
    const struct in *in = task->in;

    buf_printf(task->body, "{\"open\":\"%s\",\"local\":\"%s\"}", in->open, in->local);
    return OK;
}

static const struct op echoing = TEST_OP(READ, echo);

#define BOTH "{\"open\":\"a\",\"local\":\"b\"}"

static void test_the_socket_sets_local_members(void **state) {
    start(&echoing, VIA_SOCKET, BOTH);
    expect(200, BOTH);
}

static void test_a_peer_sets_no_local_member(void **state) {
    exchange.peer_region = "eu-west-1";
    start(&echoing, VIA_PEER, BOTH);
    expect(200, "{\"open\":\"a\",\"local\":\"\"}");
}

/* The leader trusts every member that another node sends. */
static void test_a_follower_passes_on_no_local_member_of_a_peer(void **state) {
    exchange.peer_region = "eu-west-1";
    load("POST", "/v1/test", BOTH);
    request_start_admin(&exchange, &service, &echoing, VIA_PEER, NULL);
    leader_is(OK, OTHER);
    assert_true(call_has("\"open\":\"a\""));
    assert_false(call_has("local"));
    answered(OK, 200, "{}");
}

/* --- The ways of a route --- */

static void expect_no_route(enum op_via via, const char *path) {
    char inner[256];

    assert_int_equal(setup(NULL), 0);
    (void)snprintf(inner, sizeof(inner), "POST %s HTTP/1.1\r\nHost: n\r\nContent-Length: 0\r\n\r\n",
                   path);
    if (via == VIA_SOCKET) {
        ask("POST", path, "");
    } else if (via == VIA_NODE) {
        knock("us-east-1", OTHER, "POST", ADMIN_FORWARD_PATH, inner);
    } else {
        knock("eu-west-1", 0, "POST", path, "");
    }
    expect(404, "no such path");
}

static void test_a_route_exists_only_for_its_ways(void **state) {
    expect_no_route(VIA_SOCKET, op_admin_path(&op_admin_rejoin_node));
    expect_no_route(VIA_SOCKET, op_admin_path(&op_admin_fetch_invitation));
    expect_no_route(VIA_NODE, op_admin_path(&op_admin_create_emergency_key));
    expect_no_route(VIA_NODE, op_admin_path(&op_admin_console_login));
    expect_no_route(VIA_PEER, op_admin_path(&op_admin_create_join_token));
    assert_null(op_find_signed(admin_ops, op_admin_unseal_node.name, false));
    assert_ptr_equal(op_find_signed(admin_ops, "SealNode", false), &op_admin_seal_node);
}

/* --- No memory for the answer --- */

static enum errc reply_without_memory(struct task *task) {
    task->body->failed = true;
    return OK;
}

static enum errc write_then_reply(struct task *task) {
    return propose(task, reply_without_memory);
}

/* Only a request that has changed nothing may be reported as a failure. */
static void test_an_answer_that_cannot_be_made(void **state) {
    const struct op read = TEST_OP(READ, reply_without_memory);
    const struct op write = TEST_OP(WRITE, write_then_reply);

    start(&read, VIA_SOCKET, "{}");
    expect(503, "memory");
    assert_int_equal(setup(NULL), 0);
    start(&write, VIA_SOCKET, "{}");
    committed(OK, OK, NULL);
    expect(504, "outcome_unknown");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup_task, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_a_task_restarts_at_the_same_leader),
        T(test_a_task_moves_to_the_next_leader),
        T(test_an_unknown_outcome_restarts_nothing),
        T(test_an_outdated_command_restarts_the_task),
        T(test_outdated_commands_are_limited),
        T(test_the_socket_sets_local_members),
        T(test_a_peer_sets_no_local_member),
        T(test_a_follower_passes_on_no_local_member_of_a_peer),
        T(test_a_route_exists_only_for_its_ways),
        T(test_an_answer_that_cannot_be_made),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
