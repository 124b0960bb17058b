/* Checks when a member of a group is current. */
#include "replication/groups/group_currency.h"

#include "storage/groups/groups.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOW_MS = 100 * 1000 };

/* Evaluates the first round of a primary. `joiner` is what it knows of the only other member, which
 * has not joined yet, or NULL if there is none. */
static bool is_current(const struct group_sighting *joiner) {
    char names[2][8] = {"a-a-1", "b-b-1"};
    Redoubt__GroupMember members[] = {REDOUBT__GROUP_MEMBER__INIT, REDOUBT__GROUP_MEMBER__INIT};
    Redoubt__GroupMember *listed[] = {&members[0], &members[1]};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__Group group = REDOUBT__GROUP__INIT;
    Redoubt__GroupOpinion opinion = REDOUBT__GROUP_OPINION__INIT;
    const Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;
    struct group_scene scene = {.region = names[0], .group = &group, .log = &log, .now_ms = NOW_MS};
    struct currency_watch watch = {0};

    members[0].region = epoch.region = names[0];
    members[1].region = names[1];
    members[1].is_joining = true;
    config.members = listed;
    config.n_members = joiner != NULL ? 2 : 1;
    config.acks_majority = true;
    group.config = &config;
    group.epoch = group.promised = &epoch;
    if (joiner != NULL) {
        scene.others[scene.n_others++] = *joiner;
        scene.others[0].region = names[1];
    }
    return group_currency_evaluate(&watch, &scene, &opinion).until_ms > NOW_MS;
}

static void test_a_group_of_one_member_is_current(void **state) {
    assert_true(is_current(NULL));
}

/* The region may have been restored to the time of the group's creation. */
static void test_the_only_voter_waits_for_another_member(void **state) {
    const Redoubt__GroupOpinion opinion = REDOUBT__GROUP_OPINION__INIT;

    assert_false(is_current(&(struct group_sighting){.contact.answered_ms = NOW_MS}));
    assert_true(is_current(&(struct group_sighting){.opinion = &opinion}));
    assert_true(is_current(&(struct group_sighting){.is_absent = true}));
}

/* The primary's last answer is from before the group was created. The heartbeats that stand in for
 * the answers of release 0.3.0 would make this member miss the primary seconds after the others. */
static void test_the_primary_of_a_new_automatic_group_is_no_former_release(void **state) {
    char names[2][8] = {"a-a-1", "b-b-1"};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__Group group = REDOUBT__GROUP__INIT;
    Redoubt__GroupOpinion own = REDOUBT__GROUP_OPINION__INIT;
    Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;
    struct group_scene scene = {
        .region = names[1], .group = &group, .log = &log, .n_others = 1, .now_ms = NOW_MS};
    struct currency_watch watch = {.began_ms = NOW_MS};

    epoch.region = names[0];
    config.is_automatic = group.has_copy = true;
    group.config = &config;
    group.epoch = group.promised = &epoch;
    log.complete_ms = NOW_MS;
    scene.others[0] = (struct group_sighting){.region = names[0], .is_absent = true};
    assert_int_equal(group_currency_evaluate(&watch, &scene, &own).until_ms, 0);
    assert_true(own.misses_primary);
}

/* The primary is lost just after it has answered, and its answer is delayed by two seconds. */
static void test_a_late_answer_does_not_extend_a_failover(void **state) {
    char names[3][8] = {"a-a-1", "b-b-1", "c-c-1"};
    Redoubt__GroupMember members[3], *listed[] = {&members[0], &members[1], &members[2]};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__Group group = REDOUBT__GROUP__INIT;
    Redoubt__GroupOpinion primary = REDOUBT__GROUP_OPINION__INIT, third = primary;
    const Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;
    struct group_scene scene = {.region = names[1], .group = &group, .log = &log, .n_others = 2};
    struct currency_watch watch = {0};
    uint64_t until_ms = 0;

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        members[i] = (Redoubt__GroupMember)REDOUBT__GROUP_MEMBER__INIT;
        members[i].region = names[i];
    }
    config.members = listed;
    config.n_members = ARRAY_LEN(members);
    epoch.region = names[0];
    group.config = &config;
    group.epoch = group.promised = primary.promised = &epoch;
    group.has_copy = primary.has_head = primary.has_misses_primary = true;
    third.has_misses_primary = third.misses_primary = true;
    scene.others[0] = (struct group_sighting){
        .region = names[0], .opinion = &primary, .asked_ms = NOW_MS, .heard_ms = NOW_MS + 2000};
    for (scene.now_ms = NOW_MS + 2000; scene.now_ms < NOW_MS + 20000; scene.now_ms += 100) {
        Redoubt__GroupOpinion own = REDOUBT__GROUP_OPINION__INIT;

        scene.others[1] = (struct group_sighting){
            .region = names[2], .opinion = &third, .heard_ms = scene.now_ms};
        until_ms = group_currency_evaluate(&watch, &scene, &own).until_ms;
    }
    assert_int_equal(until_ms, NOW_MS + CURRENCY_FAILOVER_MS);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_group_of_one_member_is_current),
        cmocka_unit_test(test_the_only_voter_waits_for_another_member),
        cmocka_unit_test(test_a_late_answer_does_not_extend_a_failover),
        cmocka_unit_test(test_the_primary_of_a_new_automatic_group_is_no_former_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
