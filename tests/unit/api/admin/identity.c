/* Documents of who there is, on a region in memory: what they change, that the second time nothing
 * does, that what is exported is what is there, and what is refused before anything has changed. */
#include "tests/unit/api/secretsmanager/ops_bench.h"
#include "tests/unit/support/seed.h"

#include "api/iam/apply/identity_export.h"
#include "api/iam/apply/identity_plan.h"

#include <time.h>

#define A1       "111122223333"
#define A2       "444455556666"
#define READ     "{\"Version\":\"2012-10-17\",\"Statement\":[" READ_ONE "]}"
#define READ_ONE "{\"Effect\":\"Allow\",\"Action\":\"secretsmanager:Get*\",\"Resource\":\"*\"}"
#define LIST                                                                                       \
    "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"secretsmanager:List*\",\"Resource\":\"*\"}" \
    "}"
#define TRUST                                                                                      \
    "{\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"" A1                            \
    "\"},\"Action\":\"sts:AssumeRole\"}}"
#define ACCOUNT(id, is) "{\"accounts\":{\"" id "\":{" is "}}}"
#define USERS(is)       ACCOUNT(A1, "\"users\":{" is "}")
#define POLICIES(is)    ACCOUNT(A1, "\"policies\":{" is "}")

enum { DRY = 8, ANSWER_MAX = 4 * 1024 * 1024 };

/* --- calls --- */

/* The changes as "+user alice" and the like, one a line; owned (free). With the error's sentence
 * instead where it is refused. */
static char *apply(struct bench *bench, const char *document, unsigned how) {
    struct view *view = view_new(bench->engine);
    const struct identity_ground ground = {.view = view,
                                           .world = &bench->world,
                                           .keyring = bench->keyring,
                                           .quotas = &bench->quotas,
                                           .region = BENCH_REGION,
                                           .now_ms = bench->now_ms};
    struct pending_changes *pending = pending_changes_new();
    Redoubt__DirectoryChange *command = NULL;
    struct arena arena;
    struct buf changes;
    struct buf removed;
    struct buf lines;
    json_t *array;
    char *text;
    enum errc code;

    arena_init(&arena, LIMIT_COMMAND);
    buf_init(&changes, ANSWER_MAX);
    buf_init(&removed, ANSWER_MAX);
    buf_init(&lines, ANSWER_MAX);
    code = identity_plan(&ground, document, strlen(document), how & ~(unsigned)DRY, pending,
                         &changes, &removed, &bench->err);
    if (code == OK) {
        assert_int_equal(pending_changes_command(pending, bench->now_ms, &arena, &command), OK);
        array = json_loadb((char *)changes.data, changes.len, 0, NULL);
        assert_int_equal(json_array_size(array) > 0, command != NULL);
        for (size_t i = 0; i < json_array_size(array); i++) {
            const json_t *change = json_array_get(array, i);
            const json_t *members = json_object_get(change, "members");
            buf_printf(&lines, "%s%s %s", text_of(change, "change"), text_of(change, "kind"),
                       text_of(change, "name"));
            for (size_t k = 0; k < json_array_size(members); k++) {
                buf_printf(&lines, " %s", json_string_value(json_array_get(members, k)));
            }
            buf_append_str(&lines, "\n");
        }
        json_decref(array);
    } else {
        buf_append_str(&lines, bench->err.message);
    }
    if (command != NULL && (how & DRY) == 0) {
        Redoubt__Result *result = bench_apply(bench, COMMAND_DIRECTORY_CHANGE, &command->base);
        assert_int_equal(result->code, OK);
        command_result_free(result);
    }
    buf_append_u8(&lines, '\0');
    text = strdup((char *)lines.data);
    buf_fini(&lines);
    buf_fini(&changes);
    buf_fini(&removed);
    arena_fini(&arena);
    pending_changes_free(pending);
    view_free(view);
    return text;
}

static void expect_how(struct bench *bench, const char *document, unsigned how,
                       const char *expected) {
    char *found = apply(bench, document, how);

    if (strcmp(found, expected) != 0) {
        fail_msg("%s\ngave\n%s\ninstead of\n%s", document, found, expected);
    }
    free(found);
}

/* Once for show, once in earnest, and once more, when there is nothing left to do. */
static void expect(struct bench *bench, const char *document, const char *expected) {
    expect_how(bench, document, DRY, expected);
    expect_how(bench, document, 0, expected);
    expect_how(bench, document, 0, "");
}

static void expect_refused(struct bench *bench, const char *document, const char *sentence) {
    uint64_t index = bench->index;

    expect_how(bench, document, 0, sentence);
    assert_int_equal(bench->index, index);
}

/* All pages as one document; owned (free). */
static char *export(struct bench *bench, const char *account) {
    struct view *view = view_new(bench->engine);
    struct identity_choice choice = {.account = account, .after = ""};
    char after[LIMIT_DIRECTORY_NAME + 1] = "";
    json_t *accounts = json_object();
    json_t *document;
    char *text;

    do {
        struct buf page;
        json_t *answer;
        buf_init(&page, ANSWER_MAX);
        choice.after = after;
        assert_int_equal(identity_export(view, &choice, &page), OK);
        answer = json_loadb((char *)page.data, page.len, 0, NULL);
        assert_non_null(answer);
        assert_int_equal(
            json_object_update_recursive(
                accounts, json_object_get(json_object_get(answer, "document"), "accounts")),
            0);
        after[0] = '\0';
        if (json_object_get(answer, "next") != NULL) {
            (void)snprintf(after, sizeof(after), "%s", text_of(answer, "next"));
        }
        json_decref(answer);
        buf_fini(&page);
    } while (after[0] != '\0');
    view_free(view);
    document = json_pack("{s:o}", "accounts", accounts);
    text = json_dumps(document, JSON_COMPACT);
    json_decref(document);
    return text;
}

static void expect_export(struct bench *bench, const char *account, const char *expected) {
    char *found = export(bench, account);
    json_t *a = json_loads(found, 0, NULL);
    json_t *b = json_loads(expected, 0, NULL);

    assert_non_null(b);
    if (!json_equal(a, b)) {
        fail_msg("%s\ninstead of\n%s", found, expected);
    }
    json_decref(a);
    json_decref(b);
    wipe_free(found);
}

/* --- what there is --- */

#define ALICE                                                                                      \
    "\"alice\":{\"path\":\"/staff/\",\"tags\":{\"team\":\"a\"},\"permissions_boundary\":"          \
    "\"arn:aws:iam::" A1 ":policy/most\",\"policies\":{\"own\":" READ "},\"attached\":["           \
    "\"arn:aws:iam::" A1 ":policy/app/read\",\"arn:aws:iam::aws:policy/ReadOnlyAccess\"]}"
#define DEPLOY                                                                                     \
    "\"deploy\":{\"trust\":" TRUST ",\"description\":\"d\",\"max_session\":7200,\"attached\":["    \
    "\"arn:aws:iam::" A1 ":policy/most\"]}"
#define MOST "\"most\":{\"document\":" LIST "}"
#define READER                                                                                     \
    "\"read\":{\"path\":\"/app/"                                                                   \
    "\",\"description\":\"reads\",\"tags\":{\"k\":\"v\"},\"document\":" READ "}"
#define WHOLE                                                                                      \
    "{\"accounts\":{\"" A1 "\":{\"name\":\"one\",\"users\":{" ALICE "},\"roles\":{" DEPLOY         \
    "},\"policies\":{" MOST "," READER "}},\"" A2 "\":{\"name\":\"\"}}}"

static void a_document_comes_true_and_back(void **state) {
    struct bench *bench = *state;

    expect(bench, WHOLE,
           "+account " A1 "\n+policy most\n+policy read\n+user alice\n+role deploy\n+account " A2
           "\n");
    expect_export(bench, NULL, WHOLE);
    expect_export(bench, A2, ACCOUNT(A2, "\"name\":\"\""));
    expect_export(bench, "777788889999", "{\"accounts\":{}}");
    /* By names as well as by ARNs, and policies however they are laid out. */
    expect_how(bench, USERS("\"ALICE\":{\"attached\":[\"ReadOnlyAccess\",\"read\"]}"), 0,
               "accounts." A1 ".users.ALICE.attached: Policy ReadOnlyAccess does not exist or is "
               "not attachable.");
    expect_how(bench,
               USERS("\"ALICE\":{\"permissions_boundary\":\"most\",\"attached\":[\"read\","
                     "\"arn:aws:iam::aws:policy/ReadOnlyAccess\"]}"),
               0, "");
    bench->service = AWS_IAM;
    bench->caller.account = A1;
    bench_do(bench, "GetUser", "{\"UserName\":\"Alice\"}");
}

static void what_changes_is_told(void **state) {
    struct bench *bench = *state;

    expect_how(bench, WHOLE, 0,
               "+account " A1
               "\n+policy most\n+policy read\n+user alice\n+role deploy\n+account " A2 "\n");
    expect(bench, ACCOUNT(A1, "\"name\":\"two\""), "~account " A1 " name\n");
    expect(bench, USERS("\"alice\":{\"path\":\"/\",\"tags\":{\"team\":\"b\",\"x\":\"\"}}"),
           "~user alice path tags\n");
    expect(bench, USERS("\"alice\":{\"tags\":{\"team\":null}}"), "~user alice tags\n");
    expect(bench, USERS("\"alice\":{\"policies\":{\"more\":" LIST ",\"own\":" LIST "}}"),
           "~user alice policies\n");
    expect(bench, USERS("\"alice\":{\"policies\":{\"own\":null}}"), "~user alice policies\n");
    expect(bench, USERS("\"alice\":{\"permissions_boundary\":null,\"attached\":[]}"),
           "~user alice permissions_boundary attached\n");
    expect_export(bench, A1,
                  "{\"accounts\":{\"" A1 "\":{\"name\":\"two\",\"users\":{\"alice\":{\"tags\":{"
                  "\"x\":\"\"},\"policies\":{\"more\":" LIST "}}},\"roles\":{" DEPLOY
                  "},\"policies\":{" MOST "," READER "}}}}");
    expect(bench, ACCOUNT(A1, "\"roles\":{\"deploy\":{\"max_session\":null,\"description\":\"\"}}"),
           "~role deploy description max_session\n");
    /* As many versions as there can be, and more. */
    for (int i = 0; i < LIMIT_POLICY_VERSIONS; i++) {
        expect(bench, POLICIES("\"read\":{\"document\":" LIST "}"), "~policy read document\n");
        expect(bench, POLICIES("\"read\":{\"document\":" READ "}"), "~policy read document\n");
    }
    expect(bench, POLICIES("\"read\":null"), "-policy read\n");
    expect(bench, USERS("\"alice\":null,\"nobody\":null"), "-user alice\n");
}

static void pruning_leaves_what_is_named(void **state) {
    struct bench *bench = *state;
    json_t *reply;

    expect_how(bench, WHOLE, 0,
               "+account " A1
               "\n+policy most\n+policy read\n+user alice\n+role deploy\n+account " A2 "\n");
    bench->service = AWS_IAM;
    bench->caller.account = A1;
    reply = bench_ok(bench, "CreateAccessKey", "{\"UserName\":\"alice\"}");
    json_decref(reply);
    bench_do(bench, "CreateUser", "{\"UserName\":\"Bob\"}");
    bench_do(bench, "PutUserPolicy",
             "{\"UserName\":\"alice\",\"PolicyName\":\"late\",\"PolicyDocument\":"
             "\"{\\\"Statement\\\":{\\\"Effect\\\":\\\"Deny\\\",\\\"Action\\\":\\\"*\\\","
             "\\\"Resource\\\":\\\"*\\\"}}\"}");
    expect_how(bench, WHOLE, 0, "");
    expect_how(bench, WHOLE, IDENTITY_PRUNE, "~user alice policies\n-user Bob\n");
    expect_how(bench, WHOLE, IDENTITY_PRUNE, "");
    expect_export(bench, NULL, WHOLE);
    /* What can never change need not be said again. */
    expect_how(bench,
               ACCOUNT(A1, "\"roles\":{\"ops\":{\"path\":\"/x/\",\"trust\":" TRUST
                           "}},\"policies\":{\"far\":{\"path\":\"/x/\",\"document\":" LIST "}}"),
               0, "+policy far\n+role ops\n");
    expect_how(bench,
               ACCOUNT(A1, "\"name\":\"one\",\"users\":{" ALICE "},\"roles\":{" DEPLOY
                           ",\"ops\":{}},\"policies\":{" MOST "," READER ",\"far\":{}}"),
               IDENTITY_PRUNE, "");
    expect_how(bench, WHOLE, IDENTITY_PRUNE, "-role ops\n-policy far\n");
    /* A key goes with its user; the other account is not named. */
    expect_how(bench, POLICIES(MOST), IDENTITY_PRUNE, "-user alice\n-role deploy\n-policy read\n");
    expect_how(bench, "{\"accounts\":{\"" A1 "\":null}}", 0, "-policy most\n-account " A1 "\n");
    expect_export(bench, NULL, ACCOUNT(A2, "\"name\":\"\""));
}

#define TRUSTS(who)                                                                                \
    "{\"trust\":{\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"arn:aws:iam::" A1    \
    ":" who "\"},\"Action\":\"sts:AssumeRole\"}}}"

/* Whom a role trusts may be new too, wherever he stands; who is not there in the end is missed. */
static void roles_trust_whom_the_document_brings(void **state) {
    struct bench *bench = *state;
    const char *both =
        ACCOUNT(A1, "\"roles\":{\"a\":" TRUSTS("role/b") ",\"b\":" TRUSTS(
                        "role/a") ",\"c\":" TRUSTS("user/u") "},\"users\":{\"u\":{}}");

    expect(bench, both, "+user u\n+role a\n+role b\n+role c\n");
    expect_refused(bench, ACCOUNT(A1, "\"roles\":{\"d\":" TRUSTS("user/none") "}"),
                   "accounts." A1 ".roles.d.trust: Invalid principal in policy: "
                   "\"AWS\":\"arn:aws:iam::" A1 ":user/none\"");
    expect_refused(bench,
                   ACCOUNT(A1, "\"users\":{\"u\":null},\"roles\":{\"d\":" TRUSTS("user/u") "}"),
                   "accounts." A1 ".roles.d.trust: Invalid principal in policy: "
                   "\"AWS\":\"arn:aws:iam::" A1 ":user/u\"");
    /* What was there stays as it is. */
    expect(bench, USERS("\"u\":null"), "-user u\n");
    expect_how(bench, ACCOUNT(A1, "\"roles\":{\"c\":" TRUSTS("user/u") "}"), 0, "");
}

static void an_account_with_secrets_stays(void **state) {
    struct bench *bench = *state;

    expect_how(bench, ACCOUNT(BENCH_ACCOUNT, "\"name\":\"x\""), 0, "+account " BENCH_ACCOUNT "\n");
    expect_refused(bench, "{\"accounts\":{\"1234\":{}}}",
                   "accounts.1234: An account id must be twelve digits.");
    expect_how(bench, ACCOUNT(BENCH_ACCOUNT, "\"name\":\"x\""), IDENTITY_NEW,
               "accounts." BENCH_ACCOUNT ": This account already exists.");
    bench_do(bench, "CreateSecret", CREATE("s", 0, VALUE("v")));
    expect_refused(bench, "{\"accounts\":{\"" BENCH_ACCOUNT "\":null}}",
                   "accounts." BENCH_ACCOUNT ": Cannot delete an account that has secrets.");
}

/* Nothing of a document happens where a part of it is wrong, and the place is told. */
static void what_is_wrong_is_told_with_its_place(void **state) {
    static const struct {
        const char *is, *sentence;
    } wrong[] = {
        {"\"user\":{}",
         ": Unknown member \"user\". The allowed members are: name policies groups users "
         "roles instance_profiles open_id_providers roles_anywhere."},
        {"\"users\":{\"a b\":{}}",
         ".users.a b: 1 validation error detected: Value 'a b' at 'userName' failed to satisfy "
         "constraint: Member must satisfy regular expression pattern: [\\w+=,.@-]+"},
        {"\"users\":{\"a\":{\"policies\":{\"p\":{\"Statement\":{}}}}}",
         ".users.a.policies.p: Syntax errors in policy. Statement 1: Effect must be Allow or "
         "Deny."},
        {"\"users\":{\"a\":{\"attached\":[\"arn:aws:iam::" A1 ":policy/none\"]}}",
         ".users.a.attached: Policy arn:aws:iam::" A1 ":policy/none does not exist or is not "
         "attachable."},
        {"\"users\":{\"a\":{\"permissions_boundary\":\"arn:aws:iam::" A1 ":policy/none\"}}",
         ".users.a.permissions_boundary: Scope ARN: arn:aws:iam::" A1
         ":policy/none does not exist or is not "
         "attachable."},
        {"\"users\":{\"a\":{\"path\":7}}", ".users.a.path: This must be a string."},
        {"\"users\":{\"a\":{},\"A\":{}}",
         ".users.A: This name appears twice. Names are not case-sensitive."},
        {"\"roles\":{\"r\":{}}", ".roles.r.trust: This must be a policy document (a JSON object)."},
        {"\"policies\":{\"p\":{\"document\":" TRUST "}}",
         ".policies.p: Syntax errors in policy. Statement 1: Exactly one of Resource and "
         "NotResource is required."},
        {"\"policies\":{\"read\":null}",
         ".policies.read: Cannot delete a policy attached to entities."},
        {"\"policies\":{\"read\":{\"path\":\"/\"}}",
         ".policies.read.path: The path of a policy cannot change; it is \"/app/\"."},
    };
    struct bench *bench = *state;

    expect_how(bench, WHOLE, 0,
               "+account " A1
               "\n+policy most\n+policy read\n+user alice\n+role deploy\n+account " A2 "\n");
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        char document[2048];
        char sentence[1024];
        (void)snprintf(document, sizeof(document),
                       "{\"accounts\":{\"" A2 "\":{\"users\":{\"new\":{}}},\"" A1 "\":{%s}}}",
                       wrong[i].is);
        (void)snprintf(sentence, sizeof(sentence), "accounts." A1 "%s", wrong[i].sentence);
        expect_refused(bench, document, sentence);
    }
    expect_refused(bench, "{\"accounts\":{}\n,,}",
                   "Line 2, column 2: this is not JSON, or a member is given twice.");
    expect_export(bench, NULL, WHOLE);
}

/* --- at random --- */

static unsigned seed;

static bool maybe(unsigned percent) {
    return (unsigned)rand_r(&seed) % 100 < percent;
}

static void add_some(struct buf *out, const char *const *choices, size_t n, unsigned percent) {
    const char *comma = "";

    for (size_t i = 0; i < n; i++) {
        if (maybe(percent)) {
            buf_printf(out, "%s%s", comma, choices[i]);
            comma = ",";
        }
    }
}

#define ADD_SOME(out, percent, ...)                                                                \
    add_some(out, (const char *const[]){__VA_ARGS__},                                              \
             sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *), percent)

static void add_holder(struct buf *out, const char *name, const char *first) {
    buf_printf(out, "\"%s\":{%s\"tags\":{", name, first);
    ADD_SOME(out, 40, "\"a\":\"1\"", "\"b\":\"2\"", "\"C\":\"\"");
    buf_append_str(out, "},\"policies\":{");
    ADD_SOME(out, 40, "\"x\":" READ, "\"y\":" LIST, "\"z\":" READ);
    buf_append_str(out, "},\"attached\":[");
    ADD_SOME(out, 40, "\"p\"", "\"q\"", "\"arn:aws:iam::aws:policy/ReadOnlyAccess\"");
    buf_printf(out, "]%s}", maybe(30) ? ",\"permissions_boundary\":\"p\"" : "");
}

static void add_account(struct buf *out, const char *id) {
    static const char *const names[] = {"ann", "Ben", "eve"};
    const char *comma = "";

    buf_printf(out, "\"%s\":{\"name\":\"%s\",\"policies\":{\"p\":{\"document\":%s},\"q\":{", id,
               maybe(50) ? "n" : "", maybe(50) ? READ : LIST);
    buf_printf(out, "\"document\":%s}},\"users\":{", maybe(50) ? READ : LIST);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (maybe(60)) {
            buf_append_str(out, comma);
            add_holder(out, names[i], maybe(30) ? "\"path\":\"/x/\"," : "");
            comma = ",";
        }
    }
    buf_append_str(out, "},\"roles\":{");
    if (maybe(60)) {
        add_holder(out, "r",
                   maybe(50) ? "\"trust\":" TRUST ",\"max_session\":4000,"
                             : "\"trust\":" TRUST ",\"description\":\"é\",");
    }
    buf_append_str(out, "}}");
}

static void random_document(struct buf *out) {
    buf_reset(out);
    buf_append_str(out, "{\"accounts\":{");
    add_account(out, A1);
    buf_append_str(out, ",");
    add_account(out, A2);
    buf_append_str(out, "}}");
    buf_append_u8(out, '\0');
    assert_false(out->failed);
}

/* Whatever was there: a dry run tells what then happens, twice is once, what is exported changes
 * nothing, and with pruning the region is as one that never had anything else. */
static void random_documents(void **state) {
    struct bench *bench = *state;
    struct buf document;

    seed = (unsigned)fresh_seed();
    buf_init(&document, ANSWER_MAX);
    for (int i = 0; i < 100; i++) {
        const char *text;
        char *told;
        random_document(&document);
        text = (const char *)document.data;
        if (maybe(50)) {
            told = apply(bench, text, DRY);
            expect_how(bench, text, 0, told);
            expect_how(bench, text, 0, "");
        } else {
            struct bench *fresh;
            char *alone;
            assert_int_equal(bench_setup((void **)&fresh), 0);
            free(apply(fresh, text, 0));
            alone = export(fresh, NULL);
            told = apply(bench, text, DRY | IDENTITY_PRUNE);
            expect_how(bench, text, IDENTITY_PRUNE, told);
            expect_export(bench, NULL, alone);
            wipe_free(alone);
            bench_teardown((void **)&fresh);
        }
        free(told);
        told = export(bench, NULL);
        expect_how(bench, told, IDENTITY_PRUNE, "");
        wipe_free(told);
    }
    buf_fini(&document);
}

/* By its name; a key is nothing that a document has. */
static void one_entry_is_exported(void **state) {
    struct bench *bench = *state;
    char key[64];
    const struct {
        const char *entry;
        const char *expected;
    } rows[] = {
        {"user/" A1 "/alice", USERS("\"Alice\":{\"path\":\"/a/\"}")},
        {"user/" A1 "/nobody", "{\"accounts\":{}}"},
        {key, "{\"accounts\":{}}"},
    };
    json_t *reply;
    struct view *view;

    free(apply(bench, USERS("\"Alice\":{\"path\":\"/a/\"}"), 0));
    bench->service = AWS_IAM;
    bench->caller.account = A1;
    reply = bench_ok(bench, "CreateAccessKey", "{\"UserName\":\"alice\"}");
    (void)snprintf(key, sizeof(key), "access-key/%s",
                   text_of(json_object_get(reply, "AccessKey"), "AccessKeyId"));
    json_decref(reply);
    view = view_new(bench->engine);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf page;
        char expected[256];
        (void)snprintf(expected, sizeof(expected), "{\"document\":%s}", rows[i].expected);
        buf_init(&page, ANSWER_MAX);
        assert_int_equal(
            identity_export(view, &(struct identity_choice){.entry = rows[i].entry}, &page), OK);
        buf_append_u8(&page, '\0');
        assert_string_equal((char *)page.data, expected);
        buf_fini(&page);
    }
    view_free(view);
}

/* As many as one command takes, in one; and more are refused. */
static void a_large_document(void **state) {
    struct bench *bench = *state;
    const char *comma = "";
    struct buf document;
    size_t users = LIMIT_DIRECTORY_COMMAND - 1;
    char *told;

    buf_init(&document, ANSWER_MAX);
    for (size_t more = 0; more < 2; more++) {
        buf_reset(&document);
        comma = "";
        buf_append_str(&document, "{\"accounts\":{\"" A1 "\":{\"users\":{");
        for (size_t i = 0; i < users + 2 * more; i++) {
            buf_printf(&document, "%s\"u%zu\":{\"path\":\"/%zu/\",\"policies\":{\"p\":%s}}", comma,
                       i, more, READ);
            comma = ",";
        }
        buf_append_str(&document, "}}}}");
        buf_append_u8(&document, '\0');
        told = apply(bench, (const char *)document.data, 0);
        assert_int_equal(memcmp(told, more == 0 ? "+user u0\n" : "The document would", 9), 0);
        free(told);
    }
    told = export(bench, A1);
    expect_how(bench, told, 0, "");
    wipe_free(told);
    buf_fini(&document);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_document_comes_true_and_back, bench_setup,
                                        bench_teardown),
        cmocka_unit_test_setup_teardown(what_changes_is_told, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(pruning_leaves_what_is_named, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(roles_trust_whom_the_document_brings, bench_setup,
                                        bench_teardown),
        cmocka_unit_test_setup_teardown(an_account_with_secrets_stays, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(what_is_wrong_is_told_with_its_place, bench_setup,
                                        bench_teardown),
        cmocka_unit_test_setup_teardown(one_entry_is_exported, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(random_documents, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(a_large_document, bench_setup, bench_teardown),
    };
    cmocka_set_test_filter(getenv("ONLY"));
    return cmocka_run_group_tests(tests, NULL, NULL);
}
