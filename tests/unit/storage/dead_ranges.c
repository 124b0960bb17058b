/* A transaction steps over the rows that it has deleted only once, and still finds every live row.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/engine/engine_inner.h"
#include "storage/groups/groups.h"
#include "storage/soft_state.h"
#include "tests/unit/storage/scratch.h"

#define ACCOUNT "123456789012"

enum { ID = 7, ROWS = 4000, CHUNK = 100 };

static struct engine *engine;
static struct txn *txn;
static uint64_t applied;

static int set_up(void **state) {
    engine = scratch_open(NULL);
    txn = txn_new(engine);
    return 0;
}

static int tear_down(void **state) {
    txn_free(txn);
    engine_close(engine);
    return 0;
}

static void put_row(uint64_t stamp) {
    Redoubt__GroupChange change = REDOUBT__GROUP_CHANGE__INIT;
    char name[] = "name";

    change.name = name;
    txn_put_group_change(txn, ID, stamp, &change);
}

static bool take_first(void *first, uint64_t stamp, const Redoubt__GroupChange *change) {
    *(uint64_t *)first = stamp;
    return false;
}

/* Returns 0 if there is no row. */
static uint64_t first_after(uint64_t stamp) {
    uint64_t first = 0;

    assert_int_equal(view_each_group_change(txn_view(txn), ID, stamp, take_first, &first), OK);
    return first;
}

/* Otherwise the time of a rewind would grow with the square of its rows. */
static void test_a_rewind_steps_over_each_tombstone_once(void **state) {
    rocksdb_perfcontext_t *counters = rocksdb_perfcontext_create();

    for (uint64_t stamp = 1; stamp <= ROWS; stamp++) {
        put_row(stamp);
    }
    txn_commit(txn, ++applied);
    rocksdb_perfcontext_reset(counters);
    for (uint64_t next = 1; next <= ROWS;) {
        rocksdb_set_perf_level(rocksdb_enable_count);
        assert_int_equal(first_after(0), next);
        for (const uint64_t end = next + CHUNK; next < end; next++) {
            txn_delete_group_change(txn, ID, next);
        }
        txn_commit(txn, ++applied);
    }
    assert_in_range(rocksdb_perfcontext_metric(counters, rocksdb_internal_delete_skipped_count),
                    ROWS / 2, ROWS);
    rocksdb_perfcontext_destroy(counters);
}

static void test_a_row_that_returns_is_found(void **state) {
    put_row(5);
    put_row(9);
    txn_commit(txn, ++applied);
    assert_int_equal(first_after(2), 5);
    put_row(4);
    assert_int_equal(first_after(2), 4);
    put_row(1);
    assert_int_equal(first_after(2), 4);
    assert_int_equal(first_after(0), 1);
    assert_int_equal(first_after(9), 0);
    put_row(10);
    assert_int_equal(first_after(9), 10);
    txn_commit(txn, ++applied);

    txn_begin_rehearsal(txn);
    txn_delete_group_change(txn, ID, 1);
    assert_int_equal(first_after(0), 4);
    assert_int_equal(txn_end_rehearsal(txn), REHEARSAL_NEWS);
    assert_int_equal(first_after(0), 1);
}

static bool gets_links(char *name, bool has_link) {
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Link link = REDOUBT__LINK__INIT;
    char region[] = "us-west-2", suffix[] = "AbCdEf";

    link.region = region;
    secret.name = name;
    secret.suffix = suffix;
    FIELD_SET(&secret, created_seq, ++applied);
    if (has_link) {
        txn_put_link(txn, ACCOUNT, name, &link);
    }
    txn_put_secret(txn, ACCOUNT, &secret);
    txn_commit(txn, applied);
    return txn_has_links(txn, ACCOUNT, &secret);
}

static void test_a_new_secret_finds_the_links_that_were_put_before_it(void **state) {
    char names[][4] = {"m", "mm", "z", "a", "aa", "b", "n"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_int_equal(gets_links(names[i], i % 2 == 1), i % 2 == 1);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_rewind_steps_over_each_tombstone_once, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_row_that_returns_is_found, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_new_secret_finds_the_links_that_were_put_before_it,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
