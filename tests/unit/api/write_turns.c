/* Writes to the same directory entry go in the order of their arrival, and others do not wait. */
#include "api/write_turns.h"

#include "tests/unit/support/proposals_fake.h"

struct writer {
    struct write_turn *turn;
    bool has_begun;
};

static void on_begin(void *arg) {
    struct writer *writer = arg;

    assert_false(writer->has_begun);
    writer->has_begun = true;
}

/* The write expects the entry `name`, and changes the member count of `group` unless it is NULL. */
static void enter(struct write_turns *turns, struct writer *writer, const char *name,
                  const char *group) {
    Redoubt__DirectoryChange change = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected expected = REDOUBT__DIRECTORY_EXPECTED__INIT;
    Redoubt__GroupCount count = REDOUBT__GROUP_COUNT__INIT;

    expected.name = (char *)(uintptr_t)name;
    count.name = (char *)(uintptr_t)group;
    change.expected = &(Redoubt__DirectoryExpected *){&expected};
    change.n_expected = 1;
    change.counts = &(Redoubt__GroupCount *){&count};
    change.n_counts = group != NULL ? 1 : 0;
    struct proposal *proposal = proposal_new(COMMAND_DIRECTORY_CHANGE, &change.base);

    writer->turn = write_turn_new(turns, proposal);
    assert_non_null(writer->turn);
    writer->has_begun = write_turn_enter(writer->turn, on_begin, writer);
    proposal_free(proposal);
}

static void test_one_entry_is_written_in_order(void **state) {
    struct write_turns *turns = write_turns_new();
    struct writer first, second, third, other;

    enter(turns, &first, "policy", NULL);
    enter(turns, &second, "policy", NULL);
    enter(turns, &third, "policy", NULL);
    enter(turns, &other, "role", NULL);
    assert_true(first.has_begun && other.has_begun);
    write_turn_leave(other.turn);
    assert_false(second.has_begun);
    write_turn_leave(first.turn);
    assert_true(second.has_begun && !third.has_begun);
    write_turn_leave(second.turn);
    assert_true(third.has_begun);
    write_turn_leave(third.turn);
    write_turns_free(turns);
}

static void test_joins_are_concurrent_but_do_not_overtake_a_change_of_the_group(void **state) {
    struct write_turns *turns = write_turns_new();
    struct writer ann, bob, change, late;

    enter(turns, &ann, "ann", "group");
    enter(turns, &bob, "bob", "group");
    enter(turns, &change, "group", NULL);
    enter(turns, &late, "late", "group");
    assert_true(ann.has_begun && bob.has_begun);
    write_turn_leave(ann.turn);
    assert_false(change.has_begun);
    write_turn_leave(bob.turn);
    assert_true(change.has_begun && !late.has_begun);
    write_turn_leave(change.turn);
    assert_true(late.has_begun);
    write_turn_leave(late.turn);
    write_turns_free(turns);
}

static void test_nobody_waits_after_the_stop(void **state) {
    struct write_turns *turns = write_turns_new();
    struct writer writers[3];

    enter(turns, &writers[0], "policy", NULL);
    enter(turns, &writers[1], "policy", NULL);
    write_turns_stop(turns);
    enter(turns, &writers[2], "policy", NULL);
    for (size_t i = ARRAY_LEN(writers); i-- > 0;) {
        assert_true(writers[i].has_begun);
        write_turn_leave(writers[i].turn);
    }
    write_turns_free(turns);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_entry_is_written_in_order),
        cmocka_unit_test(test_joins_are_concurrent_but_do_not_overtake_a_change_of_the_group),
        cmocka_unit_test(test_nobody_waits_after_the_stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
