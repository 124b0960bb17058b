/* The primary of an automatic failover group takes over the identities from a lost home. EAST is
 * the first home. The tests write the groups' records directly. */
#include "tests/unit/replication/identities/directory_sites.h"

#include "replication/identities/directory_takeover.h"
#include "storage/groups/groups.h"

#include <unistd.h>

enum {
    SLACK_MS = 8000, /* for noticing the silence, the first testimony, and the copying */
    LONG_MS = 3 * TAKEOVER_MISSED_MS,
    MEMBERS_MAX = 5,
};

struct group {
    const char *primary;
    const char *members[MEMBERS_MAX + 1]; /* all three sites if the first is NULL */
    const char *deposed;                  /* by an automatic failover; may be NULL */
    int64_t age_ms;                       /* the time since the epoch began */
    const char *promised;                 /* a candidate with a higher epoch; may be NULL */
    bool is_manual;
};

struct record {
    Redoubt__Group group;
    Redoubt__GroupConfig config;
    Redoubt__GroupEpoch epoch, promised;
    Redoubt__GroupMember members[MEMBERS_MAX];
    Redoubt__GroupMember *pointers[MEMBERS_MAX];
};

static char *lend(const char *text) {
    return (char *)(uintptr_t)text;
}

static void record_init(struct record *ret, uint64_t id, const struct group *group) {
    static const char *const all[] = {EAST, WEST, SOUTH, NULL};
    const char *const *names = group->members[0] != NULL ? group->members : all;

    *ret = (struct record){.group = REDOUBT__GROUP__INIT,
                           .config = REDOUBT__GROUP_CONFIG__INIT,
                           .epoch = REDOUBT__GROUP_EPOCH__INIT};
    for (size_t i = 0; names[i] != NULL; i++) {
        redoubt__group_member__init(&ret->members[i]);
        ret->members[i].region = lend(names[i]);
        ret->pointers[ret->config.n_members++] = &ret->members[i];
    }
    ret->config.members = ret->pointers;
    ret->config.name = ret->config.prefix = lend(id == 1 ? "a" : "b");
    ret->config.account = lend(ACCOUNT);
    FIELD_SET(&ret->config, is_automatic, !group->is_manual);
    ret->epoch.region = lend(group->primary);
    FIELD_SET(&ret->epoch, began_ms, wall_ms(NULL) - group->age_ms);
    ret->promised = ret->epoch;
    if (group->promised != NULL) {
        ret->promised.region = lend(group->promised);
        ret->promised.began_ms++;
    }
    FIELD_SET(&ret->group, id, id);
    ret->group.config = &ret->config;
    ret->group.epoch = &ret->epoch;
    ret->group.promised = &ret->promised;
}

/* Stores one or two groups in all regions. */
static void put_groups(const struct group *groups, size_t n) {
    struct record records[2];
    Redoubt__Group *items[] = {&records[0].group, &records[1].group};
    Redoubt__Groups all = REDOUBT__GROUPS__INIT;

    all.items = items;
    all.n_items = n;
    for (size_t i = 0; i < SITES; i++) {
        struct region *r = &sites[i].region;

        for (size_t k = 0; k < n; k++) {
            Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;

            record_init(&records[k], k + 1, &groups[k]);
            log.has_cause = groups[k].deposed != NULL;
            log.cause = REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC;
            log.deposed = lend(groups[k].deposed);
            txn_put_group_log(r->m.txns[0], k + 1, &log);
        }
        all.region = r->m.region;
        txn_put_groups(r->m.txns[0], &all);
        txn_commit(r->m.txns[0], ++r->m.index);
    }
}

static void put_group(struct group group) {
    put_groups(&group, 1);
}

static unsigned count_moves(void) {
    return sites[0].n_records + sites[1].n_records + sites[2].n_records;
}

static void expect_no_move(uint64_t ms) {
    run(ms);
    assert_int_equal(count_moves(), 0);
    for (size_t i = 0; i < SITES; i++) {
        expect_home(sites[i].region.m.region, EAST);
    }
}

static void test_the_home_follows_a_failover_with_the_newest_copy(void **state) {
    begin_in_the_east();
    put_key(EAST, true);
    run(3000);
    site_of(WEST)->unreached = EAST;
    put_user(&site_of(EAST)->region, 20, "/");
    run(3000);
    site_of(EAST)->is_cut_off = true;
    site_of(WEST)->unreached = NULL;
    put_group((struct group){.primary = WEST, .deposed = EAST});
    expect_no_move(TAKEOVER_DEPOSED_MS);
    run(SLACK_MS);
    expect_home(WEST, WEST);
    expect_home(SOUTH, WEST);

    put_key(EAST, false);
    site_of(EAST)->is_cut_off = false;
    run(LONG_MS);
    expect_everywhere(WEST, 12);
    expect_key_everywhere(false);
    assert_int_equal(count_moves(), 1);
}

static void expect_the_long_wait(struct group group) {
    begin_in_the_east();
    put_group(group);
    stop(EAST);
    expect_no_move(TAKEOVER_MISSED_MS);
    run(SLACK_MS);
    expect_home(WEST, WEST);
    expect_home(SOUTH, WEST);
}

static void test_a_home_that_was_not_the_primary_moves_later(void **state) {
    expect_the_long_wait((struct group){.primary = WEST});
}

static void test_an_old_failover_does_not_shorten_the_wait(void **state) {
    expect_the_long_wait((struct group){.primary = WEST, .deposed = EAST, .age_ms = 3600 * 1000});
}

static void test_a_working_home_stays_after_a_failover(void **state) {
    begin_in_the_east();
    put_group((struct group){.primary = WEST, .deposed = EAST});
    expect_no_move(LONG_MS);
}

static void test_one_cut_link_moves_nothing(void **state) {
    begin_in_the_east();
    put_group((struct group){.primary = WEST, .deposed = EAST});
    site_of(WEST)->unreached = EAST;
    expect_no_move(LONG_MS);
    site_of(WEST)->unreached = NULL;
    site_of(SOUTH)->unreached = EAST;
    expect_no_move(LONG_MS);
}

/* When the partition heals, the time that each region has spent alone must not count. */
static void test_a_minority_moves_nothing(void **state) {
    begin_in_the_east();
    put_group((struct group){.primary = WEST});
    site_of(WEST)->is_cut_off = site_of(EAST)->is_cut_off = true;
    expect_no_move(LONG_MS);
    site_of(WEST)->is_cut_off = false;
    expect_no_move(TAKEOVER_MISSED_MS - 1000);
    put_group((struct group){.primary = WEST, .members = {EAST, WEST, SOUTH, "x-a-1", "x-b-1"}});
    expect_no_move(LONG_MS);
}

static void test_only_the_primary_of_an_automatic_group_with_the_home_decides(void **state) {
    begin_in_the_east();
    stop(EAST);
    put_group((struct group){.primary = WEST, .is_manual = true});
    expect_no_move(LONG_MS);
    put_group((struct group){.primary = WEST, .members = {WEST, SOUTH, "x-a-1"}});
    expect_no_move(LONG_MS);
    put_group((struct group){.primary = WEST, .promised = SOUTH});
    expect_no_move(LONG_MS);
}

static void test_short_outages_do_not_add_up(void **state) {
    begin_in_the_east();
    put_group((struct group){.primary = WEST});
    for (int i = 0; i < 5; i++) {
        site_of(EAST)->is_cut_off = true;
        expect_no_move(TAKEOVER_MISSED_MS - 1000);
        site_of(EAST)->is_cut_off = false;
        expect_no_move(LIMIT_DIRECTORY_ASK_MS + STEP_MS);
    }
}

static void test_a_new_leader_waits_again_and_the_next_one_finishes_the_move(void **state) {
    struct site *west = site_of(WEST);

    begin_in_the_east();
    west->unreached = EAST;
    put_user(&site_of(EAST)->region, 20, "/");
    run(3000);
    put_group((struct group){.primary = WEST});
    stop(EAST);
    run(TAKEOVER_MISSED_MS - 1000);
    west->is_follower = true;
    run(STEP_MS);
    west->is_follower = false;
    expect_no_move(TAKEOVER_MISSED_MS - 1000);
    for (unsigned ms = 0; count_moves() == 0; ms += STEP_MS) {
        assert_true(ms < SLACK_MS);
        run(STEP_MS);
    }
    expect_home(WEST, SOUTH); /* it is still copying from the source */
    start(WEST, EAST);
    start(EAST, EAST);
    run(LONG_MS);
    expect_everywhere(WEST, 11);
    assert_int_equal(count_moves(), 1);
}

static void test_two_primaries_make_one_move(void **state) {
    const struct group groups[] = {{.primary = WEST, .deposed = EAST},
                                   {.primary = SOUTH, .deposed = EAST}};

    begin_in_the_east();
    put_groups(groups, ARRAY_LEN(groups));
    stop(EAST);
    run(LONG_MS);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(SOUTH, 10);
    assert_int_equal(count_moves(), 1);
}

/* Each primary may decide before it hears of the other's move. */
static void test_two_concurrent_moves_converge(void **state) {
    const struct group groups[] = {{.primary = WEST}, {.primary = SOUTH}};

    begin_in_the_east();
    put_groups(groups, ARRAY_LEN(groups));
    stop(EAST);
    tell(WEST, WEST, 2, SOUTH);
    tell(SOUTH, SOUTH, 2, WEST);
    run(LONG_MS);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(SOUTH, 10);
    assert_int_equal(count_moves(), 0);
}

static void test_a_move_whose_source_is_lost_is_replaced(void **state) {
    begin_in_the_east();
    put_group((struct group){.primary = WEST});
    stop(EAST);
    tell(SOUTH, SOUTH, 2, EAST);
    run(TAKEOVER_MISSED_MS + SLACK_MS);
    expect_home(WEST, WEST);
    start(EAST, EAST);
    run(A_WHILE_MS);
    expect_everywhere(WEST, 10);
}

static void test_the_home_does_not_move_without_a_complete_copy(void **state) {
    put_user(&site_of(EAST)->region, 1, "/");
    start(WEST, EAST);
    start(SOUTH, EAST);
    put_group((struct group){.primary = WEST, .deposed = EAST});
    expect_no_move(LONG_MS);
}

static void test_a_former_home_logs_its_lost_changes(void **state) {
    struct region *east = &site_of(EAST)->region;
    const int terminal = dup(STDERR_FILENO);
    FILE *log = tmpfile();
    char text[8192] = "";

    begin_in_the_east();
    delete_user(east, 1);
    run(3000);
    put_group((struct group){.primary = WEST, .deposed = EAST});
    site_of(EAST)->is_cut_off = true;
    delete_user(east, 2);
    put_user(east, 3, "/changed/");
    run(TAKEOVER_DEPOSED_MS + SLACK_MS);
    site_of(EAST)->is_cut_off = false;
    assert_non_null(log);
    assert_int_equal(dup2(fileno(log), STDERR_FILENO), STDERR_FILENO);
    run(5000);
    assert_int_equal(dup2(terminal, STDERR_FILENO), STDERR_FILENO);
    assert_true(pread(fileno(log), text, sizeof(text) - 1, 0) > 0);
    assert_int_equal(fclose(log) + close(terminal), 0);
    expect_everywhere(WEST, 9);
    assert_null(strstr(text, "/u0001"));
    assert_non_null(strstr(text, "/u0002\" change=\"deleted\""));
    assert_non_null(strstr(text, "/u0003\" change=\"written\""));
    assert_non_null(strstr(text, "deleted=1 written=1"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_the_home_follows_a_failover_with_the_newest_copy),
        TEST(test_a_home_that_was_not_the_primary_moves_later),
        TEST(test_an_old_failover_does_not_shorten_the_wait),
        TEST(test_a_working_home_stays_after_a_failover),
        TEST(test_one_cut_link_moves_nothing),
        TEST(test_a_minority_moves_nothing),
        TEST(test_only_the_primary_of_an_automatic_group_with_the_home_decides),
        TEST(test_short_outages_do_not_add_up),
        TEST(test_a_new_leader_waits_again_and_the_next_one_finishes_the_move),
        TEST(test_two_primaries_make_one_move),
        TEST(test_two_concurrent_moves_converge),
        TEST(test_a_move_whose_source_is_lost_is_replaced),
        TEST(test_the_home_does_not_move_without_a_complete_copy),
        TEST(test_a_former_home_logs_its_lost_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
