/* The rows of overwritten secrets: their bytes on disk, their order and their count. */
#include "tests/unit/storage/golden.h"
#include "tests/unit/storage/scratch.h"

#include "storage/overwritten.h"
#include "storage/state_rows.h"

struct sample {
    Redoubt__Overwritten entry;
    Redoubt__Secret secret;
    Redoubt__Version version;
    Redoubt__Version *versions[1];
    Redoubt__Sealed sealed;
};

static void sample_init(struct sample *sample, uint64_t id) {
    redoubt__overwritten__init(&sample->entry);
    redoubt__secret__init(&sample->secret);
    redoubt__version__init(&sample->version);
    redoubt__sealed__init(&sample->sealed);
    sample->version.id = text("v1");
    sample->version.has_kind = true;
    sample->version.kind = REDOUBT__VALUE_KIND__VALUE_STRING;
    sample->versions[0] = &sample->version;
    sample->secret.name = text("prod/db");
    sample->secret.suffix = text("AbCdEf");
    sample->secret.versions = sample->versions;
    sample->secret.n_versions = 1;
    sample->sealed.has_ciphertext = true;
    sample->sealed.ciphertext = bytes("sealed");
    sample->entry.has_id = sample->entry.has_overwritten_ms = sample->entry.has_expires_ms = true;
    sample->entry.id = id;
    sample->entry.account = text(ACCOUNT);
    sample->entry.secret = &sample->secret;
    sample->entry.by_region = text("eu-west-1");
    sample->entry.overwritten_ms = 1700000000000;
    sample->entry.expires_ms = 1702592000000;
}

static void add(struct txn *txn, uint64_t id) {
    struct sample sample;

    sample_init(&sample, id);
    txn_add_overwritten(txn, &sample.entry);
    txn_put_overwritten_value(txn, id, "v1", &sample.sealed);
}

static void test_the_record(void **state) {
    struct sample sample;

    sample_init(&sample, 1700000000000001);
    record_check("record_overwritten", RECORD_OVERWRITTEN, &sample.entry.base);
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

    add(txn, 1700000000000001);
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
    golden_check("rows_overwritten", &content);
    buf_fini(&content);
    view_free(view);
    txn_free(txn);
    engine_close(engine);
}

static bool append_id(void *arg, const Redoubt__Overwritten *entry) {
    uint64_t *ids = arg;

    *ids = *ids * 1000 + entry->id;
    return true;
}

static void test_order_count_and_deletion(void **state) {
    static const uint64_t ids[] = {256, 7, 255};
    struct engine *engine = scratch_open(NULL);
    struct txn *txn = txn_new(engine);
    uint64_t empty = 0;
    uint64_t hash = 0;
    uint64_t found = 0;
    uint64_t count = 0;

    assert_int_equal(view_state_hash(txn_view(txn), &empty), OK);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        add(txn, ids[i]);
    }
    txn_commit(txn, 1);
    assert_int_equal(view_each_overwritten(txn_view(txn), 7, append_id, &found), OK);
    assert_int_equal(found, 255256);
    assert_int_equal(view_overwritten_count(txn_view(txn), ACCOUNT, &count), OK);
    assert_int_equal(count, 3);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        struct sample sample;
        sample_init(&sample, ids[i]);
        txn_delete_overwritten(txn, &sample.entry);
    }
    txn_commit(txn, 2);
    assert_int_equal(view_state_hash(txn_view(txn), &hash), OK);
    assert_int_equal(hash, empty);
    txn_free(txn);
    engine_close(engine);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_record),
        cmocka_unit_test(test_the_rows),
        cmocka_unit_test(test_order_count_and_deletion),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
