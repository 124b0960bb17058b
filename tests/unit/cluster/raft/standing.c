/* Nodes whose stores are older than what they have acknowledged, and two that run as one. */
#include "tests/unit/cluster/raft/group.h"

#include "storage/engine/log_store.h"
#include "storage/open.h"

static void store_copy(const struct member *member, const char *from, const char *to) {
    char source[128], target[128];

    (void)snprintf(source, sizeof(source), "%s%s", member->store, from);
    (void)snprintf(target, sizeof(target), "%s%s", member->store, to);
    assert_int_equal(run("rm", "-rf", target, NULL), 0);
    assert_int_equal(run("cp", "-a", source, target), 0);
}

/* As `at` sees it. */
static struct node_member view_of(struct member *at, uint64_t id) {
    static struct node_status status;

    node_status(at->node, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].id == id) {
            return status.members[i];
        }
    }
    return (struct node_member){.id = 0};
}

#define UNTIL(condition)                                                                           \
    do {                                                                                           \
        for (int until_i = 0; !(condition); until_i++) {                                           \
            if (until_i == WAIT_MS) {                                                              \
                fail_msg("waited too long for %s", #condition);                                    \
            }                                                                                      \
            (void)poll(NULL, 0, 1);                                                                \
        }                                                                                          \
    } while (0)

/* It had acknowledged what its older copy lacks: with its vote, that could be lost for all. */
static void test_an_older_copy_neither_votes_nor_serves(void **state) {
    static struct node_status status;
    struct member *old = follower(), *first;
    struct ticket ticket;

    create("before");
    assert_readable_at(old, "before");
    stop(old);
    store_copy(old, "", ".copy");
    start(old);
    create("later");
    assert_readable_at(old, "later");
    stop(old);
    store_copy(old, ".copy", "");
    start(old);
    UNTIL(node_is_outdated(old->node));
    assert_int_equal(ask(old, TICKET_READ, WAIT_MS, &ticket), ERR_UNAVAILABLE);
    for (size_t i = 0; i < FOUNDERS; i++) {
        UNTIL(view_of(&members[i], old->id).is_outdated);
        UNTIL(view_of(&members[i], old->id).is_live);
    }
    create("after"); /* the others are a majority */
    UNTIL((node_status(old->node, &status), status.may_rebuild));
    assert_false(status.ready);
    first = leader();
    stop(first);
    (void)poll(NULL, 0, 10 * ELECTION_MS);
    for (size_t i = 0; i < FOUNDERS; i++) {
        if (members[i].node != NULL) {
            assert_int_equal(node_leader(members[i].node), 0);
        }
    }
    stop(old);
    start(old);
    assert_true(node_is_outdated(old->node)); /* it has written that down */
    start(first);
    create("at last");
    assert_false(exists_at(old, "later"));
}

/* Nobody is left who remembers more: the region went back, and its nodes go on from there. */
static void test_copies_of_all_nodes_go_on(void **state) {
    create("before");
    for (size_t i = 0; i < FOUNDERS; i++) {
        assert_readable_at(&members[i], "before");
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        stop(&members[i]);
        store_copy(&members[i], "", ".copy");
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        start(&members[i]);
    }
    create("later");
    for (size_t i = 0; i < FOUNDERS; i++) {
        stop(&members[i]);
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        store_copy(&members[i], ".copy", "");
        start(&members[i]);
    }
    create("after");
    for (size_t i = 0; i < FOUNDERS; i++) {
        assert_readable_at(&members[i], "after");
        assert_false(exists_at(&members[i], "later"));
        assert_false(node_is_outdated(members[i].node));
    }
}

static void mark_outdated(const struct member *member) {
    const struct engine_options options = {.path = member->store};
    struct engine *engine;
    struct log_batch *batch;
    struct err err;

    assert_int_equal(engine_open(&options, &engine, &err), OK);
    batch = log_batch_new(engine);
    log_batch_origin(batch, LOG_ORIGIN_OUTDATED);
    assert_int_equal(log_batch_commit(batch, &err), OK);
    log_batch_free(batch);
    engine_close(engine);
}

/* The one that has it tells of it, and takes no part. */
static void test_what_nobody_brings_is_given_up(void **state) {
    struct member *first = leader(), *older = follower(), *away = NULL;
    uint64_t began_ms;

    for (size_t i = 0; i < FOUNDERS; i++) {
        away = &members[i] != first && &members[i] != older ? &members[i] : away;
    }
    create("before");
    assert_readable_at(older, "before");
    assert_readable_at(away, "before");
    stop(older);
    store_copy(older, "", ".copy");
    start(older);
    assert_readable_at(older, "before");
    stop(away);
    create("later");
    assert_readable_at(first, "later"); /* it may be a follower by now, which applies later */
    stop(older);
    stop(first);
    store_copy(older, ".copy", "");
    mark_outdated(first);
    began_ms = world_mono_ms(world_system());
    start(first);
    start(older);
    start(away);
    create("after");
    assert_true(world_mono_ms(world_system()) - began_ms >= UINT64_C(20) * ELECTION_MS);
    assert_false(exists_at(older, "later"));
    assert_true(exists_at(first, "later"));
}

/* A machine was cloned: two processes have one identity and, at first, one state. */
static void test_of_twins_neither_votes(void **state) {
    static struct node_status status;
    struct member *one = follower();
    struct member *const twin = &members[NODES - 1];
    const struct member was = *twin;

    create("before");
    stop(one);
    assert_int_equal(run("rm", "-rf", twin->store, NULL), 0);
    assert_int_equal(run("cp", "-a", one->store, twin->store), 0);
    twin->id = one->id;
    memcpy(twin->cert, one->cert, sizeof(twin->cert));
    memcpy(twin->key, one->key, sizeof(twin->key));
    start(one);
    assert_readable_at(one, "before");
    start(twin);
    UNTIL(node_is_outdated(one->node) && node_is_outdated(twin->node));
    create("after");
    UNTIL(view_of(leader(), one->id).has_twin);
    (void)poll(NULL, 0, STABLE_MS + 500);
    node_status(one->node, &status);
    assert_false(status.may_rebuild); /* the group would take in either of them */
    node_status(twin->node, &status);
    assert_false(status.may_rebuild);
    stop(twin);
    UNTIL((node_status(one->node, &status), status.may_rebuild));
    assert_false(view_of(leader(), one->id).has_twin);
    *twin = was;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_older_copy_neither_votes_nor_serves, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_copies_of_all_nodes_go_on, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_nobody_brings_is_given_up, setup, teardown),
        cmocka_unit_test_setup_teardown(test_of_twins_neither_votes, setup, teardown),
    };

    log_setup(getenv("REDOUBT_TEST_LOG") ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, "test");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
