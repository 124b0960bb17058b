/* The table of used access keys: which uses are due when, and its bound. */
#include "api/access/used_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { START_MS = 5000 };

static struct used_key due[USED_KEYS_MAX];

static size_t store(struct used_keys *keys, uint64_t mono_ms, bool wants_all) {
    const size_t n = used_keys_due(keys, mono_ms, wants_all, due, USED_KEYS_MAX);

    used_keys_stored(keys, mono_ms, due, n);
    return n;
}

static void a_busy_key_is_stored_once_a_minute_with_its_latest_use(void **state) {
    struct used_keys *keys = used_keys_new();
    struct used_key found;
    size_t writes = 0;

    (void)state;
    for (int64_t ms = 0; ms < 3 * USED_KEYS_HOLD_MS; ms += 100) {
        used_keys_note(keys, "AKIABUSY", AWS_STS, ms);
        writes += store(keys, START_MS + (uint64_t)ms, false);
    }
    assert_int_equal(writes, 3);
    assert_int_equal(store(keys, START_MS + 3 * USED_KEYS_HOLD_MS, false), 1);
    assert_int_equal(due[0].used_ms, 3 * USED_KEYS_HOLD_MS - 1000);
    assert_int_equal(store(keys, START_MS + 4 * USED_KEYS_HOLD_MS, false), 0);
    assert_false(used_keys_find(keys, "AKIABUSY", &found));
    used_keys_free(keys);
}

static void a_use_stays_due_until_it_has_been_stored(void **state) {
    struct used_keys *keys = used_keys_new();

    (void)state;
    used_keys_note(keys, "AKIAONE", AWS_STS, 1000);
    assert_int_equal(used_keys_due(keys, START_MS, false, due, 1), 1);
    assert_int_equal(used_keys_due(keys, START_MS, false, due, 1), 1);
    used_keys_note(keys, "AKIAONE", AWS_KMS, 1000); /* arrives while the first use is stored */
    used_keys_stored(keys, START_MS, due, 1);
    assert_int_equal(store(keys, START_MS, false), 0);
    assert_int_equal(store(keys, START_MS, true), 1);
    assert_int_equal(due[0].service, AWS_KMS);
    used_keys_free(keys);
}

static void a_full_table_counts_what_it_drops_and_recovers(void **state) {
    struct used_keys *keys = used_keys_new();
    struct used_key found;
    char id[32];

    (void)state;
    for (int i = 0; i < 2 * USED_KEYS_MAX; i++) {
        (void)snprintf(id, sizeof(id), "AKIA%d", i);
        used_keys_note(keys, id, AWS_STS, 1000);
    }
    const uint64_t dropped = used_keys_take_dropped(keys);

    assert_true(dropped >= USED_KEYS_MAX);
    assert_int_equal(store(keys, START_MS, false) + dropped, 2 * USED_KEYS_MAX);
    used_keys_note(keys, "AKIANEW", AWS_STS, 2000);
    assert_true(used_keys_find(keys, "AKIANEW", &found));
    assert_int_equal(used_keys_take_dropped(keys), 0);
    used_keys_free(keys);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_key_is_stored_once_a_minute_with_its_latest_use),
        cmocka_unit_test(a_use_stays_due_until_it_has_been_stored),
        cmocka_unit_test(a_full_table_counts_what_it_drops_and_recovers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
