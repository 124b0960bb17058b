/* The operations of IAM on a region in memory: what they keep and show, what they refuse and in
 * which words. */
#include "tests/unit/api/secretsmanager/ops_bench.h"

#include "storage/directory_seal.h"

#define ARN(rest) "arn:aws:iam::" BENCH_ACCOUNT ":" rest
#define ALLOW                                                                                      \
    "{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":[{\\\"Effect\\\":\\\"Allow\\\","        \
    "\\\"Action\\\":\\\"secretsmanager:GetSecretValue\\\",\\\"Resource\\\":\\\"*\\\"}]}"
#define TRUST                                                                                      \
    "{\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":[{\\\"Effect\\\":\\\"Allow\\\","        \
    "\\\"Principal\\\":{\\\"AWS\\\":\\\"" BENCH_ACCOUNT "\\\"},\\\"Action\\\":\\\"sts:AssumeRole"  \
    "\\\"}]}"
#define USER(name)        "{\"UserName\":\"" name "\"}"
#define USER_(name, rest) "{\"UserName\":\"" name "\"," rest "}"
#define ROLE_(name, rest) "{\"RoleName\":\"" name "\"," rest "}"
#define POLICY(name)      "{\"PolicyName\":\"" name "\",\"PolicyDocument\":\"" ALLOW "\"}"
#define ARN_(name)        "{\"PolicyArn\":\"" ARN("policy/" name) "\"}"

/* What is in a member, as JSON. */
static void expect_in(struct bench *bench, const char *operation, const char *body,
                      const char *member, const char *expected) {
    json_t *reply = bench_ok(bench, operation, body);

    assert_member(reply, member, expected);
    json_decref(reply);
}

static const json_t *entity(const json_t *reply, const char *member) {
    const json_t *object = json_object_get(reply, member);

    assert_true(json_is_object(object));
    return object;
}

/* --- users --- */

static void users_come_change_and_go(void **state) {
    struct bench *bench = *state;
    json_t *reply = bench_ok(bench, "CreateUser",
                             USER_("Alice", "\"Path\":\"/team/\",\"Tags\":[{\"Key\":\"a\","
                                            "\"Value\":\"1\"}]"));
    const json_t *user = entity(reply, "User");
    char id[64];

    assert_string_equal(text_of(user, "Arn"), ARN("user/team/Alice"));
    assert_int_equal(strlen(text_of(user, "UserId")), 21);
    assert_memory_equal(text_of(user, "UserId"), "AIDA", 4);
    assert_member(user, "Tags", "[{\"Key\":\"a\",\"Value\":\"1\"}]");
    (void)snprintf(id, sizeof(id), "%s", text_of(user, "UserId"));
    json_decref(reply);
    bench_refused(bench, "CreateUser", USER("alice"), ERR_ENTITY_EXISTS,
                  "User with name alice already exists.");
    bench_do(bench, "UpdateUser", USER_("alice", "\"NewUserName\":\"Bob\",\"NewPath\":\"/\""));
    bench_refused(bench, "GetUser", USER("Alice"), ERR_NO_SUCH_ENTITY,
                  "The user with name Alice cannot be found.");
    reply = bench_ok(bench, "GetUser", USER("BOB"));
    assert_string_equal(text_of(entity(reply, "User"), "Arn"), ARN("user/Bob"));
    assert_string_equal(text_of(entity(reply, "User"), "UserId"), id);
    json_decref(reply);
    bench_do(bench, "CreateUser", USER("carol"));
    bench_refused(bench, "UpdateUser", USER_("carol", "\"NewUserName\":\"bob\""), ERR_ENTITY_EXISTS,
                  "User with name bob already exists.");
    bench_do(bench, "UpdateUser", USER_("carol", "\"NewUserName\":\"CAROL\"")); /* only its case */
    bench_do(bench, "DeleteUser", USER("Carol"));
    bench_refused(bench, "DeleteUser", USER("carol"), ERR_NO_SUCH_ENTITY,
                  "The user with name carol cannot be found.");
}

static void the_root_is_shown_as_a_user(void **state) {
    struct bench *bench = *state;
    json_t *reply = bench_ok(bench, "GetUser", "{}");

    assert_string_equal(text_of(entity(reply, "User"), "Arn"), ARN("root"));
    assert_string_equal(text_of(entity(reply, "User"), "UserId"), BENCH_ACCOUNT);
    json_decref(reply);
}

/* A page at a time, all of them once, in order of name, and no other account's. */
static void lists_have_pages(void **state) {
    struct bench *bench = *state;
    static const char *const names[] = {"eve", "Dan", "bob", "alice", "carol"};
    char body[256] = "{\"MaxItems\":2}";
    char found[128] = "";
    bool has_more = true;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        (void)snprintf(body, sizeof(body), "{\"UserName\":\"%s\",\"Path\":\"%s\"}", names[i],
                       i % 2 == 0 ? "/a/" : "/b/");
        bench_do(bench, "CreateUser", body);
    }
    (void)snprintf(body, sizeof(body), "{\"MaxItems\":2}");
    for (int pages = 1; has_more; pages++) {
        json_t *reply = bench_ok(bench, "ListUsers", body);
        const json_t *users = json_object_get(reply, "Users");
        for (size_t i = 0; i < json_array_size(users); i++) {
            size_t len = strlen(found);
            (void)snprintf(found + len, sizeof(found) - len, "%s ",
                           text_of(json_array_get(users, i), "UserName"));
        }
        has_more = json_is_true(json_object_get(reply, "IsTruncated"));
        assert_int_equal(has_more, pages < 3);
        if (has_more) {
            (void)snprintf(body, sizeof(body), "{\"MaxItems\":2,\"Marker\":\"%s\"}",
                           text_of(reply, "Marker"));
        }
        json_decref(reply);
    }
    assert_string_equal(found, "alice bob carol Dan eve ");
    expect_in(bench, "ListUsers", "{\"PathPrefix\":\"/c\"}", "Users", "[]");
    bench_refused(bench, "ListUsers", "{\"Marker\":\"a/b\"}", ERR_VALIDATION,
                  "Invalid Marker: a/b");
}

static void tags_are_told_apart_without_case(void **state) {
    struct bench *bench = *state;

    bench_do(bench, "CreateUser", USER("alice"));
    bench_do(bench, "TagUser",
             USER_("alice", "\"Tags\":[{\"Key\":\"Team\",\"Value\":\"a\"},"
                            "{\"Key\":\"x\",\"Value\":\"\"}]"));
    bench_do(bench, "TagUser", USER_("alice", "\"Tags\":[{\"Key\":\"team\",\"Value\":\"b\"}]"));
    expect_in(bench, "ListUserTags", USER("alice"), "Tags",
              "[{\"Key\":\"team\",\"Value\":\"b\"},{\"Key\":\"x\",\"Value\":\"\"}]");
    expect_in(bench, "ListUserTags", USER_("alice", "\"MaxItems\":1,\"Marker\":\"1\""), "Tags",
              "[{\"Key\":\"x\",\"Value\":\"\"}]");
    bench_refused(bench, "TagUser",
                  USER_("alice", "\"Tags\":[{\"Key\":\"k\",\"Value\":\"\"},"
                                 "{\"Key\":\"K\",\"Value\":\"\"}]"),
                  ERR_INVALID_INPUT,
                  "Duplicate tag keys found. Please note that Tag keys are case insensitive.");
    bench_refused(bench, "TagUser", USER_("alice", "\"Tags\":[{\"Key\":\"aws:k\",\"Value\":\"\"}]"),
                  ERR_INVALID_INPUT, "Tag keys beginning with aws: are reserved for system use.");
    bench_do(bench, "UntagUser", USER_("alice", "\"TagKeys\":[\"TEAM\",\"nothing\"]"));
    expect_in(bench, "ListUserTags", USER("alice"), "Tags", "[{\"Key\":\"x\",\"Value\":\"\"}]");
}

/* --- access keys --- */

/* The entry of a key, owned. */
static Redoubt__DirectoryEntry *stored_key(struct bench *bench, const char *id) {
    struct view *view = view_new(bench->engine);
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;

    assert_true(directory_name(&name, DIRECTORY_ACCESS_KEY, "", id));
    assert_int_equal(view_directory_entry(view, name.text, &entry), OK);
    view_free(view);
    return entry;
}

static void a_key_is_shown_once_and_kept_sealed(void **state) {
    struct bench *bench = *state;
    Redoubt__DirectoryEntry *entry;
    struct secret opened;
    json_t *reply;
    const char *id;
    const char *secret;

    bench_raise_level(bench);
    bench_do(bench, "CreateUser", USER("alice"));
    reply = bench_ok(bench, "CreateAccessKey", USER("alice"));
    id = text_of(entity(reply, "AccessKey"), "AccessKeyId");
    secret = text_of(entity(reply, "AccessKey"), "SecretAccessKey");
    assert_int_equal(strlen(id), 20);
    assert_int_equal(strlen(secret), 40);
    entry = stored_key(bench, id);
    assert_non_null(entry);
    assert_string_equal(entry->access_key->user, "alice");
    assert_null(memmem(entry->access_key->secret.data, entry->access_key->secret.len, secret, 10));
    assert_int_equal(directory_secret_open(bench->keyring, entry, &opened), OK);
    assert_int_equal(opened.len, 40);
    assert_memory_equal(opened.data, secret, 40);
    secret_fini(&opened);
    entry->access_key->user[0] = 'A'; /* the ciphertext is bound to the owner */
    assert_int_equal(directory_secret_open(bench->keyring, entry, &opened), ERR_CRYPTO);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    json_decref(reply);
    reply = bench_ok(bench, "ListAccessKeys", USER("alice"));
    assert_members(json_array_get(json_object_get(reply, "AccessKeyMetadata"), 0),
                   "UserName AccessKeyId Status CreateDate");
    json_decref(reply);
}

static void keys_are_counted_and_belong_to_somebody(void **state) {
    struct bench *bench = *state;
    json_t *reply;
    char id[32];
    char body[256];
    Redoubt__DirectoryEntry *entry;
    struct secret opened;

    bench_raise_level(bench);
    bench_do(bench, "CreateUser", USER("alice"));
    bench_do(bench, "CreateUser", USER("bob"));
    reply = bench_ok(bench, "CreateAccessKey", USER("alice"));
    (void)snprintf(id, sizeof(id), "%s", text_of(entity(reply, "AccessKey"), "AccessKeyId"));
    json_decref(reply);
    bench_do(bench, "CreateAccessKey", USER("alice"));
    bench_refused(bench, "CreateAccessKey", USER("alice"), ERR_IAM_LIMIT_EXCEEDED,
                  "Cannot exceed quota for AccessKeysPerUser: 2");
    bench_refused(bench, "DeleteUser", USER("alice"), ERR_DELETE_CONFLICT,
                  "Cannot delete entity, must delete access keys first.");
    (void)snprintf(body, sizeof(body), "{\"UserName\":\"bob\",\"AccessKeyId\":\"%s\"}", id);
    assert_int_equal(bench_call(bench, "DeleteAccessKey", body, &reply), ERR_NO_SUCH_ENTITY);
    (void)snprintf(body, sizeof(body),
                   "{\"UserName\":\"alice\",\"AccessKeyId\":\"%s\",\"Status\":\"Inactive\"}", id);
    bench_do(bench, "UpdateAccessKey", body);
    entry = stored_key(bench, id);
    assert_false(entry->access_key->active);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    bench_do(bench, "UpdateUser", USER_("alice", "\"NewUserName\":\"carol\""));
    entry = stored_key(bench, id);
    assert_string_equal(entry->access_key->user, "carol");
    assert_int_equal(directory_secret_open(bench->keyring, entry, &opened), OK);
    secret_fini(&opened);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    (void)snprintf(body, sizeof(body), "{\"AccessKeyId\":\"%s\"}", id);
    expect_in(bench, "GetAccessKeyLastUsed", body, "UserName", "\"carol\"");
    (void)snprintf(body, sizeof(body), "{\"UserName\":\"carol\",\"AccessKeyId\":\"%s\"}", id);
    bench_do(bench, "DeleteAccessKey", body);
    assert_null(stored_key(bench, id));
}

static void the_root_has_keys_too(void **state) {
    struct bench *bench = *state;

    expect_in(bench, "ListAccessKeys", "{}", "AccessKeyMetadata", "[]");
    bench_do(bench, "CreateAccessKey", "{}");
    bench_do(bench, "CreateAccessKey", "{}");
    bench_refused(bench, "CreateAccessKey", "{}", ERR_IAM_LIMIT_EXCEEDED,
                  "Cannot exceed quota for AccessKeysPerUser: 2");
}

/* --- policies --- */

static void inline_policies(void **state) {
    struct bench *bench = *state;
    json_t *reply;

    bench_do(bench, "CreateUser", USER("alice"));
    bench_do(bench, "PutUserPolicy",
             USER_("alice", "\"PolicyName\":\"z\",\"PolicyDocument\":\"" ALLOW "\""));
    bench_do(bench, "PutUserPolicy",
             USER_("alice", "\"PolicyName\":\"a\",\"PolicyDocument\":\"" ALLOW "\""));
    expect_in(bench, "ListUserPolicies", USER("alice"), "PolicyNames", "[\"a\",\"z\"]");
    reply = bench_ok(bench, "GetUserPolicy", USER_("alice", "\"PolicyName\":\"a\""));
    assert_non_null(strstr(text_of(reply, "PolicyDocument"),
                           "%7B%22Version%22%3A%222012-10-17%22%2C%22Statement%22%3A%5B%7B"));
    json_decref(reply);
    bench_refused(bench, "PutUserPolicy",
                  USER_("alice", "\"PolicyName\":\"b\",\"PolicyDocument\":\"{\""),
                  ERR_IAM_MALFORMED_POLICY, "This policy contains invalid Json");
    bench_refused(
        bench, "PutUserPolicy", USER_("alice", "\"PolicyName\":\"b\",\"PolicyDocument\":\"{}\""),
        ERR_IAM_MALFORMED_POLICY,
        "Syntax errors in policy. Statement must be an object, or a list that is not empty.");
    bench_refused(bench, "PutUserPolicy", /* a user's policy has no principal */
                  USER_("alice", "\"PolicyName\":\"b\",\"PolicyDocument\":\"" TRUST "\""),
                  ERR_IAM_MALFORMED_POLICY,
                  "Syntax errors in policy. Statement 1: Exactly one of Resource and NotResource "
                  "is required.");
    bench_refused(bench, "DeleteUser", USER("alice"), ERR_DELETE_CONFLICT,
                  "Cannot delete entity, must delete policies first.");
    bench_do(bench, "DeleteUserPolicy", USER_("alice", "\"PolicyName\":\"a\""));
    bench_refused(bench, "GetUserPolicy", USER_("alice", "\"PolicyName\":\"a\""),
                  ERR_NO_SUCH_ENTITY, "The user policy with name a cannot be found.");
    expect_in(bench, "ListUserPolicies", USER("alice"), "PolicyNames", "[\"z\"]");
}

static void attachments_are_counted(void **state) {
    struct bench *bench = *state;
    json_t *reply;

    bench_do(bench, "CreatePolicy", POLICY("read"));
    bench_do(bench, "CreateUser", USER("alice"));
    bench_do(bench, "CreateRole",
             ROLE_("deploy", "\"AssumeRolePolicyDocument\":\"" TRUST
                             "\",\"PermissionsBoundary\":\"" ARN("policy/read") "\""));
    for (int i = 0; i < 2; i++) { /* the second time it is there already */
        bench_do(bench, "AttachUserPolicy",
                 USER_("alice", "\"PolicyArn\":\"" ARN("policy/read") "\""));
    }
    reply = bench_ok(bench, "GetPolicy", ARN_("read"));
    assert_int_equal((int)number_of(entity(reply, "Policy"), "AttachmentCount"), 1);
    assert_int_equal((int)number_of(entity(reply, "Policy"), "PermissionsBoundaryUsageCount"), 1);
    json_decref(reply);
    expect_in(bench, "ListAttachedUserPolicies", USER("alice"), "AttachedPolicies",
              "[{\"PolicyName\":\"read\",\"PolicyArn\":\"" ARN("policy/read") "\"}]");
    reply = bench_ok(bench, "ListEntitiesForPolicy", ARN_("read"));
    assert_int_equal(json_array_size(json_object_get(reply, "PolicyUsers")), 1);
    assert_int_equal(json_array_size(json_object_get(reply, "PolicyRoles")), 1);
    json_decref(reply);
    bench_refused(bench, "DeletePolicy", ARN_("read"), ERR_DELETE_CONFLICT,
                  "Cannot delete a policy attached to entities.");
    bench_refused(bench, "DeleteUser", USER("alice"), ERR_DELETE_CONFLICT,
                  "Cannot delete entity, must detach all policies first.");
    bench_do(bench, "DetachUserPolicy", USER_("alice", "\"PolicyArn\":\"" ARN("policy/read") "\""));
    bench_refused(bench, "DetachUserPolicy",
                  USER_("alice", "\"PolicyArn\":\"" ARN("policy/read") "\""), ERR_NO_SUCH_ENTITY,
                  "Policy " ARN("policy/read") " was not found.");
    bench_refused(bench, "DeletePolicy", ARN_("read"), ERR_DELETE_CONFLICT,
                  "Cannot delete a policy attached to entities.");
    bench_do(bench, "DeleteRole", "{\"RoleName\":\"deploy\"}"); /* its boundary goes with it */
    bench_do(bench, "DeletePolicy", ARN_("read"));
    bench_refused(bench, "GetPolicy", ARN_("read"), ERR_NO_SUCH_ENTITY,
                  "Policy " ARN("policy/read") " was not found.");
}

static void boundaries_are_counted(void **state) {
    struct bench *bench = *state;

    bench_do(bench, "CreatePolicy", POLICY("one"));
    bench_do(bench, "CreatePolicy", POLICY("two"));
    bench_do(bench, "CreateUser", USER("alice"));
    bench_do(bench, "PutUserPermissionsBoundary",
             USER_("alice", "\"PermissionsBoundary\":\"" ARN("policy/one") "\""));
    bench_do(bench, "PutUserPermissionsBoundary",
             USER_("alice", "\"PermissionsBoundary\":\"" ARN("policy/two") "\""));
    bench_do(bench, "DeletePolicy", ARN_("one"));
    bench_refused(bench, "PutUserPermissionsBoundary",
                  USER_("alice", "\"PermissionsBoundary\":\"" ARN("policy/one") "\""),
                  ERR_NO_SUCH_ENTITY,
                  "Scope ARN: " ARN("policy/one") " does not exist or is not attachable.");
    bench_do(bench, "DeleteUserPermissionsBoundary", USER("alice"));
    bench_do(bench, "DeletePolicy", ARN_("two"));
}

static void policies_have_versions(void **state) {
    struct bench *bench = *state;
    const char *more = "{\"PolicyArn\":\"" ARN("policy/read") "\",\"PolicyDocument\":\"" ALLOW
                                                              "\",\"SetAsDefault\":true}";
    json_t *reply;

    bench_do(bench, "CreatePolicy", POLICY("read"));
    bench_refused(bench, "CreatePolicy", POLICY("READ"), ERR_ENTITY_EXISTS,
                  "A policy called READ already exists. Duplicate names are not allowed.");
    for (int i = 2; i <= LIMIT_POLICY_VERSIONS; i++) {
        bench_do(bench, "CreatePolicyVersion", more);
    }
    assert_int_equal(bench_call(bench, "CreatePolicyVersion", more, &reply),
                     ERR_IAM_LIMIT_EXCEEDED);
    bench_refused(bench, "DeletePolicyVersion",
                  "{\"PolicyArn\":\"" ARN("policy/read") "\",\"VersionId\":\"v5\"}",
                  ERR_DELETE_CONFLICT, "Cannot delete the default version of a policy.");
    bench_do(bench, "SetDefaultPolicyVersion",
             "{\"PolicyArn\":\"" ARN("policy/read") "\",\"VersionId\":\"v2\"}");
    bench_do(bench, "DeletePolicyVersion",
             "{\"PolicyArn\":\"" ARN("policy/read") "\",\"VersionId\":\"v5\"}");
    reply = bench_ok(bench, "CreatePolicyVersion", more); /* numbers are not used again */
    assert_string_equal(text_of(entity(reply, "PolicyVersion"), "VersionId"), "v6");
    json_decref(reply);
    reply = bench_ok(bench, "ListPolicyVersions", ARN_("read"));
    assert_int_equal(json_array_size(json_object_get(reply, "Versions")), 5);
    json_decref(reply);
    assert_int_equal(bench_call(bench, "DeletePolicy", ARN_("read"), &reply), ERR_DELETE_CONFLICT);
}

/* Those that AWS brings along can be attached, and not changed. */
static void everybody_has_some_policies(void **state) {
    struct bench *bench = *state;
    json_t *reply = bench_ok(bench, "ListPolicies", "{\"Scope\":\"AWS\"}");
    const json_t *policies = json_object_get(reply, "Policies");

    assert_true(json_array_size(policies) >= 3);
    bench_raise_level(bench);
    bench_do(bench, "CreateUser", USER("alice"));
    for (size_t i = 0; i < json_array_size(policies); i++) {
        char body[256];
        json_t *version;
        (void)snprintf(body, sizeof(body), "{\"UserName\":\"alice\",\"PolicyArn\":\"%s\"}",
                       text_of(json_array_get(policies, i), "Arn"));
        bench_do(bench, "AttachUserPolicy", body);
        bench_do(bench, "DetachUserPolicy", body);
        (void)snprintf(body, sizeof(body), "{\"PolicyArn\":\"%s\",\"VersionId\":\"%s\"}",
                       text_of(json_array_get(policies, i), "Arn"),
                       text_of(json_array_get(policies, i), "DefaultVersionId"));
        version = bench_ok(bench, "GetPolicyVersion", body);
        assert_non_null(json_object_get(entity(version, "PolicyVersion"), "Document"));
        json_decref(version);
    }
    json_decref(reply);
    bench_refused(bench, "DeletePolicy",
                  "{\"PolicyArn\":\"arn:aws:iam::aws:policy/AdministratorAccess\"}",
                  ERR_ACCESS_DENIED,
                  "Policy arn:aws:iam::aws:policy/AdministratorAccess is an AWS managed policy and "
                  "cannot be changed.");
    bench_refused(bench, "GetPolicy", "{\"PolicyArn\":\"arn:aws:iam::123:user/whoever\"}",
                  ERR_INVALID_INPUT, "ARN arn:aws:iam::123:user/whoever is not valid.");
    bench_refused(bench, "GetPolicy", "{\"PolicyArn\":\"arn:aws:iam::210987654321:policy/x\"}",
                  ERR_NO_SUCH_ENTITY, "Policy arn:aws:iam::210987654321:policy/x was not found.");
}

/* --- roles --- */

static void roles_have_trust_policies(void **state) {
    struct bench *bench = *state;
    json_t *reply;

    bench_refused(
        bench, "CreateRole", ROLE_("deploy", "\"AssumeRolePolicyDocument\":\"" ALLOW "\""),
        ERR_IAM_MALFORMED_POLICY,
        "Syntax errors in policy. Statement 1: This action is not of the form SERVICE:NAME, or its "
        "service does not fit the kind of policy: \"secretsmanager:GetSecretValue\".");
    bench_do(bench, "CreateRole",
             ROLE_("deploy", "\"AssumeRolePolicyDocument\":\"" TRUST "\",\"Description\":\"d\""));
    bench_do(bench, "UpdateRole", ROLE_("deploy", "\"MaxSessionDuration\":7200"));
    reply = bench_ok(bench, "GetRole", "{\"RoleName\":\"deploy\"}");
    assert_string_equal(text_of(entity(reply, "Role"), "Arn"), ARN("role/deploy"));
    assert_string_equal(text_of(entity(reply, "Role"), "Description"), "d");
    assert_int_equal((int)number_of(entity(reply, "Role"), "MaxSessionDuration"), 7200);
    json_decref(reply);
    reply = bench_ok(bench, "UpdateRoleDescription", ROLE_("deploy", "\"Description\":\"e\""));
    assert_string_equal(text_of(entity(reply, "Role"), "Description"), "e");
    json_decref(reply);
    bench_refused(
        bench, "UpdateAssumeRolePolicy", ROLE_("deploy", "\"PolicyDocument\":\"" ALLOW "\""),
        ERR_IAM_MALFORMED_POLICY,
        "Syntax errors in policy. Statement 1: This action is not of the form SERVICE:NAME, or its "
        "service does not fit the kind of policy: \"secretsmanager:GetSecretValue\".");
    bench_do(bench, "DeleteRole", "{\"RoleName\":\"deploy\"}");
    bench_refused(bench, "GetRole", "{\"RoleName\":\"deploy\"}", ERR_NO_SUCH_ENTITY,
                  "The role with name deploy cannot be found.");
}

static int setup(void **state) {
    int failed = bench_setup(state);

    ((struct bench *)*state)->service = AWS_IAM;
    return failed;
}

int main(void) {
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, bench_teardown)
    const struct CMUnitTest tests[] = {
        TEST(users_come_change_and_go),
        TEST(the_root_is_shown_as_a_user),
        TEST(lists_have_pages),
        TEST(tags_are_told_apart_without_case),
        TEST(a_key_is_shown_once_and_kept_sealed),
        TEST(keys_are_counted_and_belong_to_somebody),
        TEST(the_root_has_keys_too),
        TEST(inline_policies),
        TEST(attachments_are_counted),
        TEST(boundaries_are_counted),
        TEST(policies_have_versions),
        TEST(everybody_has_some_policies),
        TEST(roles_have_trust_policies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
