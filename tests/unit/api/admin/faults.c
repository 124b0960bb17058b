/* Tests which tables SetLinkFaults accepts, and that a written table is read back. Also tests
 * that a production node refuses RunDueWork. */
#include "tests/unit/api/admin/task_driver.h"

#include "net/link_faults_json.h"

/* ---- A fake peer client, which the linker's --wrap puts in place ---- */

bool __wrap_peer_client_knows(const struct peer_client *client, const char *region);
void __wrap_peer_client_wake(struct peer_client *client);

bool __wrap_peer_client_knows(const struct peer_client *client, const char *region) {
    return strcmp(region, "us-west-2") == 0 || strcmp(region, "eu-west-1") == 0;
}

static unsigned wakes;

void __wrap_peer_client_wake(struct peer_client *client) {
    wakes++;
}

/* ---- Tests ---- */

/* Expects the HTTP status, and `part` in the body of an error. */
static void ask(struct link_faults *faults, const char *json, int status, const char *part) {
    const struct service service = {.world = world_system(), .faults = faults};
    const enum errc code = driver_run(&service, &op_admin_set_link_faults, json);
    const int actual = code == OK ? 200 : admin_status_of(code);

    if (code != OK) {
        admin_error_write(&driver.body, code, driver.err.message, NULL);
    }
    if (actual != status || strstr(driver_text(&driver.body), part) == NULL) {
        fail_msg("%s: expected %d with %s, got %d: %s", json, status, part, actual,
                 driver_text(&driver.body));
    }
    driver_fini();
}

static void test_a_table(void **state) {
    struct link_faults *faults = link_faults_new(world_system());
    struct link link;

    assert_non_null(faults);
    wakes = 0;
    ask(faults,
        "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"cut\":true},\"from\":{\"delay_ms\":200,"
        "\"loss\":50}},{\"region\":\"eu-west-1\"}]}",
        200, "");
    assert_int_equal(wakes, 1);
    link = link_faults_find(faults, "us-west-2", 0);
    assert_true(link.to.is_cut && !link.from.is_cut);
    assert_int_equal(link.from.delay_ms, 200);
    assert_int_equal(link.from.loss, 50);
    ask(faults, "{\"links\":[]}", 200, "");
    assert_false(link_faults_find(faults, "us-west-2", 0).to.is_cut);
    link_faults_free(faults);
}

static void test_where_it_is_not_allowed(void **state) {
    ask(NULL, "{\"links\":[]}", 403, "\"error\":\"denied\"");
}

static void test_what_it_refuses(void **state) {
    struct link_faults *faults = link_faults_new(world_system());

    assert_non_null(faults);
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"cut\":true}}]}", 200, "");
    ask(faults, "links", 400, "JSON");
    ask(faults, "{}", 400, "links: a list");
    ask(faults, "{\"links\":[1]}", 400, "links: each");
    ask(faults, "{\"links\":[{\"region\":\"\"}]}", 400, "links: each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\\u0000\"}]}", 400, "");
    ask(faults, "{\"links\":[{\"node\":\"7\"}]}", 400, "links: each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"node\":\"0000000000000011\"}]}", 400,
        "each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":7}]}", 400, "links: each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"cut\":1}}]}", 400, "each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"delay_ms\":10001}}]}", 400,
        "at most 10000");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"loss\":-1}}]}", 400, "each");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\",\"to\":{\"loss\":1.5}}]}", 400, "each");
    ask(faults, "{\"links\":[{\"region\":\"us-east-9\"}]}", 400, "us-east-9 is not a peer");
    ask(faults, "{\"links\":[{\"region\":\"us-west-2\"},{\"region\":\"us-west-2\"}]}", 400,
        "twice");
    assert_true(link_faults_find(faults, "us-west-2", 0).to.is_cut); /* the table is unchanged */
    link_faults_free(faults);
}

static void test_what_is_written_is_read(void **state) {
    const struct link links[] = {
        {.region = "us-west-2", .to = {.is_cut = true, .delay_ms = 1, .loss = 2}},
        {.region = "eu-west-1", .from = {.delay_ms = 10000, .loss = 1000}},
        {.node = 0x11, .to = {.delay_ms = 1}}};
    struct link read[LIMIT_PEERS];
    struct err err = {.code = OK};
    struct buf body;
    size_t n = 0;

    memset(read, 0, sizeof(read));
    buf_init(&body, 4096);
    faults_write(&body, links, 3);
    assert_int_equal(faults_read(body.data, body.len, read, &n, &err), OK);
    assert_int_equal(n, 3);
    for (size_t i = 0; i < n; i++) {
        assert_string_equal(read[i].region, links[i].region);
        assert_int_equal(read[i].node, links[i].node);
        assert_int_equal(read[i].to.is_cut, links[i].to.is_cut);
        assert_int_equal(read[i].to.delay_ms, links[i].to.delay_ms);
        assert_int_equal(read[i].to.loss, links[i].to.loss);
        assert_int_equal(read[i].from.is_cut, links[i].from.is_cut);
        assert_int_equal(read[i].from.delay_ms, links[i].from.delay_ms);
        assert_int_equal(read[i].from.loss, links[i].from.loss);
    }
    buf_fini(&body);
}

static void test_due_work_needs_the_test_mode(void **state) {
    const struct service service = {.world = world_system()};

    assert_int_equal(driver_run(&service, &op_admin_run_due_work, "{\"round\": 1}"),
                     ERR_ACCESS_DENIED);
    assert_non_null(strstr(driver.err.message, "not run by redoubt dev --test"));
    driver_fini();
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_table),
        cmocka_unit_test(test_where_it_is_not_allowed),
        cmocka_unit_test(test_what_it_refuses),
        cmocka_unit_test(test_what_is_written_is_read),
        cmocka_unit_test(test_due_work_needs_the_test_mode),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
