/* Tests the requests of a failover group that needs a majority: writes, refusals and linearizable
 * reads. The tests play the state machine, and the other member's receipt is their own record. */
#include "api/group_monitor.h"
#include "api/task.h"
#include "tests/unit/api/group_rig.h"
#include "tests/unit/support/trail_fake.h"

#define LINEARIZABLE "x-redoubt-consistency: linearizable\r\n"
#define LOCAL        "x-redoubt-consistency: local\r\n"

enum { STAMP = 7, GRACE_MS = 1000 };

static Redoubt__GroupReceipt receipt;
static Redoubt__GroupPeer peer;
static Redoubt__GroupTicket ticket;
static uint64_t hash_of_db;

static int member(void **state) {
    static Redoubt__GroupReceipts receipts = REDOUBT__GROUP_RECEIPTS__INIT;
    static Redoubt__GroupReceipt *receipt_list[] = {&receipt};
    static Redoubt__GroupPeer *peer_list[] = {&peer};

    group_monitor_free(service.group_monitor);
    (void)following(state);
    service.group_monitor = group_monitor_new(NULL, NULL);
    config.acks_majority = true;
    redoubt__group_receipt__init(&receipt);
    redoubt__group_peer__init(&peer);
    redoubt__group_ticket__init(&ticket);
    receipt.region = peer.region = op_lend(THERE);
    receipts.epoch = ticket.epoch = &epoch;
    receipts.needed = 1;
    receipts.items = receipt_list;
    receipts.n_items = 1;
    group_log.receipts = &receipts;
    group_log.peers = peer_list;
    group_log.n_peers = 1;
    hash_of_db = group_name_hash("db");
    ticket.stamp = ticket.lowest = STAMP;
    ticket.names = &hash_of_db;
    ticket.n_names = 1;
    return 0;
}

static int primary(void **state) {
    (void)member(state);
    epoch.region = op_lend(HERE);
    return 0;
}

static void finish_with(enum command_type type, Redoubt__GroupTicket *given) {
    struct proposal *proposal = fake.proposals[0];

    assert_int_equal(fake.n_proposals, 1);
    assert_int_equal(proposal->type, type);
    finish(OK, OK, NULL);
    proposal->result->group_ticket = given;
    run_posted();
}

/* Applies the oldest proposal, and lets the worker check its ticket for the first time. */
static void commit_with_ticket(enum command_type type) {
    finish_with(type, &ticket);
    run_posted();
    assert_int_equal(exchange.replies, 0);
}

static void group_changes(void) {
    group_monitor_notify(service.group_monitor);
    run_posted();
}

static void member_confirms(uint64_t stamp) {
    receipt.through = stamp;
    group_changes();
}

/* The other member becomes a candidate. */
static void depose(void) {
    static Redoubt__GroupEpoch later = REDOUBT__GROUP_EPOCH__INIT;

    later.number = 2;
    later.region = op_lend(strcmp(epoch.region, HERE) == 0 ? THERE : HERE);
    group.promised = &later;
}

static void member_cannot_store(void) {
    static Redoubt__GroupPending *names[] = {&pending};

    pending.name = op_lend("db");
    pending.failure = REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE;
    peer.names = names;
    peer.n_names = 1;
    receipt.failed = &hash_of_db;
    receipt.n_failed = 1;
    receipt.doubted = STAMP;
    member_confirms(STAMP);
}

static void failed_with(const char *text) {
    assert_int_equal(exchange.status, 503);
    assert_null(strstr(exchange.headers, "x-redoubt-consistency"));
    assert_non_null(strstr(exchange.body, text));
}

/* --- writes --- */

static void test_write_waits_for_the_majority(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    member_confirms(STAMP - 1);
    assert_int_equal(exchange.replies, 0);
    member_confirms(STAMP);
    assert_int_equal(exchange.status, 200);
    assert_int_equal(fake.proposed, 1);
    group_monitor_notify(service.group_monitor);
    assert_int_equal(fake.n_posted, 0); /* a worker without waits is not woken */
}

static void test_changes_share_a_wake_up(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    group_monitor_notify(service.group_monitor);
    member_confirms(STAMP);
    assert_int_equal(exchange.status, 200);
}

static void test_receipt_may_precede_the_wait(void **state) {
    ask("PutSecretValue");
    struct proposal *proposal = fake.proposals[0];
    receipt.through = STAMP;
    finish(OK, OK, NULL);
    proposal->result->group_ticket = &ticket;
    run_posted();
    run_posted();
    assert_int_equal(exchange.status, 200);
}

static void test_write_without_a_majority_has_an_unknown_outcome(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    pause_over();
    failed_with("not known: us-east-1 has applied the change, but no majority of failover group "
                "apps has confirmed it in time");
}

static void test_deadline_ends_the_wait(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    deadline();
    failed_with("no majority of failover group apps has confirmed it in time");
    member_confirms(STAMP);
}

static void test_write_of_a_deposed_primary_is_not_repeated(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    depose();
    group_changes();
    failed_with("changed before a majority of the members confirmed it");
    assert_int_equal(fake.called, 0);
}

static void test_unstorable_write_names_the_member_and_the_cause(void **state) {
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    member_cannot_store();
    failed_with("The primary us-east-1 has the change, but no majority of failover group apps");
    failed_with("eu-west-1 cannot store the secret. Verdict 7 for db.");
}

static void test_unacknowledged_write_is_audited_as_possibly_done(void **state) {
    service.trail = (struct trail *)&audit;
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_SECRET_PUT);
    pause_over();
    trail_answers(OK);
    run_posted();
    has("\"errorCode\":\"ServiceUnavailable\"");
    has("\"additionalEventData\":{\"mayHaveTakenEffect\":true}");
}

/* Like a restore, the task changes one secret and leaves another as it is. */
static enum errc change_one_of_two(struct task *task) {
    Redoubt__SecretPut command = REDOUBT__SECRET_PUT__INIT;
    const enum errc code = task_depend_on(task, task->view, root.account, "unchanged");

    buf_append_str(&task->record.results, "{\"changed\":\"db\"}\n");
    return code == OK
               ? task_submit(task, proposal_new(COMMAND_SECRET_PUT, &command.base), task_done)
               : code;
}

static const struct op task_op = {
    OP_NAMED(redoubt, "Test"),
    .class = OP_WRITE,
    .errors = ERRS_NONE,
    .admin = {.route = "POST /v1/test", .run = change_one_of_two},
};

static void test_failed_task_is_audited_with_its_confirmed_changes(void **state) {
    static const char text[] = "POST /v1/test HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n";
    Redoubt__GroupTicket of_barrier = ticket;

    of_barrier.stamp = STAMP + 1;
    service.trail = (struct trail *)&audit;
    assert_int_equal(http_request_read((const uint8_t *)text, strlen(text), &exchange.request), OK);
    request_start_admin(&exchange, &service, &task_op, VIA_SOCKET, NULL);
    told_now(OK, SELF);
    finish_with(COMMAND_SECRET_PUT, &ticket);
    finish_with(COMMAND_GROUP_BARRIER, &of_barrier);
    run_posted();
    member_confirms(STAMP);
    depose();
    group_changes();
    trail_answers(OK);
    run_posted();
    has("\"errorCode\":\"outcome_unknown\"");
    has("us-east-1 has applied the change");
    has("\"responseElements\":{\"changed\":\"db\"}");
}

/* --- refusals --- */

static void test_refusals_are_confirmed(void **state) {
    for (int is_from_apply = 0; is_from_apply < 2; is_from_apply++) {
        (void)primary(state);
        fake.prepare_code = is_from_apply ? OK : ERR_RESOURCE_EXISTS;
        ask("PutSecretValue");
        if (is_from_apply) {
            commit(OK, ERR_RESOURCE_EXISTS, NULL);
        }
        commit_with_ticket(COMMAND_GROUP_BARRIER);
        member_confirms(STAMP);
        assert_int_equal(exchange.status, 400);
        assert_non_null(strstr(exchange.body, "ResourceExistsException"));
    }
}

static void test_unconfirmed_refusal_is_withheld(void **state) {
    fake.prepare_code = ERR_RESOURCE_EXISTS;
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_GROUP_BARRIER);
    pause_over();
    failed_with("us-east-1 cannot confirm that its state is current");
}

static void test_refused_write_goes_to_the_next_primary(void **state) {
    fake.prepare_code = ERR_RESOURCE_EXISTS;
    ask("PutSecretValue");
    commit_with_ticket(COMMAND_GROUP_BARRIER);
    depose();
    group_changes();
    pause_over();
    back_now(OK, false, 200, ANSWER(""));
    assert_string_equal(exchange.body, ANSWER(""));
}

static void test_denied_caller_causes_no_barrier(void **state) {
    static const char body[] =
        "{\"SecretId\":\"arn:aws:secretsmanager:us-east-1:210987654321:secret:db-AbCdEf\"}";
    static const char *const ops[] = {"PutSecretValue", "GetSecretValue"};

    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        (void)primary(state);
        config.account = op_lend("210987654321");
        handle(ops[i], HERE, LINEARIZABLE, body);
        assert_non_null(strstr(exchange.body, "AccessDeniedException"));
        assert_int_equal(fake.proposed, 0);
    }
}

/* --- forwarded writes --- */

static void test_hanging_call_ends_when_the_primary_is_replaced(void **state) {
    ask("PutSecretValue");
    const struct peer_call *call = fake.pending_call;
    now_ms += GRACE_MS;
    look();
    depose();
    look();
    assert_false(atomic_load(&call->is_cancelled));
    now_ms += GRACE_MS;
    look();
    assert_true(atomic_load(&call->is_cancelled));
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    assert_string_equal(exchange.body, NOT_KNOWN);
}

static void test_living_former_primary_may_answer(void **state) {
    ask("PutSecretValue");
    depose();
    peer.promised = group.promised;
    look();
    now_ms += GRACE_MS;
    look();
    assert_false(atomic_load(&fake.pending_call->is_cancelled));
    back_now(OK, false, 200, ANSWER(""));
    assert_string_equal(exchange.body, ANSWER(""));
}

static void test_write_waits_for_an_automatic_failover(void **state) {
    config.is_automatic = true;
    ask("PutSecretValue");
    for (int i = 0; i < 2; i++) {
        back_now(ERR_REGION_UNREACHABLE, true, 0, "");
        now_ms += LONGER_THAN_ANY_WAIT_MS;
        pause_over();
    }
    assert_int_equal(fake.called, 3);
    back_now(ERR_REGION_UNREACHABLE, true, 0, "");
    failed_with("primary region is changing or cannot be reached");
}

static void test_primary_without_a_quorum_lets_the_member_retry(void **state) {
    char *text = signed_text("PutSecretValue", THERE, "", BODY);

    config.is_automatic = true;
    fake.is_follower = true;
    peer_post(THERE, "/v1/forward?primary=1", text);
    free(text);
    told_now(ERR_NO_QUORUM, 0);
    assert_non_null(strstr(exchange.body, "\r\nx-redoubt-group-stamp: retry\r\n"));
}

/* --- reads --- */

static void test_read_is_confirmed_after_it_has_run(void **state) {
    for (int is_missing = 0; is_missing < 2; is_missing++) {
        (void)primary(state);
        fake.read_code = is_missing ? ERR_RESOURCE_NOT_FOUND : OK;
        handle("GetSecretValue", HERE, LINEARIZABLE, BODY);
        assert_string_equal(fake.seen_id, "db");
        commit_with_ticket(COMMAND_GROUP_BARRIER);
        member_confirms(STAMP);
        assert_int_equal(exchange.status, is_missing ? 400 : 200);
        assert_non_null(strstr(exchange.headers, LINEARIZABLE));
    }
}

static void test_unconfirmed_read_shows_nothing(void **state) {
    handle("GetSecretValue", HERE, LINEARIZABLE, BODY);
    commit_with_ticket(COMMAND_GROUP_BARRIER);
    pause_over();
    failed_with("us-east-1 cannot confirm that its state is current");
}

static void test_read_runs_again_if_its_barrier_is_refused(void **state) {
    handle("GetSecretValue", HERE, LINEARIZABLE, BODY);
    commit(OK, ERR_NOT_PRIMARY, NULL);
    pause_over();
    commit_with_ticket(COMMAND_GROUP_BARRIER);
    member_confirms(STAMP);
    assert_string_equal(exchange.body, "{\"Name\":\"db\"}");
}

static void test_member_never_answers_a_linearizable_read_itself(void **state) {
    handle("GetSecretValue", THERE, LINEARIZABLE, BODY);
    assert_non_null(strstr(fake.pending_call->path, "&primary=1"));
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    now_ms += LONGER_THAN_ANY_WAIT_MS;
    pause_over();
    back_now(ERR_REGION_UNREACHABLE, false, 0, "");
    failed_with("primary region is changing or cannot be reached");
    assert_string_equal(fake.seen_id, "");
}

static void test_header_and_settings_decide_where_a_read_runs(void **state) {
    static const struct {
        const char *header;
        bool acks_majority, reads_linearizable, node_is_stale;
        const char *answer; /* the consistency header of a local answer; NULL: forwarded */
    } cases[] = {
        {"", true, false, false, ""},
        {"", true, true, false, NULL},
        {"", true, true, true, NULL},
        {LINEARIZABLE, true, false, true, NULL},
        {LINEARIZABLE, false, false, false, ""},
        {LOCAL, true, true, true, LOCAL},
        {"x-redoubt-consistency: stale\r\n", true, true, false, STALE_HEADERS("0")},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)member(state);
        config.acks_majority = cases[i].acks_majority;
        config.reads_linearizable = cases[i].reads_linearizable;
        service.stale_reads = cases[i].node_is_stale;
        handle("GetSecretValue", HERE, cases[i].header, BODY);
        assert_int_equal(fake.called, cases[i].answer == NULL ? 1 : 0);
        if (cases[i].answer == NULL) {
            back_now(OK, false, 200, ANSWER(""));
        } else {
            assert_string_equal(exchange.headers + strlen(REQUEST_ID), cases[i].answer);
        }
    }
}

/* A follower may learn of the setting only while it waits for its read barrier. */
static void test_new_setting_applies_to_a_waiting_read(void **state) {
    fake.barrier = ERR_UNAVAILABLE;
    ask("GetSecretValue");
    config.reads_linearizable = true;
    group_monitor_notify(service.group_monitor);
    told_now(OK, 0);
    back_now(OK, false, 200, ANSWER(""));
    assert_string_equal(fake.seen_id, "");
}

/* An operator goes on with --acks 1 while the read waits for a primary. */
static void test_read_that_has_become_local_is_not_called_linearizable(void **state) {
    config.reads_linearizable = true;
    ask("GetSecretValue");
    back_now(ERR_REGION_UNREACHABLE, true, 0, "");
    config.acks_majority = config.reads_linearizable = false;
    group_monitor_notify(service.group_monitor);
    pause_over();
    assert_int_equal(exchange.status, 200);
    assert_null(strstr(exchange.headers, LINEARIZABLE));
}

static void test_follower_of_the_primary_passes_the_read_to_its_leader(void **state) {
    fake.is_follower = true;
    handle("GetSecretValue", HERE, LINEARIZABLE, BODY);
    told_now(OK, OTHER);
    assert_int_equal(fake.pending_call->node, OTHER);
    back_now(OK, false, 200, ANSWER(""));
    assert_int_equal(fake.proposed, 0);
}

static void test_local_read_waits_for_a_state_that_is_on_its_way(void **state) {
    fake_groups.pending = &pending;
    ask("GetSecretValue");
    pause_over();
    assert_int_equal(exchange.replies, 0);
    fake_groups.pending = NULL;
    pause_over();
    assert_int_equal(exchange.status, 200);

    (void)member(state);
    fake_groups.pending = &pending;
    ask("GetSecretValue");
    now_ms += LONGER_THAN_ANY_WAIT_MS;
    pause_over();
    failed_with("has not received the current state");

    (void)member(state);
    fake_groups.pending = &pending;
    pending.failure = REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE;
    ask("GetSecretValue");
    failed_with("has not received the current state");
}

#define MEMBER(function)  cmocka_unit_test_setup_teardown(function, member, teardown)
#define PRIMARY(function) cmocka_unit_test_setup_teardown(function, primary, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        PRIMARY(test_write_waits_for_the_majority),
        PRIMARY(test_changes_share_a_wake_up),
        PRIMARY(test_receipt_may_precede_the_wait),
        PRIMARY(test_write_without_a_majority_has_an_unknown_outcome),
        PRIMARY(test_deadline_ends_the_wait),
        PRIMARY(test_write_of_a_deposed_primary_is_not_repeated),
        PRIMARY(test_unstorable_write_names_the_member_and_the_cause),
        PRIMARY(test_unacknowledged_write_is_audited_as_possibly_done),
        PRIMARY(test_failed_task_is_audited_with_its_confirmed_changes),
        PRIMARY(test_refusals_are_confirmed),
        PRIMARY(test_unconfirmed_refusal_is_withheld),
        PRIMARY(test_refused_write_goes_to_the_next_primary),
        PRIMARY(test_denied_caller_causes_no_barrier),
        MEMBER(test_hanging_call_ends_when_the_primary_is_replaced),
        MEMBER(test_living_former_primary_may_answer),
        MEMBER(test_write_waits_for_an_automatic_failover),
        PRIMARY(test_primary_without_a_quorum_lets_the_member_retry),
        PRIMARY(test_read_is_confirmed_after_it_has_run),
        PRIMARY(test_unconfirmed_read_shows_nothing),
        PRIMARY(test_read_runs_again_if_its_barrier_is_refused),
        MEMBER(test_member_never_answers_a_linearizable_read_itself),
        MEMBER(test_header_and_settings_decide_where_a_read_runs),
        MEMBER(test_local_read_waits_for_a_state_that_is_on_its_way),
        MEMBER(test_new_setting_applies_to_a_waiting_read),
        MEMBER(test_read_that_has_become_local_is_not_called_linearizable),
        PRIMARY(test_follower_of_the_primary_passes_the_read_to_its_leader),
    };
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);

    group_monitor_free(service.group_monitor);
    return failed;
}
