/* Tests how a region takes a peer's order to follow a move of the identities' home. The fake store
 * has no directory, like the store of a new region. */
#include "tests/unit/api/admin/admin_rig.h"

/* The fakes have no peer client. */
void peer_client_wake(struct peer_client *client) {
}

static void order_move(const char *setting) {
    fake.status.level = LEVEL_OF_HOME_MOVES;
    service.identity_home = setting;
    knock("eu-west-1", 1, "POST", "/v1/identities/follow",
          "{\"home\":\"us-east-1\",\"source\":\"eu-west-1\",\"epoch\":2}");
    leader_is(OK, SELF);
}

static void test_a_configured_home_takes_the_order(void **state) {
    order_move("us-east-1");
    assert_non_null(fake.proposal);
    assert_int_equal(fake.proposal->type, COMMAND_DIRECTORY_FOLLOW);
    committed(OK, OK, NULL);
    expect(200, "is_followed");
}

static void test_a_new_region_follows_its_setting_first(void **state) {
    order_move("eu-west-1");
    assert_null(fake.proposal);
    expect(200, "\"is_followed\":false");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_configured_home_takes_the_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_region_follows_its_setting_first, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
