/* Three nodes of a region: leaders fail and come back, reads on every node are current, members
 * come, go and move. */
#include "tests/unit/cluster/raft/group.h"

/* ---- tests ---- */

static void test_reads_are_current_on_every_node(void **state) {
    char name[32];

    for (int i = 0; i < 30; i++) {
        (void)snprintf(name, sizeof(name), "secret-%d", i);
        create(name);
        assert_readable_at(&members[i % FOUNDERS], name);
    }
}

/* The newest entry that any node has. */
static uint64_t last_index(void) {
    static struct node_status status;
    uint64_t last = 0;

    for (size_t i = 0; i < FOUNDERS; i++) {
        node_status(members[i].node, &status);
        last = status.last > last ? status.last : last;
    }
    return last;
}

/* A read costs a round of messages and nothing on the disk. What the group itself writes (when it
 * begins, after an election) may come between, but not each time. */
static void test_reads_write_nothing(void **state) {
    create("read");
    for (int round = 0; round < 20; round++) {
        uint64_t before = last_index();
        for (int i = 0; i < 10 * FOUNDERS; i++) {
            assert_readable_at(&members[i % FOUNDERS], "read");
        }
        (void)poll(NULL, 0, ELECTION_MS); /* what waits for the disk gets there */
        if (last_index() == before) {
            return;
        }
    }
    fail_msg("the log grows by reads");
}

static void test_a_follower_refuses_proposals(void **state) {
    assert_int_equal(create_at(follower(), "at-a-follower"), ERR_NOT_LEADER);
}

static void test_a_leader_that_goes_is_replaced(void **state) {
    struct member *first;

    create("before");
    first = leader();
    stop(first);
    create("meanwhile");
    assert_true(leader() != first);
    start(first);
    assert_readable_at(first, "before");
    assert_readable_at(first, "meanwhile");
}

static void test_without_a_majority_nothing_is_answered(void **state) {
    struct member *first, *second;
    struct ticket ticket;

    create("before");
    first = leader();
    second = follower();
    stop(second);
    stop(follower());
    assert_int_not_equal(ask(first, TICKET_READ, 1000, &ticket), OK);
    start(second);
    create("after");
    assert_readable_at(second, "before");
    assert_readable_at(second, "after");
}

static void test_leadership_is_handed_over(void **state) {
    struct node_change change;
    struct member *first = NULL, *second = NULL;
    enum errc code = ERR_UNAVAILABLE;

    create("before");
    /* A transfer gives up after an election timeout, which a busy machine can exceed. */
    for (int i = 0; i < 5 && code == ERR_UNAVAILABLE; i++) {
        first = leader();
        second = follower();
        assert_readable_at(second, "before"); /* the leader must have heard from the target */
        code = change_at(first, NODE_TRANSFER, second->id, NULL, &change);
    }
    assert_int_equal(code, OK);
    assert_true(leader() == second);
    create("after");
    assert_readable_at(first, "after");
    assert_int_equal(change_at(first, NODE_TRANSFER, first->id, NULL, &change), ERR_NOT_LEADER);
    assert_int_equal(change.leader, second->id);
    assert_int_equal(change_at(second, NODE_TRANSFER, 99, NULL, &change), ERR_INVALID_PARAMETER);
    assert_string_not_equal(change.reason, "");
}

static void test_a_node_joins_votes_and_goes(void **state) {
    struct member *fourth = &members[FOUNDERS];
    struct node_change change;
    uint64_t back_ms;

    create("before");
    start(fourth);
    assert_int_equal(change_at(leader(), NODE_ADD, fourth->id, fourth->address, &change), OK);
    assert_readable_at(fourth, "before");
    /* It has everything, but a node that comes and goes is not one to wait for: it must have kept
     * up for a while, and begins anew after it was away. */
    (void)poll(NULL, 0, STABLE_MS / 3);
    stop(fourth);
    (void)poll(NULL, 0, 4 * ELECTION_MS);
    back_ms = world_mono_ms(world_system());
    start(fourth);
    for (int i = 0; !is_voter(leader(), fourth->id); i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
    assert_true(world_mono_ms(world_system()) - back_ms >= STABLE_MS);
    create("with-four");
    assert_readable_at(fourth, "with-four");
    /* Whoever leads: a leader that is to go hands over first. */
    while (change_at(leader(), NODE_REMOVE, members[0].id, NULL, &change) == ERR_NOT_LEADER) {
    }
    assert_int_equal(change.code, OK);
    stop(&members[0]);
    create("without-the-first");
    assert_readable_at(fourth, "without-the-first");
}

/* What `member` fetches; 0: nothing yet. */
static uint64_t fetched_index(const struct member *member) {
    struct installer_status status;

    installer_status(member->installer, &status);
    return status.is_running ? status.index : 0;
}

/* An entry each. */
static void create_some(struct member *first, const char *prefix, unsigned n) {
    char name[32];

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(name, sizeof(name), "%s-%u", prefix, i);
        assert_int_equal(create_at(first, name), OK);
    }
}

/* Else whoever has fetched a snapshot under many writes would need the next one at once, and so on.
 * But the log does not wait for ever. */
static void test_the_log_waits_for_who_fetches_a_snapshot(void **state) {
    struct member *fourth = &members[FOUNDERS], *first = leader();
    static struct node_status status;
    struct node_change change;
    uint64_t fetched;

    create_some(first, "before", TRAIL + SHORT_LOG);
    start(fourth);
    assert_int_equal(change_at(first, NODE_ADD, fourth->id, fourth->address, &change), OK);
    for (int i = 0; (fetched = fetched_index(fourth)) == 0; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
    /* Reason enough for the next one, did nobody fetch this. */
    create_some(first, "meanwhile", TRAIL + 48);
    node_status(first->node, &status);
    assert_int_equal(status.snapshot, fetched);
    assert_true(status.first <= fetched + 1);
    create_some(first, "much-later", LIMIT_LOG_STRETCH * SHORT_LOG - TRAIL);
    for (int i = 0; status.snapshot == fetched; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
        node_status(first->node, &status);
    }
}

static void test_a_change_that_would_stop_the_group_is_refused(void **state) {
    struct node_change change;
    struct member *gone, *other;

    create("before");
    gone = follower();
    stop(gone);
    other = follower();
    (void)poll(NULL, 0, 4 * ELECTION_MS);
    assert_int_equal(change_at(leader(), NODE_REMOVE, other->id, NULL, &change), ERR_NO_QUORUM);
    assert_non_null(strstr(change.reason, "voters"));
    assert_int_equal(change_at(leader(), NODE_REMOVE, gone->id, NULL, &change), OK);
    create("after");
}

/* Until the leader's configuration says where it is now. */
static void wait_until_found(const struct member *moved) {
    for (int i = 0;; i++) {
        static struct node_status status;
        bool has_moved = false;
        node_status(leader()->node, &status);
        for (size_t k = 0; k < status.n_members; k++) {
            has_moved = has_moved || strcmp(status.members[k].address, moved->address) == 0;
        }
        if (has_moved) {
            break;
        }
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
}

static void test_a_node_moves(void **state) {
    struct member *moved = follower();

    create("before");
    stop(moved);
    move(moved);
    start(moved);
    create("after");
    wait_until_found(moved);
    assert_readable_at(moved, "after");
}

/* The one that stays is told by the others where they are. */
static void test_most_nodes_move(void **state) {
    create("before");
    for (size_t i = 1; i < FOUNDERS; i++) {
        stop(&members[i]);
        move(&members[i]);
    }
    for (size_t i = 1; i < FOUNDERS; i++) {
        start(&members[i]);
    }
    create("after");
    for (size_t i = 0; i < FOUNDERS; i++) {
        wait_until_found(&members[i]);
        assert_readable_at(&members[i], "after");
    }
}

/* Who stayed cannot lead, for it lacks an entry: whoever does has moved and knows an old address of
 * the other one that has, as that one does of it. */
static void test_who_moved_finds_who_moved_too(void **state) {
    create("before");
    stop(&members[0]);
    create("without-the-first");
    for (size_t i = 1; i < FOUNDERS; i++) {
        stop(&members[i]);
        move(&members[i]);
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        start(&members[i]);
    }
    for (size_t i = 1; i < FOUNDERS; i++) {
        wait_until_found(&members[i]);
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        assert_readable_at(&members[i], "without-the-first");
    }
}

/* Nobody finds anybody, but for what the operator says; which is old news once all have moved on
 * one by one. */
static void test_all_nodes_move(void **state) {
    struct core_server places[FOUNDERS];
    char addresses[FOUNDERS][LIMIT_ADDRESS + 1];
    char name[32];

    create("before");
    for (size_t i = 0; i < FOUNDERS; i++) {
        stop(&members[i]);
        move(&members[i]);
        (void)snprintf(addresses[i], sizeof(addresses[i]), "%s", members[i].address);
        places[i] = (struct core_server){.id = members[i].id, .address = addresses[i]};
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        start_reporting(&members[i], places);
    }
    create("moved");
    for (size_t i = 0; i < FOUNDERS; i++) {
        wait_until_found(&members[i]);
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        stop(&members[i]);
        move(&members[i]);
        start_reporting(&members[i], places);
        (void)snprintf(name, sizeof(name), "moved-on-%zu", i);
        create(name);
        wait_until_found(&members[i]);
        assert_readable_at(&members[i], name);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_reads_are_current_on_every_node, setup, teardown),
        cmocka_unit_test_setup_teardown(test_reads_write_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_follower_refuses_proposals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_leader_that_goes_is_replaced, setup, teardown),
        cmocka_unit_test_setup_teardown(test_without_a_majority_nothing_is_answered, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_leadership_is_handed_over, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_node_joins_votes_and_goes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_log_waits_for_who_fetches_a_snapshot,
                                        setup_short_logs, teardown),
        cmocka_unit_test_setup_teardown(test_a_change_that_would_stop_the_group_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_node_moves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_most_nodes_move, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_moved_finds_who_moved_too, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_nodes_move, setup, teardown),
    };

    log_setup(getenv("REDOUBT_TEST_LOG") ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, "test");
    cmocka_set_test_filter(getenv("REDOUBT_TEST_FILTER"));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
