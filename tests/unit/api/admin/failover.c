/* Tests the failover operations over admin_fakes.h: a live region is not promoted by mistake, and
 * the proposals and replies are correct. */
#include "tests/unit/api/admin/admin_rig.h"

#define LOST   "{\"region\":\"eu-west-1\"}"
#define NEXT   "{\"region\":\"eu-west-1\",\"after\":\"123456789012:42\"}"
#define FORCED "{\"region\":\"eu-west-1\",\"force\":true}"
#define NAMED  "{\"region\":\"eu-west-1\",\"secrets\":\"123456789012:a/b-c-AbCdEf\\n\"}"

static int setup_lost(void **state) {
    (void)setup(state);
    fake.status.level = 4;
    failover_is_listed = true;
    return 0;
}

/* What SECRETS_PROMOTE says of its one secret. */
static void page_is_committed(Redoubt__Verdict verdict) {
    static Redoubt__ItemVerdict item;
    static Redoubt__ItemVerdict *items = &item;
    struct proposal *proposal = fake.proposal;

    assert_non_null(proposal);
    assert_int_equal(proposal->type, COMMAND_SECRETS_PROMOTE);
    redoubt__item_verdict__init(&item);
    item.verdict = verdict;
    fake.proposal = NULL;
    proposal->result = malloc(sizeof(*proposal->result));
    assert_non_null(proposal->result);
    redoubt__result__init(proposal->result);
    proposal->result->verdicts = &items;
    proposal->result->n_verdicts = 1;
    proposal->done_cb(proposal);
    run_posted();
}

static void expect_question(void) {
    assert_non_null(fake.call);
    assert_string_equal(fake.call->region, "eu-west-1");
    assert_string_equal(fake.call->path, "/v1/replicate");
    assert_int_equal(fake.call->node, 0);
}

static void test_a_region_that_answers_is_not_lost(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    expect_question();
    answered(OK, 200, "");
    expect(409, "--force");
}

/* As one does that has its listener and no group behind it, or no root key. */
static void test_a_listener_is_no_region(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    answered(OK, 503, "");
    page_is_committed(REDOUBT__VERDICT__VERDICT_APPLIED);
    expect(200, "\"name\":\"a/b-c\"");
}

/* The others of its region go on, and were heard a moment ago. */
static void test_a_node_without_its_group(void **state) {
    failover_heard_ms = world_wall_ms(&world) - 5000;
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    answered(OK, 503, "");
    failover_heard_ms = 2000;
    assert_null(fake.proposal);
    expect(503, "Try again in a moment");
}

static void nobody_is_reached(void) {
    fake.call->is_unsent = true;
    answered(ERR_REGION_UNREACHABLE, 0, "");
}

static void test_a_lost_region_is_promoted(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    expect_question();
    nobody_is_reached();
    page_is_committed(REDOUBT__VERDICT__VERDICT_APPLIED);
    expect(200, "\"next\":\"123456789012:42\"");
    expect(200, "\"waiting\":17");
    expect(200, "\"revision\":7");
}

/* The question went to a node that is stuck; the next one goes to another. */
static void test_a_node_that_hangs_is_no_lost_region(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    answered(ERR_REGION_UNREACHABLE, 0, "");
    assert_null(fake.proposal);
    expect_question();
    answered(OK, 200, "");
    expect(409, "--force");
}

static void test_a_region_that_only_hangs_is_lost(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    for (int i = 0; i < 3; i++) {
        answered(ERR_REGION_UNREACHABLE, 0, "");
    }
    page_is_committed(REDOUBT__VERDICT__VERDICT_APPLIED);
    expect(200, "\"name\":\"a/b-c\"");
}

/* That this node has no time to ask says nothing of the other region. */
static void test_a_question_not_asked_promotes_nothing(void **state) {
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    answered(ERR_BUSY, 0, "");
    assert_null(fake.proposal);
    expect(503, "too busy to check");
}

/* ---- witnesses ---- */

static void have_two_peers(void) {
    static const struct peer names[] = {{.region = "eu-west-1", .address = "127.0.0.1:1"},
                                        {.region = "us-west-2", .address = "127.0.0.1:2"}};
    static struct peer_regions *regions;
    struct err err;

    if (regions == NULL) {
        assert_int_equal(peer_regions_new(names, 2, &regions, &err), OK);
    }
    service.regions = regions;
}

/* This region does not reach eu-west-1, and asks its other peer. */
static void promote_with_a_witness(void) {
    have_two_peers();
    ask("POST", "/v1/lost/promote", LOST);
    leader_is(OK, SELF);
    nobody_is_reached();
    assert_string_equal(fake.call->region, "us-west-2");
    assert_string_equal(fake.call->path, "/v1/promotions/witness");
    assert_true(call_has("\"region\":\"eu-west-1\""));
}

static void test_a_region_that_a_witness_reaches_is_not_lost(void **state) {
    promote_with_a_witness();
    answered(OK, 200, "{\"state\":\"alive\"}");
    expect(409, "us-west-2 still reaches it");
}

static void test_a_witness_that_is_unsure_delays_the_promotion(void **state) {
    promote_with_a_witness();
    answered(OK, 200, "{\"state\":\"unsure\"}");
    expect(503, "Try again in a moment");
}

static void test_a_witness_of_a_former_release_is_named(void **state) {
    promote_with_a_witness();
    answered(OK, 404, "no such path");
    page_is_committed(REDOUBT__VERDICT__VERDICT_APPLIED);
    expect(200, "\"unknown_witness\":\"us-west-2\",\"unknown_witnesses\":1");
}

static void be_asked_as_a_witness(const char *body) {
    knock("eu-west-1", 0, "POST", "/v1/promotions/witness", body);
}

static void test_a_witness_probes_another_node_when_one_hangs(void **state) {
    be_asked_as_a_witness(LOST);
    answered(ERR_REGION_UNREACHABLE, 0, "");
    expect_question();
    answered(OK, 200, "");
    expect(200, "\"alive\"");
}

static void test_a_witness_meets_a_node_without_its_group(void **state) {
    failover_heard_ms = world_wall_ms(&world) - 5000;
    be_asked_as_a_witness(LOST);
    answered(OK, 503, "");
    failover_heard_ms = 2000;
    expect(200, "\"unsure\"");
}

static void test_a_witness_probes_only_its_peers(void **state) {
    be_asked_as_a_witness("{\"region\":\"ap-south-1\"}");
    expect(200, "\"unknown\"");
}

/* ---- pages ---- */

static void list_stale_at(uint16_t level) {
    exchange.replies = 0;
    fake.status.level = level;
    ask("POST", "/v1/stale/list", LOST);
    leader_is(OK, SELF);
    expect(200, "\"name\":\"a/b-c\"");
}

static void test_a_former_level_admits_that_it_may_omit_regions(void **state) {
    list_stale_at(7);
    assert_null(strstr(exchange.body, "may_omit_regions"));
    have_two_peers();
    list_stale_at(8);
    assert_null(strstr(exchange.body, "may_omit_regions"));
    list_stale_at(7);
    expect(200, "\"may_omit_regions\":true");
}

/* Somebody was quicker, or it was removed: it is not told as promoted. */
static void test_only_what_was_promoted_is_told(void **state) {
    ask("POST", "/v1/lost/promote", FORCED);
    leader_is(OK, SELF);
    assert_null(fake.call);
    page_is_committed(REDOUBT__VERDICT__VERDICT_REFUSED);
    expect(200, "\"secrets\":[]");
}

static void test_the_last_page_proposes_nothing(void **state) {
    ask("POST", "/v1/lost/promote", NEXT);
    leader_is(OK, SELF);
    expect(200, "{\"answers\":false,\"secrets\":[]}");
}

static void test_a_list_changes_nothing(void **state) {
    ask("POST", "/v1/lost/list", LOST);
    leader_is(OK, SELF);
    answered(OK, 200, "");
    expect(200, "{\"answers\":true,\"heard_ms\":2000,\"complete_ms\":1000,\"waiting\":17,");
}

static void test_forwarded_with_all_that_was_said(void **state) {
    ask("POST", "/v1/return/send", NAMED);
    leader_is(OK, OTHER);
    assert_true(call_has("\"region\":\"eu-west-1\""));
    assert_true(call_has("a/b-c-AbCdEf\\n"));
    answered(OK, 200, "{\"done\":true}");
    expect(200, "done");
}

static void expect_refused(const char *path, const char *body, const char *reason) {
    exchange.replies = 0;
    ask("POST", path, body);
    expect(400, reason);
}

static void expect_refused_by_the_leader(const char *body) {
    exchange.replies = 0;
    ask("POST", "/v1/return/send", body);
    leader_is(OK, SELF);
    expect(400, "secrets");
}

static void test_what_is_refused(void **state) {
    expect_refused("/v1/lost/list", "{}", "\\\"region\\\"");
    expect_refused("/v1/lost/promote", "{\"region\":\"us-east-1\"}", "another region");
    expect_refused_by_the_leader(LOST);
    expect_refused_by_the_leader("{\"region\":\"eu-west-1\",\"secrets\":\"a\"}");
    expect_refused_by_the_leader("{\"region\":\"eu-west-1\",\"secrets\":\"123456789012:-AbCdEf\"}");
}

static void test_each_is_told_how_it_went(void **state) {
    ask("POST", "/v1/return/send", NAMED);
    leader_is(OK, SELF);
    assert_string_equal(fake.call->path, "/v1/overwritten/check");
    answered(OK, 200, "{\"is_keeping\":true,\"secrets\":[]}");
    assert_int_equal(fake.proposal->type, COMMAND_LINKS_ADD);
    committed(OK, ERR_INVALID_REQUEST, "not now");
    expect(200, "\"reason\":\"not now\"");
}

static void test_a_region_that_cannot_name_its_kept_secrets_is_spared(void **state) {
    ask("POST", "/v1/return/send",
        "{\"region\":\"eu-west-1\",\"secrets\":\"123456789012:a/"
        "b-c-AbCdEf\",\"spares_kept\":true}");
    leader_is(OK, SELF);
    answered(OK, 200, "{\"is_keeping\":true,\"secrets\":[]}");
    assert_null(fake.proposal);
    expect(409, "name the secrets with --overwrite");
}

static void test_what_is_not_listed_is_left_alone(void **state) {
    failover_is_listed = false;
    ask("POST", "/v1/stale/delete", NAMED);
    leader_is(OK, SELF);
    expect(200, "the conflict is resolved already");
}

static void test_a_deletion_has_its_window(void **state) {
    ask("POST", "/v1/stale/delete", NAMED);
    leader_is(OK, SELF);
    assert_int_equal(fake.proposal->type, COMMAND_SECRET_DELETE);
    committed(OK, OK, NULL);
    expect(200, "\"suffix\":\"AbCdEf\",\"region\":\"eu-west-1\"}]}");
}

/* One of the peers is AWS's service, and the secret lives on there. */
static void it_lives_on_in_aws(uint16_t level) {
    static const struct peer names[] = {{.region = "eu-west-1", .address = "127.0.0.1:1"},
                                        {.region = "us-west-2", .address = "aws:?name=a/*"}};
    static struct peer_regions *regions;
    struct err err;

    if (regions == NULL) {
        assert_int_equal(peer_regions_new(names, 2, &regions, &err), OK);
    }
    service.regions = regions;
    fake.status.level = level;
    failover_successor = "us-west-2";
    ask("POST", "/v1/stale/delete", NAMED);
    leader_is(OK, SELF);
    failover_successor = "eu-west-1";
}

static void test_a_name_that_aws_gets(void **state) {
    it_lives_on_in_aws(7);
    assert_int_equal(fake.proposal->type, COMMAND_SECRET_DELETE);
    committed(OK, OK, NULL);
    expect(200, "\"is_given\":true");
}

static void test_a_region_that_cannot_give_names(void **state) {
    it_lives_on_in_aws(6);
    assert_null(fake.proposal);
    expect(409, "raise-level");
}

static void test_a_node_that_takes_nothing(void **state) {
    ask("POST", "/v1/stale/keep", NAMED);
    fake.refuse = ERR_BUSY;
    leader_is(OK, SELF);
    expect(503, "busy");
}

static void test_changes_that_were_lost_here(void **state) {
    ask("POST", "/v1/stale/changes", LOST);
    expect(200, "\"next\":\"123456789012:42\"");
    expect(200, "\"name\":\"a/b-c\"");
}

/* ---- is the list whole? ---- */

/* Asks about the first peer, which answers this. */
static void hear(int status, const char *body) {
    ask("POST", "/v1/stale/heard", "{}");
    assert_string_equal(fake.call->region, "eu-west-1");
    assert_string_equal(fake.call->path, "/v1/promotions/notices");
    answered(OK, status, body);
}

static void test_what_a_region_has_told(void **state) {
    hear(200, "{\"notices\":\"none\"}");
    expect(200, "{\"state\":\"told\",\"region\":\"eu-west-1\"}");
}

/* One of the two regions has gone back, perhaps: nobody knows yet what this one has lost. */
static void test_a_region_whose_replicas_are_checked(void **state) {
    fake_state.is_unconfirmed = true;
    hear(200, "{\"notices\":\"none\"}");
    fake_state.is_unconfirmed = false;
    expect(200, "\"state\":\"checked\"");
}

static void test_a_region_that_still_tells(void **state) {
    hear(200, "{\"notices\":\"waiting\"}");
    expect(200, "\"state\":\"tells\"");
}

static void test_a_region_of_a_former_release(void **state) {
    hear(404, "no such path");
    expect(200, "\"state\":\"unknown\"");
    expect(200, "its release cannot report promotions");
}

static void test_a_region_that_is_cut_off(void **state) {
    ask("POST", "/v1/stale/heard", "{}");
    nobody_is_reached();
    expect(200, "\"state\":\"unknown\"");
    expect(200, "cannot be reached");
}

static void test_no_further_region(void **state) {
    ask("POST", "/v1/stale/heard", LOST);
    assert_null(fake.call);
    expect(200, "{\"state\":\"told\"}");
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup_lost, teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_region_that_answers_is_not_lost),
        T(test_a_listener_is_no_region),
        T(test_a_node_without_its_group),
        T(test_a_lost_region_is_promoted),
        T(test_a_node_that_hangs_is_no_lost_region),
        T(test_a_region_that_only_hangs_is_lost),
        T(test_a_question_not_asked_promotes_nothing),
        T(test_a_region_that_a_witness_reaches_is_not_lost),
        T(test_a_witness_that_is_unsure_delays_the_promotion),
        T(test_a_witness_of_a_former_release_is_named),
        T(test_a_witness_probes_another_node_when_one_hangs),
        T(test_a_witness_meets_a_node_without_its_group),
        T(test_a_witness_probes_only_its_peers),
        T(test_a_former_level_admits_that_it_may_omit_regions),
        T(test_only_what_was_promoted_is_told),
        T(test_the_last_page_proposes_nothing),
        T(test_a_list_changes_nothing),
        T(test_forwarded_with_all_that_was_said),
        T(test_what_is_refused),
        T(test_each_is_told_how_it_went),
        T(test_a_region_that_cannot_name_its_kept_secrets_is_spared),
        T(test_what_is_not_listed_is_left_alone),
        T(test_a_deletion_has_its_window),
        T(test_a_name_that_aws_gets),
        T(test_a_region_that_cannot_give_names),
        T(test_a_node_that_takes_nothing),
        T(test_changes_that_were_lost_here),
        T(test_what_a_region_has_told),
        T(test_a_region_whose_replicas_are_checked),
        T(test_a_region_that_still_tells),
        T(test_a_region_of_a_former_release),
        T(test_a_region_that_is_cut_off),
        T(test_no_further_region),
    };
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
