/* Runs the detector of EAST against a real state, with a fake node, peer client and clock. */
#include "tests/unit/replication/regions.h"

#include "replication/groups/group_detector.h"
#include "replication/groups/group_health.h"
#include "state/commands/groups/group_takeovers.h"
#include "tests/unit/support/proposals_fake.h"

#define THIRD "sa-east-1"

enum { ID = 7, CALLS_MAX = 256, STEP_MS = 50 };

struct node {
    struct node_status status;
};

static struct {
    struct region east;
    struct node node;
    struct shipper_options options;
    struct group_detector *detector;
    uint64_t now_ms;
    bool is_leader, has_changed;
    bool loses_proposals, is_trail_broken;
    struct peer_call *calls[CALLS_MAX];
    size_t n_calls, n_proposals, n_records;
    char record[512]; /* the last one */
} t;

enum errc node_propose(struct node *node, struct proposal *proposal) {
    t.n_proposals++;
    if (t.loses_proposals) {
        proposal->code = ERR_OUTCOME_UNKNOWN;
    } else {
        proposal->result =
            machine_apply_bytes(&t.east.m, proposal->command.data, proposal->command.len);
    }
    proposal->done_cb(proposal);
    return OK;
}

void node_status(const struct node *node, struct node_status *ret) {
    *ret = node->status;
}

bool peer_client_knows(const struct peer_client *client, const char *region) {
    return true;
}

bool peer_client_is_paused(const struct peer_client *client, const char *region) {
    return false;
}

enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_true(t.n_calls < CALLS_MAX);
    t.calls[t.n_calls++] = call;
    return OK;
}

static int64_t wall_ms(void *arg) {
    return KIT_NOW;
}

static uint64_t mono_ms(void *arg) {
    return t.now_ms;
}

static void wake(void *arg) {
}

static bool trail_works(void *arg) {
    return !t.is_trail_broken;
}

static void write_record(void *arg, const struct region_event *event) {
    int len = snprintf(t.record, sizeof(t.record), "%s", event->name);

    for (size_t i = 0; i < event->n_details; i++) {
        if (event->details[i].value != NULL) {
            len += snprintf(t.record + len, sizeof(t.record) - (size_t)len, " %s=%s",
                            event->details[i].name, event->details[i].value);
        }
    }
    t.n_records++;
}

static void run(uint64_t ms) {
    for (const uint64_t until_ms = t.now_ms + ms; t.now_ms < until_ms; t.now_ms += STEP_MS) {
        (void)group_detector_tick(t.detector, t.is_leader ? &t.node : NULL, t.has_changed);
        t.has_changed = false;
    }
}

/* Ends all calls with this HTTP status and body, or as timeouts if the status is 0. */
static void end_calls(int status, const char *body) {
    while (t.n_calls > 0) {
        struct peer_call *call = t.calls[--t.n_calls];
        call->code = status != 0 ? OK : ERR_REGION_UNREACHABLE;
        call->status = status;
        buf_append_str(&call->response, body);
        call->done_cb(call);
    }
}

/* A new detector has no memory, like that of another node. */
static void replace_detector(void) {
    end_calls(0, "");
    group_detector_free(t.detector);
    t.detector = group_detector_new(&t.options, wake, NULL);
    assert_non_null(t.detector);
}

static void give_order(Redoubt__GroupOrderKind kind, Redoubt__GroupOrder order) {
    FIELD_SET(&order, kind, kind);
    FIELD_SET(&order, id, ID);
    FIELD_SET(&order, now_ms, KIT_NOW);
    expect_ok(machine_apply(&t.east.m, COMMAND_GROUP_ORDER, &order.base));
    t.has_changed = true;
}

static char east[] = EAST, west[] = WEST, third[] = THIRD;

static void create_group(bool is_automatic) {
    char name[] = "g", account[] = ACCOUNT;
    Redoubt__GroupMember a = REDOUBT__GROUP_MEMBER__INIT, b = a, c = a;
    Redoubt__GroupMember *members[] = {&a, &b, &c};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    a.region = east;
    b.region = west;
    c.region = third;
    config.name = config.prefix = name;
    config.account = account;
    config.members = members;
    config.n_members = ARRAY_LEN(members);
    config.has_acks_majority = config.acks_majority = is_automatic;
    config.has_is_automatic = config.is_automatic = is_automatic;
    order.config = &config;
    give_order(REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE, order);
}

/* EAST takes over from itself, in the epoch after `number`. */
static void fail_over(uint64_t number) {
    char *skipped[] = {west, third};
    Redoubt__GroupEpoch above = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    above.region = west;
    FIELD_SET(&above, number, number);
    FIELD_SET(&above, began_ms, KIT_NOW + 10 * (int64_t)number);
    order.above = &above;
    order.skipped = skipped;
    order.n_skipped = ARRAY_LEN(skipped);
    give_order(REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, order);
}

static int status_for(const char *region) {
    struct buf out;

    buf_init(&out, LIMIT_HTTP_BODY);
    const int status = group_detector_answer(t.detector, region, 0, &out);

    assert_int_equal(out.len > 0, status == 200);
    buf_fini(&out);
    return status;
}

static int set_up(void **state) {
    static const struct world world = {.wall_ms = wall_ms, .mono_ms = mono_ms};

    memset(&t, 0, sizeof(t));
    region_init(&t.east, EAST);
    region_raise_level(&t.east);
    t.now_ms = 1000;
    t.is_leader = true;
    t.node.status = (struct node_status){.ready = true, .level = LEVEL_OF_MAJORITIES};
    t.options = (struct shipper_options){.region = EAST,
                                         .engine = t.east.m.engines[0],
                                         .world = &world,
                                         .auditor = {trail_works, write_record, NULL}};
    replace_detector();
    return 0;
}

static int tear_down(void **state) {
    end_calls(0, "");
    group_detector_free(t.detector);
    region_fini(&t.east);
    return 0;
}

static void test_a_region_without_groups_costs_nothing(void **state) {
    run(5000);
    assert_int_equal(t.n_calls + t.n_proposals + t.n_records, 0);
    assert_true(group_detector_tick(t.detector, &t.node, false) >= 10 * 1000);
    assert_int_equal(status_for(WEST), 403);
}

static void test_a_manual_group_is_probed_too(void **state) {
    create_group(false);
    run(5000);
    assert_true(t.n_calls > 0);
    assert_int_equal(t.n_proposals + t.n_records, 0);
    assert_int_equal(status_for(WEST), 200);
}

static void test_only_a_member_gets_an_opinion(void **state) {
    create_group(true);
    run(STEP_MS);
    assert_int_equal(status_for(WEST), 200);
    assert_int_equal(status_for("ap-south-1"), 403);
    assert_int_equal(status_for(""), 403);
}

/* The caller frees the result. */
static Redoubt__GroupOpinions *answer_for(uint32_t known) {
    AUTO(buf_fini) struct buf out;

    buf_init(&out, LIMIT_HTTP_BODY);
    assert_int_equal(group_detector_answer(t.detector, WEST, known, &out), 200);
    return redoubt__group_opinions__unpack(NULL, out.len, out.data);
}

static void test_a_caller_who_knows_the_opinions_gets_only_the_times(void **state) {
    char path[GROUP_PROBE_PATH_MAX];

    create_group(true);
    run(STEP_MS);
    Redoubt__GroupOpinions *full = answer_for(0);

    group_probe_path(path, GROUP_PROBE_PATH, full->digest);
    assert_int_equal(group_probe_known(path, strlen(path)), full->digest);
    assert_int_equal(group_probe_known(path, strlen(path) - 1), 0);
    run(200);
    Redoubt__GroupOpinions *times = answer_for(full->digest);

    assert_int_equal(times->n_items, 0);
    assert_int_equal(times->wall_ms, KIT_NOW);
    t.node.status.applied++;
    run(200);
    Redoubt__GroupOpinions *changed = answer_for(full->digest);

    assert_int_equal(changed->n_items, 1);
    assert_int_not_equal(changed->position, full->position);
    redoubt__group_opinions__free_unpacked(full, NULL);
    redoubt__group_opinions__free_unpacked(times, NULL);
    redoubt__group_opinions__free_unpacked(changed, NULL);
}

static void test_a_node_that_cannot_serve_has_no_opinion(void **state) {
    bool *const flags[] = {&t.is_leader, &t.node.status.ready, &t.node.status.is_disk_full,
                           &t.is_trail_broken};

    create_group(true);
    for (size_t i = 0; i < 2 * ARRAY_LEN(flags); i++) {
        *flags[i / 2] = !*flags[i / 2];
        run(200);
        assert_int_equal(status_for(WEST), i % 2 == 0 ? 503 : 200);
    }
    t.now_ms += HEALTH_SILENT_MS; /* the tick hangs */
    assert_int_equal(status_for(WEST), 503);
}

static void test_probes_are_bounded_and_go_round_the_nodes(void **state) {
    unsigned address = 0;

    create_group(true);
    run(60 * 1000);
    assert_int_equal(t.n_calls, 2 * LIMIT_PEER_CONNECTIONS);
    assert_int_equal(t.calls[0]->address, 0);
    for (size_t i = 0; i < t.n_calls; i++) {
        if (strcmp(t.calls[i]->region, WEST) == 0 && t.calls[i]->address != 0) {
            assert_int_equal(t.calls[i]->address, ++address);
        }
    }
    assert_true(address > LIMIT_PEER_CONNECTIONS / 2);
    assert_int_equal(t.n_proposals, 0);
}

/* The last body has an opinion without an epoch. */
static void test_a_malformed_response_is_no_opinion(void **state) {
    static const char *const bodies[] = {"\xff\xff\xff", "\x0a\x02\x10\x02"};

    create_group(true);
    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        run(1000);
        end_calls(200, bodies[i]);
        run(200);
        assert_int_not_equal(t.calls[0]->address, 0);
    }
}

static void test_a_stalled_node_discards_its_observations(void **state) {
    create_group(true);
    run(5000);
    end_calls(0, "");
    t.now_ms += 5000;
    run(STEP_MS);
    assert_int_equal(t.n_calls, 2);
    assert_int_equal(t.calls[0]->address, 0);
}

static void test_a_takeover_is_audited_once(void **state) {
    create_group(false);
    fail_over(4);
    t.loses_proposals = true;
    run(5000);
    assert_in_range(t.n_proposals, 2, 5);
    t.loses_proposals = false;
    run(5000);
    replace_detector();
    run(5000);
    assert_int_equal(t.n_records, 1);
    assert_string_equal(t.record, "FailoverGroupTakeover group=g formerPrimary=" EAST
                                  " newPrimary=" EAST " epoch=5 cause=failover");
}

static void test_the_next_leader_audits_what_the_former_may_have_lost(void **state) {
    create_group(false);
    fail_over(4);
    t.loses_proposals = true;
    run(1000);
    replace_detector();
    run(1000);
    assert_int_equal(t.n_records, 2);
}

static void test_the_latest_takeovers_wait_for_the_trail(void **state) {
    create_group(false);
    t.is_trail_broken = true;
    for (uint64_t number = 10; number <= 100; number += 10) {
        fail_over(number);
        run(200);
    }
    assert_int_equal(t.n_records + t.n_proposals, 0);
    t.is_trail_broken = false;
    run(1000);
    assert_int_equal(t.n_records, GROUP_UNAUDITED_MAX);
    assert_non_null(strstr(t.record, "epoch=101"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_region_without_groups_costs_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_manual_group_is_probed_too, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_a_member_gets_an_opinion, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_caller_who_knows_the_opinions_gets_only_the_times,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_node_that_cannot_serve_has_no_opinion, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_probes_are_bounded_and_go_round_the_nodes, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_malformed_response_is_no_opinion, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_stalled_node_discards_its_observations, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_takeover_is_audited_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_next_leader_audits_what_the_former_may_have_lost,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_latest_takeovers_wait_for_the_trail, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
