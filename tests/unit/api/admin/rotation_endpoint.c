/* How rotation stands, told at the administrator's listener, and a rotation that is begun there.
 * Over a real state machine; the admin request is the test's. */
#include "tests/unit/state/commands/rotate.h"

#include "api/admin/rotation_endpoint.h"
#include "api/status/rotation_report.h"
#include "storage/rotation.h"

#include <stdarg.h>

#define FUNCTION "arn:aws:lambda:" EAST ":" ACCOUNT ":function:rotate"
#define OTHER    "222222222222"

enum { DAY_MS = 24 * 60 * 60 * 1000 };

/* --- in the place of the admin request --- */

static struct {
    struct machine *machine;
    unsigned answers;
    enum errc probe; /* what the function says when it is asked whether it is there */
    enum errc code;
    char text[1024]; /* the reason, or what begins the answer */
    char event[4096];
    struct rotation_page page;
} said;

void admin_reply(struct admin_request *admin, const struct buf *body) {
    said.answers++;
    said.code = OK;
    assert_false(body->failed);
    (void)snprintf(said.text, sizeof(said.text), "%.*s", (int)body->len, (const char *)body->data);
    if (admin->event.events.len > 0) {
        (void)snprintf(said.event, sizeof(said.event), "%.*s", (int)admin->event.events.len,
                       (const char *)admin->event.events.data);
    } else {
        assert_int_equal(
            json_struct_read(&rotation_page_json, body->data, body->len, &said.page, NULL), OK);
    }
}

void admin_reply_json(struct admin_request *admin, const struct json_struct *table,
                      const void *answer) {
    struct buf body;

    buf_init(&body, ADMIN_ANSWER_MAX);
    json_struct_write(&body, table, answer);
    admin_reply(admin, &body);
    buf_fini(&body);
}

void admin_fail(struct admin_request *admin, enum errc code, const char *fmt, ...) {
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(said.text, sizeof(said.text), fmt, args);
    va_end(args);
    said.answers++;
    said.code = code;
}

void admin_read(struct admin_request *admin, admin_fn *then) {
    then(admin);
}

void admin_propose(struct admin_request *admin, enum command_type type,
                   const ProtobufCMessage *command, admin_fn *then) {
    struct proposal proposal = {.result = machine_apply(said.machine, type, command)};

    admin->proposal = &proposal;
    if (proposal.result->code == OK) {
        then(admin);
    } else {
        admin_fail(admin, (enum errc)proposal.result->code, "%s", proposal.result->message);
    }
    command_result_free(proposal.result);
}

void admin_probe(struct admin_request *admin, const char *function, admin_fn *then) {
    assert_string_equal(function, FUNCTION);
    admin->probe.code = said.probe;
    then(admin);
}

/* --- asking --- */

static int64_t wall_ms(void *ctx) {
    return said.machine->now_ms;
}

static void fill(void *ctx, void *out, size_t len) {
    memset(out, 0x5a, len);
}

static const struct world world = {.wall_ms = wall_ms, .random = fill};

static void ask(admin_fn *run, const struct admin_ask *what) {
    const struct service service = {
        .region = EAST, .world = &world, .engine = said.machine->engines[0]};
    struct admin_request admin = {.service = &service, .ask = *what};

    said.answers = 0;
    said.event[0] = '\0';
    run(&admin);
    assert_int_equal(said.answers, 1);
    admin_event_fini(&admin.event);
    free(admin.work);
}

static void ask_one(admin_fn *run, const char *secret) {
    struct admin_ask what = {.account = ACCOUNT};

    (void)snprintf(what.secret, sizeof(what.secret), "%s", secret);
    ask(run, &what);
}

/* "name state ..." of all pages, one behind the other. */
static void expect_list(const char *account, const char *how, const char *expected) {
    struct admin_ask what = {.id = 0};
    char found[1024] = "";
    size_t len = 0;

    (void)snprintf(what.account, sizeof(what.account), "%s", account);
    (void)snprintf(what.how, sizeof(what.how), "%s", how);
    do {
        ask(rotation_status_read, &what);
        assert_int_equal(said.code, OK);
        for (size_t i = 0; i < said.page.n && len < sizeof(found); i++) {
            const struct rotation_row *row = &said.page.rows[i];
            len += (size_t)snprintf(found + len, sizeof(found) - len, "%s %s ", row->name,
                                    rotation_state_name(row->state));
        }
        (void)snprintf(what.after, sizeof(what.after), "%s", said.page.next);
    } while (what.after[0] != '\0');
    assert_string_equal(found, expected);
}

/* --- what there is --- */

static void create(struct machine *m, const char *name) {
    const struct call call = {.name = name, .suffix = "AAAAAA", .token = "t1", .text = "v"};

    expect_ok(do_create(m, &call));
}

/* Its rotation is on; `token`: and has begun. That of the current version begins none. */
static void rotate(struct machine *m, const char *name, const char *token, int64_t days) {
    const struct rotation_call call = {
        .name = name, .token = token != NULL ? token : "t1", .function = FUNCTION, .days = days};

    create(m, name);
    expect_ok(do_rotate(m, &call));
}

/* An attempt is over; `failure` NULL: all went well. */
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
    said.machine = m;
    *state = m;
    return 0;
}

static int teardown(void **state) {
    machine_fini(*state);
    free(*state);
    return 0;
}

/* --- tests --- */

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
    assert_int_equal(said.page.rows[0].run.failures, 1);
    assert_string_equal(said.page.rows[0].run.reason, "setSecret: no answer");
    assert_string_equal(said.page.rows[0].function, FUNCTION);
    assert_int_equal(said.page.rows[0].due_ms, m->now_ms + 60000);

    m->now_ms += 3 * (int64_t)DAY_MS;
    expect_list("", "failing", "fails failing in/2 overdue ");
}

/* More than a page has room for, each once, in the order of their turns. */
static void test_pages(void **state) {
    enum { N = ROTATION_ROWS + 3 };
    struct machine *m = *state;
    struct admin_ask what = {.id = 0};
    unsigned seen[N] = {0};
    int64_t due_ms = 0;
    char name[32];

    for (unsigned i = 0; i < N; i++) {
        (void)snprintf(name, sizeof(name), "n/%03u", i);
        rotate(m, name, NULL, 10);
    }
    for (int page = 0; page < 2; page++) {
        ask(rotation_status_read, &what);
        assert_int_equal(said.page.n, page == 0 ? ROTATION_ROWS : N - ROTATION_ROWS);
        for (size_t i = 0; i < said.page.n; i++) {
            const struct rotation_row *row = &said.page.rows[i];
            assert_true(row->due_ms >= due_ms);
            due_ms = row->due_ms;
            seen[strtoul(row->name + 2, NULL, 10)]++;
        }
        (void)snprintf(what.after, sizeof(what.after), "%s", said.page.next);
        assert_int_equal(what.after[0] == '\0', page == 1);
    }
    for (unsigned i = 0; i < N; i++) {
        assert_int_equal(seen[i], 1);
    }
    for (const char *const *bad =
             (const char *const[]){"x", "3:", "3:12:" ACCOUNT, "3:12:" ACCOUNT ":", "3:12:1:a",
                                   "0:12:" ACCOUNT ":a", "3:12:12345678901x:a", NULL};
         *bad != NULL; bad++) {
        (void)snprintf(what.after, sizeof(what.after), "%s", *bad);
        ask(rotation_status_read, &what);
        assert_int_equal(said.code, ERR_MALFORMED);
    }
}

static void test_one_and_its_past(void **state) {
    struct machine *m = *state;
    const struct call current = {.name = "a", .stage = "AWSCURRENT", .from = "t1", .to = "t2"};
    const struct call value = {.name = "a", .token = "t2", .text = "new", .labels = {"AWSPENDING"}};
    int64_t began_ms = m->now_ms;

    create(m, "off");
    ask_one(rotation_status_read, "off");
    assert_int_equal(said.page.rows[0].state, ROTATION_IS_OFF);
    assert_int_equal(said.page.n_past, 0);

    rotate(m, "a", "t2", 10);
    end(m, "a", "t2", "createSecret: no answer");
    expect_ok(do_put(m, &value));
    expect_ok(do_stage(m, &current));
    m->now_ms += 5000;
    end(m, "a", "t2", NULL);
    expect_ok(do_rotate(m, &(struct rotation_call){.name = "a", .token = "t3"}));
    expect_ok(do_cancel(m, "a"));
    ask_one(rotation_status_read, "arn:aws:secretsmanager:" EAST ":" ACCOUNT ":secret:a-AAAAAA");
    assert_int_equal(said.page.n, 1);
    assert_int_equal(said.page.rows[0].state, ROTATION_IS_OFF);
    assert_int_equal(said.page.rows[0].last_ms, began_ms);
    assert_int_equal(said.page.n_past, 2);
    assert_string_equal(said.page.past[0].token, "t3");
    assert_string_equal(said.page.past[0].outcome, "cancelled");
    assert_string_equal(said.page.past[1].outcome, "succeeded");
    assert_int_equal(said.page.past[1].failures, 1);
    assert_int_equal(said.page.past[1].began_ms, began_ms);
    assert_int_equal(said.page.past[1].ended_ms, began_ms + 5000);

    ask_one(rotation_status_read, "b");
    assert_int_equal(said.code, ERR_RESOURCE_NOT_FOUND);
    ask_one(rotation_status_read, "arn:aws:secretsmanager:" EAST ":" ACCOUNT ":secret:a-BBBBBB");
    assert_int_equal(said.code, ERR_RESOURCE_NOT_FOUND);
    ask_one(rotation_status_read, "not a name");
    assert_int_equal(said.code, ERR_INVALID_PARAMETER);
}

static void test_run(void **state) {
    static const char token[] = "5a5a5a5a-5a5a-4a5a-9a5a-5a5a5a5a5a5a";
    struct machine *m = *state;
    char expected[512];
    Redoubt__Secret *secret;

    create(m, "bare");
    ask_one(rotation_run_run, "bare");
    assert_int_equal(said.code, ERR_INVALID_REQUEST);
    assert_string_equal(said.text,
                        "No Lambda rotation function ARN is associated with this secret.");

    rotate(m, "a", NULL, 10);
    said.probe = ERR_UNAVAILABLE;
    ask_one(rotation_run_run, "a");
    assert_int_equal(said.code, ERR_ACCESS_DENIED);
    assert_non_null(strstr(said.text, "cannot invoke the specified Lambda function"));
    said.probe = OK;
    ask_one(rotation_run_run, "a");
    assert_int_equal(said.code, OK);
    (void)snprintf(expected, sizeof(expected),
                   "{\"arn\":\"arn:aws:secretsmanager:" EAST ":" ACCOUNT
                   ":secret:a-AAAAAA\",\"token\":\"%s\"}\n",
                   token);
    assert_string_equal(said.text, expected);
    assert_non_null(strstr(said.event, "\"eventName\":\"RotationStarted\""));
    assert_non_null(strstr(said.event, token));
    secret = machine_secret(m, "a");
    assert_non_null(rotation_run(secret));
    assert_string_equal(rotation_run(secret)->token, token);
    assert_string_equal(secret->rotation->function_arn, FUNCTION);
    assert_int_equal(secret->rotation->automatically_after_days, 10);
    redoubt__secret__free_unpacked(secret, NULL);

    end(m, "a", token, "setSecret: no answer");
    rotate(m, "busy", "t2", 10);
    ask_one(rotation_run_run, "busy");
    assert_int_equal(said.code, ERR_INVALID_REQUEST);
    assert_string_equal(said.text, "A previous rotation isn't complete. That rotation will be "
                                   "reattempted.");
}

/* A label that no rotation under way has: none can begin by hand, and it says why. */
static void test_a_label_that_is_left(void **state) {
    const struct call put = {.name = "a", .token = "t2", .text = "new", .labels = {"AWSPENDING"}};
    const struct call strip = {.name = "a", .stage = "AWSPENDING", .from = "t2"};
    struct machine *m = *state;

    rotate(m, "a", NULL, 10);
    ask_one(rotation_status_read, "a");
    assert_string_equal(said.page.rows[0].left, "");
    expect_ok(do_put(m, &put));
    ask_one(rotation_status_read, "a");
    assert_int_equal(said.page.rows[0].state, ROTATION_IS_SCHEDULED);
    assert_string_equal(said.page.rows[0].left, "t2");
    ask_one(rotation_run_run, "a");
    assert_int_equal(said.code, ERR_INVALID_REQUEST);
    assert_string_equal(said.text,
                        "Version t2 still carries AWSPENDING, although no rotation is under way.");
    expect_ok(do_stage(m, &strip));
    ask_one(rotation_run_run, "a");
    assert_int_equal(said.code, OK);
    ask_one(rotation_status_read, "a");
    assert_string_equal(said.page.rows[0].left, ""); /* under way */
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
                                          strlen(texts[i]), &said.page, NULL),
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
