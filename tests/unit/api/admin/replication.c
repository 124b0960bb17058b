/* Tests which links ReadReplication and ListReplicas show, and in which order. The operations read
 * real state machines, and every answer is read back by its table. */
#include "tests/unit/state/commands/regions.h"

#include "tests/unit/api/admin/task_driver.h"
#include "tests/unit/support/peer_names.h"

#include "api/status/replication_report.h"

static struct replication_report report;

/* The linker's --wrap puts this fake in place. */
bool __wrap_peer_client_knows(const struct peer_client *client, const char *region);
bool __wrap_peer_client_knows(const struct peer_client *client, const char *region) {
    return strcmp(region, WEST) == 0 || strcmp(region, SOUTH) == 0;
}

/* --- Requests --- */

enum { LATER_MS = 60 * 1000 };

static int64_t wall_ms(void *ctx) {
    return KIT_NOW + LATER_MS;
}

static uint64_t mono_ms(void *ctx) {
    return 5000;
}

static const struct world world = {.wall_ms = wall_ms, .mono_ms = mono_ms};

static void ask(struct machine *m, struct ship_board *board, const struct op *op,
                const char *secret, const char *region) {
    static const char *const peers[] = {WEST, SOUTH};
    const struct service service = {.region = m->region,
                                    .world = &world,
                                    .engine = m->engines[0],
                                    .board = board,
                                    .regions = peer_names(peers, ARRAY_LEN(peers))};
    char json[512];

    (void)snprintf(json, sizeof(json),
                   "{\"secret\":\"%s\",\"region\":\"%s\",\"account\":\"" ACCOUNT "\"}", secret,
                   region);
    driver.machine = m;
    if (driver_run(&service, op, json) == OK) {
        driver_read_report(&report);
    }
}

static void expect_shown(size_t i, const char *name, const char *region, enum link_status status,
                         int64_t lag_ms) {
    const struct replication_link *link = &report.links[i];

    assert_true(i < report.n_links);
    assert_string_equal(link->name, name);
    assert_string_equal(link->region, region);
    assert_string_equal(link->account, ACCOUNT);
    assert_int_equal(link->status, status);
    assert_int_equal(link->lag_ms, lag_ms);
}

static void create_named(struct machine *m, const char *name, const char *to, int64_t age_ms) {
    struct call call = {
        .name = name, .suffix = "AAAAAA", .token = "t1", .text = "v", .targets = {to}};

    m->now_ms = KIT_NOW + LATER_MS - age_ms;
    expect_ok(do_create(m, &call));
}

/* --- Tests --- */

static void test_the_worst_first(void **state) {
    struct regions *r = *state;

    create(&r->west, "WWWWWW", "west"); /* has the name "a" */
    create_named(&r->east, "a", WEST, 50000);
    create_named(&r->east, "synced", WEST, 50000);
    assert_int_equal(exchange(&r->east, &r->west), V(NAME_TAKEN));
    create_named(&r->east, "younger", SOUTH, 2000);
    create_named(&r->east, "older", WEST, 7000);
    ask(&r->east, NULL, &op_admin_list_replicas, "", "");
    assert_int_equal(driver.code, OK);
    assert_string_equal(report.region, EAST);
    assert_false(report.has_more);
    assert_int_equal(report.n_links, 3);
    expect_shown(0, "a", WEST, LINK_FAILED, 50000);
    assert_string_equal(report.links[0].message,
                        "Replication failed: Secret name a already exists in region " WEST ".");
    expect_shown(1, "older", WEST, LINK_IN_PROGRESS, 7000);
    expect_shown(2, "younger", SOUTH, LINK_IN_PROGRESS, 2000);
    assert_int_equal(report.links[2].acked, 0);
    assert_int_equal(report.links[2].revision, 1);
    assert_string_equal(report.links[2].message, "");

    ask(&r->east, NULL, &op_admin_list_replicas, "", SOUTH);
    assert_int_equal(report.n_links, 1);
    assert_int_equal(report.n_regions, 1);
    ask(&r->east, NULL, &op_admin_list_replicas, "", "us-west-22");
    assert_int_equal(driver.code, ERR_RESOURCE_NOT_FOUND);
}

static void test_regions(void **state) {
    struct ship_board *board = ship_board_new();
    struct regions *r = *state;
    const struct replication_region *south, *west;

    assert_non_null(board);
    create_named(&r->east, "one", WEST, 9000);
    create_named(&r->east, "two", WEST, 4000);
    create_named(&r->east, "gone", "xx-gone-1", 4000);
    ship_board_fail(board, WEST, OUTAGE_UNREACHABLE, "no route", KIT_NOW + LATER_MS - 3000, 5000);
    ship_board_fail(board, WEST, OUTAGE_UNREACHABLE, "no answer", KIT_NOW + LATER_MS - 500, 5700);
    ship_board_fail(board, SOUTH, OUTAGE_REFUSED, "who is that?", KIT_NOW, 5000);
    ship_board_restore(board, SOUTH);
    ask(&r->east, board, &op_admin_read_replication, "", "");
    assert_int_equal(report.n_links, 0);
    assert_int_equal(report.n_regions, 3);
    south = &report.regions[0];
    west = &report.regions[1];
    assert_string_equal(south->region, SOUTH);
    assert_true(south->is_peer);
    assert_int_equal(south->waiting, 0);
    assert_int_equal(south->lag_ms, 0);
    assert_string_equal(south->outage, "");
    assert_int_equal(south->retry_ms, -1);
    assert_string_equal(south->error, "who is that?"); /* a past error is still shown */
    assert_int_equal(south->error_ms, LATER_MS);
    assert_string_equal(west->region, WEST);
    assert_int_equal(west->waiting, 2);
    assert_int_equal(west->lag_ms, 9000);
    assert_string_equal(west->outage, "unreachable");
    assert_int_equal(west->outage_ms, 3000);
    assert_int_equal(west->retry_ms, 700);
    assert_string_equal(west->error, "no answer");
    assert_false(report.regions[2].is_peer);
    ship_board_free(board);
}

static void test_one_secret(void **state) {
    struct call both = {.name = "a", .targets = {WEST, SOUTH}};
    struct regions *r = *state;

    create(&r->east, "AAAAAA", "v1");
    expect_ok(do_add(&r->east, &both));
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    for (int i = 0; i < 2; i++) {
        ask(&r->east, NULL, &op_admin_list_replicas,
            i == 0 ? "a" : "arn:aws:secretsmanager:" EAST ":" ACCOUNT ":secret:a-AAAAAA", "");
        assert_int_equal(driver.code, OK);
        assert_int_equal(report.n_links, 2);
        expect_shown(0, "a", WEST, LINK_IN_SYNC, 0);
        assert_string_equal(report.links[0].message, "Replication succeeded");
        assert_int_equal(report.links[0].acked, 1);
        expect_shown(1, "a", SOUTH, LINK_IN_PROGRESS, LATER_MS);
    }
    ask(&r->east, NULL, &op_admin_list_replicas, "a", WEST);
    assert_int_equal(report.n_links, 1);

    ask(&r->east, NULL, &op_admin_list_replicas, "b", "");
    assert_int_equal(driver.code, ERR_RESOURCE_NOT_FOUND);
    ask(&r->east, NULL, &op_admin_list_replicas, "not a name", "");
    assert_int_equal(driver.code, ERR_INVALID_PARAMETER);
    ask(&r->west, NULL, &op_admin_list_replicas, "a", "");
    assert_int_equal(driver.code, ERR_INVALID_REQUEST);
    assert_non_null(strstr(driver.err.message, EAST));
}

/* A full report still has the worst links, although they were created last. */
static void test_more_than_fit(void **state) {
    struct regions *r = *state;
    char name[32];

    for (int i = 0; i < REPLICATION_LINKS + 10; i++) {
        (void)snprintf(name, sizeof(name), "n/%03d", i);
        create_named(&r->east, name, WEST, 1000 + i);
    }
    ask(&r->east, NULL, &op_admin_list_replicas, "", "");
    assert_int_equal(report.n_links, REPLICATION_LINKS);
    assert_true(report.has_more);
    assert_int_equal(report.regions[1].waiting, REPLICATION_LINKS + 10);
    expect_shown(0, name, WEST, LINK_IN_PROGRESS, 1000 + REPLICATION_LINKS + 9);
    expect_shown(REPLICATION_LINKS - 1, "n/010", WEST, LINK_IN_PROGRESS, 1010);
}

static void test_answers_that_are_none(void **state) {
    static const char *const texts[] = {
        "",
        "[]",
        "{}",
        "{\"region\":5}",
        "{\"region\":\"a\",\"regions\":[{}]}",
        "{\"region\":\"a\",\"regions\":[],\"links\":[{\"name\":\"n\"}]}",
        "{\"region\":\"a\",\"links\":[{\"name\":\"n\",\"status\":\"Fine\"}]}",
        "{\"region\":\"a\",\"links\":[{\"status\":\"InSync\"}]}",
    };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_int_equal(json_struct_read(&replication_json, (const uint8_t *)texts[i],
                                          strlen(texts[i]), &report, NULL),
                         ERR_MALFORMED);
    }
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_the_worst_first),       T(test_regions), T(test_one_secret), T(test_more_than_fit),
        T(test_answers_that_are_none),
    };
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);

    driver_fini();
    return failures;
}
