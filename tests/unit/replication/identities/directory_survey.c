/* The choice of a move's source when the home answers, and may have a new store. */
#include "replication/identities/directory_survey.h"

#include "base/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#define EAST  "us-east-1"
#define WEST  "us-west-2"
#define SOUTH "sa-east-1"

enum { BEGAN = 1000 }; /* the first revision of the present store of EAST */

struct example {
    uint64_t epoch;
    uint64_t east, west, south; /* the revisions that the regions report */
    const char *target;
    enum directory_plan_kind kind;
    const char *source;
};

static struct directory_site report(const char *name, uint64_t epoch, uint64_t revision) {
    return (struct directory_site){.name = name,
                                   .home = EAST,
                                   .epoch = epoch,
                                   .reached = {.epoch = epoch, .revision = revision},
                                   .is_configured_home = strcmp(name, EAST) == 0,
                                   .began = revision > 0 ? BEGAN : 0};
}

static void expect_plan(struct example example) {
    const struct directory_site sites[] = {report(EAST, example.epoch, example.east),
                                           report(SOUTH, example.epoch, example.south),
                                           report(WEST, example.epoch, example.west)};
    const struct directory_survey survey = directory_survey_of(sites, ARRAY_LEN(sites));
    const struct directory_plan plan = directory_survey_plan(&survey, example.target, 0);

    assert_int_equal(plan.kind, example.kind);
    assert_string_equal(plan.move.home, example.target);
    assert_string_equal(plan.move.source, example.source);
    assert_int_equal(plan.move.epoch, example.epoch + 1);
}

static void test_a_home_that_has_its_store_hands_over(void **state) {
    expect_plan((struct example){1, 1005, 1005, BEGAN, WEST, DIRECTORY_PLAN_HANDOVER, EAST});
    /* The copies are empty, because they predate the home's first change. */
    expect_plan((struct example){1, 1005, 0, 0, WEST, DIRECTORY_PLAN_HANDOVER, EAST});
    expect_plan((struct example){1, 0, 0, 0, WEST, DIRECTORY_PLAN_HANDOVER, EAST});
    /* The home has made a change between its own answer and that of a copy. */
    expect_plan((struct example){1, 1005, 1006, 1005, WEST, DIRECTORY_PLAN_HANDOVER, EAST});
    /* In a later epoch, a copy may count the revisions of a concurrent home. */
    expect_plan((struct example){2, 1005, 500, 1005, WEST, DIRECTORY_PLAN_HANDOVER, EAST});
}

static void test_the_newest_copy_of_a_former_store_is_the_source(void **state) {
    expect_plan((struct example){1, 1005, 500, 501, WEST, DIRECTORY_PLAN_RECOVER, SOUTH});
    expect_plan((struct example){1, 1005, 500, 500, WEST, DIRECTORY_PLAN_RECOVER, WEST});
    expect_plan((struct example){1, 1005, 500, 501, EAST, DIRECTORY_PLAN_RECOVER, SOUTH});
    /* The new store has had no change yet. */
    expect_plan((struct example){1, 0, 500, 501, WEST, DIRECTORY_PLAN_RECOVER, SOUTH});
}

static void test_a_copy_of_the_new_store_is_never_the_source(void **state) {
    expect_plan((struct example){1, 1005, 500, 1005, WEST, DIRECTORY_PLAN_RECOVER, WEST});
    expect_plan((struct example){1, 1005, 1005, 500, WEST, DIRECTORY_PLAN_RECOVER, SOUTH});
    expect_plan((struct example){1, 0, 0, 500, WEST, DIRECTORY_PLAN_RECOVER, SOUTH});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_home_that_has_its_store_hands_over),
        cmocka_unit_test(test_the_newest_copy_of_a_former_store_is_the_source),
        cmocka_unit_test(test_a_copy_of_the_new_store_is_never_the_source),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
