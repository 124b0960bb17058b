/* The text of an alias's targets is stored and replicated, so its form must not change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/alias_targets.h"

#include <stdio.h>
#include <string.h>

static struct alias_targets targets;

static bool read_text(const char *text) {
    return alias_targets_read(text, strlen(text), &targets);
}

static void test_an_ordinary_alias_has_one_key_in_every_region(void **state) {
    char text[ALIAS_TARGETS_TEXT];

    assert_true(read_text("key-1"));
    assert_false(alias_targets_are_regional(&targets));
    assert_string_equal(alias_targets_resolve(&targets, "eu-west-1")->key_id, "key-1");
    assert_true(alias_targets_write(&targets, text));
    assert_string_equal(text, "key-1");
}

static void test_the_first_target_is_the_default(void **state) {
    char text[ALIAS_TARGETS_TEXT];

    assert_true(read_text("us-east-1=a,us-west-2=b,ap-south-1="));
    assert_true(alias_targets_differ(&targets));
    assert_string_equal(alias_targets_resolve(&targets, "us-west-2")->key_id, "b");
    assert_string_equal(alias_targets_resolve(&targets, "eu-west-1")->key_id, "a");
    assert_null(alias_targets_resolve(&targets, "ap-south-1"));
    assert_true(alias_targets_put(&targets, "us-east-1", "", (struct alias_dates){0}));
    assert_null(alias_targets_resolve(&targets, "eu-west-1"));
    assert_true(alias_targets_write(&targets, text));
    assert_string_equal(text, "us-east-1=,us-west-2=b,ap-south-1=");
    assert_true(alias_targets_put(&targets, "us-west-2", "", (struct alias_dates){0}));
    assert_false(alias_targets_write(&targets, text));
}

static void test_each_target_has_its_dates(void **state) {
    char text[ALIAS_TARGETS_TEXT];

    assert_true(read_text("us-east-1=a@5:7,us-west-2=b,eu-west-1=c@0:9"));
    assert_string_equal(targets.items[0].key_id, "a");
    assert_int_equal(targets.items[0].dates.created_ms, 5);
    assert_int_equal(targets.items[0].dates.updated_ms, 7);
    assert_int_equal(targets.items[1].dates.updated_ms, 0);
    targets.items[0].key_id[0] = '\0';
    assert_true(alias_targets_write(&targets, text));
    assert_string_equal(text, "us-east-1=,us-west-2=b,eu-west-1=c@0:9");
    assert_true(read_text("key-1@5:7"));
    assert_true(alias_targets_write(&targets, text));
    assert_string_equal(text, "key-1@5:7");
    assert_false(read_text("key-1@5"));
    assert_false(read_text("key-1@5:7x"));
}

static void test_the_list_is_bounded(void **state) {
    char region[LIMIT_REGION_NAME + 1], long_id[LIMIT_ALIAS + 2] = "";

    targets.n = 0;
    for (unsigned i = 0; i <= ALIAS_TARGETS_MAX; i++) {
        (void)snprintf(region, sizeof(region), "us-east-%u", i + 1);
        assert_int_equal(alias_targets_put(&targets, region, "a", (struct alias_dates){0}),
                         i < ALIAS_TARGETS_MAX);
    }
    memset(long_id, 'a', LIMIT_ALIAS + 1);
    assert_false(read_text(long_id));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_ordinary_alias_has_one_key_in_every_region),
        cmocka_unit_test(test_the_first_target_is_the_default),
        cmocka_unit_test(test_each_target_has_its_dates),
        cmocka_unit_test(test_the_list_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
