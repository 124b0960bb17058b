/* Which resource policies lock everybody out (api/access/lockout.h). The documents have single
 * quotes in place of double ones. */
#include "tests/unit/support/access_bench.h"

#include "api/access/lockout.h"

#define IAM                 "arn:aws:iam::" BENCH_ACCOUNT
#define GET                 "'Action':'secretsmanager:GetSecretValue'"
#define ALL                 "'Principal':'*','Resource':'*',"
#define VPCE                "'StringNotEquals':{'aws:sourceVpce':'vpce-1'}"
#define IF(conditions)      ALL GET ",'Condition':{" conditions "}"
#define UNLESS(key, values) IF("'StringNotLike':{'" key "':[" values "]}")
#define EXCEPT(principal)   "'NotPrincipal':{'AWS':'" principal "'},'Resource':'*'," GET
#define NOBODY              "exempts no principal that exists on this server"

static const struct {
    const char *deny; /* the members of a Deny statement */
    enum lockout_kind kind;
    const char *why; /* a part of it */
} cases[] = {
    {IF(VPCE), LOCKOUT_READS,
     "Its resource policy denies GetSecretValue to everybody, because aws:sourceVpce is never set "
     "in requests to this server."},
    {UNLESS("aws:PrincipalOrgID", "'${aws:ResourceOrgID}'"), LOCKOUT_READS, "aws:PrincipalOrgID"},
    {IF("'Null':{'aws:SourceVpc':'true'}"), LOCKOUT_READS, "aws:SourceVpc "},
    {IF("'StringEquals':{'aws:SourceVpce':'vpce-1'}"), LOCKOUT_NONE, ""},
    {IF("'ForAnyValue:StringNotLike':{'aws:PrincipalOrgPaths':'o-1/*'}"), LOCKOUT_NONE, ""},
    {IF(VPCE ",'BoolIfExists':{'aws:PrincipalIsAWSService':'false','aws:ViaAWSService':'false'}"),
     LOCKOUT_READS, "aws:sourceVpce"},
    {IF("'BoolIfExists':{'aws:MultiFactorAuthPresent':'false'}"), LOCKOUT_READS, "never true"},
    {IF("'Bool':{'aws:MultiFactorAuthPresent':'false'}"), LOCKOUT_NONE, ""},
    {UNLESS("aws:\\u001b[2J", "'x'"), LOCKOUT_READS, "aws:?[2j"},

    /* A caller can escape these. */
    {IF(VPCE ",'NotIpAddress':{'aws:SourceIp':'10.0.0.0/8'}"), LOCKOUT_NONE, ""},
    {IF("'Bool':{'aws:SecureTransport':'false'}"), LOCKOUT_NONE, ""},
    {UNLESS("aws:PrincipalTag/team", "'a'"), LOCKOUT_NONE, ""},
    {UNLESS("secretsmanager:VersionStage", "'AWSCURRENT'"), LOCKOUT_NONE, ""},
    {UNLESS("issuer.example:sub", "'a'"), LOCKOUT_NONE, ""},
    {UNLESS("aws:ResourceTag/team", "'${aws:PrincipalTag/team}'"), LOCKOUT_NONE, ""},

    /* The secret and the region are known. */
    {UNLESS("aws:RequestedRegion", "'us-east-1'"), LOCKOUT_READS, "to everybody."},
    {IF(VPCE ",'StringEquals':{'aws:RequestedRegion':'us-east-1'}"), LOCKOUT_NONE, ""},
    {IF(VPCE ",'StringEquals':{'aws:ResourceTag/TEAM':'red'}"), LOCKOUT_READS, "aws:sourceVpce"},
    {IF(VPCE ",'StringEquals':{'secretsmanager:ResourceTag/team':'blue'}"), LOCKOUT_NONE, ""},
    {"'Principal':'*','Resource':'arn:aws:secretsmanager:*:*:secret:db-*'," GET, LOCKOUT_READS, ""},
    {"'Principal':'*','Resource':'arn:aws:secretsmanager:*:*:secret:x-*'," GET, LOCKOUT_NONE, ""},

    /* The user ann exists, and no role does. */
    {UNLESS("aws:PrincipalArn", "'" IAM ":role/app','" IAM ":user/an'"), LOCKOUT_READS, NOBODY},
    {UNLESS("aws:PrincipalArn", "'arn:aws:iam::*:role/Admin_*'"), LOCKOUT_READS, NOBODY},
    {UNLESS("aws:PrincipalArn", "'" IAM ":role/app','" IAM ":user/ann'"), LOCKOUT_NONE, ""},
    {UNLESS("aws:PrincipalArn", "'arn:aws:iam::*:user/a?n'"), LOCKOUT_NONE, ""},
    {UNLESS("aws:PrincipalArn", "'arn:aws:iam::*:root'"), LOCKOUT_NONE, ""},
    {UNLESS("aws:userid", "'AROAEXAMPLEEXAMPLE123:*'"), LOCKOUT_READS, NOBODY},
    {UNLESS("aws:userid", "'AROAEXAMPLEEXAMPLE123:*','" BENCH_ACCOUNT "'"), LOCKOUT_NONE, ""},
    {UNLESS("aws:PrincipalAccount", "'999988887777'"), LOCKOUT_READS, NOBODY},
    {UNLESS("aws:PrincipalAccount", "'" BENCH_ACCOUNT "'"), LOCKOUT_NONE, ""},
    {EXCEPT("AROAEXAMPLEEXAMPLE123"), LOCKOUT_READS, "NotPrincipal " NOBODY},
    {EXCEPT(IAM ":role/app"), LOCKOUT_READS, NOBODY},
    {EXCEPT(IAM ":user/ann"), LOCKOUT_NONE, ""},
    {"'Principal':{'AWS':'" BENCH_ACCOUNT "'},'Resource':'*'," GET, LOCKOUT_READS, ""},
    {"'Principal':{'AWS':'" IAM ":user/ann'},'Resource':'*'," GET, LOCKOUT_NONE, ""},
    {"'Principal':{'AWS':'AROAEXAMPLEEXAMPLE123:me'},'Resource':'*'," GET, LOCKOUT_NONE, ""},

    {ALL "'Action':'secretsmanager:*'", LOCKOUT_READS, "and changes of the policy"},
    {ALL "'NotAction':'secretsmanager:Get*'", LOCKOUT_OTHER, "denies changes of the policy"},
    {ALL "'Action':'secretsmanager:DeleteSecret'", LOCKOUT_NONE, ""},
    {ALL "'Action':'secretsmanager:DeleteSecret','Condition':{" VPCE "}", LOCKOUT_OTHER,
     "denies secretsmanager:DeleteSecret to"},
    {"'Principal':{'CanonicalUser':'a'},'Resource':'*'," GET, LOCKOUT_READS, "cannot be evaluated"},
};

static void test_each_policy(void **state) {
    struct bench *bench = *state;
    struct lockout_checker checker = {.region = BENCH_REGION};

    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = NULL});
    bench_do(bench, "CreateSecret",
             CREATE("db", 1, ",\"Tags\":[{\"Key\":\"team\",\"Value\":\"red\"}]"));
    Redoubt__Secret *secret = bench_secret(bench, "db");
    struct view *view = view_new(bench->engine);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char document[1024];
        struct lockout found;
        (void)snprintf(document, sizeof(document),
                       "{'Version':'2012-10-17','Statement':{'Effect':'Deny',%s}}", cases[i].deny);
        free(secret->policy);
        secret->policy = quoted(document);
        assert_int_equal(lockout_check(&checker, view, BENCH_ACCOUNT, secret, &found), OK);
        if (found.kind != cases[i].kind || strstr(found.why, cases[i].why) == NULL ||
            (checker.fault != POLICY_SOUND && i + 1 < ARRAY_LEN(cases))) {
            fail_msg("%s: %d, %s", document, (int)found.kind, found.why);
        }
    }
    view_free(view);
    redoubt__secret__free_unpacked(secret, NULL);
    lockout_checker_fini(&checker);
}

static void test_a_member_of_a_group_is_not_taken_for_the_primary(void **state) {
    struct bench *bench = *state;
    struct lockout_checker checker = {.region = BENCH_REGION};
    Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;
    struct lockout found;

    bench_do(bench, "CreateSecret", CREATE("db", 1, ""));
    Redoubt__Secret *secret = bench_secret(bench, "db");
    struct view *view = view_new(bench->engine);
    secret->policy = quoted("{'Version':'2012-10-17','Statement':{'Effect':'Deny'," IF(
        "'StringNotEquals':{'secretsmanager:SecretPrimaryRegion':'sa-east-1'}") "}}");
    assert_int_equal(lockout_check(&checker, view, BENCH_ACCOUNT, secret, &found), OK);
    assert_int_equal(found.kind, LOCKOUT_READS);
    secret->group = &grouped;
    assert_int_equal(lockout_check(&checker, view, BENCH_ACCOUNT, secret, &found), OK);
    assert_int_equal(found.kind, LOCKOUT_NONE);
    secret->group = NULL;
    view_free(view);
    redoubt__secret__free_unpacked(secret, NULL);
    lockout_checker_fini(&checker);
}

static void test_a_key_policy_that_cannot_be_evaluated(void **state) {
    struct lockout_checker checker = {.region = BENCH_REGION};
    Redoubt__Key key = REDOUBT__KEY__INIT;
    char id[] = "1", policy[] = "{", arn[ARN_MAX];
    struct lockout found;

    key.id = id;
    key.policy = policy;
    assert_int_equal(lockout_check_key(&checker, NULL, BENCH_ACCOUNT, &key, 0, arn, &found), OK);
    assert_int_equal(found.kind, LOCKOUT_READS);
    lockout_checker_fini(&checker);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_policy_that_cannot_be_evaluated),
        cmocka_unit_test_setup_teardown(test_each_policy, bench_setup, bench_teardown),
        cmocka_unit_test_setup_teardown(test_a_member_of_a_group_is_not_taken_for_the_primary,
                                        bench_setup, bench_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
