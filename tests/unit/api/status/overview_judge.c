/* Each thing that can be wrong with a deployment is told once, with what mends it; a healthy one
 * has nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/status/overview.h"
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAY(member, text) (void)snprintf(member, sizeof(member), "%s", text)

enum { NOW_S = 1700000000, DAY_S = 24 * 60 * 60 };
#define NOW_MS ((int64_t)NOW_S * 1000)

static struct overview_region region;
static struct replication_region other;
static bool was_reported[PROBLEM_KINDS];

static void be_healthy(void) {
    other = (struct replication_region){.region = "eu-west-1", .is_peer = true};
    region = (struct overview_region){.region = "us-east-1",
                                      .answers = true,
                                      .leader = 1,
                                      .level = 6,
                                      .others = &other,
                                      .n_others = 1};
    region.nodes[region.n_nodes++] = (struct overview_node){.id = 1,
                                                            .address = "a:1",
                                                            .answers = true,
                                                            .is_voter = true,
                                                            .is_leader = true,
                                                            .level_max = 6,
                                                            .disk_free = 50,
                                                            .disk_size = 100,
                                                            .certificate = "peer",
                                                            .ends_s = NOW_S + 90 * DAY_S,
                                                            .version = "0.3.0",
                                                            .checks.is_there = true};
    region.backup =
        (struct backup_brief){.is_there = true, .newest_ms = NOW_MS, .proven_ms = NOW_MS};
    region.checks = (struct overview_checks){.is_there = true,
                                             .counted_ms = NOW_MS,
                                             .is_overdue_known = true,
                                             .compares = true,
                                             .has_backup_target = true,
                                             .is_backup_known = true,
                                             .first_backup_ms = NOW_MS,
                                             .backup_interval_ms = 1000,
                                             .verify_interval_ms = 5000,
                                             .peers = {{.region = "eu-west-1"}},
                                             .n_peers = 1};
}

static void note_kind(const struct overview_problem *finding) {
    for (unsigned kind = 0; kind < PROBLEM_KINDS; kind++) {
        was_reported[kind] |= strcmp(finding->kind, problem_kind_name(kind)) == 0;
    }
}

/* Evaluates `region` beside its healthy peer. The result is the caller's to overview_fini. */
static struct overview evaluate(void) {
    struct overview overview = {
        .now_ms = NOW_MS, .regions = calloc(2, sizeof(region)), .n_regions = 2};
    const struct overview_region changed = region;
    const struct replication_region link = other;

    assert_non_null(overview.regions);
    be_healthy();
    overview.regions[0] = changed;
    overview.regions[1] = region;
    SAY(overview.regions[1].region, "eu-west-1");
    overview.regions[1].n_others = 0;
    other = link;
    assert_int_equal(overview_judge(&overview), OK);
    overview.regions[0].others = overview.regions[1].others = NULL;
    for (size_t i = 0; i < overview.n_problems; i++) {
        note_kind(&overview.problems[i]);
    }
    for (size_t i = 0; i < overview.n_notices; i++) {
        note_kind(&overview.notices[i]);
    }
    return overview;
}

/* The problems, a line each. */
static char *judged(char *out, size_t size) {
    struct overview overview = evaluate();
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < overview.n_problems; i++) {
        const struct overview_problem *problem = &overview.problems[i];
        len += (size_t)snprintf(out + len, size - len, "%s%s | %s\n",
                                problem->is_urgent ? "! " : "", problem->what, problem->fix);
    }
    overview_fini(&overview);
    return out;
}

/* The kinds of the problems, and those of the notices in parentheses. */
static const char *kinds_found(void) {
    static char out[1024];
    struct overview overview = evaluate();
    size_t len = 0;

    out[1] = '\0';
    for (size_t i = 0; i < overview.n_problems; i++) {
        len += (size_t)snprintf(out + len, sizeof(out) - len, " %s", overview.problems[i].kind);
    }
    for (size_t i = 0; i < overview.n_notices; i++) {
        len += (size_t)snprintf(out + len, sizeof(out) - len, " (%s)", overview.notices[i].kind);
    }
    overview_fini(&overview);
    return out + 1;
}

#define FINDS(kinds, ...)                                                                          \
    be_healthy();                                                                                  \
    __VA_ARGS__;                                                                                   \
    assert_string_equal(kinds_found(), kinds)

static void test_each_problem(void **state) {
    struct overview_node *const node = &region.nodes[0];
    char out[8192];

#define WRONG(what, ...)                                                                           \
    be_healthy();                                                                                  \
    __VA_ARGS__;                                                                                   \
    assert_string_equal(judged(out, sizeof(out)), what)

    WRONG("", (void)0);
    WRONG("! no answer: no route | check its nodes. If the region is lost: redoubt region promote "
          "us-east-1\n",
          region.answers = false;
          SAY(region.why, "no route"));
    WRONG("! it has no leader, so it takes no writes | start more of its nodes: more than half "
          "must run\n",
          region.leader = 0);
    WRONG("no answer (a:1) | start its server. If the node is lost: redoubt node remove "
          "0000000000000001\n",
          node->answers = false);
    WRONG("! two processes run as this node | stop one of them\n", node->has_twin = true);
    WRONG("! its disk lost acknowledged writes, so it neither votes nor serves | redoubt node "
          "rebuild --config FILE, on that node\n",
          node->is_outdated = true);
    WRONG(
        "! it is sealed, and serves no secrets | redoubt key unseal --config FILE, on that node\n",
        node->is_sealed = true);
    WRONG("! its disk is full, so it takes no writes | free space on its data disk\n",
          node->is_disk_full = true;
          node->disk_free = 0);
    WRONG("9 % of its disk is free | free space on its data disk\n", node->disk_free = 9);
    WRONG("", node->disk_free = node->disk_size = UINT64_MAX);
    WRONG("its certificate (api) expires in 13 days | install a new one, and send its server "
          "SIGHUP\n",
          SAY(node->certificate, "api");
          node->ends_s = NOW_S + 13 * DAY_S);
    WRONG("! its certificate (peer) has expired | create a new one: redoubt region cert --node "
          "0000000000000001 --region us-east-1 ...; then send its server SIGHUP\n",
          node->ends_s = NOW_S);
    WRONG("it uses level 6, and all of its nodes support level 7 | redoubt node raise-level\n",
          node->level_max = 7);
    WRONG("! its backups fail, so new writes are on its own disks alone | redoubt backup status "
          "shows the reason\n",
          region.backup.is_there = true;
          region.backup.is_failing = true);
    WRONG("! an object that its newest backup needs is missing or damaged | the server replaces "
          "it, and redoubt backup status shows how far that is\n",
          region.backup.is_damaged = region.backup.is_unrepaired = true);
    WRONG("its backups were only partly checked, because the leader is still reading the target | "
          "redoubt backup status shows the reason\n",
          region.backup.is_unchecked = true);
    WRONG("1 rotation is overdue | redoubt rotation status --failing lists them\n",
          region.overdue = 1);
    WRONG("replication to eu-west-1 is paused | redoubt region resume eu-west-1\n",
          other.is_paused = true);
    WRONG("! eu-west-1 is unreachable from here, 1 change waits: no answer | repair the "
          "connection. Changes that wait are sent then\n",
          other.waiting = 1;
          SAY(other.outage, "unreachable"); SAY(other.error, "no answer"));
    WRONG("! eu-west-1 is unreachable from here: no answer | repair the connection. Changes that "
          "wait are sent then\n",
          SAY(other.outage, "unreachable");
          SAY(other.error, "no answer"));
    WRONG("eu-west-1 is 61 s behind | redoubt replication status --region NAME lists the secrets\n",
          other.lag_ms = 61000);
    WRONG("2 replicas have failed in eu-west-1 | redoubt replication status shows the reasons\n",
          other.failed = 2);
    WRONG("3 secrets are for eu-west-1, which is not a peer | redoubt replication status lists "
          "them\n",
          other.is_peer = false;
          other.waiting = 3);
}

static void add_voters(size_t n, size_t n_silent) {
    for (size_t i = 0; i < n; i++) {
        region.nodes[region.n_nodes] = region.nodes[0];
        region.nodes[region.n_nodes++].answers = i >= n_silent;
    }
}

static void test_failures_of_nodes(void **state) {
    struct overview_node_checks *const checks = &region.nodes[0].checks;

    FINDS("", (void)0);
    FINDS("node_not_ready", SAY(checks->not_ready, "it fetches a snapshot"));
    FINDS("node_sealed", SAY(checks->not_ready, "sealed"); region.nodes[0].is_sealed = true);
    FINDS("", checks->disk_reserve = 16);
    FINDS("disk_low", checks->disk_reserve = 17);
    FINDS("store_errors", checks->store_errors = 1);
    FINDS("certificate_refused", SAY(checks->refused_certificates, "api"));
    FINDS("reload_refused", checks->is_reload_refused = true);
    FINDS("audit_sink_failing", SAY(checks->failing_sinks, "http"));
    FINDS("audit_records_lost", checks->records_missed = 1);
    FINDS("audit_refusing", checks->unrecorded = 1);
    FINDS("", checks->leader_changes = 5);
    FINDS("leader_flapping", checks->leader_changes = 6);
    FINDS("", checks->requests = checks->unserved = 9);
    FINDS("", checks->requests = 1000; checks->unserved = 50);
    FINDS("requests_failing", checks->requests = 1000; checks->unserved = 51);
    FINDS("node_down", add_voters(4, 1));
    FINDS("quorum_at_risk node_down", add_voters(2, 1));
    FINDS("", add_voters(1, 0));
}

static void test_failures_that_the_leader_finds(void **state) {
    struct overview_checks *const checks = &region.checks;
    struct overview_peer *const peer = &checks->peers[0];

    FINDS("promoted_elsewhere", checks->promoted_elsewhere = 1);
    FINDS("duplicate_primaries", peer->duplicates = 1);
    FINDS("duplicate_primaries", peer->duplicates = 1; SAY(peer->duplicates_unchecked, "silent"));
    FINDS("rotations_failing", checks->rotations_failing = 1);
    FINDS("copies_failed", checks->copies_failed = 1);
    FINDS("secrets_locked", checks->locked = 1);
    FINDS("(secrets_partly_locked)", checks->partly_locked = 1);
    FINDS("replicas_differ", peer->differences = 1);
    FINDS("replicas_unconfirmed", other.is_unconfirmed = true);
    FINDS("", checks->copies_identities = true; checks->identity_age_ms = 300000);
    FINDS("identities_stale", checks->copies_identities = true; checks->identity_age_ms = 300001);
    FINDS("identities_stale", checks->copies_identities = true; checks->identity_age_ms = -1);
    FINDS("cloud_stale", peer->is_cloud = true);
    FINDS("cloud_stale", peer->is_cloud = true; peer->cloud_seen_ms = NOW_MS - 1800001);
    FINDS("", peer->is_cloud = true; peer->cloud_seen_ms = NOW_MS - 1800001;
          peer->cloud_delay_ms = 1; peer->differences = -1);
    FINDS("cloud_unreadable", peer->is_cloud = true; peer->cloud_seen_ms = NOW_MS;
          region.others[0].unreadable = 1);
    FINDS("", region.backup.newest_ms -= 2000; region.backup.proven_ms -= 10000);
    FINDS("backup_overdue", region.backup.newest_ms -= 2002);
    FINDS("backup_overdue", region.backup.newest_ms = 0);
    FINDS("backup_unproven", region.backup.proven_ms -= 10002);
    FINDS("", region.backup.proven_ms = 0);
    FINDS("backup_unproven", region.backup.proven_ms = 0; checks->first_backup_ms -= 3600001);
    FINDS("", region.backup.proven_ms -= 10002; checks->verify_interval_ms = 0);
}

static void test_an_unchecked_part_is_a_problem(void **state) {
    struct overview_checks *const checks = &region.checks;

    FINDS("unchecked", region.nodes[0].checks.is_there = false);
    FINDS("unchecked", region.nodes[0].checks.is_there = false; memset(checks, 0, sizeof(*checks)));
    FINDS("unchecked", region.answers = false; region.is_running = true);
    FINDS("unchecked", checks->counted_ms = 0);
    FINDS("unchecked", checks->is_overdue_known = false);
    FINDS("unchecked", checks->is_backup_known = false);
    FINDS("unchecked", region.backup.lag_ms = UINT64_MAX);
    FINDS("unchecked", checks->peers[0].differences = -1);
    FINDS("unchecked", SAY(checks->peers[0].duplicates_unchecked, "it runs a former release"));
}

static void test_notices_are_no_problems(void **state) {
    struct overview_checks *const checks = &region.checks;

    FINDS("(no_backups)",
          checks->has_backup_target = checks->is_backup_known = region.backup.is_there = false);
    FINDS("(backup_gaps)", region.backup.faults = 1);
    FINDS("(backup_locked)", region.backup.locked = 1);
    FINDS("(kept_primaries)", checks->peers[0].kept = 1);
    FINDS("(no_comparisons)", checks->peers[0].differences = -1; checks->compares = false);
    FINDS("(not_asked)", SAY(other.region, "ap-south-1");
          SAY(checks->peers[0].region, "ap-south-1"));
}

static void test_a_full_list_keeps_urgent_problems_and_counts_the_rest(void **state) {
    struct overview overview;

    be_healthy();
    region.nodes[0].checks = (struct overview_node_checks){.is_there = true,
                                                           .not_ready = "slow",
                                                           .refused_certificates = "api",
                                                           .is_reload_refused = true,
                                                           .failing_sinks = "http",
                                                           .disk_reserve = 100};
    add_voters(OVERVIEW_NODES - 1, 0);
    region.checks.promoted_elsewhere = 1;
    overview = evaluate();
    assert_int_equal(overview.n_problems, OVERVIEW_PROBLEMS);
    assert_int_equal(overview.n_problems + overview.n_omitted, 5 * OVERVIEW_NODES + 1);
    assert_string_equal(overview.problems[0].kind, "promoted_elsewhere");
    overview_fini(&overview);
}

/* Runs last. A kind that nothing reports would satisfy the comparison with the alert rules. */
static void test_every_kind_was_reported(void **state) {
    for (unsigned kind = 0; kind < PROBLEM_KINDS; kind++) {
        if (!was_reported[kind]) {
            fail_msg("no test has caused %s", problem_kind_name(kind));
        }
    }
}

static void test_urgent_ones_come_first_and_there_is_an_end(void **state) {
    char out[OVERVIEW_PROBLEMS * 128];
    size_t n = 0;

    be_healthy();
    region.n_nodes = OVERVIEW_NODES;
    for (size_t i = 0; i < OVERVIEW_NODES; i++) {
        region.nodes[i] = (struct overview_node){.id = i + 1,
                                                 .answers = i % 2 == 0,
                                                 .is_sealed = true,
                                                 .level_max = 6,
                                                 .disk_free = UINT64_MAX,
                                                 .checks.is_there = true};
    }
    judged(out, sizeof(out));
    for (const char *at = out; *at != '\0'; at = strchr(at, '\n') + 1, n++) {
        assert_int_equal(at[0] == '!', n < (OVERVIEW_NODES + 1) / 2);
    }
    assert_int_equal(n, OVERVIEW_NODES);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_problem),
        cmocka_unit_test(test_urgent_ones_come_first_and_there_is_an_end),
        cmocka_unit_test(test_failures_of_nodes),
        cmocka_unit_test(test_failures_that_the_leader_finds),
        cmocka_unit_test(test_an_unchecked_part_is_a_problem),
        cmocka_unit_test(test_notices_are_no_problems),
        cmocka_unit_test(test_a_full_list_keeps_urgent_problems_and_counts_the_rest),
        cmocka_unit_test(test_every_kind_was_reported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
