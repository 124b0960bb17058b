/* What forced replication keeps of the secret that it replaces, and how that secret comes back. */
#include "tests/unit/state/commands/regions.h"

#include "base/bytes.h"
#include "storage/overwritten.h"
#include "storage/txn_inner.h"

/* ---- Helpers ---- */

static bool take_id(void *arg, const Redoubt__Overwritten *entry) {
    *(uint64_t *)arg = entry->id;
    return true;
}

static uint64_t newest_id(const struct machine *m) {
    uint64_t id = 0;

    assert_int_equal(view_each_overwritten(machine_view(m), 0, take_id, &id), OK);
    return id;
}

static uint64_t count(const struct machine *m) {
    uint64_t n = 0;

    assert_int_equal(view_overwritten_count(machine_view(m), ACCOUNT, &n), OK);
    return n;
}

static Redoubt__Result *restore(struct machine *m, uint64_t id) {
    Redoubt__OverwrittenRestore command = REDOUBT__OVERWRITTEN_RESTORE__INIT;

    command.has_id = command.has_now_ms = true;
    command.id = id;
    command.now_ms = m->now_ms;
    return machine_apply(m, COMMAND_OVERWRITTEN_RESTORE, &command.base);
}

static Redoubt__Result *purge(struct machine *m, uint64_t id, bool is_early) {
    Redoubt__OverwrittenPurge command = REDOUBT__OVERWRITTEN_PURGE__INIT;

    command.has_id = command.has_now_ms = command.has_is_early = true;
    command.id = id;
    command.now_ms = m->now_ms;
    command.is_early = is_early;
    return machine_apply(m, COMMAND_OVERWRITTEN_PURGE, &command.base);
}

/* WEST has promoted its replica, and both regions have written the version t2 since. */
static void diverge(struct regions *r) {
    replicate(r);
    expect_ok(do_promote(&r->west, &only_name));
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    put(&r->east, "t2", "only in the east");
    put(&r->west, "t2", "only in the west");
}

static int send_back(struct regions *r) {
    expect_ok(do_add(&r->west, &force_east));
    return exchange(&r->west, &r->east);
}

static void expect_key(const struct machine *m, const char *key) {
    Redoubt__Secret *secret = machine_secret(m, "a");

    assert_string_equal(secret->kms_key_id != NULL ? secret->kms_key_id : "default", key);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* ---- Keeping and restoring ---- */

static void test_a_return_can_be_undone_and_redone(void **state) {
    struct regions *r = *state;

    diverge(r);
    assert_int_equal(send_back(r), V(APPLIED));
    expect_stored(&r->east, "a", "t2", "only in the west");
    const uint64_t id = newest_id(&r->east);
    expect_ok(restore(&r->east, id));
    expect_role(&r->east, "AAAAAA", STANDALONE);
    expect_stored(&r->east, "a", "t2", "only in the east");
    expect_refusal(restore(&r->east, id), ERR_RESOURCE_NOT_FOUND, NULL);

    /* The primary's link ends, and its next change does not overwrite the restored secret. */
    put(&r->west, "t3", "later");
    assert_int_equal(exchange(&r->west, &r->east), V(PROMOTED));
    expect_no_link(&r->west, EAST);
    expect_stored(&r->east, "a", "t2", "only in the east");

    /* The restore kept the replica that it replaced. */
    assert_int_equal(count(&r->east), 1);
    expect_ok(restore(&r->east, newest_id(&r->east)));
    expect_stored(&r->east, "a", "t2", "only in the west");
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    assert_int_equal(send_back(r), V(APPLIED));
    expect_role(&r->east, "AAAAAA", REPLICA_OF_WEST);
    assert_int_equal(count(&r->east), 2);
}

static void test_an_unrelated_secret_is_kept_too(void **state) {
    struct regions *r = *state;

    create(&r->east, "EEEEEE", "east");
    expect_ok(do_update(&r->east, &(struct call){.name = "a", .key = "alias/east"}));
    create(&r->west, "WWWWWW", "west");
    assert_int_equal(send_back(r), V(APPLIED));
    expect_key(&r->east, "default"); /* as the link asks, and as in AWS */
    expect_ok(restore(&r->east, newest_id(&r->east)));
    expect_role(&r->east, "EEEEEE", STANDALONE);
    expect_stored(&r->east, "a", "t1", "east");
    expect_key(&r->east, "alias/east");
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    expect_no_link(&r->west, EAST);
}

static void test_a_secret_with_replicas_is_not_replaced(void **state) {
    struct regions *r = *state;

    diverge(r);
    assert_int_equal(send_back(r), V(APPLIED));
    expect_ok(do_promote(&r->east, &only_name));
    expect_ok(do_add(&r->east, &(struct call){.name = "a", .targets = {SOUTH}}));
    const uint64_t before = machine_hash(&r->east);
    expect_refusal(restore(&r->east, newest_id(&r->east)), ERR_INVALID_REQUEST,
                   "The current secret named a has replicas. Call "
                   "RemoveRegionsFromReplication first.");
    assert_int_equal(machine_hash(&r->east), before);
}

static void test_an_entry_expires_after_30_days(void **state) {
    struct regions *r = *state;

    diverge(r);
    assert_int_equal(send_back(r), V(APPLIED));
    const uint64_t id = newest_id(&r->east);
    r->east.now_ms += 30 * KIT_DAY_MS - 1;
    expect_ok(purge(&r->east, id, false));
    assert_int_equal(count(&r->east), 1);
    r->east.now_ms++;
    expect_ok(purge(&r->east, id, false));
    assert_int_equal(count(&r->east), 0);
    expect_refusal(purge(&r->east, id, true), ERR_RESOURCE_NOT_FOUND, NULL);
}

static void test_level_7_keeps_nothing(void **state) {
    struct regions *r = *state;

    r->east.level = 7;
    diverge(r);
    assert_int_equal(send_back(r), V(APPLIED));
    assert_int_equal(count(&r->east), 0);
}

/* ---- Bounds ---- */

static void test_a_full_account_refuses_the_overwrite(void **state) {
    struct regions *r = *state;
    const struct key key = {.len = 2 + LIMIT_ACCOUNT, .data = "j\0" ACCOUNT};
    uint8_t record[RECORD_HEAD + 8] = {RECORD_VERSION, RECORD_OVERWRITTEN_COUNT, 1, 0};

    diverge(r);
    put_le64(record + RECORD_HEAD, LIMIT_OVERWRITTEN);
    txn_change_put(r->east.txns[0], FAMILY_STATE, &key, record, sizeof(record));
    assert_int_equal(send_back(r), V(NAME_TAKEN));
    expect_stored(&r->east, "a", "t2", "only in the east");
}

static void test_a_large_batch_takes_two_rounds(void **state) {
    struct regions *r = *state;
    Redoubt__Sealed large = REDOUBT__SEALED__INIT;

    large.has_ciphertext = true;
    large.ciphertext.len = LIMIT_OVERWRITTEN_BATCH_BYTES;
    large.ciphertext.data = calloc(1, large.ciphertext.len);
    diverge(r);
    txn_put_value(r->east.txns[0], ACCOUNT, "a", "t1", &large);
    free(large.ciphertext.data);
    struct call b = {.name = "b", .suffix = "BBBBBB", .token = "t1", .text = "east"};
    expect_ok(do_create(&r->east, &b));
    b.text = "west";
    b.targets[0] = EAST;
    b.force = true;
    expect_ok(do_create(&r->west, &b));
    assert_int_equal(send_back(r), V(APPLIED));
    expect_stored(&r->east, "b", "t1", "east");
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_stored(&r->east, "b", "t1", "west");
    assert_int_equal(count(&r->east), 2);
}

/* ---- Replicas ---- */

/* Delivers EAST's state without its version t2, as after a pruning or a restore from a backup. */
static void send_without_t2(struct regions *r, bool is_only_copy) {
    replicate(r);
    put(&r->east, "t2", "v2");
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    expect_ok(do_update(&r->east, &(struct call){.name = "a", .description = "changed"}));
    struct shipment shipment = ship(&r->east, WEST);
    Redoubt__InboundItem *item = shipment.batch->items[0];
    redoubt__version__free_unpacked(item->secret->versions[--item->secret->n_versions], NULL);
    item->has_is_only_copy = item->is_only_copy = is_only_copy;
    assert_int_equal(redeliver(&r->west, &shipment), V(APPLIED));
    shipment_free(&shipment);
    assert_false(machine_has_value(&r->west, "a", "t2"));
}

static void test_a_pruned_version_is_not_kept(void **state) {
    struct regions *r = *state;

    send_without_t2(r, false);
    assert_int_equal(count(&r->west), 0);
}

static void test_a_lost_change_is_kept(void **state) {
    struct regions *r = *state;

    send_without_t2(r, true);
    expect_ok(restore(&r->west, newest_id(&r->west)));
    expect_role(&r->west, "AAAAAA", STANDALONE);
    expect_stored(&r->west, "a", "t2", "v2");
}

static void test_a_removed_replica_is_not_kept(void **state) {
    struct regions *r = *state;

    replicate(r);
    expect_ok(do_remove(&r->east, &to_west));
    Redoubt__Outbox *notice = machine_outbox(&r->east, WEST, "a", "AAAAAA");
    assert_false(notice->is_only_copy);
    redoubt__outbox__free_unpacked(notice, NULL);
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    assert_int_equal(count(&r->west), 0);
}

/* ---- The region's KMS key ---- */

static void test_the_key_stays_until_the_link_names_one(void **state) {
    struct regions *r = *state;

    diverge(r);
    expect_ok(do_update(&r->east, &(struct call){.name = "a", .key = "alias/east"}));
    assert_int_equal(send_back(r), V(APPLIED));
    expect_key(&r->east, "alias/east");
    put(&r->west, "t3", "later");
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_key(&r->east, "alias/east");
    expect_ok(
        do_add(&r->west, &(struct call){.name = "a", .targets = {EAST}, .kms_key_id = "alias/x"}));
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_key(&r->east, "alias/x");
    assert_int_equal(count(&r->east), 1);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_return_can_be_undone_and_redone),
        TEST(test_an_unrelated_secret_is_kept_too),
        TEST(test_a_secret_with_replicas_is_not_replaced),
        TEST(test_an_entry_expires_after_30_days),
        TEST(test_level_7_keeps_nothing),
        TEST(test_a_full_account_refuses_the_overwrite),
        TEST(test_a_large_batch_takes_two_rounds),
        TEST(test_a_pruned_version_is_not_kept),
        TEST(test_a_lost_change_is_kept),
        TEST(test_a_removed_replica_is_not_kept),
        TEST(test_the_key_stays_until_the_link_names_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
