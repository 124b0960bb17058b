/* Grants through their operations: what may be asked for, what a grant allows and what it does not,
 * who gives on and who ends it, and which conditions policies can set (docs/keys.md). */
#include "tests/unit/support/access_bench.h"

#define PLAIN    "c2VjcmV0"
#define USER(n)  "arn:aws:iam::" BENCH_ACCOUNT ":user/" n
#define EVE      "arn:aws:iam::" OTHER_ACCOUNT ":user/eve"
#define ACCOUNTS "arn:aws:iam::" BENCH_ACCOUNT ":root"

static char *packed(json_t *json) {
    char *text = json_dumps(json, 0);

    assert_non_null(text);
    json_decref(json);
    return text;
}

#define BODY(...) packed(json_pack(__VA_ARGS__))

/* Takes the body. */
static enum errc call(struct bench *bench, const char *operation, char *body) {
    json_t *reply = NULL;
    enum errc code = bench_call(bench, operation, body, &reply);

    json_decref(reply);
    free(body);
    return code;
}

/* The member of the reply; owned. Takes the body. */
static char *ask(struct bench *bench, const char *operation, char *body, const char *member) {
    json_t *reply = bench_ok(bench, operation, body);
    char *text = strdup(text_of(reply, member));

    json_decref(reply);
    free(body);
    return text;
}

/* The ARN of a new key; owned. */
static char *new_key(struct bench *bench) {
    json_t *reply;
    char *arn;

    become_root(bench);
    reply = bench_ok(bench, "CreateKey", "{}");
    arn = strdup(text_of(json_object_get(reply, "KeyMetadata"), "Arn"));
    json_decref(reply);
    return arn;
}

static void as_ann(struct bench *bench, const char *document) {
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = document});
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
}

static void as_eve(struct bench *bench, const char *document) {
    put_user(bench, OTHER_ACCOUNT, "eve", (struct grants){.document = document});
    become(bench, CALLER_USER, OTHER_ACCOUNT, "eve");
}

/* CreateGrant for ann, with what `rest` adds, in single quotes. */
static char *body_with(const char *key, const char *rest) {
    char *text = quoted(rest);
    char *body = NULL;

    assert_true(asprintf(&body, "{\"KeyId\":\"%s\"%s}", key, text) > 0);
    free(text);
    return body;
}

#define TO(arn, operations, rest) ",'GranteePrincipal':'" arn "','Operations':[" operations "]" rest

static void what_is_no_grant_is_refused(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    static const struct {
        const char *rest;
        enum errc code;
        const char *sentence;
    } rows[] = {
        {TO(USER("ann"), "'DECRYPT'", ""), ERR_VALIDATION,
         "1 validation error detected: Value '[DECRYPT]' at 'operations' failed to satisfy "
         "constraint: Member must satisfy constraint: [Member must satisfy enum value set: "
         "[Decrypt, Encrypt, GenerateDataKey, GenerateDataKeyWithoutPlaintext, ReEncryptFrom, "
         "ReEncryptTo, CreateGrant, RetireGrant, DescribeKey, GenerateDataKeyPair, "
         "GenerateDataKeyPairWithoutPlaintext, Sign, Verify, GetPublicKey, GenerateMac, VerifyMac, "
         "DeriveSharedSecret]]"},
        {TO(USER("ann"), "'Encrypt','Sign'", ""), ERR_VALIDATION,
         "Operation Sign is incompatible with key spec SYMMETRIC_DEFAULT."},
        {TO(USER("ann"), "", ""), ERR_VALIDATION, "Operations must name at least one operation."},
        {TO(USER("nobody"), "'Encrypt'", ""), ERR_KMS_INVALID_ARN,
         "ARN does not refer to a valid principal: " USER("nobody")},
        {TO("sns.amazonaws.com", "'Encrypt'", ""), ERR_KMS_INVALID_ARN,
         "ARN does not refer to a valid principal: sns.amazonaws.com"},
        {TO(BENCH_ACCOUNT, "'Encrypt'", ""), ERR_KMS_INVALID_ARN,
         "ARN does not refer to a valid principal: " BENCH_ACCOUNT},
        {TO(USER("ann"), "'Encrypt'", ",'RetiringPrincipal':'" USER("nobody") "'"),
         ERR_KMS_INVALID_ARN, "ARN does not refer to a valid principal: " USER("nobody")},
        {TO(USER("ann"), "'Encrypt'",
            ",'Constraints':{'EncryptionContextEquals':{'a':'b'},'EncryptionContextSubset':{'a':'b'"
            "}}"),
         ERR_VALIDATION, "More than one constraint supplied"},
        {TO(USER("ann"), "'Encrypt'",
            ",'Constraints':{'EncryptionContextSubset':{'1':'','2':'','3':'','4':'','5':'','6':'','"
            "7':'','8':'','9':''}}"),
         ERR_VALIDATION, "A grant constraint can't have more than 8 encryption context pairs."},
        {TO(USER("ann"), "'Encrypt'", ",'GrantTokens':['none']"), ERR_KMS_INVALID_GRANT_TOKEN,
         "The grant token is not valid."},
        {TO(USER("ann"), "'Encrypt'", ",'DryRun':true"), ERR_KMS_DRY_RUN,
         "The request would have succeeded, but the DryRun option is set."},
    };

    as_ann(bench, ADMIN);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *body = body_with(key, rows[i].rest);
        bench_refused(bench, "CreateGrant", body, rows[i].code, rows[i].sentence);
        free(body);
    }
    free(key);
}

static enum errc encrypt(struct bench *bench, const char *key, const char *name,
                         const char *value) {
    return call(bench, "Encrypt",
                BODY("{s:s,s:s,s:{s:s}}", "KeyId", key, "Plaintext", PLAIN, "EncryptionContext",
                     name, value));
}

static void grant(struct bench *bench, const char *key, const char *rest) {
    assert_int_equal(call(bench, "CreateGrant", body_with(key, rest)), OK);
}

/* Names in any case, values as they are; and a Deny counts for more than any grant. */
static void a_constraint_and_a_refusal(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);

    as_ann(bench, STATEMENTS(GRANT("'kms:List*'", "'*'")));
    become_root(bench);
    grant(bench, key,
          TO(USER("ann"), "'Encrypt'", ",'Constraints':{'EncryptionContextEquals':{'Team':'a'}}"));
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
    assert_int_equal(encrypt(bench, key, "team", "a"), OK);
    assert_int_equal(encrypt(bench, key, "team", "A"), ERR_ACCESS_DENIED);
    assert_int_equal(call(bench, "Encrypt",
                          BODY("{s:s,s:s,s:{s:s,s:s}}", "KeyId", key, "Plaintext", PLAIN,
                               "EncryptionContext", "team", "a", "more", "b")),
                     ERR_ACCESS_DENIED);
    assert_int_equal(call(bench, "Encrypt", BODY("{s:s,s:s}", "KeyId", key, "Plaintext", PLAIN)),
                     ERR_ACCESS_DENIED);
    as_ann(bench, STATEMENTS(REFUSE("'kms:Encrypt'", "'*'")));
    assert_int_equal(encrypt(bench, key, "team", "a"), ERR_ACCESS_DENIED);
    free(key);
}

/* To an account: whom its own policies let. */
static void an_account_decides_who_uses_its_grant(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    char *policy = quoted(STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" ACCOUNTS
                                     "'},'Action':['kms:CreateGrant','kms:PutKeyPolicy'],"
                                     "'Resource':'*'}"));

    assert_int_equal(call(bench, "PutKeyPolicy", BODY("{s:s,s:s}", "KeyId", key, "Policy", policy)),
                     OK);
    as_ann(bench, ADMIN);
    assert_int_equal(encrypt(bench, key, "a", "b"), ERR_ACCESS_DENIED);
    become_root(bench);
    grant(bench, key, TO(ACCOUNTS, "'Encrypt'", ""));
    assert_int_equal(encrypt(bench, key, "a", "b"), OK);
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
    assert_int_equal(encrypt(bench, key, "a", "b"), OK);
    as_ann(bench, STATEMENTS(GRANT("'kms:List*'", "'*'")));
    assert_int_equal(encrypt(bench, key, "a", "b"), ERR_ACCESS_DENIED);
    free(policy);
    free(key);
}

/* The key's account grants, and the caller's own account has its say, as with policies. */
static void another_accounts_user(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    char *id;

    as_eve(bench, ADMIN);
    assert_int_equal(encrypt(bench, key, "a", "b"), ERR_ACCESS_DENIED);
    become_root(bench);
    grant(bench, key, TO(EVE, "'Encrypt','CreateGrant','DescribeKey'", ""));
    as_eve(bench, STATEMENTS(GRANT("'kms:List*'", "'*'")));
    assert_int_equal(encrypt(bench, key, "a", "b"), ERR_ACCESS_DENIED);
    as_eve(bench, ADMIN);
    assert_int_equal(encrypt(bench, key, "a", "b"), OK);
    id = ask(bench, "CreateGrant", body_with(key, TO(EVE, "'Encrypt'", "")), "GrantId");
    assert_int_equal(call(bench, "ListGrants", BODY("{s:s}", "KeyId", key)), ERR_ACCESS_DENIED);
    assert_int_equal(call(bench, "RevokeGrant", BODY("{s:s,s:s}", "KeyId", key, "GrantId", id)),
                     ERR_ACCESS_DENIED);
    /* Her account made it, so it may end it. */
    assert_int_equal(call(bench, "RetireGrant", BODY("{s:s,s:s}", "KeyId", key, "GrantId", id)),
                     OK);
    /* Of what is not there she learns as much as of what is. */
    assert_int_equal(call(bench, "RetireGrant", BODY("{s:s,s:s}", "KeyId", key, "GrantId", id)),
                     ERR_ACCESS_DENIED);
    assert_int_equal(
        call(bench, "ListRetirableGrants", BODY("{s:s}", "RetiringPrincipal", USER("x"))),
        ERR_KMS_INVALID_ARN);
    free(id);
    free(key);
}

/* The service uses the key for her, with the secret's encryption context. */
static void a_secret_under_another_accounts_key(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    char *create;

    as_eve(bench, ADMIN);
    create = BODY("{s:s,s:s,s:s,s:s}", "Name", "far", "ClientRequestToken", TOKEN(1),
                  "SecretString", "v", "KmsKeyId", key);
    bench->service = AWS_SECRETSMANAGER;
    bench_refused(bench, "CreateSecret", create, ERR_ACCESS_DENIED, "Access to KMS is not allowed");
    become_root(bench);
    bench->service = AWS_KMS;
    grant(bench, key,
          TO(EVE, "'GenerateDataKey','Decrypt'",
             ",'Constraints':{'EncryptionContextSubset':{'SecretVersionId':'" TOKEN(1) "'}}"));
    as_eve(bench, ADMIN);
    bench->service = AWS_SECRETSMANAGER;
    bench_do(bench, "CreateSecret", create);
    bench_do(bench, "GetSecretValue", ID("far"));
    bench_refused(bench, "PutSecretValue", PUT("far", 2, VALUE("w")), ERR_ACCESS_DENIED,
                  "Access to KMS is not allowed");
    free(create);
    free(key);
}

static void conditions_of_policies(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    static const struct {
        const char *condition;
        bool is_allowed;
    } rows[] = {
        {"'ForAllValues:StringEquals':{'kms:GrantOperations':['Decrypt','Encrypt']}", true},
        {"'ForAllValues:StringEquals':{'kms:GrantOperations':['Encrypt']}", false},
        {"'StringEquals':{'kms:GranteePrincipal':'" USER("ann") "'}", true},
        {"'StringEquals':{'kms:GranteePrincipal':'" USER("bob") "'}", false},
        {"'StringEquals':{'kms:RetiringPrincipal':'" USER("ann") "'}", true},
        {"'StringEquals':{'kms:GrantConstraintType':'EncryptionContextSubset'}", true},
        {"'StringEquals':{'kms:GrantConstraintType':'EncryptionContextEquals'}", false},
        {"'StringEquals':{'kms:EncryptionContext:a':'b'}", true},
        {"'Bool':{'kms:GrantIsForAWSResource':'true'}", false},
        {"'Bool':{'kms:GrantIsForAWSResource':'false'}", true},
        {"'StringLike':{'kms:ViaService':'*'}", false},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *document = NULL;
        enum errc code;
        assert_true(asprintf(&document,
                             STATEMENTS("{'Effect':'Allow','Action':'kms:CreateGrant','Resource':"
                                        "'*','Condition':{%s}}"),
                             rows[i].condition) > 0);
        as_ann(bench, document);
        code = call(bench, "CreateGrant",
                    body_with(key, TO(USER("ann"), "'Decrypt'",
                                      ",'RetiringPrincipal':'" USER(
                                          "ann") "','Constraints':{'"
                                                 "EncryptionContextSubset':{'a':'b'}}")));
        if ((code == OK) != rows[i].is_allowed) {
            fail_msg("%s: %s", rows[i].condition, bench->err.message);
        }
        free(document);
    }
    free(key);
}

static void a_dry_run_ends_nothing(void **state) {
    struct bench *bench = *state;
    char *key = new_key(bench);
    char *id;
    json_t *reply;

    as_ann(bench, ADMIN);
    id = ask(bench, "CreateGrant", body_with(key, TO(USER("ann"), "'Decrypt'", "")), "GrantId");
    assert_int_equal(
        call(bench, "RevokeGrant", BODY("{s:s,s:s,s:b}", "KeyId", key, "GrantId", id, "DryRun", 1)),
        ERR_KMS_DRY_RUN);
    assert_int_equal(
        call(bench, "RetireGrant", BODY("{s:s,s:s,s:b}", "KeyId", key, "GrantId", id, "DryRun", 1)),
        ERR_KMS_DRY_RUN);
    reply = bench_ok(bench, "ListGrants", with_arn("{\"KeyId\":\"%s\"}", key));
    assert_int_equal(json_array_size(json_object_get(reply, "Grants")), 1);
    json_decref(reply);
    bench_refused(bench, "RetireGrant", "{}", ERR_VALIDATION,
                  "You must specify either a grant token, or a key ID and a grant ID.");
    bench_refused(bench, "RetireGrant", "{\"GrantToken\":\"x\"}", ERR_KMS_INVALID_GRANT_TOKEN,
                  "The grant token is not valid.");
    bench_refused(bench, "ListGrants", with_arn("{\"KeyId\":\"%s\",\"Marker\":\"x\"}", key),
                  ERR_KMS_INVALID_MARKER, "The marker is not valid.");
    free(id);
    free(key);
}

static void pages(void **state) {
    enum { MANY = 7 };
    struct bench *bench = *state;
    char *key = new_key(bench);
    size_t n = 0;
    char *marker = NULL;

    as_ann(bench, ADMIN);
    for (int i = 0; i < MANY; i++) {
        grant(bench, key, TO(USER("ann"), "'Decrypt'", ",'RetiringPrincipal':'" USER("ann") "'"));
    }
    for (int turn = 0; turn < 2; turn++) {
        const char *operation = turn == 0 ? "ListGrants" : "ListRetirableGrants";
        n = 0;
        do {
            json_t *request = json_pack("{s:i,s:s*}", "Limit", 3, "Marker", marker);
            json_t *reply;
            char *body;
            json_object_set_new(request, turn == 0 ? "KeyId" : "RetiringPrincipal",
                                json_string(turn == 0 ? key : USER("ann")));
            body = packed(request);
            reply = bench_ok(bench, operation, body);
            n += json_array_size(json_object_get(reply, "Grants"));
            free(marker);
            marker = json_is_true(json_object_get(reply, "Truncated"))
                         ? strdup(text_of(reply, "NextMarker"))
                         : NULL;
            json_decref(reply);
            free(body);
        } while (marker != NULL && n < 2 * MANY);
        assert_int_equal(n, MANY);
    }
    free(key);
}

static int begin(void **state) {
    struct bench *bench = NULL;
    int code = bench_setup(state);

    bench = *state;
    bench->service = AWS_KMS;
    return code;
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, bench_teardown)
    const struct CMUnitTest tests[] = {
        TEST(what_is_no_grant_is_refused),
        TEST(a_constraint_and_a_refusal),
        TEST(an_account_decides_who_uses_its_grant),
        TEST(another_accounts_user),
        TEST(a_secret_under_another_accounts_key),
        TEST(conditions_of_policies),
        TEST(a_dry_run_ends_nothing),
        TEST(pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
