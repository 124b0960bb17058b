/* A process never goes back to an older state of a secret, unless that state has been lost. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/app/secret_order.h"
#include "server/command/members.h"

#define GROUP   "00000000000000aa-"
#define ANOTHER "00000000000000bb-"

static const char *name, *stage;

static bool admits(const char *version, const char *position, bool is_current) {
    AUTO(json_text_release) json_t *request = MEMBERS("SecretId", name, "VersionStage", stage);
    AUTO(json_text_release) json_t *response = MEMBERS("Name", name, "VersionId", version);

    return secret_order_admits(request, response, position, is_current);
}

static void test_the_position_decides(void **state) {
    name = "rolled-back";
    assert_true(admits("v2", GROUP "2", true));
    assert_false(admits("v1", GROUP "1", true));
    assert_false(admits("v1", GROUP "2", false));
    assert_true(admits("v1", GROUP "3", false));
    assert_false(admits("v2", GROUP "2", true));
    assert_true(admits("v1", GROUP "1", false));
    assert_false(admits("v2", GROUP "2", true));
}

static void test_each_secret_and_stage_has_its_own_order(void **state) {
    name = "first";
    assert_true(admits("v2", GROUP "9", true));
    stage = "AWSPREVIOUS";
    assert_true(admits("v1", GROUP "2", true));
    stage = "AWSCURRENT";
    assert_false(admits("v1", GROUP "2", true));
    name = "second";
    assert_true(admits("v1", GROUP "2", true));
    stage = NULL;
}

static void test_only_a_current_region_may_lack_the_group(void **state) {
    name = "regrouped";
    assert_true(admits("v0", "", false));
    assert_true(admits("v2", GROUP "2", true));
    assert_false(admits("v1", "", false));
    assert_false(admits("v1", ANOTHER "1", false));
    assert_true(admits("v3", "", true));
    assert_false(admits("v2", GROUP "2", true));
    assert_true(admits("v4", ANOTHER "1", true));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_position_decides),
        cmocka_unit_test(test_each_secret_and_stage_has_its_own_order),
        cmocka_unit_test(test_only_a_current_region_may_lack_the_group),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
