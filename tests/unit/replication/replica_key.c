/* The primary's region learns which key a replica's own region has chosen, also when messages are
 * late (state/commands/replica_key.h). */
#include "tests/unit/replication/regions.h"

#include "state/commands/replica_key.h"

#define NAME   "app/db"
#define SUFFIX "AbCdEf"
#define V1     "11111111-1111-4111-8111-111111111111"
#define V2     "22222222-2222-4222-8222-222222222222"

static struct region east;
static struct region west;

static int setup(void **state) {
    region_init(&east, EAST);
    region_init(&west, WEST);
    region_make_key(&west, "alias/one");
    region_make_key(&west, "alias/two");
    expect_ok(region_create(
        &east, &(struct call){
                   .name = NAME, .suffix = SUFFIX, .token = V1, .text = "v1", .targets = {WEST}}));
    assert_int_equal(region_exchange(&east, &west), 1);
    return 0;
}

static int setup_raised(void **state) {
    (void)setup(state);
    region_raise_level(&east);
    region_raise_level(&west);
    return 0;
}

static int teardown(void **state) {
    region_fini(&east);
    region_fini(&west);
    return 0;
}

static void choose(const char *key) {
    expect_ok(do_update(&west.m, &(struct call){.name = NAME, .key = key}));
}

static void expect_shown(const char *key) {
    Redoubt__Link *link = machine_link(&east.m, NAME, WEST);

    assert_string_equal(link_key_name(link), key);
    assert_false(link->has_replica_last_accessed_day);
    redoubt__link__free_unpacked(link, NULL);
}

/* Delivers a batch that was built earlier, and records its answer. */
static void deliver_late(struct outgoing *out) {
    struct buf answer;
    struct err err;

    buf_init(&answer, LIMIT_PEER_BODY);
    assert_int_equal(region_receive(&east, WEST, out->body.data, out->body.len, &answer), OK);
    assert_int_equal(outgoing_take_answer(&out->sent, EAST, answer.data, answer.len, &err), OK);
    region_record(&west, EAST, &out->sent);
    buf_fini(&answer);
    outgoing_fini(out);
}

static void test_a_choice_is_reported_once(void **state) {
    choose("alias/one");
    assert_int_equal(region_exchange(&west, &east), 1);
    assert_int_equal(region_exchange(&west, &east), 0);
    expect_shown("alias/one");
    assert_int_equal(region_link_status(&east, NAME, WEST), LINK_IN_SYNC);
    choose("");
    assert_int_equal(region_exchange(&west, &east), 1);
    expect_shown(VAULT_DEFAULT_ALIAS);
}

static void test_a_choice_during_a_report_is_not_lost(void **state) {
    choose("alias/one");
    struct outgoing first = region_build(&west, EAST);
    struct outgoing duplicate = region_build(&west, EAST);
    choose("alias/two");
    deliver_late(&first);
    assert_int_equal(region_exchange(&west, &east), 1);
    deliver_late(&duplicate);
    expect_shown("alias/two");
}

static void test_another_key_of_the_link_overrules_a_choice(void **state) {
    choose("alias/one");
    struct outgoing late = region_build(&west, EAST);
    assert_int_equal(region_exchange(&west, &east), 1);
    expect_ok(do_add(&east.m,
                     &(struct call){.name = NAME, .targets = {WEST}, .kms_key_id = "alias/two"}));
    expect_shown("alias/two");
    assert_int_equal(region_exchange(&east, &west), 1);
    deliver_late(&late);
    expect_shown("alias/two");
}

static void test_nothing_is_reported_until_the_level_is_raised(void **state) {
    east.m.level = west.m.level = LEVEL_OF_REPLICA_KEYS - 1;
    choose("alias/one");
    assert_int_equal(region_exchange(&west, &east), 0);
    region_raise_level(&west);
    west.m.level = LEVEL_OF_REPLICA_KEYS;
    choose("alias/two");
    assert_int_equal(region_exchange(&west, &east), 1);
    assert_int_equal(region_exchange(&west, &east), 0);
    expect_shown(VAULT_DEFAULT_ALIAS);
    region_raise_level(&east);
    east.m.level = LEVEL_OF_REPLICA_KEYS;
    expect_ok(region_put(
        &east, &(struct call){.name = NAME, .suffix = SUFFIX, .token = V2, .text = "v2"}));
    assert_int_equal(region_exchange(&east, &west), 1);
    expect_shown("alias/two");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_choice_is_reported_once, setup_raised, teardown),
        cmocka_unit_test_setup_teardown(test_a_choice_during_a_report_is_not_lost, setup_raised,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_another_key_of_the_link_overrules_a_choice,
                                        setup_raised, teardown),
        cmocka_unit_test_setup_teardown(test_nothing_is_reported_until_the_level_is_raised, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
