/* Which statements apply to a request that stands for many: an Allow must cover all of them, and a
 * Deny needs to touch only one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/policy_blanket.h"

#include <stdio.h>
#include <string.h>

#define IAM      "iam:*"
#define DELETE   "secretsmanager:DeleteSecret"
#define ANYWHERE "'Resource':'*'"
#define ALL      "'Action':'*'," ANYWHERE

enum { DOCUMENT = 512, SCRATCH = 4096 };

struct row {
    const char *action;
    const char *elements; /* of the statement, with ' for " */
    bool allows;
    bool denies;
};

static bool applies(const struct row *row, const char *effect) {
    static const char *const address = "10.1.2.3";
    static const struct policy_key key = {.name = "aws:SourceIp", .values = &address, .n = 1};
    struct policy *policy = NULL;
    char document[DOCUMENT];
    struct arena scratch;
    const struct policy_request request = {
        .action = row->action, .is_blanket = true, .keys = &key, .n_keys = 1, .scratch = &scratch};
    bool result = false;

    (void)snprintf(document, sizeof(document),
                   "{'Version':'2012-10-17','Statement':{'Effect':'%s',%s}}", effect,
                   row->elements);
    for (char *at = strchr(document, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    assert_int_equal(policy_parse(POLICY_OF_IDENTITY, document, strlen(document), &policy),
                     POLICY_SOUND);
    arena_init(&scratch, SCRATCH);
    result = policy_blanket_applies(policy, &policy->statements[0], &request);
    arena_fini(&scratch);
    policy_free(policy);
    return result;
}

static void check(const struct row *rows, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (applies(&rows[i], "Allow") != rows[i].allows ||
            applies(&rows[i], "Deny") != rows[i].denies) {
            fail_msg("wrong for %s: %s", rows[i].action, rows[i].elements);
        }
    }
}

static void test_actions(void **state) {
    static const struct row rows[] = {
        {IAM, ALL, true, true},
        {IAM, "'Action':['s3:*','IAM:*']," ANYWHERE, true, true},
        {IAM, "'Action':'*:*'," ANYWHERE, true, true},
        {IAM, "'Action':'iam:CreateAccessKey'," ANYWHERE, false, true},
        {IAM, "'Action':'iam:?'," ANYWHERE, false, true},
        {IAM, "'Action':'*:Create*'," ANYWHERE, false, true},
        {IAM, "'Action':['ia:*','iamx:*','redoubt:*']," ANYWHERE, false, false},
        {IAM, "'NotAction':'s3:*'," ANYWHERE, true, true},
        {IAM, "'NotAction':'iam:DeleteUser'," ANYWHERE, false, true},
        {IAM, "'NotAction':['iam:*','redoubt:*']," ANYWHERE, false, false},
        {DELETE, "'Action':'secretsmanager:Del*'," ANYWHERE, true, true},
        {DELETE, "'Action':'secretsmanager:GetSecretValue'," ANYWHERE, false, false},
        {DELETE, "'NotAction':'secretsmanager:GetSecretValue'," ANYWHERE, true, true},
    };

    check(rows, ARRAY_LEN(rows));
}

static void test_resources(void **state) {
    static const struct row rows[] = {
        {IAM, "'Action':'*','Resource':'arn:aws:iam::*:user/${aws:username}'", false, true},
        {IAM, "'Action':'*','Resource':'arn:*'", false, true},
        {IAM, "'Action':'*','Resource':'arn:aws:*:*:*:*'", false, true},
        {IAM, "'Action':'*','Resource':'arn:aws:i?m::*:*'", false, true},
        {IAM, "'Action':'*','Resource':'arn:aws:secretsmanager:*:*:secret:prod/*'", false, false},
        {IAM, "'Action':'*','NotResource':'arn:aws:iam::*:user/boss'", false, true},
        {IAM, "'Action':'*','NotResource':'arn:aws:kms:*:*:*'", true, true},
        {IAM, "'Action':'*','NotResource':'*'", false, false},
        {DELETE, "'Action':'*','Resource':'arn:aws:secretsmanager:*:*:secret:prod/*'", false, true},
    };

    check(rows, ARRAY_LEN(rows));
}

static void test_conditions(void **state) {
    static const struct row rows[] = {
        {IAM, ALL ",'Condition':{'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}}", true, true},
        {IAM, ALL ",'Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}", false, false},
        {IAM, ALL ",'Condition':{'StringEquals':{'iam:PolicyARN':'x'}}", false, true},
        {IAM, ALL ",'Condition':{'StringNotEquals':{'iam:PolicyARN':'x'}}", false, true},
        {IAM, ALL ",'Condition':{'StringEqualsIfExists':{'aws:ResourceTag/a':'x'}}", false, true},
        {IAM, ALL ",'Condition':{'ForAllValues:StringEquals':{'aws:TagKeys':'a'}}", false, true},
        {IAM, ALL ",'Condition':{'StringEquals':{'aws:SourceIp':'${aws:RequestTag/a}'}}", false,
         true},
        {IAM,
         ALL ",'Condition':{'StringEquals':{'iam:PolicyARN':'x'},"
             "'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}",
         false, false},
        {DELETE, ALL ",'Condition':{'StringEquals':{'secretsmanager:ResourceTag/a':'x'}}", false,
         true},
    };

    check(rows, ARRAY_LEN(rows));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_actions),
        cmocka_unit_test(test_resources),
        cmocka_unit_test(test_conditions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
