/* The steps of built-in rotations over a real store and state machine, with a database that the
 * test plays: what becomes of the secret, what is asked of the database when, and whose master may
 * help.
 */
#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"
#include "tests/unit/state/commands/rotate.h"
#include "tests/unit/support/open_keyring.h"
#include "tests/unit/support/proposals_fake.h"

#include "rotation/database/database.h"
#include "rotation/managed.h"
#include "state/commands/secret_ops.h"
#include "storage/vault.h"

#define SINGLE      "redoubt-single-user"
#define ALTERNATING "arn:aws:lambda:us-east-1:123456789012:function:redoubt-alternating-users"
#define FIRST       "first-version-of-the-secret-00001"
#define TOKEN       "token-of-the-rotation-000000000001"
#define ARN         "arn:aws:secretsmanager:us-east-1:123456789012:secret:db-abcdef"

static struct {
    struct machine m;
    bool is_away;      /* the node takes no commands */
    enum errc answer;  /* the database's */
    char calls[4096];  /* to it, and not yet looked at */
    char password[64]; /* the last one that was to work */
} fake;

/* ---- What the steps are linked against here ---- */

struct node {
    int unused;
};
static struct node the_node;

enum errc node_propose(struct node *node, struct proposal *proposal) {
    if (fake.is_away) {
        return ERR_BUSY;
    }
    proposal->result = machine_apply_bytes(&fake.m, proposal->command.data, proposal->command.len);
    proposal->done_cb(proposal);
    return OK;
}

int64_t region_clock_date_ms(const struct region_clock *clock) {
    return KIT_NOW;
}

bool region_clock_may_remove(const struct region_clock *clock, int64_t date_ms) {
    return true;
}

enum errc database_run(const struct database_task *task, const atomic_bool *is_cancelled,
                       struct err *err) {
    static const char *const acts[DATABASE_ACTS] = {"log-in", "prepare", "change", "end-former",
                                                    "give"};
    const struct database_secret *const parts[] = {task->next, task->current, task->previous,
                                                   task->master};
    size_t len = strlen(fake.calls);

    len += (size_t)snprintf(fake.calls + len, sizeof(fake.calls) - len, "%s%s(", len > 0 ? " " : "",
                            acts[task->act]);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        len += (size_t)snprintf(fake.calls + len, sizeof(fake.calls) - len, "%s%s",
                                i > 0 ? "," : "", parts[i] != NULL ? parts[i]->username : "");
    }
    (void)snprintf(fake.calls + len, sizeof(fake.calls) - len, ")@%s", task->address);
    (void)snprintf(fake.password, sizeof(fake.password), "%s", task->next->password);
    return fake.answer == OK ? OK : err_set(err, fake.answer, "as the test wants it");
}

/* ---- The test's hand ---- */

static void create_key(void) {
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    char account[] = ACCOUNT, alias[] = VAULT_DEFAULT_ALIAS;
    struct err err;

    create.account = account;
    create.alias = alias;
    assert_int_equal(vault_new_key(open_keyring(), world_system(), ACCOUNT, &create.key, &err), OK);
    expect_ok(machine_apply(&fake.m, COMMAND_KEY_CREATE, &create.base));
    redoubt__key__free_unpacked(create.key, NULL);
}

static Redoubt__NewValue seal(const char *name, const char *version, const char *text) {
    static uint8_t digest[32];
    const struct vault_place place = {.region = EAST,
                                      .account = ACCOUNT,
                                      .name = name,
                                      .suffix = "abcdef",
                                      .version_id = version};
    Redoubt__NewValue value = REDOUBT__NEW_VALUE__INIT;
    struct view *view = view_new(fake.m.engines[0]);
    struct secret plain;
    char *key = NULL;
    struct err err;

    assert_true(secret_init_copy(&plain, text, strlen(text)));
    assert_int_equal(vault_resolve_key(view, ACCOUNT, NULL, &key, &err), OK);
    assert_int_equal(vault_seal(open_keyring(), view, &place, key,
                                REDOUBT__VALUE_KIND__VALUE_STRING, &plain, &value.sealed, digest,
                                &err),
                     OK);
    free(key);
    secret_fini(&plain);
    view_free(view);
    value.version_id = (char *)(uintptr_t)version;
    value.has_kind = value.has_digest = true;
    value.kind = REDOUBT__VALUE_KIND__VALUE_STRING;
    value.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    return value;
}

static void create_secret(const char *name, const char *text) {
    const struct call named = {.name = name, .suffix = "abcdef"};
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    Redoubt__NewValue value = seal(name, FIRST, text);
    char token[] = FIRST;

    create.ref = kit_ref(&named);
    create.token = token;
    create.value = &value;
    create.has_now_ms = true;
    create.now_ms = KIT_NOW;
    expect_ok(machine_apply(&fake.m, COMMAND_SECRET_CREATE, &create.base));
    redoubt__secret_ref__free_unpacked(create.ref, NULL);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

static void put_policy(const char *name, const char *policy) {
    const struct call named = {.name = name};
    Redoubt__PolicySet set = REDOUBT__POLICY_SET__INIT;

    set.ref = kit_ref(&named);
    set.policy = (char *)(uintptr_t)policy;
    set.has_now_ms = true;
    set.now_ms = KIT_NOW;
    expect_ok(machine_apply(&fake.m, COMMAND_POLICY_SET, &set.base));
    redoubt__secret_ref__free_unpacked(set.ref, NULL);
}

static void rotate(const char *text, const char *function) {
    const struct rotation_call call = {
        .name = "db", .token = TOKEN, .function = function, .days = 30};

    create_secret("db", text);
    expect_ok(do_rotate(&fake.m, &call));
}

/* The message is "" when it is OK. */
static const char *step_by(const char *function, enum rotation_step step, const char *networks) {
    static struct err err;
    const struct managed_context context = {.engine = fake.m.engines[0],
                                            .node = &the_node,
                                            .keyring = open_keyring(),
                                            .world = world_system(),
                                            .quotas = &quotas_default,
                                            .region = EAST,
                                            .account = ACCOUNT,
                                            .name = "db",
                                            .suffix = "abcdef",
                                            .token = TOKEN,
                                            .function = function,
                                            .networks = networks};

    enum errc code;

    err = (struct err){.code = OK};
    code = managed_step(&context, step, &err);
    assert_int_equal(code, err.code);
    return err.message;
}

static const char *step(const char *function, enum rotation_step wanted) {
    return step_by(function, wanted, "127.0.0.0/8");
}

static void expect_calls(const char *expected) {
    assert_string_equal(fake.calls, expected);
    fake.calls[0] = '\0';
}

/* The id of the version with this label. */
static void expect_at(const char *label, const char *version) {
    Redoubt__Secret *secret = machine_secret(&fake.m, "db");

    assert_true(version_carries(version_find(secret, version), label));
    redoubt__secret__free_unpacked(secret, NULL);
}

static void read_value(const char *version, char ret[512]) {
    const struct vault_place place = {.region = EAST,
                                      .account = ACCOUNT,
                                      .name = "db",
                                      .suffix = "abcdef",
                                      .version_id = version};
    struct view *view = view_new(fake.m.engines[0]);
    Redoubt__Sealed *sealed = NULL;
    struct secret plain;
    struct err err;

    assert_int_equal(view_value(view, ACCOUNT, "db", version, &sealed), OK);
    assert_non_null(sealed);
    assert_int_equal(vault_open(open_keyring(), view, &place, sealed, &plain, &err), OK);
    (void)snprintf(ret, 512, "%.*s", (int)plain.len, (const char *)plain.data);
    secret_fini(&plain);
    redoubt__sealed__free_unpacked(sealed, NULL);
    view_free(view);
}

static int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    machine_init(&fake.m, EAST);
    create_key();
    return 0;
}

static int teardown(void **state) {
    machine_fini(&fake.m);
    return 0;
}

/* ---- Tests ---- */

#define POSTGRES                                                                                   \
    "{\"engine\": \"postgres\", \"host\": \"127.0.0.1\", \"username\": \"app\", \"password\": "    \
    "\"old\", \"more\": 1.0}"

static void test_names(void **state) {
    assert_true(managed_is("redoubt-single-user"));
    assert_true(managed_is("redoubt-alternating-users"));
    assert_true(managed_is(ALTERNATING));
    assert_false(managed_is("arn:aws:lambda:us-east-1:123456789012:function:rotate"));
    assert_false(managed_is("arn:aws:lambda:us-east-1:123456789012:function:redoubt-single-user2"));
    assert_false(managed_is("\r\n:function:redoubt-single-user"));
}

/* People put whole addresses there, passwords and all; what a step says is logged and kept. */
static void test_a_host_is_not_repeated(void **state) {
    const char *said;

    rotate("{\"engine\":\"postgres\",\"host\":\"postgres://app:canary@db\",\"username\":\"app\","
           "\"password\":\"old\"}",
           SINGLE);
    said = step(SINGLE, ROTATION_CREATE);
    assert_non_null(strstr(said, "must be only a host name"));
    assert_null(strstr(said, "canary"));
}

static void test_a_single_user(void **state) {
    char first[512], again[512], expected[512];

    rotate(POSTGRES, SINGLE);
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    read_value(TOKEN, first);
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    read_value(TOKEN, again);
    assert_string_equal(first, again);
    assert_string_equal(step(SINGLE, ROTATION_SET), "");
    assert_string_equal(step(SINGLE, ROTATION_TEST), "");
    expect_calls("prepare(app,app,,)@127.0.0.1 log-in(app,app,,)@127.0.0.1");
    assert_int_equal(strlen(fake.password), 32);
    assert_null(strpbrk(fake.password, ":/@\"'\\"));
    (void)snprintf(expected, sizeof(expected),
                   "{\"engine\": \"postgres\", \"host\": \"127.0.0.1\", \"username\": \"app\", "
                   "\"password\": \"%s\", \"more\": 1.0}",
                   fake.password);
    assert_string_equal(first, expected);
    expect_at("AWSCURRENT", FIRST);
    assert_string_equal(step(SINGLE, ROTATION_FINISH), "");
    expect_at("AWSCURRENT", TOKEN);
    expect_at("AWSPREVIOUS", FIRST);
    expect_calls("change(app,app,,)@127.0.0.1");
    assert_string_equal(step(SINGLE, ROTATION_FINISH), "");
    expect_calls("");
}

static void test_a_former_password_ends_last(void **state) {
    rotate(
        "{\"engine\":\"mysql\",\"host\":\"127.0.0.1\",\"username\":\"app\",\"password\":\"old\"}",
        SINGLE);
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    assert_string_equal(step(SINGLE, ROTATION_FINISH), "");
    expect_calls("change(app,app,,)@127.0.0.1 end-former(app,app,,)@127.0.0.1");
}

static void test_what_fails_can_be_repeated(void **state) {
    rotate(POSTGRES, SINGLE);
    fake.is_away = true;
    assert_string_equal(
        step(SINGLE, ROTATION_CREATE),
        "the change to the secret was not confirmed, possibly because the leader changed");
    fake.is_away = false;
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    fake.answer = ERR_UNAVAILABLE;
    assert_string_equal(step(SINGLE, ROTATION_FINISH), "as the test wants it");
    expect_at("AWSCURRENT", FIRST);
    fake.answer = OK;
    fake.is_away = true;
    assert_string_equal(
        step(SINGLE, ROTATION_FINISH),
        "the change to the secret was not confirmed, possibly because the leader changed");
    expect_at("AWSCURRENT", FIRST);
    fake.is_away = false;
    assert_string_equal(step(SINGLE, ROTATION_FINISH), "");
    expect_at("AWSCURRENT", TOKEN);
}

static void test_only_where_it_may(void **state) {
    const struct call abandon = {.name = "db", .stage = "AWSPENDING", .from = TOKEN};

    rotate(POSTGRES, SINGLE);
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    assert_non_null(strstr(step_by(SINGLE, ROTATION_SET, "10.0.0.0/8"), "private_networks"));
    assert_non_null(strstr(step_by(SINGLE, ROTATION_FINISH, NULL), "private_networks"));
    expect_ok(do_stage(&fake.m, &abandon));
    for (int i = 0; i < ROTATION_STEPS; i++) {
        assert_string_equal(step(SINGLE, (enum rotation_step)i),
                            "the rotation's new version was removed or has lost its label");
    }
    expect_calls("");
}

#define WITH_MASTER_OF(place)                                                                      \
    "{\"engine\":\"mysql\",\"host\":\"127.0.0.1\",\"username\":\"app\",\"password\":\"old\","      \
    "\"masterarn\":\"arn:aws:secretsmanager:" place ":secret:master-abcdef\"}"
#define WITH_MASTER WITH_MASTER_OF("us-east-1:123456789012")
#define MASTER(host, name)                                                                         \
    "{\"engine\":\"mariadb\",\"host\":\"" host "\",\"username\":\"" name "\",\"password\":\"m\"}"
#define POLICY(effect, principal, condition)                                                       \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"" effect                             \
    "\",\"Principal\":" principal ",\"Action\":\"secretsmanager:GetSecretValue\","                 \
    "\"Resource\":\"*\"" condition "}]}"
#define SERVICE      "{\"Service\":\"secretsmanager.amazonaws.com\"}"
#define FOR_ARN(arn) ",\"Condition\":{\"ArnEquals\":{\"aws:SourceArn\":\"" arn "\"}}"

static void test_alternating_users(void **state) {
    char value[512];

    create_secret("master", MASTER("127.0.0.1", "root"));
    put_policy("master", POLICY("Allow", SERVICE, FOR_ARN(ARN)));
    rotate(WITH_MASTER, ALTERNATING);
    for (int i = 0; i < ROTATION_STEPS; i++) {
        assert_string_equal(step(ALTERNATING, (enum rotation_step)i), "");
    }
    expect_calls("give(app_clone,app,,root)@127.0.0.1 log-in(app_clone,,,)@127.0.0.1");
    expect_at("AWSCURRENT", TOKEN);
    read_value(TOKEN, value);
    assert_non_null(strstr(value, "\"username\":\"app_clone\",\"password\":\""));
}

/* Whoever may write a secret could name any master in it. */
static void test_whose_master_may_help(void **state) {
    static const struct {
        const char *policy;
        bool may;
    } rows[] = {
        {NULL, false},
        {POLICY("Allow", SERVICE, FOR_ARN(ARN)), true},
        {POLICY("Allow", SERVICE,
                FOR_ARN("arn:aws:secretsmanager:us-east-1:123456789012:"
                        "secret:other-abcdef")),
         false},
        {POLICY("Deny", SERVICE, FOR_ARN(ARN)), false},
        {POLICY("Allow", "{\"Service\":\"lambda.amazonaws.com\"}", FOR_ARN(ARN)), false},
        {POLICY("Allow", "{\"AWS\":\"123456789012\"}", ""), false},
        {POLICY("Allow", SERVICE,
                ",\"Condition\":{\"StringEquals\":{\"aws:SourceAccount\":\"123456789012\"}}"),
         true},
    };

    create_secret("master", MASTER("127.0.0.1", "root"));
    rotate(WITH_MASTER, ALTERNATING);
    assert_string_equal(step(ALTERNATING, ROTATION_CREATE), "");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *message;
        put_policy("master", rows[i].policy);
        message = step(ALTERNATING, ROTATION_SET);
        assert_int_equal(message[0] == '\0', rows[i].may);
        assert_int_equal(strstr(message, "aws:SourceArn") != NULL, !rows[i].may);
        assert_int_equal(fake.calls[0] != '\0', rows[i].may);
        fake.calls[0] = '\0';
    }
}

static void expect_refused(const char *master, const char *secret, const char *part) {
    create_secret("master", master);
    put_policy("master", POLICY("Allow", SERVICE, ""));
    rotate(secret, ALTERNATING);
    assert_string_equal(step(ALTERNATING, ROTATION_CREATE), "");
    assert_non_null(strstr(step(ALTERNATING, ROTATION_SET), part));
    expect_calls("");
}

static void test_a_master_of_another_host(void **state) {
    expect_refused(MASTER("127.0.0.2", "root"), WITH_MASTER, "different engine, host or port");
}

static void test_a_master_is_not_rotated(void **state) {
    expect_refused(MASTER("127.0.0.1", "app_clone"), WITH_MASTER, "is the master secret's user");
}

static void test_a_master_of_another_account(void **state) {
    expect_refused(MASTER("127.0.0.1", "root"), WITH_MASTER_OF("us-east-1:210987654321"),
                   "in this account");
}

/* Both secrets were promoted here: the value still names the master where he was. */
static void test_a_master_of_a_lost_region(void **state) {
    create_secret("master", MASTER("127.0.0.1", "root"));
    put_policy("master", POLICY("Allow", SERVICE, FOR_ARN(ARN)));
    rotate(WITH_MASTER_OF("eu-west-1:123456789012"), ALTERNATING);
    assert_string_equal(step(ALTERNATING, ROTATION_CREATE), "");
    assert_string_equal(step(ALTERNATING, ROTATION_SET), "");
    expect_calls("give(app_clone,app,,root)@127.0.0.1");
}

/* Another leader begins with the first step, and the last one had done its work. */
static void test_all_steps_again(void **state) {
    const struct call strip = {.name = "db", .stage = "AWSPENDING", .from = TOKEN};

    create_secret("master", MASTER("127.0.0.1", "root"));
    put_policy("master", POLICY("Allow", SERVICE, FOR_ARN(ARN)));
    rotate(WITH_MASTER, ALTERNATING);
    for (int i = 0; i < 2 * ROTATION_STEPS; i++) {
        assert_string_equal(step(ALTERNATING, (enum rotation_step)(i % ROTATION_STEPS)), "");
    }
    expect_calls("give(app_clone,app,,root)@127.0.0.1 log-in(app_clone,,,)@127.0.0.1 "
                 "give(app_clone,app,,root)@127.0.0.1 log-in(app_clone,,,)@127.0.0.1");
    expect_ok(do_stage(&fake.m, &strip));
    assert_string_equal(step(ALTERNATING, ROTATION_SET), "");
    expect_calls("give(app_clone,app,,root)@127.0.0.1");
}

/* Somebody moves the label before the end: who reads the secret now needs its password to work. */
static void test_current_too_early(void **state) {
    const struct call move = {.name = "db", .stage = "AWSCURRENT", .from = FIRST, .to = TOKEN};

    rotate(POSTGRES, SINGLE);
    assert_string_equal(step(SINGLE, ROTATION_CREATE), "");
    expect_ok(do_stage(&fake.m, &move));
    for (int i = 0; i < ROTATION_STEPS; i++) {
        assert_string_equal(step(SINGLE, (enum rotation_step)i), "");
    }
    expect_calls("change(app,app,,)@127.0.0.1 log-in(app,app,,)@127.0.0.1");
}

static void test_no_master(void **state) {
    expect_refused(MASTER("127.0.0.1", "root"),
                   "{\"engine\":\"mysql\",\"host\":\"127.0.0.1\",\"username\":\"app\","
                   "\"password\":\"old\"}",
                   "\"masterarn\"");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        TEST(test_a_single_user),
        TEST(test_a_host_is_not_repeated),
        TEST(test_a_former_password_ends_last),
        TEST(test_what_fails_can_be_repeated),
        TEST(test_only_where_it_may),
        TEST(test_alternating_users),
        TEST(test_all_steps_again),
        TEST(test_current_too_early),
        TEST(test_whose_master_may_help),
        TEST(test_a_master_of_another_host),
        TEST(test_a_master_is_not_rotated),
        TEST(test_no_master),
        TEST(test_a_master_of_another_account),
        TEST(test_a_master_of_a_lost_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
