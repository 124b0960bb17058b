/* Checks which pages the receiver holds back. */
#include "replication/page_order.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct page_position page_of(uint64_t id, uint64_t term, uint64_t after, uint64_t through) {
    char region[] = "us-east-1";
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__GroupPeer sender = REDOUBT__GROUP_PEER__INIT;
    Redoubt__GroupReport report = REDOUBT__GROUP_REPORT__INIT;
    Redoubt__GroupPage page = REDOUBT__GROUP_PAGE__INIT;

    epoch.term = term;
    sender.region = region;
    sender.promised = &epoch;
    report.id = id;
    report.self = &sender;
    page.after = after;
    page.through = through;
    return page_position_of(&report, &page);
}

static void a_page_is_early_until_the_page_before_it_is_proposed(void **state) {
    const struct page_position first = page_of(1, 1, 10, 20), second = page_of(1, 1, 20, 30),
                               third = page_of(1, 1, 28, 40), report = {.stream = 0, .after = 99};

    assert_false(page_is_early(&first));
    page_note_proposed(&first);
    assert_true(page_is_early(&third));
    assert_false(page_is_early(&second));
    assert_false(page_is_early(&report));
    page_note_proposed(&second);
    page_note_proposed(&first);
    assert_false(page_is_early(&third));
}

static void groups_and_epochs_do_not_hold_each_other_back(void **state) {
    const struct page_position first = page_of(2, 1, 0, 5), early = page_of(2, 1, 50, 60),
                               of_term = page_of(2, 2, 50, 60), of_group = page_of(3, 1, 50, 60);

    page_note_proposed(&first);
    assert_true(page_is_early(&early));
    assert_false(page_is_early(&of_term));
    assert_false(page_is_early(&of_group));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_is_early_until_the_page_before_it_is_proposed),
        cmocka_unit_test(groups_and_epochs_do_not_hold_each_other_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
