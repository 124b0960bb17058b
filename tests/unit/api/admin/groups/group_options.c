/* The options of a failover group change only as the request says, and always fit together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/admin/groups/group_options.h"

static struct arena arena;
static struct err err;
static Redoubt__GroupConfig config;
static char name[] = "apps", east[] = "us-east-1", west[] = "us-west-2", europe[] = "eu-west-1";

static int set_up(void **state) {
    static Redoubt__GroupMember members[] = {
        {.region = east}, {.region = west}, {.region = europe}};
    static Redoubt__GroupMember *pointers[] = {&members[0], &members[1], &members[2]};

    arena_init(&arena, (size_t)1024 * 1024);
    config = (Redoubt__GroupConfig){.name = name, .members = pointers, .n_members = 3};
    return 0;
}

static int tear_down(void **state) {
    arena_fini(&arena);
    return 0;
}

static enum errc apply(struct group_options_in in) {
    Redoubt__GroupConfig changed = config;

    in.acks = in.acks != NULL ? in.acks : "";
    in.preferred = in.preferred != NULL ? in.preferred : "";
    in.reads = in.reads != NULL ? in.reads : "";
    err = (struct err){.code = OK};
    const enum errc code = group_options_apply(&in, &arena, &changed, &err);
    config = code == OK ? changed : config;
    return code;
}

#define ACCEPTS(...) assert_int_equal(apply((struct group_options_in){__VA_ARGS__}), OK)
#define REFUSES(text, ...)                                                                         \
    assert_int_equal(apply((struct group_options_in){__VA_ARGS__}), ERR_INVALID_PARAMETER);        \
    assert_non_null(strstr(err.message, text))

static void test_options_that_are_not_named_stay(void **state) {
    ACCEPTS(.acks = "majority", .automatic = op_bool(true), .preferred = "eu-west-1,us-west-2");
    ACCEPTS(.reads = "linearizable");
    assert_true(config.acks_majority && config.is_automatic && config.reads_linearizable);
    assert_int_equal(config.n_preferred, 2);
    assert_string_equal(config.preferred[0], europe);
    config.n_members = 2;
    REFUSES("add --no-automatic", .acks = "");
    ACCEPTS(.automatic = op_bool(false));
    assert_int_equal(config.n_preferred, 1);
    assert_string_equal(config.preferred[0], west);
}

static void test_options_that_are_off_are_not_encoded(void **state) {
    ACCEPTS(.acks = "majority", .automatic = op_bool(true), .reads = "linearizable",
            .preferred = "us-west-2");
    ACCEPTS(.acks = "1");
    assert_false(config.has_acks_majority || config.has_is_automatic ||
                 config.has_reads_linearizable);
    assert_true(group_options_are_used(&config));
    ACCEPTS(.preferred = "none");
    assert_false(group_options_are_used(&config));
}

static void test_options_that_do_not_fit(void **state) {
    REFUSES("\"acks\" must be", .acks = "2");
    REFUSES("\"reads\" must be", .reads = "stale");
    REFUSES("--automatic needs --acks majority", .automatic = op_bool(true));
    REFUSES("--reads linearizable needs", .reads = "linearizable");
    REFUSES("\"ap-south-1\" is not a member", .preferred = "us-west-2,ap-south-1");
    REFUSES("named twice", .preferred = "us-west-2,us-west-2");
    REFUSES("\"\" is not a member", .preferred = "us-west-2,");
    ACCEPTS(.acks = "majority", .automatic = op_bool(true));
    REFUSES("--automatic needs --acks majority", .acks = "1", .automatic = op_bool(true));
    config.n_members = 2;
    REFUSES("Add a third region", .automatic = op_bool(true));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_options_that_are_not_named_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_options_that_are_off_are_not_encoded, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_options_that_do_not_fit, set_up, tear_down)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
