/* Which region is the home of the directory, and that nothing goes with a home: regions with real
 * state machines and copiers; network, settings and time are the test's. */
#include "tests/unit/replication/identities/directory_sites.h"

/* ---- Tests ---- */

static void test_copies_follow(void **state) {
    begin_in_the_east();
    expect_everywhere(EAST, 10);
    delete_user(&site_of(EAST)->region, 3);
    run(LIMIT_DIRECTORY_ASK_MS + 10 * STEP_MS);
    expect_everywhere(EAST, 9);
}

/* Nobody takes over unasked; who does, wins over the one that was away. */
static void test_the_home_is_cut_off(void **state) {
    begin_in_the_east();
    site_of(EAST)->is_cut_off = true;
    run(TAKEOVER_MS);
    expect_home(WEST, EAST);
    start(WEST, WEST);
    start(SOUTH, WEST);
    run(TAKEOVER_MS);
    put_user(&site_of(WEST)->region, 20, "/");
    delete_user(&site_of(WEST)->region, 1);
    put_user(&site_of(EAST)->region, 21, "/alone/"); /* by a client that still reached it */
    run(A_WHILE_MS);
    expect_home(EAST, EAST);

    site_of(EAST)->is_cut_off = false;
    run(A_WHILE_MS);
    expect_everywhere(WEST, 10);
    /* Its settings never changed, and make it no home again, whatever becomes of the other. */
    stop(WEST);
    run(TAKEOVER_MS);
    expect_home(EAST, WEST);
}

/* Without the mark WEST would win, as it does in the test above. */
static void test_an_isolated_region_cannot_take_over(void **state) {
    struct site *east = site_of(EAST);
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    begin_in_the_east();
    peer.name = (char[]){WEST};
    peer.has_isolated = peer.isolated = true;
    command.peer = &peer;
    expect_ok(machine_apply(&east->region.m, COMMAND_PEER_SET, &command.base));
    assert_int_equal(peer_regions_read(east->peers, machine_view(&east->region.m)), OK);
    site_of(WEST)->is_cut_off = true;
    start(WEST, WEST);
    run(TAKEOVER_MS);
    expect_home(WEST, WEST);
    site_of(WEST)->is_cut_off = false;
    run(A_WHILE_MS);
    expect_home(EAST, EAST);
}

/* Two operators, or one who changed his mind. */
static void test_two_take_over_at_once(void **state) {
    begin_in_the_east();
    stop(EAST);
    start(WEST, WEST);
    start(SOUTH, SOUTH);
    site_of(SOUTH)->is_cut_off = true;
    run(TAKEOVER_MS);
    put_user(&site_of(WEST)->region, 20, "/");
    put_user(&site_of(SOUTH)->region, 21, "/");
    site_of(SOUTH)->is_cut_off = false;
    run(A_WHILE_MS);
    expect_home(WEST, SOUTH);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(SOUTH, 11);
}

/* The one that gave way goes on to the next home, too. */
static void test_the_successor_has_a_successor(void **state) {
    begin_in_the_east();
    stop(EAST);
    start(WEST, WEST);
    start(SOUTH, WEST);
    run(TAKEOVER_MS);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(WEST, 10);
    start(WEST, SOUTH);
    start(SOUTH, SOUTH);
    run(A_WHILE_MS);
    put_user(&site_of(SOUTH)->region, 20, "/");
    run(A_WHILE_MS);
    expect_everywhere(SOUTH, 11);
    /* And back, by the settings of the others. */
    start(SOUTH, EAST);
    start(WEST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(EAST, 11);
}

/* It has not begun to copy, and gets everything before it takes over. */
static void test_the_next_home_has_no_copy_yet(void **state) {
    for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE + 1; i++) {
        put_user(&site_of(EAST)->region, i, "/");
    }
    start(EAST, EAST);
    start(SOUTH, WEST);
    start(WEST, EAST);
    (void)directory_follower_tick(site_of(WEST)->follower, (struct node *)site_of(WEST));
    expect_home(WEST, EAST);
    start(EAST, WEST);
    run(STEP_MS);
    start(WEST, WEST);
    run(A_WHILE_MS);
    expect_everywhere(WEST, LIMIT_DIRECTORY_PAGE + 1);
}

/* It was the home, was lost, and is to be it again before it has copied what changed since. */
static void test_the_home_returns_as_the_home(void **state) {
    begin_in_the_east();
    stop(EAST);
    start(WEST, WEST);
    start(SOUTH, WEST);
    run(TAKEOVER_MS);
    put_user(&site_of(WEST)->region, 20, "/");
    delete_user(&site_of(WEST)->region, 1);
    delete_user(&site_of(WEST)->region, 2);
    start(WEST, EAST);
    start(SOUTH, EAST);
    run(A_WHILE_MS);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(EAST, 9);
}

/* With a new store, since its root key was lost. */
static void test_a_home_that_lost_changes_takes_none_away(void **state) {
    struct site *east = site_of(EAST);

    begin_in_the_east();
    replace_store(EAST);
    put_user(&east->region, 50, "/");
    start(EAST, EAST);
    run(A_WHILE_MS);
    assert_int_equal(count_common(&site_of(WEST)->region, &site_of(SOUTH)->region), 10);
    region_restart(&east->region);
    put_user(&east->region, 51, "/");
    run(A_WHILE_MS);
    assert_int_equal(count_common(&site_of(WEST)->region, &site_of(SOUTH)->region), 10);
    start(EAST, WEST);
    start(WEST, WEST);
    start(SOUTH, WEST);
    run(A_WHILE_MS);
    expect_everywhere(WEST, 10);
}

/* Each was told to be the home: what either has stays until the settings agree. */
static void test_two_first_homes_stand(void **state) {
    put_user(&site_of(EAST)->region, 1, "/");
    put_user(&site_of(WEST)->region, 2, "/");
    start(EAST, EAST);
    start(WEST, WEST);
    run(A_WHILE_MS);
    expect_home(EAST, EAST);
    expect_home(WEST, WEST);
    start(WEST, EAST);
    start(SOUTH, EAST);
    run(A_WHILE_MS);
    expect_everywhere(EAST, 1);
}

/* ---- Moves by command, and deactivations ---- */

static void test_an_interrupted_move_finishes_and_settings_still_work(void **state) {
    begin_in_the_east();
    put_user(&site_of(EAST)->region, 20, "/");
    order(WEST, 2, EAST);
    run(5000);
    start(EAST, EAST);
    start(WEST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(WEST, 11);
    start(WEST, SOUTH);
    start(SOUTH, SOUTH);
    run(A_WHILE_MS);
    put_user(&site_of(SOUTH)->region, 21, "/");
    run(A_WHILE_MS);
    expect_everywhere(SOUTH, 12);
}

/* A new region is its own home until its first step, and answers with its empty directory. */
static void test_a_move_to_a_region_that_has_just_started_loses_nothing(void **state) {
    site_of(WEST)->is_follower = true;
    begin_in_the_east();
    expect_home(WEST, WEST);
    order(WEST, 2, EAST);
    run(3000);
    assert_int_equal(count_common(&site_of(EAST)->region, &site_of(SOUTH)->region), 10);
    site_of(WEST)->is_follower = false;
    run(5000);
    expect_everywhere(WEST, 10);
}

/* The source reaches epoch 2 through a forced move, which then loses against a concurrent move. */
static void test_a_source_hands_over_after_a_move_of_the_same_epoch(void **state) {
    site_of(WEST)->is_cut_off = true;
    begin_in_the_east();
    order(EAST, 2, EAST);
    run(3000);
    order(WEST, 2, SOUTH);
    run(3000);
    site_of(WEST)->is_cut_off = false;
    run(5000);
    expect_everywhere(WEST, 10);
}

static uint64_t epoch_of(const char *region) {
    Redoubt__Directory *head = head_of(&site_of(region)->region);
    const uint64_t epoch = head->epoch;

    redoubt__directory__free_unpacked(head, NULL);
    return epoch;
}

/* The new home copies pages of epoch 2, and then loses its leader before the takeover. */
static void test_a_new_home_that_still_copies_has_not_resigned(void **state) {
    begin_in_the_east();
    order(EAST, 2, EAST);
    order(WEST, 2, EAST);
    for (unsigned i = 0; i < 100 && epoch_of(WEST) < 2; i++) {
        run(STEP_MS);
    }
    site_of(WEST)->is_follower = true;
    run(3000);
    expect_home(WEST, EAST);
    site_of(WEST)->is_follower = false;
    run(5000);
    put_user(&site_of(WEST)->region, 20, "/");
    run(A_WHILE_MS);
    expect_everywhere(WEST, 11);
}

/* WEST loses its store after a move from `source`, and then hears of that move again. SOUTH has not
 * copied from WEST yet, so SOUTH cannot detect that WEST has lost changes. */
static void lose_the_new_home(const char *source) {
    begin_in_the_east();
    site_of(SOUTH)->is_cut_off = true;
    order(WEST, 2, source);
    run(A_WHILE_MS);
    replace_store(WEST);
    start(WEST, EAST);
    site_of(SOUTH)->is_cut_off = false;
    run(A_WHILE_MS);
    expect_home(WEST, EAST);
    assert_int_equal(count_common(&site_of(SOUTH)->region, &site_of(EAST)->region), 10);
    order(EAST, 3, EAST);
    run(5000);
    expect_everywhere(EAST, 10);
}

static void test_a_new_store_does_not_repeat_a_planned_move(void **state) {
    lose_the_new_home(EAST);
}

static void test_a_new_store_does_not_repeat_a_forced_move(void **state) {
    lose_the_new_home(WEST);
}

static void test_a_planned_move_never_times_out(void **state) {
    begin_in_the_east();
    site_of(WEST)->is_cut_off = true;
    put_user(&site_of(EAST)->region, 20, "/");
    order(WEST, 2, EAST);
    run(5000);
    site_of(EAST)->is_cut_off = true;
    site_of(WEST)->is_cut_off = false;
    run(TAKEOVER_MS);
    expect_home(WEST, EAST);
    site_of(EAST)->is_cut_off = false;
    run(5000);
    expect_everywhere(WEST, 11);
}

static void test_a_forced_move_keeps_a_newer_copy_and_a_cut_off_deactivation(void **state) {
    begin_in_the_east();
    put_key(EAST, true);
    run(3000);
    site_of(WEST)->is_cut_off = true;
    put_user(&site_of(EAST)->region, 20, "/");
    run(3000);
    site_of(EAST)->is_cut_off = true;
    site_of(WEST)->is_cut_off = false;
    order(WEST, 2, SOUTH);
    run(5000);
    put_key(EAST, false);
    site_of(EAST)->is_cut_off = false;
    run(5000);
    expect_everywhere(WEST, 12);
    expect_key_everywhere(false);
    put_key(WEST, true);
    run(5000);
    expect_key_everywhere(true);
}

/* The home may be lost after a region has copied the inactive key, but before that region's next
 * query for news. */
static void test_a_copied_deactivation_survives_an_older_copy(void **state) {
    begin_in_the_east();
    put_key(EAST, true);
    run(3000);
    site_of(SOUTH)->is_cut_off = true;
    site_of(SOUTH)->misses_news = site_of(WEST)->misses_news = true;
    put_key(EAST, false);
    put_user(&site_of(EAST)->region, 20, "/");
    run(3000);
    assert_false(key_works(WEST));
    stop(EAST);
    site_of(SOUTH)->is_cut_off = false;
    order(SOUTH, 2, SOUTH);
    tell(WEST, SOUTH, 2, SOUTH);
    run(3000);
    expect_alike(&site_of(WEST)->region, &site_of(SOUTH)->region);
    assert_true(key_works(SOUTH));
    assert_false(key_works(WEST));
}

static void delete_key(const char *region) {
    expect_ok(change(&site_of(region)->region, "access-key/AKIA1", NULL));
}

static void test_a_key_that_a_cut_off_home_has_deleted_stays_unusable(void **state) {
    begin_in_the_east();
    put_key(EAST, true);
    run(3000);
    site_of(EAST)->is_cut_off = true;
    delete_key(EAST);
    order(WEST, 2, WEST);
    run(3000);
    put_key(WEST,
            false); /* this reactivation does not know of the deletion, so it cannot undo it */
    put_key(WEST, true);
    site_of(EAST)->is_cut_off = false;
    for (unsigned ms = 0; ms < 5000; ms += STEP_MS) {
        run(STEP_MS);
        assert_false(key_works(EAST));
    }
    expect_everywhere(WEST, 11);
    expect_key_everywhere(false);
    order(EAST, 3, WEST);
    run(5000);
    expect_everywhere(EAST, 11);
    expect_key_everywhere(false);
    put_key(EAST, true);
    run(3000);
    expect_key_everywhere(true);
}

/* A survey must not take a new region for a home with identities of its own. */
static void test_a_new_region_reports_the_home_of_its_setting(void **state) {
    struct region *west = &site_of(WEST)->region;
    const struct directory_eyes eyes = {WEST, machine_view(&west->m), west->keyring, EAST, false};
    struct directory_answer read = {.page = NULL};
    struct buf ask, out;

    buf_init(&ask, LIMIT_PEER_BODY);
    buf_init(&out, LIMIT_PEER_BODY);
    directory_ask_write_news(&ask, WEST, NULL, LEVEL_OF_HOME_MOVES);
    assert_int_equal(directory_ask_answer(&eyes, ask.data, ask.len, &out), OK);
    assert_int_equal(directory_answer_read(&read, WEST, out.data, out.len), OK);
    assert_string_equal(read.page->home, EAST);
    assert_null(read.page->reached);
    directory_answer_fini(&read);
    buf_fini(&out);
    buf_fini(&ask);
}

/* Merges the records of `n` keys, whose numbers begin at `first` and are also their stamps. */
static void merge_records(const char *region, unsigned first, unsigned n) {
    static Redoubt__Deactivation items[DEACTIVATIONS_MAX];
    static Redoubt__Deactivation *pointers[DEACTIVATIONS_MAX];
    static char ids[DEACTIVATIONS_MAX][16];
    Redoubt__Deactivations command = REDOUBT__DEACTIVATIONS__INIT;

    for (unsigned i = 0; i < n; i++) {
        redoubt__deactivation__init(&items[i]);
        (void)snprintf(ids[i], sizeof(ids[i]), "AKIA%05u", first + i);
        items[i].key_id = ids[i];
        items[i].has_stamp = true;
        items[i].stamp = first + i;
        pointers[i] = &items[i];
    }
    command.items = pointers;
    command.n_items = n;
    expect_ok(machine_apply(&site_of(region)->region.m, COMMAND_DIRECTORY_MERGE, &command.base));
}

static void test_full_lists_of_deactivations_converge(void **state) {
    begin_in_the_east();
    merge_records(WEST, 1, DEACTIVATIONS_MAX);
    merge_records(SOUTH, DEACTIVATIONS_MAX + 1, 2);
    run(3000);
    for (size_t i = 0; i < SITES; i++) {
        Redoubt__Deactivations *all = NULL;

        assert_int_equal(view_deactivations(machine_view(&sites[i].region.m), &all), OK);
        assert_int_equal(all->n_items, DEACTIVATIONS_MAX);
        assert_int_equal(all->items[0]->stamp, 3);
        assert_int_equal(all->items[DEACTIVATIONS_MAX - 1]->stamp, DEACTIVATIONS_MAX + 2);
        redoubt__deactivations__free_unpacked(all, NULL);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_copies_follow, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_home_is_cut_off, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_isolated_region_cannot_take_over, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_take_over_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_successor_has_a_successor, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_next_home_has_no_copy_yet, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_home_returns_as_the_home, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_home_that_lost_changes_takes_none_away, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_two_first_homes_stand, setup, teardown),
        cmocka_unit_test_setup_teardown(test_full_lists_of_deactivations_converge, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_interrupted_move_finishes_and_settings_still_work,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_copied_deactivation_survives_an_older_copy, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_key_that_a_cut_off_home_has_deleted_stays_unusable,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_region_reports_the_home_of_its_setting, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_move_to_a_region_that_has_just_started_loses_nothing,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_source_hands_over_after_a_move_of_the_same_epoch,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_home_that_still_copies_has_not_resigned, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_new_store_does_not_repeat_a_planned_move, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_new_store_does_not_repeat_a_forced_move, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_planned_move_never_times_out, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_a_forced_move_keeps_a_newer_copy_and_a_cut_off_deactivation, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
