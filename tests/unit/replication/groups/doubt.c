/* The conclusions that a region draws from its contacts after a start. test_recovery.py has the
 * cases with groups. */
#include "tests/unit/replication/lives.h"

#include "replication/groups/doubt.h"

#define THIRD "ap-south-1"

static const struct peer peers[] = {{WEST, "127.0.0.1:1", 0}, {THIRD, "127.0.0.1:2", 0}};
static struct doubt doubt;
static struct doubt_facts facts;

static enum doubt_cause advance(struct region *region, size_t n_peers) {
    struct peer_regions *regions = NULL;
    struct err err;

    assert_int_equal(peer_regions_new(peers, n_peers, &regions, &err), OK);
    assert_int_equal(doubt_facts_read(machine_view(&region->m), regions, true, &facts), OK);
    doubt_advance(&doubt, &facts);
    peer_regions_free(regions);
    groups_release(&facts.groups);
    return doubt_cause(&doubt, &facts);
}

static void start(struct pair *pair) {
    Redoubt__SetLevel command = REDOUBT__SET_LEVEL__INIT;

    pair_init(pair);
    FIELD_SET(&command, level, LEVEL_OF_LOSS_MARKS);
    expect_ok(machine_apply(&pair->east.m, COMMAND_SET_LEVEL, &command.base));
    begin_life(pair, &pair->east);
    doubt = (struct doubt){.region = EAST};
}

static void greet(struct pair *pair) {
    for (int i = 0; i < 3; i++) {
        say_hello(&pair->east, &pair->west);
    }
    doubt_note_answer(&doubt, WEST, "");
}

static void test_one_answer_ends_an_ordinary_start(void **state) {
    struct pair pair;

    start(&pair);
    assert_int_equal(advance(&pair.east, 1), DOUBT_UNHEARD);
    assert_false(facts.is_confirmed);
    greet(&pair);
    assert_int_equal(advance(&pair.east, 2), DOUBT_NONE);
    assert_false(facts.is_confirmed);
    assert_int_equal(advance(&pair.east, 1), DOUBT_NONE);
    assert_true(facts.is_confirmed);
    begin_life(&pair, &pair.east); /* another leader's life is no start of this process */
    assert_int_equal(advance(&pair.east, 2), DOUBT_NONE);
    pair_fini(&pair);
}

static void test_a_region_without_peers_waits_for_no_later_one(void **state) {
    struct pair pair;

    start(&pair);
    assert_int_equal(advance(&pair.east, 0), DOUBT_NONE);
    assert_true(facts.is_confirmed);
    assert_int_equal(advance(&pair.east, 2), DOUBT_NONE);
    pair_fini(&pair);
}

static void test_a_loss_needs_every_answer(void **state) {
    char owing[REGION_LIST];
    struct pair pair;

    start(&pair);
    const size_t before = pair.tapes[0].len;

    begin_life(&pair, &pair.east);
    greet(&pair);
    go_back(&pair, &pair.east, before);
    greet(&pair);
    assert_int_equal(advance(&pair.east, 2), DOUBT_WENT_BACK);
    doubt_list_owing(&doubt, &facts, owing, sizeof(owing));
    assert_string_equal(owing, THIRD);
    doubt_note_answer(&doubt, THIRD, "");
    assert_int_equal(advance(&pair.east, 2), DOUBT_NONE);
    pair_fini(&pair);
}

static void test_lists_compare_whole_names(void **state) {
    char list[sizeof("us-east-10,us-east-1")] = "";

    region_list_add(list, sizeof(list), "us-east-10");
    assert_false(region_list_has(list, "us-east-1"));
    region_list_add(list, sizeof(list), "us-east-10");
    region_list_add(list, sizeof(list), "us-east-11");
    region_list_add(list, sizeof(list), "us-east-1");
    assert_string_equal(list, "us-east-10,us-east-1");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_answer_ends_an_ordinary_start),
        cmocka_unit_test(test_a_region_without_peers_waits_for_no_later_one),
        cmocka_unit_test(test_a_loss_needs_every_answer),
        cmocka_unit_test(test_lists_compare_whole_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
