/* The rules about a group's votes agree with an enumeration of all majorities. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/status/group_votes.h"
#include "base/limits.h"

/* Returns true if some majority of the voters has none of the first `n` voters. */
static bool a_majority_avoids(unsigned voters, unsigned n) {
    for (unsigned set = 0; set < 1U << voters; set++) {
        if (2 * (unsigned)__builtin_popcount(set) > voters && set % (1U << n) == 0) {
            return true;
        }
    }
    return false;
}

static void test_which_members_have_every_acknowledged_write(void **state) {
    for (unsigned voters = 1; voters <= LIMIT_GROUP_MEMBERS; voters++) {
        struct group_votes votes = {.voters = voters};

        for (unsigned n = 1; n <= voters; n++) {
            group_votes_add(&votes, (struct group_voter){0});
            assert_int_equal(group_votes_cover_writes(&votes), !a_majority_avoids(voters, n));
            assert_int_equal(group_votes_suffice(&votes, true), 2 * n > voters && n > 1);
            assert_int_equal(group_votes_spare(&votes) > 0, 2 * (n - 1) > voters);
        }
    }
}

static void test_recovering_members_count_only_in_a_takeover_by_all(void **state) {
    struct group_votes votes = {.voters = 3};

    group_votes_add(&votes, (struct group_voter){0});
    group_votes_add(&votes, (struct group_voter){.awaits_answers = true, .is_recovering = true});
    assert_false(group_votes_suffice(&votes, false) || group_votes_cover_writes(&votes));
    group_votes_add(&votes, (struct group_voter){.awaits_answers = true, .is_recovering = true});
    assert_true(group_votes_suffice(&votes, false));
    assert_false(group_votes_suffice(&votes, true));

    /* A member that has heard from all others acknowledges writes before it has recovered. */
    votes = (struct group_votes){.voters = 3};
    group_votes_add(&votes, (struct group_voter){0});
    group_votes_add(&votes, (struct group_voter){.is_recovering = true});
    assert_true(group_votes_suffice(&votes, true));
    assert_false(group_votes_suffice(&votes, false));
}

static void test_a_failover_does_without_the_primary(void **state) {
    struct group_votes votes = {.voters = 3};

    group_votes_add(&votes, (struct group_voter){0});
    group_votes_add(&votes, (struct group_voter){0});
    assert_true(group_votes_allow_failover(&votes, false));
    assert_false(group_votes_allow_failover(&votes, true));
    group_votes_add(&votes, (struct group_voter){.has_failures = true});
    assert_false(group_votes_allow_failover(&votes, true));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_members_have_every_acknowledged_write),
        cmocka_unit_test(test_recovering_members_count_only_in_a_takeover_by_all),
        cmocka_unit_test(test_a_failover_does_without_the_primary)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
