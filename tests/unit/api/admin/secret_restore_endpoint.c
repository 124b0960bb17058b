/* What the audit trail and the person learn of secrets that come back: also where a command of one
 * was refused, and where nobody knows how it ended. The admin request and the plan are fakes. */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"

#include "api/admin/admin_request.h"
#include "api/admin/secret_restore_endpoint.h"
#include "api/restore/import_plan.h"
#include "api/restore/restore_plan.h"
#include "base/wipe.h"
#include "crypto/digest.h"

#define ACCOUNT   "123456789012"
#define ARN(name) "arn:aws:secretsmanager:us-east-1:" ACCOUNT ":secret:" name "-AbCdEf"

enum { COMMANDS = 2 }; /* of each secret */

static struct {
    struct machine machine; /* an empty region */
    struct service service;
    struct admin_request admin;
    admin_fn *then; /* of the commands */
    enum errc failed;
    struct restore_page page; /* the answer */
} rig;

/* --- fakes --- */

void admin_read(struct admin_request *admin, admin_fn *then) {
    then(admin);
}
void admin_pause(struct admin_request *admin, admin_fn *then) {
    then(admin);
}
void admin_propose(struct admin_request *admin, enum command_type type,
                   const ProtobufCMessage *command, admin_fn *then) {
    fail();
}
void admin_propose_all(struct admin_request *admin, admin_fn *then) {
    rig.then = then;
}
void admin_fail(struct admin_request *admin, enum errc code, const char *fmt, ...) {
    rig.failed = code;
}
void admin_reply_json(struct admin_request *admin, const struct json_struct *table,
                      const void *answer) {
    rig.page = *(const struct restore_page *)answer;
}
bool admin_needs_level(struct admin_request *admin, enum command_type type) {
    return true;
}
enum errc import_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                      struct restore_commands *commands, struct restore_row *row, struct err *err) {
    fail();
    return ERR_IO;
}
void restore_commands_fini(struct restore_commands *commands) {
    assert_int_equal(commands->n, 0);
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

/* --- driving it --- */

/* Secrets "a", "b" and so on. */
static void ask(size_t n) {
    static const struct admin_row row = {.path = "/v1/secrets/restore"};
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
    base64_encode(&text, bytes, len);
    buf_append_u8(&text, '\0');
    buf_take(&text, (uint8_t **)&rig.admin.ask.document, &len);
    rig.admin.row = &row;
    secret_restore_run(&rig.admin);
    assert_int_equal(rig.admin.n_many, n * COMMANDS);
}

static void answered(size_t at, enum errc code, enum errc result) {
    struct proposal *proposal = rig.admin.many[at];

    proposal->code = code;
    if (code == OK) {
        proposal->result = malloc(sizeof(*proposal->result));
        assert_non_null(proposal->result);
        redoubt__result__init(proposal->result);
        proposal->result->code = result;
        rig.admin.is_committed = rig.admin.is_committed || result == OK;
    }
}

static int begin(void **state) {
    memset(&rig, 0, sizeof(rig));
    machine_init(&rig.machine, EAST);
    rig.service =
        (struct service){.region = EAST, .world = world_system(), .engine = rig.machine.engines[0]};
    rig.admin.service = &rig.service;
    (void)snprintf(rig.admin.ask.account, sizeof(rig.admin.ask.account), ACCOUNT);
    return 0;
}

static int end(void **state) {
    for (size_t i = 0; i < rig.admin.n_many; i++) {
        proposal_free(rig.admin.many[i]);
    }
    free(rig.admin.many);
    rig.admin.work_free(rig.admin.work);
    wipe_free(rig.admin.ask.document);
    buf_fini(&rig.admin.event.asked);
    buf_fini(&rig.admin.event.done);
    buf_fini(&rig.admin.event.events);
    machine_fini(&rig.machine);
    return 0;
}

static bool has(const struct buf *text, const char *part) {
    return text->len > 0 && memmem(text->data, text->len, part, strlen(part)) != NULL;
}

/* --- tests --- */

static void test_what_changed_is_recorded_though_the_rest_was_refused(void **state) {
    const struct admin_event *event = &rig.admin.event;

    ask(3);
    answered(0, OK, OK);
    answered(1, OK, OK);
    answered(2, OK, OK);
    answered(3, OK, ERR_LIMIT_EXCEEDED);
    answered(4, OK, ERR_LIMIT_EXCEEDED);
    answered(5, OK, ERR_LIMIT_EXCEEDED);
    rig.then(&rig.admin);
    assert_int_equal(rig.page.rows[0].outcome, RESTORE_CHANGED);
    assert_int_equal(rig.page.rows[1].outcome, RESTORE_REFUSED);
    assert_int_equal(rig.page.rows[2].outcome, RESTORE_REFUSED);
    assert_false(event->is_nothing);
    assert_true(has(&event->done, "{\"arn\":\"" ARN("a") "\",\"outcome\":\"changed\"}\n"));
    assert_true(has(&event->done, "{\"arn\":\"" ARN("b") "\",\"outcome\":\"changed\"}\n"));
    assert_false(has(&event->done, ARN("c")));
    assert_int_equal(event->asked.len, 0);
}

static void test_nothing_is_recorded_where_nothing_happened(void **state) {
    ask(1);
    answered(0, OK, ERR_LIMIT_EXCEEDED);
    answered(1, OK, ERR_LIMIT_EXCEEDED);
    rig.then(&rig.admin);
    assert_true(rig.admin.event.is_nothing);
}

/* The leader was lost in the middle: the next attempt finds some as they were. */
static void test_a_failure_names_all_that_may_have_come_back(void **state) {
    const struct admin_event *event = &rig.admin.event;

    ask(2);
    answered(0, OK, OK);
    answered(1, OK, OK);
    answered(2, ERR_NOT_LEADER, OK);
    answered(3, ERR_NOT_LEADER, OK);
    rig.then(&rig.admin);
    assert_int_equal(rig.failed, ERR_OUTCOME_UNKNOWN);
    assert_false(event->is_nothing);
    assert_true(has(&event->asked, "{\"secretIdList\":[\"" ARN("a") "\",\"" ARN("b") "\"]}"));
}

static void test_a_failure_before_anything_happened_is_tried_again(void **state) {
    ask(1);
    answered(0, ERR_NOT_LEADER, OK);
    answered(1, ERR_NOT_LEADER, OK);
    rig.then(&rig.admin);
    assert_int_equal(rig.failed, ERR_UNAVAILABLE);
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
