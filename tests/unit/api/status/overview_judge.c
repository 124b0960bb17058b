/* Each cause of a failure is reported once, with its fix. A healthy deployment has no problem. */
#include "tests/unit/api/status/judge_rig.h"

static void test_texts_about_nodes(void **state) {
    struct overview_node *const node = &region.nodes[0];

    WRONG("", (void)0);
    WRONG("! The region has no leader, so it accepts no writes. | If this lasts, check the "
          "connections between its nodes.\n",
          region.leader = 0);
    WRONG("The node does not answer (a:1,a:2). | Start its server. If it is lost for good: redoubt "
          "node remove 0000000000000001\n",
          node->answers = false);
    WRONG("! Two processes run with this node's identity. | Stop one of the two processes.\n",
          node->has_twin = true);
    WRONG("! The node's disk has lost acknowledged writes, so it neither votes nor serves. | The "
          "node rebuilds itself as soon as its region has a leader. If it does not, stop its "
          "server. Run on that node: redoubt node rebuild. Start the server again.\n",
          node->is_outdated = true);
    WRONG("Only 9% of the disk is free. | Free space on the disk that holds the node's data "
          "folder.\n",
          node->disk_free = 9);
    WRONG("", node->disk_free = node->disk_size = UINT64_MAX);
    WRONG("The node's api certificate expires in 13 days. | Install a new certificate, and send "
          "SIGHUP to the server.\n",
          SAY(node->certificate, "api");
          node->ends_s = NOW_S + 13 * DAY_S);
    WRONG("! The node's peer certificate has expired. | To create a certificate, run on the "
          "machine with ca.key in us-east-1: redoubt region cert --node 0000000000000001 --region "
          "us-east-1 --ca-cert CA_CERT --ca-key CA_KEY --cert CERT --key KEY. Install a new "
          "certificate, and send SIGHUP to the server.\n",
          node->ends_s = NOW_S);
    WRONG("The region runs at level 6, although all of its nodes support level 7. | To finish the "
          "upgrade, run in us-east-1: redoubt node raise-level\n",
          node->level_max = 7);
}

static void test_texts_about_regions(void **state) {
    WRONG("! The newest backup needs an object that is missing or damaged. | The server repairs "
          "this itself. To follow progress: redoubt backup status\n",
          region.backup.is_damaged = region.backup.is_unrepaired = true);
    WRONG("Backups were only partly checked, because the leader is still reading the target. | Try "
          "again. To see the details: redoubt backup status\n",
          region.backup.is_unchecked = true);
    WRONG("1 rotation is overdue. | To list the secrets: redoubt rotation status --failing. Remove "
          "each cause. Then try again: redoubt rotation run SECRET --retry\n",
          region.overdue = 1);
    WRONG("Replication to eu-west-1 is paused. | To resume it: redoubt region resume eu-west-1\n",
          other.is_paused = true);
    WRONG("! us-east-1 cannot reach eu-west-1 (timeout). us-east-1 cannot send 1 change to "
          "eu-west-1. | Repair the connection. Waiting changes are then sent automatically.\n",
          other.waiting = 1;
          SAY(other.outage, "unreachable"); SAY(other.error, "timeout"));
    WRONG("! eu-west-1 refuses changes from us-east-1 (403). | Remove the cause. If eu-west-1 does "
          "not know this region, run `redoubt region add` there. Waiting changes are then sent "
          "automatically.\n",
          SAY(other.outage, "refused");
          SAY(other.error, "403"));
    WRONG("Replication to eu-west-1 is 61 s behind. | To list the secrets: redoubt replication "
          "status --region eu-west-1. If the lag grows, check the connection, and the disks of "
          "eu-west-1.\n",
          other.lag_ms = 61000);
    WRONG("2 replicas have failed in eu-west-1. | To see the reasons: redoubt replication status. "
          "Each reason says how to go on.\n",
          other.failed = 2);
    WRONG("3 secrets are set to replicate to eu-west-1, which is not a peer. | To list the "
          "secrets: redoubt replication status --region eu-west-1. Add the region with `redoubt "
          "region add`. If it is gone for good, call RemoveRegionsFromReplication for those "
          "secrets. Then: redoubt region remove eu-west-1 --force\n",
          other.is_peer = false;
          other.waiting = 3);
    FINDS("", other.is_peer = false, other.is_removed = true, other.waiting = 3);
}

static void add_voters(size_t n, size_t n_silent) {
    for (size_t i = 0; i < n; i++) {
        region.nodes[region.n_nodes] = region.nodes[0];
        region.nodes[region.n_nodes].id = region.n_nodes + 1;
        region.nodes[region.n_nodes].is_leader = false;
        region.nodes[region.n_nodes++].answers = i >= n_silent;
    }
}

static void assert_says(const char *text) {
    char out[8192];

    if (strstr(judged(out, sizeof(out)), text) == NULL) {
        fail_msg("\"%s\" is not in: %s", text, out);
    }
}

static void add_recovering_follower(void) {
    struct overview_node *follower = &region.nodes[region.n_nodes++];

    *follower = region.nodes[0];
    follower->id = 2;
    follower->is_leader = follower->is_voter = false;
    SAY(follower->checks.not_ready, "lost");
    SAY(follower->checks.awaited_regions, "eu-west-1");
}

static void test_failures_of_nodes(void **state) {
    struct overview_node_checks *const checks = &region.nodes[0].checks;

    FINDS("", (void)0);
    FINDS("node_not_ready", SAY(checks->not_ready, "it fetches a snapshot"));
    FINDS("region_recovering", SAY(checks->not_ready, "lost"),
          SAY(checks->awaited_regions, "eu-west-1"));
    FINDS("node_not_ready", add_recovering_follower());
    FINDS("region_recovering", add_recovering_follower(), *checks = region.nodes[1].checks);
    FINDS("(region_not_member)", checks->is_newcomer = true);
    FINDS("(node_cloned)", SAY(checks->copy_address, "192.0.2.1"));
    FINDS("node_sealed", SAY(checks->not_ready, "sealed"); region.nodes[0].is_sealed = true);
    FINDS("", checks->disk_reserve = 16);
    FINDS("disk_low", checks->disk_reserve = 17);
    FINDS("store_errors", checks->store_errors = 1);
    FINDS("node_stuck", SAY(checks->not_ready, "stuck"),
          checks->is_stuck = checks->is_disk_slow = true);
    FINDS("disk_slow", checks->is_disk_slow = true);
    FINDS("(store_unchecked)", checks->is_store_unchecked = true);
    FINDS("unchecked", checks->has_store_check_failed = checks->is_store_unchecked = true);
    FINDS("store_damaged", SAY(checks->not_ready, "damaged"), checks->has_store_check_failed = true,
          checks->is_damaged = region.nodes[0].is_outdated = true);
    FINDS("clock_off", SAY(checks->not_ready, "clock"), checks->has_wrong_clock = true,
          checks->clock_behind_ms = 20 * 60 * 1000 - 1);
    assert_says("20 minutes behind the other nodes. The node is not ready.");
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
    FINDS("", add_voters(1, 0));
}

/* eu-west-1 is the home of the identities, and us-east-1 has noticed all effects of its silence. */
static void miss_the_west(void) {
    SAY(other.outage, "unreachable");
    other.waiting = 2;
    region.checks.copies_identities = true;
    region.checks.identity_age_ms = -1;
    region.checks.peers[0].differences = -1;
    SAY(region.checks.peers[0].duplicates_unchecked, "silent");
}

static void lose_the_west(void) {
    miss_the_west();
    west = (struct overview_region){.region = "eu-west-1", .why = "no route"};
}

static void test_a_lost_region_is_one_problem(void **state) {
    WRONG("! The region does not answer (no route). us-east-1 cannot send 2 changes to eu-west-1. "
          "us-east-1 cannot update its users, keys and policies from this home region. | Check the "
          "nodes of eu-west-1. If the region is lost, run in us-east-1: redoubt region promote "
          "eu-west-1. For the users, keys and policies, run in us-east-1: redoubt region move-home "
          "us-east-1 --force. Unless you restore it from a backup, run in every other region: "
          "redoubt region remove eu-west-1 --force\n",
          lose_the_west());
    FINDS("no_leader", miss_the_west(); west.leader = 0);
    FINDS("node_sealed", miss_the_west(); west.nodes[0].is_sealed = true);
    /* These failures do not end when the region comes back. */
    FINDS("region_down duplicate_primaries", lose_the_west();
          region.checks.peers[0].duplicates = 1);
    FINDS("region_down replication_failed", lose_the_west(); other.failed = 1);
    FINDS("region_down replication_paused", lose_the_west(); other.is_paused = true);
    FINDS("peer_unreachable region_down", lose_the_west(); SAY(other.outage, "unable"));
    /* The home could be the peer that was not asked. */
    FINDS("region_down identities_stale", lose_the_west(); region.checks.n_peers = 2;
          SAY(region.checks.peers[1].region, "ap-south-1"));
    FINDS("peer_unreachable identities_stale unchecked unchecked", lose_the_west();
          west.is_running = true);
}

static void test_a_broken_connection_is_one_problem(void **state) {
    WRONG("! eu-west-1 and us-east-1 cannot reach each other (timeout). us-east-1 cannot send 2 "
          "changes to eu-west-1. | Repair the connection. Waiting changes are then sent "
          "automatically.\n",
          SAY(other.outage, "unreachable");
          other.waiting = 2; SAY(back.outage, "unreachable"); SAY(back.error, "timeout"));
    FINDS("peer_unreachable", SAY(other.outage, "unreachable");
          west = (struct overview_region){.region = "eu-west-1", .reached_by = "ap-south-1"});
    FINDS("peer_unreachable", SAY(back.outage, "unreachable"); other.is_unconfirmed = true);
    FINDS("peer_unreachable peer_unreachable", SAY(other.outage, "unreachable");
          SAY(back.outage, "refused"));
}

static void fail_probes(struct overview_region *from, struct overview_probe *probe) {
    from->probes = probe;
    from->n_probes = 1;
}

/* A witness gets no replicas, so only its silence and the probes can show a problem. */
static void test_a_witness(void **state) {
    struct overview_probe out = {.region = "eu-west-1", .failures = 2, .error = "timeout"};

    FINDS("", west.is_witness = true; region.n_others = 0);
    FINDS("peer_unreachable", west.is_witness = true; region.n_others = 0;
          fail_probes(&region, &out));
    FINDS("witness_down", region.n_others = 0; fail_probes(&region, &out);
          west = (struct overview_region){.region = "eu-west-1", .is_witness = true});
}

static void test_a_broken_idle_connection_is_one_problem(void **state) {
    struct overview_probe out = {.region = "eu-west-1", .failures = 2, .error = "timeout"};
    struct overview_probe in = {.region = "us-east-1", .failures = 2, .error = "timeout"};

    WRONG("! eu-west-1 and us-east-1 cannot reach each other (timeout). | Repair the connection. "
          "Waiting changes are then sent automatically.\n",
          fail_probes(&region, &out);
          fail_probes(&west, &in));
    FINDS("peer_unreachable", fail_probes(&region, &out));
    FINDS("peer_unreachable", fail_probes(&region, &out); SAY(back.outage, "unreachable"));
    FINDS("peer_unreachable", fail_probes(&region, &out); SAY(other.outage, "unreachable"));
    FINDS("region_down", fail_probes(&region, &out);
          west = (struct overview_region){.region = "eu-west-1"});
    out.failures = 1;
    FINDS("", fail_probes(&region, &out));
}

static void test_a_failed_node_is_one_problem(void **state) {
    struct overview_node *const node = &region.nodes[0];

    WRONG("! The node does not answer (a:1,a:2). Only 2 of 3 voters work, so the region stops if "
          "another one fails. | Start its server. If it is lost for good: redoubt node remove "
          "0000000000000002\n",
          add_voters(2, 1));
    WRONG("! The region has no leader, so it accepts no writes. It needs 2 of its 3 voters, and "
          "has 1. Node 0000000000000002 (a) does not answer. Node 0000000000000003 (a) does not "
          "answer. | Start or repair the missing voters. If they are lost for good, see: redoubt "
          "node recover --help. Only you can choose the node that goes on alone, and accept the "
          "loss of the writes that it lacks.\n",
          add_voters(2, 2);
          region.leader = 0; node->checks.requests = node->checks.unserved = 99);
    FINDS("no_leader node_down", add_voters(2, 1); region.leader = 0);
    FINDS("no_leader node_outdated", add_voters(2, 1); region.leader = 0; node->is_outdated = true);
    assert_says("The node cannot be rebuilt until its region has a leader again.\n");
    WRONG("! The node is sealed, so it serves no secrets. It is the leader, so the region was only "
          "partly checked. | Run on that node: redoubt key unseal\n",
          node->is_sealed = true;
          node->checks.requests = node->checks.unserved = 99;
          region.checks.is_overdue_known = region.checks.is_backup_known = false;
          region.checks.peers[0].differences = west.checks.peers[0].differences = -1);
    WRONG("! The disk is full, so the node accepts no writes. The node cannot write its audit "
          "file. The node has refused 99 requests in the last 5 minutes, because no sink worked. | "
          "Free space on the disk that holds the node's data folder. The refusals are then "
          "reported for 5 more minutes.\n",
          node->is_disk_full = true;
          SAY(node->checks.failing_sinks, "file");
          node->checks.requests = node->checks.unserved = node->checks.unrecorded = 99);
    FINDS("disk_full audit_sink_failing", node->is_disk_full = true;
          SAY(node->checks.failing_sinks, "http"));
    FINDS("disk_full store_errors", node->is_disk_full = true; node->checks.store_errors = 1);
    FINDS("audit_refusing", SAY(node->checks.failing_sinks, "http");
          SAY(node->checks.not_ready, "no sink");
          node->checks.requests = node->checks.unserved = node->checks.unrecorded = 99);
    /* A sealed follower does not explain the failures of another node. */
    FINDS("node_sealed requests_failing", add_voters(2, 0); region.nodes[1].is_sealed = true;
          node->checks.requests = node->checks.unserved = 99);
    WRONG("! Backups are failing, so recent writes may be missing from the backup target. The next "
          "backup is overdue. The next test restore is overdue. | To see the reason: redoubt "
          "backup status. Repair the target. The region then catches up by itself.\n",
          region.backup.is_failing = true;
          region.backup.newest_ms = region.backup.proven_ms = 1);
}

static void fail_key_exchange(const char *with, int64_t failing_ms) {
    struct overview_key_failure *failure = &region.checks.key_failures[0];

    (void)snprintf(failure->region, sizeof(failure->region), "%s", with);
    failure->failing_ms = failing_ms;
    region.checks.n_key_failures = 1;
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
    FINDS("keys_locked", checks->keys_locked = 1);
    FINDS("(keys_partly_locked)", checks->keys_partly_locked = 1);
    FINDS("(group_keys_differ)", checks->keys_differ = 1);
    FINDS("(group_versions_unguarded)", checks->unguarded = 1);
    FINDS("(group_failover_affects_callers)", checks->affected.n = 1;
          SAY(checks->affected.group, "apps"));
    FINDS("clock_off", checks->misdated = 1);
    FINDS("(group_secrets_outside)", checks->ungrouped = 1);
    FINDS("(secrets_partly_locked)", checks->partly_locked = 1);
    FINDS("replicas_differ", peer->differences = 1);
    FINDS("replicas_unconfirmed", other.is_unconfirmed = true);
    FINDS("", checks->copies_identities = true; checks->identity_age_ms = 300000);
    FINDS("identities_stale", checks->copies_identities = true; checks->identity_age_ms = 300001);
    FINDS("identities_stale", checks->copies_identities = true; checks->identity_age_ms = -1);
    FINDS("clock_off", checks->copies_identities = true; checks->identity_age_ms = 900000;
          west.nodes[0].checks.clock_behind_ms = 600000);
    FINDS("clock_off identities_stale", checks->copies_identities = true;
          checks->identity_age_ms = 900001; region.nodes[0].checks.clock_ahead_ms = 600000);
    FINDS("", fail_key_exchange("eu-west-1", 60000));
    FINDS("key_exchange_failing", fail_key_exchange("eu-west-1", 60001));
    FINDS("key_exchange_failing", fail_key_exchange("ap-south-1", 60001));
    FINDS("region_down", lose_the_west(); fail_key_exchange("eu-west-1", 60001));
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

/* Makes us-east-1 the primary of a healthy group with eu-west-1. */
static void add_group(void) {
    own_group = (struct group_summary){.name = "apps",
                                       .id = 7,
                                       .role = GROUP_IS_PRIMARY,
                                       .primary = "us-east-1",
                                       .epoch = 2,
                                       .began_ms = NOW_MS,
                                       .is_writable = true};
    west_group = own_group;
    SAY(west_group.role, GROUP_IS_FOLLOWER);
    own_group.members[own_group.n_members++] = (struct group_member_summary){.region = "eu-west-1"};
    region.groups = &own_group;
    west.groups = &west_group;
    region.n_groups = west.n_groups = 1;
}

static void lose(struct overview_region *lost) {
    lost->answers = false;
    lost->n_groups = 0;
}

static void test_members_of_failover_groups(void **state) {
    struct group_member_summary *const member = &own_group.members[0];

    FINDS("", add_group());
    FINDS("", add_group(), member->lag_ms = 60000);
    FINDS("group_lag", add_group(), member->lag_ms = 60001);
    FINDS("group_member_joining", add_group(), member->is_joining = true, member->lag_ms = 60001);
    FINDS("group_member_silent", add_group(), member->is_silent = true,
          west_group.is_writable = false);
    FINDS("group_member_refusing", add_group(), SAY(member->refusal, "No."),
          member->is_silent = true);
    FINDS("replication_paused", add_group(), member->is_silent = true, other.is_paused = true);
    FINDS("group_secrets_failed", add_group(), member->failed = 1);
    FINDS("region_down", add_group(), member->is_silent = true, lose(&west));
    assert_says("If the region is lost, run in us-east-1: "
                "redoubt region promote eu-west-1. Provide a machine for a new region.");
    assert_says("--add-region NEW_REGION. Run in us-east-1: redoubt failover-group update apps "
                "--remove-region eu-west-1.");
    FINDS("group_conflicts", add_group(), west_group.conflicts = 1);
    FINDS("group_conflicts", add_group(),
          west_group =
              (struct group_summary){.name = "old", .role = GROUP_IS_LEFT, .conflicts = 1});
}

static void test_primaries_of_failover_groups(void **state) {
    WRONG("! The failover group apps accepts no writes: its primary us-east-1 has restarted, and "
          "waits for a majority of the members. | Start or reconnect the other members. If they "
          "are lost, accept that the latest writes may be missing: redoubt failover --to us-east-1 "
          "--group apps --accept-data-loss\n",
          add_group(), SAY(own_group.role, GROUP_IS_RESTARTED), own_group.is_writable = false);
    FINDS("group_no_primary", add_group(), SAY(own_group.role, GROUP_IS_FENCED),
          own_group.is_writable = false);
    FINDS("group_no_primary", add_group(), SAY(own_group.role, GROUP_IS_CANDIDATE),
          own_group.is_writable = false);
    /* The follower has not noticed yet that the primary is gone. */
    FINDS("region_down group_no_primary", add_group(), lose(&region));
    /* The later of two failovers wins, although the earlier one has the higher number. */
    WRONG("! The primary of the failover group apps is us-east-1 (epoch 2), but eu-west-1 still "
          "takes eu-west-1 for the primary (epoch 3). Writes in eu-west-1 will become conflicts. | "
          "Keep clients away from eu-west-1. Repair its connection to us-east-1.\n",
          add_group(), SAY(west_group.role, GROUP_IS_PRIMARY), SAY(west_group.primary, "eu-west-1"),
          west_group.epoch = 3, west_group.began_ms--, own_group.members[0].is_silent = true);
    WRONG("! The primary of the failover group apps is us-east-1 (epoch 2), but eu-west-1 still "
          "takes eu-west-1 for the primary (epoch 1). Writes in eu-west-1 will become conflicts. | "
          "Keep clients away from eu-west-1. Repair its connection to us-east-1.\n",
          add_group(), SAY(west_group.role, GROUP_IS_PRIMARY), SAY(west_group.primary, "eu-west-1"),
          west_group.epoch = 1, own_group.members[0].is_silent = true);
}

/* The group needs a majority. With three voters, the third one is not part of the overview. */
static void add_majority_group(unsigned voters) {
    add_group();
    SAY(own_group.acks, "majority");
    SAY(west_group.acks, "majority");
    own_group.voters = west_group.voters = voters;
    if (voters == 3) {
        own_group.members[own_group.n_members++] =
            (struct group_member_summary){.region = "us-west-2"};
        own_group.is_automatic = west_group.is_automatic = true;
        region.checks.identities =
            (struct identities_summary){.is_grouped = true, .group = own_group};
        region.checks.identities.group.can_fail_over = true;
    }
}

static void test_a_majority_of_three(void **state) {
    struct group_member_summary *const members = own_group.members;

    FINDS("", add_majority_group(3));
    assert_true(own_group.has_majority && own_group.spare == 1 && own_group.can_fail_over);
    assert_true(west_group.has_majority && west_group.can_fail_over);
    /* The primary has not noticed yet that the member is gone. */
    FINDS("region_down", add_majority_group(3), lose(&west));
    assert_true(own_group.has_majority && own_group.spare == 0 && !own_group.can_fail_over);
    FINDS("group_member_recovering", add_majority_group(3), members[0].is_recovering = true);
    assert_true(own_group.has_majority && own_group.spare == 0 && !own_group.can_fail_over);
    FINDS("group_member_recovering group_secrets_failed", add_majority_group(3),
          members[0].is_recovering = true, members[0].failed = 1);
    assert_says("No automatic failover is possible now. | It counts again only when it can store "
                "every secret.");
    FINDS("group_no_majority group_member_silent", add_majority_group(3),
          members[0].is_recovering = members[0].awaits_answers = members[1].is_silent = true);
    assert_says("it needs 2 of its 3 members, and its primary us-east-1 has 1. eu-west-1 has "
                "restarted, and counts only when all members have answered it. us-west-2 does not "
                "answer. | Bring the missing members back. They may have chosen another primary");
    FINDS("group_secrets_failed", add_majority_group(3), members[0].failed = 1);
    assert_says("The other members still acknowledge writes to these secrets.");
    assert_true(own_group.spare == 0 && !own_group.can_fail_over);
    members[1].failed = 1;
    assert_says("Writes to a secret that no majority can store are not acknowledged.");
    FINDS("(group_gathering)", add_majority_group(3),
          own_group.gathers = west_group.gathers = true);
    FINDS("(group_failed_over)", add_majority_group(3), SAY(own_group.cause, GROUP_BY_AUTOMATIC));
    own_group.began_ms = west_group.began_ms = NOW_MS - (int64_t)15 * 60 * 1000;
    assert_string_equal(kinds_found(), "");
}

static void test_the_group_of_the_identities(void **state) {
    struct identities_summary *const identities = &region.checks.identities;

    FINDS("(identities_unprotected)", add_majority_group(3), identities->is_grouped = false);
    FINDS("(identities_unprotected)", add_majority_group(3),
          identities->group.can_fail_over = false);
    FINDS("identities_unwritable", add_majority_group(3), identities->group.is_writable = false);
    FINDS("group_member_refusing", add_majority_group(3),
          SAY(identities->group.members[0].refusal, "It has another group."));
    FINDS("identity_changes_lost", identities->lost_changes = 2);
    assert_says("has undone 2 changes of users, keys or policies. | To list them");
    FINDS("identity_changes_lost", identities->lost_changes = identities->lost_withdrawals = 1);
    assert_says("A withdrawn right may work again.");
    FINDS("(group_distrusts_restarts)", add_majority_group(3), own_group.distrusts_restarts = true,
          region.level = 12);
}

static void test_how_one_of_two_members_goes_on(void **state) {
    FINDS("", add_majority_group(2));
    assert_true(own_group.has_majority && own_group.spare == 0);
    FINDS("group_no_majority region_down", add_majority_group(2), lose(&west));
    assert_says("To go on without a majority, run in us-east-1: redoubt failover-group update apps "
                "--acks 1\n");
    FINDS("region_down group_no_primary", add_majority_group(2), lose(&region));
    assert_says("redoubt failover --to eu-west-1 --group apps --accept-data-loss. Then: redoubt "
                "failover-group update apps --acks 1\n");
    FINDS("group_no_primary region_down", add_majority_group(2), lose(&west),
          SAY(own_group.role, GROUP_IS_RESTARTED), own_group.is_writable = false,
          own_group.is_recovering = true);
    assert_says("redoubt failover --to us-east-1 --group apps --accept-data-loss. Then: ");
    /* A takeover with all members needs no force, even if all of them have restarted. */
    FINDS("group_no_primary", add_majority_group(2), SAY(own_group.role, GROUP_IS_RESTARTED),
          own_group.is_writable = false, own_group.is_recovering = west_group.is_recovering = true);
    assert_says("redoubt failover --to us-east-1 --group apps\n");
}

/* Gives `region` three nodes that agree. */
static void add_followers(void) {
    region.nodes[0].checks.settings =
        (struct settings_report){.is_there = true, .digests = "a.b=1", .hosts = "shared"};
    for (; region.n_nodes < 3; region.n_nodes++) {
        region.nodes[region.n_nodes] = region.nodes[0];
        region.nodes[region.n_nodes].id = region.n_nodes + 1;
        region.nodes[region.n_nodes].is_leader = false;
    }
}

static void test_settings_and_renewals(void **state) {
    struct overview_node_checks *const last = &region.nodes[2].checks;

    FINDS("", add_followers());
    FINDS("setting_refused", add_followers(), SAY(last->settings.refused, "a.b"));
    FINDS("(settings_overridden)", add_followers(), SAY(last->settings.overridden, "a.b"));
    FINDS("(settings_differ)", add_followers(), SAY(last->settings.digests, "a.b=2"));
    FINDS("(settings_differ)", add_followers(), SAY(last->settings.digests, ""));
    FINDS("(settings_differ)", add_followers(), SAY(last->settings.digests, "a.b=1,c.d=1"));
    FINDS("", add_followers(), SAY(last->settings.hosts, "own,shared"));
    FINDS("(certificate_names_differ)", add_followers(), SAY(last->settings.hosts, "own"));
    FINDS("backup_target_unusable", add_followers(), last->is_backup_target_unusable = true);
    FINDS("backup_failing", add_followers(), last->is_backup_target_unusable = true,
          region.backup.is_failing = true);
    FINDS("(renewal_failing)", add_followers(), last->settings.is_renewal_failing = true);
    FINDS("", add_followers(), last->authority_ends_s = NOW_S + 365 * DAY_S);
    FINDS("(authority_ending)", add_followers(), last->authority_ends_s = NOW_S + 364 * DAY_S);
}

static void add_theft(void) {
    region.checks.exposure = (struct exposure_report){.closed_ms = 1, .keys_ms = 2, .safe_ms = 3};
}

static void test_a_theft(void **state) {
    struct exposure_report *report = &region.checks.exposure;
    struct overview_node_checks *node = &region.nodes[0].checks;

    FINDS("", add_theft());
    FINDS("rekey_unfinished", node->rekey.started_ms = 1, node->rekey.stage = REKEY_RENEW);
    FINDS("", node->rekey.started_ms = 1, node->rekey.stage = REKEY_DONE);
    FINDS("certificate_files_stale", node->rekey.has_stale_files = true);
    FINDS("root_key_exposed", add_theft(), report->counts[EXPOSED_ROOT_KEY] = 1,
          report->is_rewrapping = true);
    FINDS("rekey_unfinished", add_theft(), report->keys_ms = 0);
    FINDS("credentials_exposed", add_theft(), node->has_exposed_credentials = true);
    FINDS("access_keys_exposed", add_theft(), report->counts[EXPOSED_ACCESS_KEY] = 1);
    FINDS("machines_exposed", add_theft(), report->counts[EXPOSED_MACHINE] = 1);
    FINDS("root_key_exposed", add_theft(), report->counts[EXPOSED_ROOT_KEY] = 1);
    FINDS("kms_keys_exposed", add_theft(), report->counts[EXPOSED_KMS_KEY] = 1);
    FINDS("secrets_exposed", add_theft(), report->counts[EXPOSED_SECRET] = 1);
    FINDS("secrets_exposed", add_theft(), report->safe_ms = 0);
}

/* Gives all nodes a public URL that works, and the deployment's own certificate. */
static void add_endpoint(const char *urls, const char *stored_ids) {
    add_followers();
    for (size_t i = 0; i < region.n_nodes; i++) {
        struct public_report *report = &region.nodes[i].checks.endpoint;

        *report = (struct public_report){.is_there = true,
                                         .has_tls = true,
                                         .is_own = true,
                                         .authority = "deployment",
                                         .probe.is_known = true};
        SAY(report->urls, urls);
        SAY(report->stored_ids, stored_ids);
    }
}

static void test_the_public_endpoint(void **state) {
    struct overview_node_checks *last = &region.nodes[2].checks;
    struct public_report *first = &region.nodes[0].checks.endpoint;

    FINDS("", add_endpoint("https://a", ""));
    FINDS("", add_endpoint("", ""));
    FINDS("(no_public_url)", add_endpoint("", ""), last->endpoint.has_balancer = true);
    FINDS("(public_url_unchecked)", add_endpoint("https://a", ""),
          last->endpoint.probe.is_known = false);
    FINDS("public_url_failing", add_endpoint("https://a", ""),
          SAY(first->probe.failing_url, "https://a"),
          SAY(last->endpoint.probe.failing_url, "https://a"));
    FINDS("node_not_ready", add_endpoint("https://a", ""), SAY(last->not_ready, "no"),
          SAY(last->endpoint.probe.failing_url, "https://a"));
    FINDS("node_unreached", add_endpoint("https://a", ""),
          last->endpoint.probe.is_unreached = true);
    FINDS("certificate_unfit", add_endpoint("https://a", ""), SAY(last->not_ready, "no"),
          SAY(last->endpoint.refusal, "no"));
    FINDS("(certificate_authorities_differ)", add_endpoint("", ""), last->endpoint.is_own = false);
    FINDS("(former_url)", add_endpoint("https://b,https://a", ""));
    FINDS("(machines_outdated)", add_endpoint("https://b,https://a", "deployment,system"),
          region.checks.lagging_machines = 1);
    FINDS("(authority_unused)", add_endpoint("https://a", "deployment,system"));
    FINDS("", add_endpoint("https://a", "deployment,system"),
          last->endpoint.is_behind_proxy = true);
}

/* Each loss is written as its kind and the first letter of its region. */
static const char *losses_found(void) {
    static char out[1024];
    struct overview overview = evaluate();
    size_t len = 0;

    out[1] = '\0';
    for (size_t i = 0; i < overview.n_losses; i++) {
        len += (size_t)snprintf(out + len, sizeof(out) - len, " %s:%c", overview.losses[i].kind,
                                overview.losses[i].region[0]);
    }
    overview_fini(&overview);
    return out + 1;
}

#define LOSES(kinds, ...)                                                                          \
    be_healthy();                                                                                  \
    region.nodes[0].checks.settings = west.nodes[0].checks.settings =                              \
        (struct settings_report){.is_there = true, .has_audit_copy = true};                        \
    west.checks.copies_identities = true;                                                          \
    __VA_ARGS__;                                                                                   \
    assert_string_equal(losses_found(), kinds)

static void test_what_the_loss_of_a_region_costs(void **state) {
    LOSES("", add_majority_group(3));
    LOSES("loss_of_home:u", (void)0);
    LOSES("loss_of_secrets:e loss_of_keys:e loss_of_primaries:e", add_majority_group(3),
          west.checks.risks = (struct region_risks){true, 1, 1, 1});
    LOSES("loss_of_writes:u loss_of_home:u", add_group());
    LOSES("loss_of_writes:u loss_of_home:u loss_of_writes:e", add_majority_group(2));
    LOSES("loss_of_group:u loss_of_home:u", add_group(), own_group.members[0].failed = 1);
    LOSES("loss_of_writes:u loss_unknown:e", add_majority_group(3), lose(&west));
    LOSES("loss_unknown:e", add_majority_group(3), west.checks.risks.is_there = false);
    LOSES("loss_unknown:e", add_majority_group(3), west.checks.counted_ms = 0);
    LOSES("loss_of_group:u loss_of_home:u", add_group(), own_group.members[0].is_silent = true);
    LOSES("loss_without_backup:e", add_majority_group(3), west.backup.is_failing = true);
    LOSES("loss_without_backup:e", add_majority_group(3), west.backup.newest_ms = 0);
    LOSES("loss_without_backup:e", add_majority_group(3), west.checks.is_backup_known = false);
    LOSES("loss_of_audit:e", add_majority_group(3),
          SAY(west.nodes[0].checks.failing_sinks, "http"));
    LOSES("loss_of_audit:e", add_majority_group(3), west.nodes[0].checks.settings.is_there = false);
    LOSES("loss_without_backup:u loss_of_audit:u", add_majority_group(3), add_followers(),
          region.checks.has_backup_target = false);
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
        cmocka_unit_test(test_texts_about_nodes),
        cmocka_unit_test(test_texts_about_regions),
        cmocka_unit_test(test_a_lost_region_is_one_problem),
        cmocka_unit_test(test_a_broken_connection_is_one_problem),
        cmocka_unit_test(test_a_witness),
        cmocka_unit_test(test_a_broken_idle_connection_is_one_problem),
        cmocka_unit_test(test_a_failed_node_is_one_problem),
        cmocka_unit_test(test_urgent_ones_come_first_and_there_is_an_end),
        cmocka_unit_test(test_failures_of_nodes),
        cmocka_unit_test(test_failures_that_the_leader_finds),
        cmocka_unit_test(test_an_unchecked_part_is_a_problem),
        cmocka_unit_test(test_notices_are_no_problems),
        cmocka_unit_test(test_a_full_list_keeps_urgent_problems_and_counts_the_rest),
        cmocka_unit_test(test_members_of_failover_groups),
        cmocka_unit_test(test_primaries_of_failover_groups),
        cmocka_unit_test(test_a_majority_of_three),
        cmocka_unit_test(test_the_group_of_the_identities),
        cmocka_unit_test(test_how_one_of_two_members_goes_on),
        cmocka_unit_test(test_settings_and_renewals),
        cmocka_unit_test(test_what_the_loss_of_a_region_costs),
        cmocka_unit_test(test_the_public_endpoint),
        cmocka_unit_test(test_a_theft),
        cmocka_unit_test(test_every_kind_was_reported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
