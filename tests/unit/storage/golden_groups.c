/* The bytes on disk of failover groups: each record with every field, and the key of each row. */
#include "tests/unit/storage/golden.h"
#include "tests/unit/storage/scratch.h"

#include "storage/groups/groups.h"
#include "storage/state_rows.h"

#define EAST "us-east-1"
#define WEST "eu-west-1"

static const uint64_t GROUP_ID = 0x0102030405060708;
static const int64_t NOW = 1700000000000;

static Redoubt__GroupEpoch epoch_of(uint64_t number, const char *region) {
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;

    FIELD_SET(&epoch, number, number);
    FIELD_SET(&epoch, began_ms, NOW + (int64_t)number);
    epoch.region = text(region);
    FIELD_SET(&epoch, round, 11);
    FIELD_SET(&epoch, life, 1048576);
    return epoch;
}

static Redoubt__RegionalName name_in(const char *region, const char *name) {
    Redoubt__RegionalName regional = REDOUBT__REGIONAL_NAME__INIT;

    regional.region = text(region);
    regional.name = text(name);
    return regional;
}

static Redoubt__GroupPending sample_pending(void) {
    Redoubt__GroupPending pending = REDOUBT__GROUP_PENDING__INIT;

    pending.name = text("prod/pending");
    FIELD_SET(&pending, failure, 6);
    FIELD_SET(&pending, stamp, 40);
    FIELD_SET(&pending, branch, 2);
    FIELD_SET(&pending, is_suspect, true);
    return pending;
}

static void put_groups(struct txn *txn) {
    Redoubt__GroupEpoch epochs[] = {epoch_of(1, EAST), epoch_of(2, WEST), epoch_of(3, EAST)};
    Redoubt__RegionalName key = name_in(WEST, "alias/theirs"), function = name_in(WEST, "rotate");
    Redoubt__GroupMapping keys = REDOUBT__GROUP_MAPPING__INIT, functions = keys;
    Redoubt__GroupMember member = REDOUBT__GROUP_MEMBER__INIT;
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupHandover handover = REDOUBT__GROUP_HANDOVER__INIT;
    Redoubt__Group group = REDOUBT__GROUP__INIT;
    Redoubt__Groups groups = REDOUBT__GROUPS__INIT;

    keys.names = (Redoubt__RegionalName *[]){&key};
    functions.names = (Redoubt__RegionalName *[]){&function};
    keys.n_names = functions.n_names = 1;
    member.region = text(WEST);
    FIELD_SET(&member, is_joining, true);
    config.name = text("apps");
    config.account = text(ACCOUNT);
    config.prefix = text("prod/");
    FIELD_SET(&config, version, 5);
    config.members = (Redoubt__GroupMember *[]){&member};
    config.keys = (Redoubt__GroupMapping *[]){&keys};
    config.functions = (Redoubt__GroupMapping *[]){&functions};
    config.n_members = config.n_keys = config.n_functions = 1;
    FIELD_SET(&config, created_ms, NOW);
    FIELD_SET(&config, is_deleted, true);
    handover.epoch = &epochs[2];
    FIELD_SET(&handover, is_fenced, true);
    FIELD_SET(&handover, deadline_ms, NOW + 60000);
    FIELD_SET(&group, id, GROUP_ID);
    group.config = &config;
    group.epoch = &epochs[0];
    group.promised = &epochs[1];
    group.handover = &handover;
    FIELD_SET(&group, has_copy, true);
    FIELD_SET(&group, is_confirmed, false);
    FIELD_SET(&group, rewind_to, 30);
    FIELD_SET(&group, is_settling, true);
    FIELD_SET(&group, is_leaving, false);
    groups.region = text(EAST);
    groups.items = (Redoubt__Group *[]){&group};
    groups.n_items = 1;
    txn_put_groups(txn, &groups);
    txn_put_left_group(txn, &group);
}

static Redoubt__GroupPeer sample_peer(void) {
    Redoubt__GroupPeer peer = REDOUBT__GROUP_PEER__INIT;

    peer.region = text(WEST);
    FIELD_SET(&peer, version, 4);
    FIELD_SET(&peer, cursor, 39);
    FIELD_SET(&peer, complete, 38);
    FIELD_SET(&peer, complete_ms, NOW + 10);
    FIELD_SET(&peer, pending, 3);
    FIELD_SET(&peer, failed, 2);
    FIELD_SET(&peer, has_copy, true);
    FIELD_SET(&peer, is_confirmed, false);
    FIELD_SET(&peer, has_left, true);
    FIELD_SET(&peer, is_busy, false);
    FIELD_SET(&peer, has_pulled, true);
    FIELD_SET(&peer, heard_ms, NOW + 20);
    FIELD_SET(&peer, has_answered, false);
    peer.refusal = text("The prefix overlaps another group.");
    FIELD_SET(&peer, received, 37);
    FIELD_SET(&peer, is_pulled, true);
    FIELD_SET(&peer, is_skipped, false);
    return peer;
}

static void put_log(struct txn *txn) {
    Redoubt__GroupEpoch epochs[] = {epoch_of(1, EAST), epoch_of(2, WEST)};
    Redoubt__GroupPending pending = sample_pending();
    Redoubt__GroupPeer peer = sample_peer();
    Redoubt__GroupBranch branch = REDOUBT__GROUP_BRANCH__INIT;
    Redoubt__GroupLog log = REDOUBT__GROUP_LOG__INIT;

    peer.epoch = branch.epoch = &epochs[0];
    peer.promised = log.declined = &epochs[1];
    peer.names = (Redoubt__GroupPending *[]){&pending};
    FIELD_SET(&branch, fork, 20);
    log.history = (Redoubt__GroupBranch *[]){&branch};
    log.peers = (Redoubt__GroupPeer *[]){&peer};
    log.missed = (char *[]){text(WEST)};
    peer.n_names = log.n_history = log.n_peers = log.n_missed = 1;
    FIELD_SET(&log, complete, 41);
    FIELD_SET(&log, complete_ms, NOW + 30);
    FIELD_SET(&log, pending, 5);
    FIELD_SET(&log, failed, 4);
    FIELD_SET(&log, floor, 36);
    log.asked_after = text("prod/asked");
    FIELD_SET(&log, branch, 2);
    FIELD_SET(&log, scan, REDOUBT__GROUP_SCAN__GROUP_SCAN_SURVEY);
    log.scan_after = text("prod/scanned");
    FIELD_SET(&log, erased, 9);
    FIELD_SET(&log, offered_ms, NOW + 40);
    log.handover_failure = text("The new primary declined.");
    FIELD_SET(&log, needs_majority, true);
    FIELD_SET(&log, waiting_ms, NOW + 50);
    txn_put_group_log(txn, GROUP_ID, &log);
    txn_put_group_pending(txn, GROUP_ID, &pending);
}

static void put_deletion(struct txn *txn) {
    Redoubt__GroupChange change = REDOUBT__GROUP_CHANGE__INIT;

    change.name = text("prod/gone");
    FIELD_SET(&change, changed_ms, NOW + 60);
    FIELD_SET(&change, is_deleted, true);
    FIELD_SET(&change, is_contested, false);
    change.replicated_to = (char *[]){text(WEST)};
    change.n_replicated_to = 1;
    txn_put_group_change(txn, GROUP_ID, 42, &change);
    txn_put_group_tombstone(txn, GROUP_ID, change.name, 42);
    txn_put_group_head(txn, GROUP_ID, 42);
}

/* The golden file has the key and the value of each row, each after its length. */
static void test_the_rows(void **state) {
    struct engine *engine = scratch_open(NULL);
    struct txn *txn = txn_new(engine);
    const uint8_t *key = NULL;
    const uint8_t *value = NULL;
    size_t key_len = 0;
    size_t len = 0;
    struct buf content;
    struct err err;

    put_groups(txn);
    put_log(txn);
    put_deletion(txn);
    txn_commit(txn, 1);
    buf_init(&content, GOLDEN_MAX);
    struct view *view = view_new(engine);
    struct state_rows *rows = state_rows_new(view);
    while (state_rows_next(rows, &key, &key_len, &value, &len)) {
        buf_append_le16(&content, (uint16_t)key_len);
        buf_append(&content, key, key_len);
        buf_append_le16(&content, (uint16_t)len);
        buf_append(&content, value, len);
    }
    assert_int_equal(state_rows_free(rows, &err), OK);
    golden_check("rows_groups", &content);
    buf_fini(&content);
    view_free(view);
    txn_free(txn);
    engine_close(engine);
}

static void test_a_secret_and_its_conflict(void **state) {
    Redoubt__RegionalName key = name_in(EAST, "alias/mine");
    Redoubt__GroupReplica replica = REDOUBT__GROUP_REPLICA__INIT;
    Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;
    Redoubt__Version version = REDOUBT__VERSION__INIT;
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Overwritten conflict = REDOUBT__OVERWRITTEN__INIT;

    replica.region = text(WEST);
    replica.kms_key_id = text("alias/theirs");
    replica.via = text(EAST);
    FIELD_SET(&replica, requests, 2);
    FIELD_SET(&grouped, stamp, 41);
    FIELD_SET(&grouped, is_suspect, true);
    grouped.key = &key;
    grouped.replicas = (Redoubt__GroupReplica *[]){&replica};
    version.id = text("v1");
    FIELD_SET(&version, group_stamp, 40);
    secret.name = text("prod/db");
    secret.versions = (Redoubt__Version *[]){&version};
    secret.group = &grouped;
    grouped.n_replicas = secret.n_versions = 1;
    record_check("record_secret_grouped", RECORD_SECRET, &secret.base);
    conflict.secret = &secret;
    conflict.group = text("apps");
    FIELD_SET(&conflict, is_deletion, true);
    record_check("record_overwritten_conflict", RECORD_OVERWRITTEN, &conflict.base);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_rows),
        cmocka_unit_test(test_a_secret_and_its_conflict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
