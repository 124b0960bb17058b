/* Tests ListRotations and RunRotation over a real state machine. */
#include "tests/unit/state/commands/rotate.h"

#include "tests/unit/api/admin/task_driver.h"

#include "api/status/rotation_report.h"
#include "storage/rotation.h"

#define FUNCTION "arn:aws:lambda:" EAST ":" ACCOUNT ":function:rotate"
#define OTHER    "222222222222"

enum { DAY_MS = 24 * 60 * 60 * 1000 };

static struct rotation_page page;

/* --- Requests --- */

static int64_t wall_ms(void *ctx) {
    return driver.machine->now_ms;
}

static void fill(void *ctx, void *out, size_t len) {
    memset(out, 0x5a, len);
}

static const struct world world = {.wall_ms = wall_ms, .random = fill};

static void ask(const struct op *op, const char *json) {
    const struct service service = {
        .region = EAST, .world = &world, .engine = driver.machine->engines[0]};

    if (driver_run(&service, op, json) == OK && op == &op_admin_list_rotations) {
        driver_read_report(&page);
    }
}

static void ask_one(const struct op *op, const char *secret) {
    char json[256];

    (void)snprintf(json, sizeof(json), "{\"account\":\"" ACCOUNT "\",\"secret\":\"%s\"}", secret);
    ask(op, json);
}

static void ask_page(const char *account, const char *how, const char *after) {
    char json[1024];

    (void)snprintf(json, sizeof(json), "{\"account\":\"%s\",\"how\":\"%s\",\"after\":\"%s\"}",
                   account, how, after);
    ask(&op_admin_list_rotations, json);
}

/* `expected` has the name and the state of every secret on all pages. */
static void expect_list(const char *account, const char *how, const char *expected) {
    const char *after = "";
    char found[1024] = "";
    size_t len = 0;

    do {
        ask_page(account, how, after);
        assert_int_equal(driver.code, OK);
        for (size_t i = 0; i < page.n && len < sizeof(found); i++) {
            const struct rotation_row *row = &page.rows[i];
            len += (size_t)snprintf(found + len, sizeof(found) - len, "%s %s ", row->name,
                                    rotation_state_name(row->state));
        }
        after = page.next;
    } while (after[0] != '\0');
    assert_string_equal(found, expected);
}

/* --- Secrets --- */

static void create(struct machine *m, const char *name) {
    const struct call call = {.name = name, .suffix = "AAAAAA", .token = "t1", .text = "v"};

    expect_ok(do_create(m, &call));
}

/* Creates a secret with rotation. With a `token`, a rotation also starts. */
static void rotate(struct machine *m, const char *name, const char *token, int64_t days) {
    const struct rotation_call call = {
        .name = name, .token = token != NULL ? token : "t1", .function = FUNCTION, .days = days};

    create(m, name);
    expect_ok(do_rotate(m, &call));
}

/* Ends an attempt, which has succeeded if `failure` is NULL. */
static void end(struct machine *m, const char *name, const char *token, const char *failure) {
    Redoubt__RotationEnd command = REDOUBT__ROTATION_END__INIT;
    struct call named = {.name = name, .suffix = "AAAAAA"};
    Redoubt__SecretRef *ref = kit_ref(&named);

    command.ref = ref;
    command.token = (char *)(uintptr_t)token;
    command.failure = (char *)(uintptr_t)failure;
    command.has_now_ms = command.has_retry_ms = true;
    command.now_ms = m->now_ms;
    command.retry_ms = m->now_ms + 60000;
    expect_ok(machine_apply(m, COMMAND_ROTATION_END, &command.base));
    redoubt__secret_ref__free_unpacked(ref, NULL);
}

static int setup(void **state) {
    struct machine *m = malloc(sizeof(*m));

    machine_init(m, EAST);
    driver.machine = m;
    *state = m;
    return 0;
}

static int teardown(void **state) {
    driver_fini();
    machine_fini(*state);
    free(*state);
    return 0;
}

/* --- Tests --- */

static void test_whose_turn_is_next(void **state) {
    struct machine *m = *state;

    expect_list("", "", "");
    create(m, "never");
    rotate(m, "in/30", NULL, 30);
    rotate(m, "in/2", NULL, 2);
    rotate(m, "now", "t2", 10);
    rotate(m, "fails", "t2", 10);
    end(m, "fails", "t2", "setSecret: no answer");
    expect_list("", "", "now running fails failing in/2 scheduled in/30 scheduled ");
    expect_list(ACCOUNT, "", "now running fails failing in/2 scheduled in/30 scheduled ");
    expect_list(OTHER, "", "");
    expect_list("", "failing", "fails failing ");
    assert_int_equal(page.rows[0].run.failures, 1);
    assert_string_equal(page.rows[0].run.reason, "setSecret: no answer");
    assert_string_equal(page.rows[0].function, FUNCTION);
    assert_int_equal(page.rows[0].due_ms, m->now_ms + 60000);

    m->now_ms += 3 * (int64_t)DAY_MS;
    expect_list("", "failing", "fails failing in/2 overdue ");
}

/* Two pages show every secret once, in the order of their next dates. */
static void test_pages(void **state) {
    enum { N = ROTATION_ROWS + 3 };
    struct machine *m = *state;
    unsigned seen[N] = {0};
    int64_t due_ms = 0;
    char name[32];

    for (unsigned i = 0; i < N; i++) {
        (void)snprintf(name, sizeof(name), "n/%03u", i);
        rotate(m, name, NULL, 10);
    }
    for (int turn = 0; turn < 2; turn++) {
        ask_page("", "", turn == 0 ? "" : page.next);
        assert_int_equal(page.n, turn == 0 ? ROTATION_ROWS : N - ROTATION_ROWS);
        for (size_t i = 0; i < page.n; i++) {
            const struct rotation_row *row = &page.rows[i];
            assert_true(row->due_ms >= due_ms);
            due_ms = row->due_ms;
            seen[strtoul(row->name + 2, NULL, 10)]++;
        }
        assert_int_equal(page.next[0] == '\0', turn == 1);
    }
    for (unsigned i = 0; i < N; i++) {
        assert_int_equal(seen[i], 1);
    }
    for (const char *const *bad =
             (const char *const[]){"x", "3:", "3:12:" ACCOUNT, "3:12:" ACCOUNT ":", "3:12:1:a",
                                   "0:12:" ACCOUNT ":a", "3:12:12345678901x:a", NULL};
         *bad != NULL; bad++) {
        ask_page("", "", *bad);
        assert_int_equal(driver.code, ERR_MALFORMED);
    }
}

static void test_one_and_its_past(void **state) {
    struct machine *m = *state;
    const struct call current = {.name = "a", .stage = "AWSCURRENT", .from = "t1", .to = "t2"};
    const struct call value = {.name = "a", .token = "t2", .text = "new", .labels = {"AWSPENDING"}};
    int64_t began_ms = m->now_ms;

    create(m, "off");
    ask_one(&op_admin_list_rotations, "off");
    assert_int_equal(page.rows[0].state, ROTATION_IS_OFF);
    assert_int_equal(page.n_past, 0);

    rotate(m, "a", "t2", 10);
    end(m, "a", "t2", "createSecret: no answer");
    expect_ok(do_put(m, &value));
    expect_ok(do_stage(m, &current));
    m->now_ms += 5000;
    end(m, "a", "t2", NULL);
    expect_ok(do_rotate(m, &(struct rotation_call){.name = "a", .token = "t3"}));
    expect_ok(do_cancel(m, "a"));
    ask_one(&op_admin_list_rotations,
            "arn:aws:secretsmanager:" EAST ":" ACCOUNT ":secret:a-AAAAAA");
    assert_int_equal(page.n, 1);
    assert_int_equal(page.rows[0].state, ROTATION_IS_OFF);
    assert_int_equal(page.rows[0].last_ms, began_ms);
    assert_int_equal(page.n_past, 2);
    assert_string_equal(page.past[0].token, "t3");
    assert_string_equal(page.past[0].outcome, "cancelled");
    assert_string_equal(page.past[1].outcome, "succeeded");
    assert_int_equal(page.past[1].failures, 1);
    assert_int_equal(page.past[1].began_ms, began_ms);
    assert_int_equal(page.past[1].ended_ms, began_ms + 5000);

    ask_one(&op_admin_list_rotations, "b");
    assert_int_equal(driver.code, ERR_RESOURCE_NOT_FOUND);
    ask_one(&op_admin_list_rotations,
            "arn:aws:secretsmanager:" EAST ":" ACCOUNT ":secret:a-BBBBBB");
    assert_int_equal(driver.code, ERR_RESOURCE_NOT_FOUND);
    ask_one(&op_admin_list_rotations, "not a name");
    assert_int_equal(driver.code, ERR_INVALID_PARAMETER);
}

static void test_run(void **state) {
    static const char token[] = "5a5a5a5a-5a5a-4a5a-9a5a-5a5a5a5a5a5a";
    struct machine *m = *state;
    char expected[512];
    Redoubt__Secret *secret;

    create(m, "bare");
    ask_one(&op_admin_run_rotation, "bare");
    assert_int_equal(driver.code, ERR_INVALID_REQUEST);
    assert_string_equal(driver.err.message,
                        "No Lambda rotation function ARN is associated with this secret.");

    rotate(m, "a", NULL, 10);
    driver.probe_code = ERR_UNAVAILABLE;
    ask_one(&op_admin_run_rotation, "a");
    assert_int_equal(driver.code, ERR_ACCESS_DENIED);
    assert_non_null(strstr(driver.err.message, "cannot invoke the specified Lambda function"));
    driver.probe_code = OK;
    ask_one(&op_admin_run_rotation, "a");
    assert_int_equal(driver.code, OK);
    (void)snprintf(expected, sizeof(expected),
                   "{\"arn\":\"arn:aws:secretsmanager:" EAST ":" ACCOUNT
                   ":secret:a-AAAAAA\",\"token\":\"%s\"}\n",
                   token);
    assert_string_equal(driver_text(&driver.task.record.results), expected);
    expected[strlen(expected) - 1] = '\0'; /* only the record ends with a newline */
    assert_string_equal(driver_text(&driver.body), expected);
    assert_string_equal(driver.task.record.account, ACCOUNT);
    assert_int_equal(driver.probes, 1);
    assert_string_equal(driver.task.probe.name.arn, FUNCTION);
    assert_non_null(
        strstr(driver_text(&driver.task.record.events), "\"eventName\":\"RotationStarted\""));
    assert_non_null(strstr(driver_text(&driver.task.record.events), token));
    secret = machine_secret(m, "a");
    assert_non_null(rotation_run(secret));
    assert_string_equal(rotation_run(secret)->token, token);
    assert_string_equal(secret->rotation->function_arn, FUNCTION);
    assert_int_equal(secret->rotation->automatically_after_days, 10);
    redoubt__secret__free_unpacked(secret, NULL);

    end(m, "a", token, "setSecret: no answer");
    rotate(m, "busy", "t2", 10);
    ask_one(&op_admin_run_rotation, "busy");
    assert_int_equal(driver.code, ERR_INVALID_REQUEST);
    assert_string_equal(driver.err.message,
                        "A previous rotation isn't complete. That rotation will be "
                        "reattempted.");
}

/* An abandoned AWSPENDING label blocks RunRotation, and the error names its version. */
static void test_a_label_that_is_left(void **state) {
    const struct call put = {.name = "a", .token = "t2", .text = "new", .labels = {"AWSPENDING"}};
    const struct call strip = {.name = "a", .stage = "AWSPENDING", .from = "t2"};
    struct machine *m = *state;

    rotate(m, "a", NULL, 10);
    ask_one(&op_admin_list_rotations, "a");
    assert_string_equal(page.rows[0].left, "");
    expect_ok(do_put(m, &put));
    ask_one(&op_admin_list_rotations, "a");
    assert_int_equal(page.rows[0].state, ROTATION_IS_SCHEDULED);
    assert_string_equal(page.rows[0].left, "t2");
    ask_one(&op_admin_run_rotation, "a");
    assert_int_equal(driver.code, ERR_INVALID_REQUEST);
    assert_string_equal(driver.err.message,
                        "Version t2 still carries AWSPENDING, although no rotation is under way.");
    expect_ok(do_stage(m, &strip));
    ask_one(&op_admin_run_rotation, "a");
    assert_int_equal(driver.code, OK);
    ask_one(&op_admin_list_rotations, "a");
    assert_string_equal(page.rows[0].left, ""); /* under way */
}

static void test_answers_that_are_none(void **state) {
    static const char *const texts[] = {
        "",
        "[]",
        "{}",
        "{\"secrets\":[{}]}",
        "{\"secrets\":[{\"name\":\"a\",\"state\":\"fine\"}]}",
        "{\"secrets\":[{\"state\":\"off\"}]}",
        "{\"secrets\":[{\"name\":\"a\",\"state\":\"off\",\"run\":{}}]}",
        "{\"secrets\":[],\"past\":[{}]}",
        "{\"secrets\":[],\"next\":5}",
    };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_int_equal(json_struct_read(&rotation_page_json, (const uint8_t *)texts[i],
                                          strlen(texts[i]), &page, NULL),
                         ERR_MALFORMED);
    }
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        T(test_whose_turn_is_next),   T(test_pages),
        T(test_one_and_its_past),     T(test_run),
        T(test_a_label_that_is_left), T(test_answers_that_are_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
