/* The lists about a lost region over a real store: all accounts, the right secrets, each once,
 * whatever a page holds. */
#include "replication/failover_pages.h"
#include "state/commands/command.pb-c.h"
#include "storage/open.h"
#include "storage/successors.h"
#include "storage/txn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define EAST     "us-east-1"
#define WEST     "us-west-1"
/* Begins with EAST. */
#define FAR_EAST "us-east-10"

enum { EACH = 700 };

static const char *const accounts[] = {"111111111111", "222222222222", "333333333333"};

static struct {
    struct engine *engine;
    struct txn *txn;
    uint64_t seq;
    struct failover_page page;
} store;

static char *text(const char *constant) {
    return (char *)(uintptr_t)constant;
}

static void put(const char *account, const char *name, const char *replica_of,
                const char *promoted_from, const char *successor) {
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Origin replica = REDOUBT__ORIGIN__INIT, promoted = REDOUBT__ORIGIN__INIT;
    Redoubt__Successor other = REDOUBT__SUCCESSOR__INIT;

    secret.name = text(name);
    secret.suffix = text("AbCdEf");
    secret.has_created_seq = true;
    secret.created_seq = ++store.seq;
    secret.has_revision = true;
    secret.revision = 9;
    replica.region = text(replica_of);
    promoted.region = text(promoted_from);
    other.region = text(successor);
    other.has_revision = true;
    other.revision = 7;
    secret.replica_of = replica_of != NULL ? &replica : NULL;
    secret.promoted_from = promoted_from != NULL ? &promoted : NULL;
    secret.successor = successor != NULL ? &other : NULL;
    txn_put_secret(store.txn, account, &secret);
}

static int setup(void **state) {
    const struct engine_options options = {.path = "/lost", .in_memory = true};
    struct err err;

    memset(&store, 0, sizeof(store));
    assert_int_equal(engine_open(&options, &store.engine, &err), OK);
    store.txn = txn_new(store.engine);
    for (size_t a = 0; a < 3; a++) {
        for (int i = 0; a != 1 && i < EACH; i++) {
            char name[32];
            (void)snprintf(name, sizeof(name), "replica/%d", i);
            put(accounts[a], name, EAST, NULL, NULL);
            (void)snprintf(name, sizeof(name), "other/%d", i);
            put(accounts[a], name, i % 2 == 0 ? FAR_EAST : WEST, NULL, NULL);
        }
        put(accounts[a], "own", NULL, NULL, NULL);
        put(accounts[a], "stale", NULL, NULL, WEST);
        put(accounts[a], "promoted", NULL, EAST, NULL);
    }
    txn_commit(store.txn, 1);
    return 0;
}

static int teardown(void **state) {
    txn_free(store.txn);
    engine_close(store.engine);
    return 0;
}

/* All pages; how many secrets they have in all. `prefix`: of every name. */
static size_t walk(enum failover_list list, const char *region, const char *prefix,
                   size_t *ret_pages) {
    struct view *view = view_new(store.engine);
    char after[FAILOVER_NEXT_TEXT + 1] = "";
    char last[2 * LIMIT_ACCOUNT + LIMIT_NAME] = "";
    size_t n = 0;

    *ret_pages = 0;
    do {
        assert_int_equal(failover_page_load(view, list, region, after, &store.page), OK);
        for (size_t i = 0; i < store.page.n; i++) {
            const struct failover_ref *ref = &store.page.rows[i].ref;
            char now[sizeof(last)];
            assert_int_equal(strncmp(ref->name, prefix, strlen(prefix)), 0);
            assert_string_equal(ref->suffix, "AbCdEf");
            (void)snprintf(now, sizeof(now), "%s%s", ref->account, ref->name);
            assert_string_not_equal(now, last);
            (void)snprintf(last, sizeof(last), "%s", now);
        }
        n += store.page.n;
        (void)snprintf(after, sizeof(after), "%s", store.page.next);
        (*ret_pages)++;
    } while (after[0] != '\0');
    view_free(view);
    return n;
}

static void test_replicas_of_all_accounts(void **state) {
    size_t pages = 0;

    assert_int_equal(walk(FAILOVER_REPLICAS, EAST, "replica/", &pages), 2 * EACH);
    assert_in_range(pages, 2 * EACH / LIMIT_BATCH_ITEMS, 2 * EACH / LIMIT_BATCH_ITEMS + 2);
    assert_int_equal(walk(FAILOVER_REPLICAS, FAR_EAST, "other/", &pages), EACH);
    assert_int_equal(walk(FAILOVER_REPLICAS, "eu-west-1", "", &pages), 0);
    assert_int_equal(pages, 1);
}

/* Links of which every other one has failed, and every fourth for a change that was lost here. */
static void test_lost_changes(void **state) {
    static const char *const regions[] = {"eu-west-1", WEST};
    char after[FAILOVER_NEXT_TEXT + 1] = "";
    Redoubt__Link link = REDOUBT__LINK__INIT;
    size_t n = 0, pages = 0;
    struct view *view;

    for (int i = 0; i < 4 * EACH; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "link/%04d", i / 2);
        if (i % 2 == 0) {
            put(accounts[0], name, NULL, NULL, NULL);
        }
        link.region = text(regions[i % 2]);
        link.has_failure = i % 2 == 1;
        link.failure = i % 4 == 1 ? REDOUBT__VERDICT__VERDICT_LOST_CHANGE
                                  : REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
        link.failure = link.has_failure ? link.failure : 0;
        txn_put_link(store.txn, accounts[0], name, &link);
    }
    txn_commit(store.txn, 2);
    view = view_new(store.engine);
    do {
        assert_int_equal(lost_changes_load(view, after, &store.page), OK);
        for (size_t i = 0; i < store.page.n; i++) {
            const struct failover_row *row = &store.page.rows[i];
            char name[32];
            (void)snprintf(name, sizeof(name), "link/%04zu", 2 * n++);
            assert_string_equal(row->ref.name, name);
            assert_string_equal(row->region, WEST);
            assert_non_null(strstr(row->reason, "ForceOverwriteReplicaSecret"));
        }
        (void)snprintf(after, sizeof(after), "%s", store.page.next);
        pages++;
    } while (after[0] != '\0');
    view_free(view);
    assert_int_equal(n, EACH);
    assert_in_range(pages, 2, 5);
}

static void test_the_other_lists(void **state) {
    size_t pages = 0;

    assert_int_equal(walk(FAILOVER_STALE, "", "stale", &pages), 3);
    assert_string_equal(store.page.rows[0].region, WEST);
    assert_int_equal(store.page.rows[0].revision, 9);
    assert_int_equal(store.page.rows[0].revision_there, 7);
    assert_int_equal(walk(FAILOVER_PROMOTED, EAST, "promoted", &pages), 3);
    assert_int_equal(walk(FAILOVER_PROMOTED, WEST, "", &pages), 0);
}

/* Each successor has a row with its own count of missed changes, and no page splits a secret. */
static void test_many_successors(void **state) {
    enum { SECRETS = 9, REGIONS = SUCCESSORS_MAX - 1 };
    Redoubt__Successor successors[REGIONS], *ptrs[REGIONS];
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    char regions[REGIONS][16], name[16], after[FAILOVER_NEXT_TEXT + 1] = "444444444444:0";
    struct view *view;
    size_t n = 0;

    for (size_t i = 0; i < REGIONS; i++) {
        (void)snprintf(regions[i], sizeof(regions[i]), "xx-%zu", i);
        redoubt__successor__init(&successors[i]);
        successors[i].region = regions[i];
        successors[i].has_revision = true;
        successors[i].revision = 100 - i;
        ptrs[i] = &successors[i];
    }
    successors[0].others = ptrs + 1;
    successors[0].n_others = REGIONS - 1;
    secret.name = name;
    secret.suffix = text("AbCdEf");
    secret.has_created_seq = secret.has_revision = true;
    secret.revision = 100;
    secret.successor = &successors[0];
    for (int i = 0; i < SECRETS; i++) {
        (void)snprintf(name, sizeof(name), "many/%d", i);
        secret.created_seq = ++store.seq;
        txn_put_secret(store.txn, "444444444444", &secret);
    }
    txn_commit(store.txn, 2);
    view = view_new(store.engine);
    do {
        assert_int_equal(failover_page_load(view, FAILOVER_STALE, "", after, &store.page), OK);
        assert_int_equal(store.page.n % REGIONS, 0);
        for (size_t i = 0; i < store.page.n; i++, n++) {
            assert_string_equal(store.page.rows[i].region, regions[n % REGIONS]);
            assert_int_equal(store.page.rows[i].missed, n % REGIONS);
        }
        (void)snprintf(after, sizeof(after), "%s", store.page.next);
    } while (after[0] != '\0');
    view_free(view);
    assert_int_equal(n, SECRETS * REGIONS);
}

/* The secret that a page ended with, and its whole account, may be gone when the next is asked for.
 */
static void test_places(void **state) {
    static const char *const bad[] = {"x",
                                      "111111111111",
                                      "111111111111:",
                                      "11111111111:1",
                                      "111111111111:-1",
                                      "111111111111:1x"};
    struct view *view = view_new(store.engine);

    for (size_t i = 0; i < 6; i++) {
        assert_int_equal(failover_page_load(view, FAILOVER_STALE, "", bad[i], &store.page),
                         ERR_MALFORMED);
    }
    assert_int_equal(failover_page_load(view, FAILOVER_STALE, "", "222222222221:5", &store.page),
                     OK);
    assert_int_equal(store.page.n, 2);
    assert_int_equal(failover_page_load(view, FAILOVER_STALE, "",
                                        "333333333333:18446744073709551615", &store.page),
                     OK);
    assert_int_equal(store.page.n, 0);
    view_free(view);
}

static bool is_found(enum failover_list list, const char *region, struct failover_row *row) {
    struct view *view = view_new(store.engine);
    bool is_listed = false;

    assert_int_equal(failover_row_find(view, list, region, row, &is_listed), OK);
    view_free(view);
    return is_listed;
}

static void test_one_secret(void **state) {
    struct failover_row row = {.ref = {"222222222222", "stale", "AbCdEf"}};

    assert_false(is_found(FAILOVER_PROMOTED, EAST, &row));
    assert_string_equal(row.region, "");
    assert_true(is_found(FAILOVER_STALE, "", &row));
    assert_string_equal(row.region, WEST);
    row.ref.suffix[0] = 'B';
    assert_false(is_found(FAILOVER_STALE, "", &row));
    (void)snprintf(row.ref.name, sizeof(row.ref.name), "none");
    assert_false(is_found(FAILOVER_STALE, "", &row));
}

/* What is written is read again, and names go through a line. */
static void test_wire(void **state) {
    static struct failover_page again;
    const struct failover_ref ref = {"222222222222", "a-b/c-d", "AbCdEf"};
    struct view *view = view_new(store.engine);
    struct buf out;

    buf_init(&out, 1000 * 1000);
    assert_int_equal(failover_page_load(view, FAILOVER_STALE, "", "", &store.page), OK);
    store.page.was_heard = true;
    store.page.heard_ms = 5;
    store.page.complete_ms = 4;
    store.page.waiting = 3;
    (void)snprintf(store.page.rows[1].reason, FAILOVER_TEXT, "it \"is\"\nso");
    store.page.rows[2].is_told = false;
    store.page.rows[2].revision_there = 0;
    store.page.rows[2].missed = 0; /* nobody can count them then */
    json_struct_write(&out, &failover_page_json, &store.page);
    assert_int_equal(json_struct_read(&failover_page_json, out.data, out.len, &again, NULL), OK);
    assert_memory_equal(&again, &store.page, sizeof(again));
    assert_int_equal(json_struct_read(&failover_page_json, out.data, out.len - 1, &again, NULL),
                     ERR_MALFORMED);
    buf_reset(&out);
    for (int i = 0; i < 2; i++) {
        buf_printf(&out, "%s:%s-%s\n", ref.account, ref.name, ref.suffix);
    }
    buf_append_u8(&out, '\0');
    memset(&again, 0, sizeof(again));
    assert_int_equal(failover_refs_read((const char *)out.data, &again), OK);
    assert_int_equal(again.n, 2);
    assert_memory_equal(&again.rows[1].ref, &ref, sizeof(ref));
    buf_fini(&out);
    view_free(view);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_replicas_of_all_accounts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_lost_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_other_lists, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_successors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_places, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_secret, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wire, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
