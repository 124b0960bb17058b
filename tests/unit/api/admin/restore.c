/* Tests the answer and the audit record of RestoreBackupSecrets when commands are refused or their
 * outcome is unknown. The plan is a fake. */
#define KIT_TWINS 1
#include "tests/unit/api/admin/task_driver.h"

#include "api/admin/restore_route.h"
#include "api/restore/import_plan.h"
#include "api/restore/restore_plan.h"
#include "crypto/digest.h"

#define ACCOUNT   "123456789012"
#define ARN(name) "arn:aws:secretsmanager:us-east-1:" ACCOUNT ":secret:" name "-AbCdEf"

enum { COMMANDS = 2 }; /* for each secret */

static struct machine machine; /* an empty region */
static struct service service;

/* --- The region is responsible for every secret --- */

enum errc restore_admit(struct task *task) {
    return OK;
}
enum errc restore_route(struct task *task, task_fn *run) {
    return run(task);
}

/* --- A fake plan --- */

enum errc import_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                      struct restore_commands *commands, struct restore_row *row, struct err *err) {
    fail();
    return ERR_IO;
}
void restore_commands_fini(struct restore_commands *commands) {
    for (size_t i = 0; i < commands->n; i++) {
        proposal_free(commands->items[i]);
    }
    free(commands->items);
    *commands = (struct restore_commands){.n = 0};
}
enum errc restore_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                       struct restore_commands *commands, struct restore_row *row,
                       struct err *err) {
    *row = (struct restore_row){.outcome = RESTORE_CHANGED};
    (void)snprintf(row->account, sizeof(row->account), "%s", past->account);
    (void)snprintf(row->name, sizeof(row->name), "%s", past->secret->name);
    (void)snprintf(row->suffix, sizeof(row->suffix), "%s", past->secret->suffix);
    commands->items = reallocarray(commands->items, commands->n + COMMANDS, sizeof(void *));
    assert_non_null(commands->items);
    for (size_t i = 0; i < COMMANDS; i++) {
        commands->items[commands->n] = calloc(1, sizeof(struct proposal));
        assert_non_null(commands->items[commands->n++]);
    }
    return OK;
}

/* --- Requests --- */

/* Restores the secrets "a", "b" and so on, up to the point where the commands are proposed. */
static void ask(size_t n) {
    Redoubt__PastSecrets list = REDOUBT__PAST_SECRETS__INIT;
    Redoubt__PastSecret past[4], *ptrs[4];
    Redoubt__Secret secrets[4];
    char names[4][2];
    uint8_t bytes[1024];
    struct buf text;
    size_t len;

    for (size_t i = 0; i < n; i++) {
        redoubt__past_secret__init(&past[i]);
        redoubt__secret__init(&secrets[i]);
        names[i][0] = (char)('a' + i);
        names[i][1] = '\0';
        secrets[i].name = names[i];
        secrets[i].suffix = (char *)(uintptr_t) "AbCdEf";
        past[i].account = (char *)(uintptr_t)ACCOUNT;
        past[i].secret = &secrets[i];
        ptrs[i] = &past[i];
    }
    list.secrets = ptrs;
    list.n_secrets = n;
    len = redoubt__past_secrets__pack(&list, bytes);
    buf_init(&text, 4096);
    buf_append_str(&text, "{\"account\":\"" ACCOUNT "\",\"document\":\"");
    base64_encode(&text, bytes, len);
    buf_append(&text, "\"}", sizeof("\"}"));
    assert_int_equal(
        driver_run(&service, &op_admin_restore_backup_secrets, (const char *)text.data), OK);
    buf_fini(&text);
    assert_int_equal(driver.task.n_proposals, n * COMMANDS);
}

static void answered(size_t at, enum errc code, enum errc result) {
    struct proposal *proposal = driver.task.proposals[at];

    proposal->code = code;
    if (code == OK) {
        proposal->result = malloc(sizeof(*proposal->result));
        assert_non_null(proposal->result);
        redoubt__result__init(proposal->result);
        proposal->result->code = result;
        driver.task.is_committed = driver.task.is_committed || result == OK;
    }
}

static int begin(void **state) {
    machine_init(&machine, EAST);
    service =
        (struct service){.region = EAST, .world = world_system(), .engine = machine.engines[0]};
    driver.machine = &machine;
    return 0;
}

static int end(void **state) {
    driver_fini();
    machine_fini(&machine);
    return 0;
}

static bool has(const struct buf *text, const char *part) {
    return text->len > 0 && memmem(text->data, text->len, part, strlen(part)) != NULL;
}

/* --- Tests --- */

static void test_what_changed_is_recorded_though_the_rest_was_refused(void **state) {
    static struct restore_page page;
    const struct task_record *record = &driver.task.record;

    ask(3);
    answered(0, OK, OK);
    answered(1, OK, OK);
    answered(2, OK, OK);
    answered(3, OK, ERR_LIMIT_EXCEEDED);
    answered(4, OK, ERR_LIMIT_EXCEEDED);
    answered(5, OK, ERR_LIMIT_EXCEEDED);
    assert_int_equal(driver_resume(), OK);
    driver_read_report(&page);
    assert_int_equal(page.rows[0].outcome, RESTORE_CHANGED);
    assert_int_equal(page.rows[1].outcome, RESTORE_REFUSED);
    assert_int_equal(page.rows[2].outcome, RESTORE_REFUSED);
    assert_false(record->is_skipped);
    assert_true(has(&record->results, "{\"arn\":\"" ARN("a") "\",\"outcome\":\"changed\"}\n"));
    assert_true(has(&record->results, "{\"arn\":\"" ARN("b") "\",\"outcome\":\"changed\"}\n"));
    assert_false(has(&record->results, ARN("c")));
    assert_null(record->parameters);
}

static void test_nothing_is_recorded_where_nothing_happened(void **state) {
    ask(1);
    answered(0, OK, ERR_LIMIT_EXCEEDED);
    answered(1, OK, ERR_LIMIT_EXCEEDED);
    assert_int_equal(driver_resume(), OK);
    assert_true(driver.task.record.is_skipped);
}

/* The leadership is lost after the first secret's commands. */
static void test_a_failure_names_all_that_may_have_come_back(void **state) {
    const struct task_record *record = &driver.task.record;

    ask(2);
    answered(0, OK, OK);
    answered(1, OK, OK);
    answered(2, ERR_NOT_LEADER, OK);
    answered(3, ERR_NOT_LEADER, OK);
    assert_int_equal(driver_resume(), ERR_OUTCOME_UNKNOWN);
    assert_false(record->is_skipped);
    assert_string_equal(record->parameters,
                        "{\"secretIdList\":[\"" ARN("a") "\",\"" ARN("b") "\"]}");
}

static void test_a_failure_before_anything_happened_is_tried_again(void **state) {
    ask(1);
    answered(0, ERR_NOT_LEADER, OK);
    answered(1, ERR_NOT_LEADER, OK);
    assert_int_equal(driver_resume(), ERR_UNAVAILABLE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_changed_is_recorded_though_the_rest_was_refused,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_nothing_is_recorded_where_nothing_happened, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_a_failure_names_all_that_may_have_come_back, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_a_failure_before_anything_happened_is_tried_again,
                                        begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
