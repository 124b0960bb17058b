/* The rules for rotating a group's secret: the function that each member calls, and when a second
 * region counts as having the new version. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rotation/group_rules.h"

#include "storage/groups/group_functions.h"

#define EAST                   "us-east-1"
#define WEST                   "us-west-2"
#define ACCOUNT                "123456789012"
#define FUNCTION(region, name) "arn:aws:lambda:" region ":" ACCOUNT ":function:" name
#define TEXT(text)             ((char[]){text})

enum { NOW_MS = 1000000, VALUE_STAMP = 10, SECRET_STAMP = 20 };

/* EAST is the primary. It stored the value at VALUE_STAMP, and changed the secret again later. */
static struct {
    Redoubt__GroupMember members[2], *member_list[2];
    Redoubt__GroupConfig config;
    Redoubt__GroupEpoch epoch;
    Redoubt__Group group;
    Redoubt__GroupPeer peer, *peers[1];
    Redoubt__GroupLog log;
    Redoubt__Version version, *versions[1];
    Redoubt__Grouped grouped;
    Redoubt__Secret secret;
} given;

static int set_up(void **state) {
    static char east[] = EAST, west[] = WEST, account[] = ACCOUNT, name[] = "app/db", id[] = "new";

    for (size_t i = 0; i < 2; i++) {
        given.members[i] = (Redoubt__GroupMember){.region = i == 0 ? east : west};
        given.member_list[i] = &given.members[i];
    }
    given.config =
        (Redoubt__GroupConfig){.account = account, .n_members = 2, .members = given.member_list};
    given.epoch = (Redoubt__GroupEpoch){.number = 2, .region = east};
    given.group = (Redoubt__Group){.config = &given.config,
                                   .epoch = &given.epoch,
                                   .promised = &given.epoch,
                                   .is_confirmed = true};
    given.peer = (Redoubt__GroupPeer){.region = west,
                                      .epoch = &given.epoch,
                                      .promised = &given.epoch,
                                      .is_confirmed = true,
                                      .heard_ms = NOW_MS};
    given.peers[0] = &given.peer;
    given.log = (Redoubt__GroupLog){.n_peers = 1, .peers = given.peers};
    given.version = (Redoubt__Version){.id = id, .group_stamp = VALUE_STAMP};
    given.versions[0] = &given.version;
    given.grouped = (Redoubt__Grouped){.stamp = SECRET_STAMP};
    given.secret = (Redoubt__Secret){
        .name = name, .n_versions = 1, .versions = given.versions, .group = &given.grouped};
    return 0;
}

static enum second_region second_region(void) {
    return group_second_region(&given.group, &given.log, EAST, &given.secret, "new", NOW_MS);
}

static void a_cursor_covers_only_the_latest_change(void **state) {
    given.peer.cursor = SECRET_STAMP - 1;
    given.peer.complete = VALUE_STAMP - 1;
    assert_int_equal(second_region(), SECOND_REGION_AWAITED);
    given.peer.complete = VALUE_STAMP;
    assert_int_equal(second_region(), SECOND_REGION_HAS_IT);
    given.peer.complete = 0;
    given.peer.cursor = SECRET_STAMP;
    assert_int_equal(second_region(), SECOND_REGION_HAS_IT);
}

static void a_pending_name_or_an_unconfirmed_member_does_not_count(void **state) {
    Redoubt__GroupPending pending = {.name = given.secret.name}, *names[] = {&pending};

    given.peer.cursor = given.peer.complete = SECRET_STAMP;
    given.peer.is_confirmed = false;
    assert_int_equal(second_region(), SECOND_REGION_AWAITED);
    given.peer.is_confirmed = true;
    given.peer.names = names;
    given.peer.pending = given.peer.n_names = 1;
    assert_int_equal(second_region(), SECOND_REGION_AWAITED);
    given.peer.heard_ms = NOW_MS - LIMIT_GROUP_SILENCE_MS;
    assert_int_equal(second_region(), SECOND_REGION_SILENT);
}

static void a_single_member_does_not_wait(void **state) {
    given.config.n_members = 1;
    assert_int_equal(second_region(), SECOND_REGION_HAS_IT);
}

static void a_lost_former_primary_does_not_count(void **state) {
    Redoubt__GroupEpoch former = {.number = 1, .region = TEXT(WEST)};
    Redoubt__GroupBranch first = {.epoch = &former},
                         second = {.epoch = &given.epoch, .fork = SECRET_STAMP};
    Redoubt__GroupBranch *history[] = {&first, &second};

    given.log.history = history;
    given.log.n_history = 2;
    given.peer.cursor = given.peer.complete = SECRET_STAMP;
    given.peer.epoch = given.peer.promised = &former;
    assert_int_equal(second_region(), SECOND_REGION_AWAITED);
    given.peer.epoch = given.peer.promised = &given.epoch;
    assert_int_equal(second_region(), SECOND_REGION_HAS_IT);
}

static void a_confirmation_ends_when_its_member_falls_silent(void **state) {
    given.peer.cursor = given.peer.complete = SECRET_STAMP;
    given.peer.heard_ms = NOW_MS - LIMIT_GROUP_SILENCE_MS + 1;
    assert_int_equal(second_region(), SECOND_REGION_HAS_IT);
    given.peer.heard_ms--;
    assert_int_equal(second_region(), SECOND_REGION_SILENT);
}

static void each_member_calls_its_own_function(void **state) {
    static const char *const cases[][2] = {
        {FUNCTION(EAST, "plain"), FUNCTION(WEST, "plain")},
        {FUNCTION(EAST, "plain:live"), FUNCTION(WEST, "plain:live")},
        {FUNCTION(WEST, "in-east"), FUNCTION(WEST, "in-east")},
        {FUNCTION("ap-south-1", "in-east"), FUNCTION("ap-south-1", "in-east")},
        {"plain", "plain"},
        {FUNCTION(EAST, "in-east"), FUNCTION(WEST, "in-west")},
        {FUNCTION(EAST, "in-east:7"), FUNCTION(WEST, "in-west:7")},
        {"in-east", FUNCTION(WEST, "in-west")},
        {"arn:aws:lambda:" EAST ":210987654321:function:in-east",
         "arn:aws:lambda:" WEST ":210987654321:function:in-east"},
    };
    Redoubt__RegionalName east = {.region = TEXT(EAST), .name = TEXT(FUNCTION(EAST, "in-east"))};
    Redoubt__RegionalName west = {.region = TEXT(WEST), .name = TEXT("in-west")};
    Redoubt__RegionalName *names[] = {&east, &west};
    Redoubt__GroupMapping mapping = {.n_names = 2, .names = names}, *mappings[] = {&mapping};
    char room[FUNCTION_ARN_ROOM];

    given.config.functions = mappings;
    given.config.n_functions = 1;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_string_equal(group_function_in(&given.config, cases[i][0], WEST, room), cases[i][1]);
    }
}

static void a_handover_lets_steps_run_and_no_attempt_begin(void **state) {
    Redoubt__GroupHandover handover = {.is_fenced = false};
    struct group_lookup lookup = {.group = &given.group, .role = GROUP_PRIMARY};

    assert_true(group_lets_begin(&lookup));
    given.group.handover = &handover;
    assert_false(group_lets_begin(&lookup));
    assert_true(group_lets_step(&lookup));
    lookup.role = GROUP_WAITING;
    assert_false(group_lets_step(&lookup));
}

static void a_silent_or_joining_member_leaves_no_majority(void **state) {
    given.peer.has_copy = true;
    assert_false(group_majority_is_silent(&given.group, &given.log, NOW_MS));
    assert_true(
        group_majority_is_silent(&given.group, &given.log, NOW_MS + LIMIT_GROUP_SILENCE_MS));
    given.peer.has_copy = false;
    assert_true(group_majority_is_silent(&given.group, &given.log, NOW_MS));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_cursor_covers_only_the_latest_change, set_up),
        cmocka_unit_test_setup(a_pending_name_or_an_unconfirmed_member_does_not_count, set_up),
        cmocka_unit_test_setup(a_single_member_does_not_wait, set_up),
        cmocka_unit_test_setup(a_lost_former_primary_does_not_count, set_up),
        cmocka_unit_test_setup(a_confirmation_ends_when_its_member_falls_silent, set_up),
        cmocka_unit_test_setup(a_silent_or_joining_member_leaves_no_majority, set_up),
        cmocka_unit_test_setup(each_member_calls_its_own_function, set_up),
        cmocka_unit_test_setup(a_handover_lets_steps_run_and_no_attempt_begin, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
