/* The history of recent changes: a walk gives every change in order, or reports a hole. */
#include "storage/recent_changes.h"
#include "storage/txn.h"
#include "tests/unit/storage/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define ACCOUNT "123456789012"

struct store {
    struct engine *engine;
    struct txn *txn;
    uint64_t index;
    Redoubt__Secret secret;
    char seen[256]; /* the kinds that the last walk has visited, as digits */
};

static int open_store(void **state) {
    static char name[] = "db", suffix[] = "AbCdEf", policy[] = "{}";
    struct store *store = calloc(1, sizeof(*store));

    store->engine = scratch_open(NULL);
    store->txn = txn_new(store->engine);
    redoubt__secret__init(&store->secret);
    store->secret.name = name;
    store->secret.suffix = suffix;
    store->secret.policy = policy;
    store->secret.has_created_seq = store->secret.has_revision = true;
    store->secret.created_seq = 1;
    *state = store;
    return 0;
}

static int close_store(void **state) {
    struct store *store = *state;

    txn_free(store->txn);
    engine_close(store->engine);
    free(store);
    return 0;
}

static bool end_entry(struct store *store) {
    const bool has_changes = recent_end_entry(store->txn, ++store->index);

    txn_commit(store->txn, store->index);
    return has_changes;
}

static bool put(struct store *store) {
    txn_put_secret(store->txn, ACCOUNT, &store->secret);
    return end_entry(store);
}

static bool see(void *arg, const struct recent_change *change) {
    char *seen = arg;

    assert_string_equal(change->name, "db");
    if (change->kind == RECENT_REMOVED) {
        Redoubt__Secret *secret = NULL;

        assert_int_equal(recent_change_removed(change, &secret), OK);
        assert_string_equal(secret->policy, "{}");
        redoubt__secret__free_unpacked(secret, NULL);
    }
    seen[strlen(seen)] = (char)('0' + change->kind);
    return true;
}

static struct recent_walk walk_from(struct store *store, struct recent_walk walk) {
    struct view *view = view_new(store->engine);

    memset(store->seen, 0, sizeof(store->seen));
    walk.effort = walk.effort != 0 ? walk.effort : SIZE_MAX;
    assert_int_equal(view_each_recent(view, &walk, see, store->seen), OK);
    view_free(view);
    return walk;
}

static void changes_have_kinds(void **state) {
    static char other[] = "GhIjKl";
    struct store *store = *state;

    assert_true(put(store));
    store->secret.has_last_accessed_day = true;
    assert_false(put(store));
    store->secret.revision++;
    assert_true(put(store));
    store->secret.has_deletion_ms = true;
    assert_true(put(store));
    store->secret.has_deletion_ms = false;
    store->secret.suffix = other;
    assert_true(put(store));
    txn_delete_secret(store->txn, ACCOUNT, &store->secret);
    assert_true(end_entry(store));
    assert_true(walk_from(store, (struct recent_walk){.position = 0}).is_complete);
    assert_string_equal(store->seen, "123414");

    const struct recent_walk part = walk_from(store, (struct recent_walk){4, .effort = 1});
    assert_true(part.position == 5 && !part.is_complete && !part.is_lost);
    assert_string_equal(store->seen, "41");
}

static void holes_are_noticed(void **state) {
    struct store *store = *state;

    assert_true(put(store));
    txn_commit(store->txn, ++store->index); /* an earlier release writes no row */
    assert_false(end_entry(store));
    assert_true(walk_from(store, (struct recent_walk){.position = 1}).is_lost);
    assert_true(walk_from(store, (struct recent_walk){.position = 2}).is_complete);
    assert_true(walk_from(store, (struct recent_walk){2, .needs_anchor = true}).is_lost);
    assert_true(walk_from(store, (struct recent_walk){3, .needs_anchor = true}).is_complete);
    assert_true(walk_from(store, (struct recent_walk){.position = 4}).is_lost);
}

static void the_ring_wraps_around(void **state) {
    struct store *store = *state;

    while (store->index < RECENT_ENTRIES + 9) {
        assert_false(recent_end_entry(store->txn, ++store->index));
    }
    assert_true(put(store));
    assert_true(walk_from(store, (struct recent_walk){.position = 10}).is_complete);
    assert_string_equal(store->seen, "1");
    assert_true(walk_from(store, (struct recent_walk){.position = 9}).is_lost);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(changes_have_kinds, open_store, close_store),
        cmocka_unit_test_setup_teardown(holes_are_noticed, open_store, close_store),
        cmocka_unit_test_setup_teardown(the_ring_wraps_around, open_store, close_store),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
