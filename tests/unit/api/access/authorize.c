/* Who may do what, by the operations themselves: docs/reference/aws.md 1.7, 3.3, 3.12, 5 and 8. */
#include "tests/unit/support/access_bench.h"

#define ANN "arn:aws:iam::" BENCH_ACCOUNT ":user/ann"
#define MAY_NOT(who, action, resource, reason)                                                     \
    "User: " who " is not authorized to perform: secretsmanager:" action resource " " reason
#define NO_IDENTITY(action)                                                                        \
    "because no identity-based policy allows the secretsmanager:" action " action"
#define NO_RESOURCE(action)                                                                        \
    "because no resource-based policy allows the secretsmanager:" action " action"
#define ACROSS                                                                                     \
    "You can't access a secret from a different AWS account if you encrypt the secret with the "   \
    "default KMS service key."
#define NO_KMS "Access to KMS is not allowed"

static void ann(struct bench *bench, const char *document) {
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = document});
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
}

/* Makes the secret as root, and gives its ARN; one buffer. */
static const char *make(struct bench *bench, const char *body) {
    static char arn[256];
    json_t *reply;

    become_root(bench);
    reply = bench_ok(bench, "CreateSecret", body);
    (void)snprintf(arn, sizeof(arn), "%s", text_of(reply, "ARN"));
    json_decref(reply);
    return arn;
}

static void put_policy(struct bench *bench, const char *name, const char *document) {
    char *text = quoted(document);
    json_t *body = json_pack("{s:s, s:s}", "SecretId", name, "ResourcePolicy", text);
    char *packed = json_dumps(body, 0);

    bench_do(bench, "PutResourcePolicy", packed);
    free(packed);
    json_decref(body);
    free(text);
}

/* --- one account -------------------------------------------------------------------------- */

/* 1.7: the full ARN of what is there, the text as typed of what is not; before the existence check.
 */
static void a_user_of_two_statements(void **state) {
    struct bench *bench = *state;
    char sentence[1024];
    char arn[256];
    json_t *reply;

    (void)snprintf(arn, sizeof(arn), "%s", make(bench, CREATE("ops/db", 1, VALUE("o"))));
    (void)make(bench, CREATE("team/db", 2, VALUE("t")));
    ann(bench,
        STATEMENTS(GRANT("['secretsmanager:GetSecretValue','secretsmanager:Describe*']",
                         "'" SECRETS "team/*'") "," GRANT("'secretsmanager:ListSecrets'", "'*'")));
    reply = bench_ok(bench, "GetSecretValue", ID("team/db"));
    assert_string_equal(text_of(reply, "SecretString"), "t");
    json_decref(reply);
    bench_do(bench, "DescribeSecret", ID("team/db"));
    bench_do(bench, "ListSecrets", "{}");
    (void)snprintf(
        sentence, sizeof(sentence),
        MAY_NOT(ANN, "GetSecretValue", " on resource: %s", NO_IDENTITY("GetSecretValue")), arn);
    bench_refused(bench, "GetSecretValue", ID("ops/db"), ERR_ACCESS_DENIED, sentence);
    bench_refused(
        bench, "GetSecretValue", ID("ops/none"), ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "GetSecretValue", " on resource: ops/none", NO_IDENTITY("GetSecretValue")));
    bench_refused(bench, "GetSecretValue", ID("team/none"), ERR_RESOURCE_NOT_FOUND, NOT_FOUND);
    bench_refused(bench, "GetRandomPassword", "{}", ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "GetRandomPassword", "", NO_IDENTITY("GetRandomPassword")));
    bench_refused(
        bench, "CreateSecret", CREATE("team/new", 3, ""), ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "CreateSecret", " on resource: team/new", NO_IDENTITY("CreateSecret")));
    /* Who may everything learns what is not there. */
    ann(bench, ADMIN);
    bench_refused(bench, "GetSecretValue", ID("ops/none"), ERR_RESOURCE_NOT_FOUND, NOT_FOUND);
    /* Who is gone may nothing. */
    become(bench, CALLER_USER, BENCH_ACCOUNT, "bob");
    bench_refused(bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
                  MAY_NOT("arn:aws:iam::" BENCH_ACCOUNT ":user/bob", "ListSecrets", "",
                          NO_IDENTITY("ListSecrets")));
}

/* A secret to be has no suffix yet: patterns with room for one are about it. */
static void names_to_be(void **state) {
    struct bench *bench = *state;
    static const struct {
        const char *pattern;
        bool may;
    } rows[] = {{"a/*", true},   {"a/db-??????", true},  {"a/db*", true},
                {"a/db", false}, {"a/db-AbCdEf", false}, {"b/*", false}};

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char document[512];
        json_t *reply = NULL;

        (void)snprintf(document, sizeof(document),
                       STATEMENTS(GRANT("'secretsmanager:CreateSecret'", "'" SECRETS "%s'")),
                       rows[i].pattern);
        ann(bench, document);
        assert_int_equal(bench_call(bench, "CreateSecret", CREATE("a/db", 1, VALUE("v")), &reply),
                         rows[i].may ? OK : ERR_ACCESS_DENIED);
        json_decref(reply);
    }
}

static void each_kind_of_policy_has_its_say(void **state) {
    struct bench *bench = *state;
    static const char *session;
    static char deny[] =
        "{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"*\",\"Resource\":\"*\"}}";
    static char other[] = "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"secretsmanager:Get*\","
                          "\"Resource\":\"*\"}}";

    put_managed(bench, "all", ADMIN);
    put_managed(bench, "Reads", STATEMENTS(GRANT("'secretsmanager:Get*'", "'*'")));
    put_managed(bench, "none", STATEMENTS(REFUSE("'*'", "'*'")));
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.attached = "all"});
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
    bench_do(bench, "ListSecrets", "{}");
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.attached = "all", .boundary = "reads"});
    bench_do(bench, "GetRandomPassword", "{}");
    bench_refused(bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "ListSecrets", "",
                          "because no permissions boundary allows the secretsmanager:ListSecrets "
                          "action"));
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = ADMIN, .boundary = "none"});
    bench_refused(
        bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "ListSecrets", "", "with an explicit deny in a permissions boundary"));
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = ADMIN, .attached = "none"});
    bench_refused(
        bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "ListSecrets", "", "with an explicit deny in an identity-based policy"));
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = ADMIN});
    bench->caller.session_policies = &session;
    bench->caller.n_session_policies = 1;
    session = other;
    bench_do(bench, "GetRandomPassword", "{}");
    bench_refused(
        bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "ListSecrets", "",
                "because no session policy allows the secretsmanager:ListSecrets action"));
    session = deny;
    bench_refused(bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "ListSecrets", "", "with an explicit deny in a session policy"));
}

/* What cannot be read could have refused anything. */
static void what_is_not_known_refuses(void **state) {
    struct bench *bench = *state;
    Redoubt__Secret *secret;

    (void)make(bench, CREATE("s", 1, VALUE("v")));
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = ADMIN, .attached = "absent"});
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
    bench_refused(
        bench, "ListSecrets", "{}", ERR_ACCESS_DENIED,
        MAY_NOT(ANN, "ListSecrets", "", "with an explicit deny in an identity-based policy"));
    ann(bench, "a newer release's policy");
    assert_int_equal(bench_call(bench, "ListSecrets", "{}", &(json_t *){NULL}), ERR_ACCESS_DENIED);
    ann(bench, ADMIN);
    secret = bench_secret(bench, "s");
    free(secret->policy);
    secret->policy = strdup("a newer release's policy");
    bench_put_secret(bench, secret);
    assert_int_equal(bench_call(bench, "DescribeSecret", ID("s"), &(json_t *){NULL}),
                     ERR_ACCESS_DENIED);
    become_root(bench);
    bench_do(bench, "DeleteResourcePolicy", ID("s"));
    ann(bench, ADMIN);
    bench_do(bench, "DescribeSecret", ID("s"));
}

/* 8.3: the secret's own policy in the same account, also for the root. */
static void the_secrets_policy(void **state) {
    struct bench *bench = *state;
    char sentence[1024];
    char arn[256];

    (void)snprintf(arn, sizeof(arn), "%s", make(bench, CREATE("s", 1, VALUE("v"))));
    put_policy(bench, "s",
               STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" ANN
                          "'},'Action':'secretsmanager:GetSecretValue','Resource':'*'}"));
    ann(bench, NULL);
    bench_do(bench, "GetSecretValue", ID("s"));
    assert_int_equal(bench_call(bench, "DescribeSecret", ID("s"), &(json_t *){NULL}),
                     ERR_ACCESS_DENIED);
    /* An account that is named delegates, and no more. */
    become_root(bench);
    put_policy(bench, "s",
               STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" BENCH_ACCOUNT
                          "'},'Action':'*','Resource':'*'}"));
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
    assert_int_equal(bench_call(bench, "GetSecretValue", ID("s"), &(json_t *){NULL}),
                     ERR_ACCESS_DENIED);
    become_root(bench);
    put_policy(
        bench, "s",
        STATEMENTS("{'Effect':'Deny','Principal':'*','Action':'secretsmanager:GetSecretValue'"
                   ",'Resource':'*'}"));
    (void)snprintf(sentence, sizeof(sentence),
                   MAY_NOT("arn:aws:iam::" BENCH_ACCOUNT ":root", "GetSecretValue",
                           " on resource: %s", "with an explicit deny in a resource-based policy"),
                   arn);
    bench_refused(bench, "GetSecretValue", ID("s"), ERR_ACCESS_DENIED, sentence);
}

/* 8.1: operations that need more than one action. */
static void actions_besides(void **state) {
    struct bench *bench = *state;
    static const char create[] = "'secretsmanager:CreateSecret'";
    char document[512];

    (void)snprintf(document, sizeof(document), STATEMENTS(GRANT("%s", "'*'")), create);
    ann(bench, document);
    bench_do(bench, "CreateSecret", CREATE("a", 1, ""));
    bench_refused(bench, "CreateSecret",
                  CREATE("b", 2, ",\"Tags\":[{\"Key\":\"k\",\"Value\":\"v\"}]"), ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "TagResource", " on resource: b", NO_IDENTITY("TagResource")));
    bench_refused(bench, "CreateSecret",
                  CREATE("b", 2, ",\"AddReplicaRegions\":[{\"Region\":\"eu-west-1\"}]"),
                  ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "ReplicateSecretToRegions", " on resource: b",
                          NO_IDENTITY("ReplicateSecretToRegions")));
    ann(bench, STATEMENTS(GRANT("'secretsmanager:BatchGetSecretValue'", "'*'")));
    bench_refused(bench, "BatchGetSecretValue",
                  "{\"Filters\":[{\"Key\":\"name\",\"Values\":[\"a\"]}]}", ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "ListSecrets", "", NO_IDENTITY("ListSecrets")));
    ann(bench, STATEMENTS(GRANT("'secretsmanager:ValidateResourcePolicy'", "'*'")));
    bench_refused(bench, "ValidateResourcePolicy", "{\"ResourcePolicy\":\"{}\"}", ERR_ACCESS_DENIED,
                  MAY_NOT(ANN, "PutResourcePolicy", "", NO_IDENTITY("PutResourcePolicy")));
}

/* 3.13: each secret is a matter of its own. */
static void a_batch_is_judged_one_by_one(void **state) {
    struct bench *bench = *state;
    json_t *reply;

    (void)make(bench, CREATE("a", 1, VALUE("one")));
    (void)make(bench, CREATE("b", 2, VALUE("two")));
    ann(bench, STATEMENTS(GRANT("'secretsmanager:BatchGetSecretValue'", "'*'") "," GRANT(
                   "'secretsmanager:GetSecretValue'", "'" SECRETS "a-*'")));
    reply = bench_ok(bench, "BatchGetSecretValue", "{\"SecretIdList\":[\"a\",\"b\",\"c\"]}");
    assert_int_equal(json_array_size(json_object_get(reply, "SecretValues")), 1);
    assert_int_equal(json_array_size(json_object_get(reply, "Errors")), 2);
    for (size_t i = 0; i < 2; i++) {
        const json_t *failure = json_array_get(json_object_get(reply, "Errors"), i);
        assert_string_equal(text_of(failure, "ErrorCode"), "AccessDeniedException");
    }
    json_decref(reply);
}

/* --- condition keys ----------------------------------------------------------------------- */

/* 8.2: a statement that asks for the key allows exactly those requests. */
static const struct {
    const char *condition;
    const char *operation;
    const char *body;
    bool may;
    enum caller_kind kind;
} conditions[] = {
#define GET       "GetSecretValue"
#define IS(k, v)  "'StringEquals':{'" k "':'" v "'}"
#define HAS(k, v) "'Null':{'" k "':'" v "'}"
    {IS("secretsmanager:VersionStage", "AWSCURRENT"), GET, ID("s"), false, CALLER_USER},
    {IS("secretsmanager:VersionStage", "AWSCURRENT"), GET,
     ID_("s", "\"VersionStage\":\"AWSCURRENT\""), true, CALLER_USER},
    {HAS("secretsmanager:VersionStage", "true"), GET, ID("s"), true, CALLER_USER},
    {IS("secretsmanager:ResourceTag/Team", "blue"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:ResourceTag/team", "blue"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:ResourceTag/team", "red"), GET, ID("s"), false, CALLER_USER},
    {IS("aws:ResourceTag/team", "${aws:PrincipalTag/team}"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:PrincipalTag/Team", "red"), GET, ID("s"), false, CALLER_USER},
    {"'ArnLike':{'secretsmanager:SecretId':'" SECRETS "s-*'}", GET, ID("s"), true, CALLER_USER},
    {IS("secretsmanager:SecretPrimaryRegion", BENCH_REGION), GET, ID("s"), true, CALLER_USER},
    {"'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}", GET, ID("s"), true, CALLER_USER},
    {"'IpAddress':{'aws:SourceIp':'198.51.100.0/24'}", GET, ID("s"), false, CALLER_USER},
    {"'Bool':{'aws:SecureTransport':'true'}", GET, ID("s"), true, CALLER_USER},
    {"'DateLessThan':{'aws:CurrentTime':'2023-11-15T00:00:00Z'}", GET, ID("s"), true, CALLER_USER},
    {"'DateLessThan':{'aws:CurrentTime':'2023-11-14T00:00:00Z'}", GET, ID("s"), false, CALLER_USER},
    {"'NumericEquals':{'aws:EpochTime':'1700000000'}", GET, ID("s"), true, CALLER_USER},
    {IS("aws:username", "ann"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:username", "ann"), GET, ID("s"), false, CALLER_ROLE},
    {IS("aws:userid", "AIDAEXAMPLE"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:PrincipalType", "User"), GET, ID("s"), true, CALLER_USER},
    {IS("aws:PrincipalType", "AssumedRole"), GET, ID("s"), true, CALLER_ROLE},
    {IS("aws:PrincipalAccount", BENCH_ACCOUNT), GET, ID("s"), true, CALLER_USER},
    {IS("aws:PrincipalArn", ANN), GET, ID("s"), true, CALLER_USER},
    {IS("aws:PrincipalArn", "arn:aws:iam::" BENCH_ACCOUNT ":role/service/ann"), GET, ID("s"), true,
     CALLER_ROLE},
    {IS("aws:ResourceAccount", BENCH_ACCOUNT), GET, ID("s"), true, CALLER_USER},
    {IS("aws:RequestedRegion", BENCH_REGION), GET, ID("s"), true, CALLER_USER},
    {IS("aws:UserAgent", "aws-cli/2"), GET, ID("s"), true, CALLER_USER},
    {HAS("aws:Referer", "true"), GET, ID("s"), true, CALLER_USER},
    {HAS("aws:TokenIssueTime", "true"), GET, ID("s"), true, CALLER_USER},
    {HAS("aws:MultiFactorAuthPresent", "true"), GET, ID("s"), true, CALLER_USER},
    {IS("secretsmanager:Name", "n"), "CreateSecret", CREATE("n", 5, ""), true, CALLER_USER},
    {IS("secretsmanager:Description", "d"), "UpdateSecret", PUT("s", 6, ",\"Description\":\"d\""),
     true, CALLER_USER},
    {IS("secretsmanager:Description", "d"), "UpdateSecret", PUT("s", 6, ",\"Description\":\"e\""),
     false, CALLER_USER},
    {IS("aws:RequestTag/env", "dev"), "TagResource",
     ID_("s", "\"Tags\":[{\"Key\":\"env\",\"Value\":\"dev\"}]"), true, CALLER_USER},
    {IS("aws:RequestTag/env", "dev"), "TagResource",
     ID_("s", "\"Tags\":[{\"Key\":\"env\",\"Value\":\"prod\"}]"), false, CALLER_USER},
    /* Keys of tags have a case, names of condition keys have none. */
    {IS("aws:RequestTag/env", "dev"), "TagResource",
     ID_("s", "\"Tags\":[{\"Key\":\"env\",\"Value\":\"dev\"},"
              "{\"Key\":\"Env\",\"Value\":\"prod\"}]"),
     false, CALLER_USER},
    {IS("aws:RequestTag/env", "dev"), "TagResource",
     ID_("s", "\"Tags\":[{\"Key\":\"env\",\"Value\":\"dev\"},"
              "{\"Key\":\"Env\",\"Value\":\"dev\"}]"),
     true, CALLER_USER},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['env']}", "TagResource",
     ID_("s", "\"Tags\":[{\"Key\":\"env\"},{\"Key\":\"x\"}]"), false, CALLER_USER},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['env']}", "UntagResource",
     ID_("s", "\"TagKeys\":[\"env\"]"), true, CALLER_USER},
    {"'ForAllValues:StringEquals':{'aws:TagKeys':['env']}", "UntagResource",
     ID_("s", "\"TagKeys\":[\"env\",\"team\"]"), false, CALLER_USER},
    {"'ForAllValues:StringEquals':{'secretsmanager:AddReplicaRegions':['eu-west-1']}",
     "ReplicateSecretToRegions", ID_("s", "\"AddReplicaRegions\":[{\"Region\":\"us-east-1\"}]"),
     false, CALLER_USER},
    {"'ForAllValues:StringEquals':{'secretsmanager:AddReplicaRegions':['eu-west-1']}",
     "ReplicateSecretToRegions", ID_("s", "\"AddReplicaRegions\":[{\"Region\":\"eu-west-1\"}]"),
     true, CALLER_USER},
    {"'NumericGreaterThan':{'secretsmanager:RecoveryWindowInDays':'9'}", "DeleteSecret",
     ID_("s", "\"RecoveryWindowInDays\":7"), false, CALLER_USER},
    {"'Bool':{'secretsmanager:ForceDeleteWithoutRecovery':'false'}", "DeleteSecret",
     ID_("s", "\"ForceDeleteWithoutRecovery\":true"), false, CALLER_USER},
    {"'NumericGreaterThan':{'secretsmanager:RecoveryWindowInDays':'9'}", "DeleteSecret",
     ID_("s", "\"RecoveryWindowInDays\":10"), true, CALLER_USER},
};

static void condition_keys(void **state) {
    struct bench *bench = *state;
    static const char *const forms[] = {
        [CALLER_USER] = "user",
        [CALLER_ROLE] = "role",
    };
    static const struct caller_tag tags[] = {{"team", "blue"}};

    (void)make(bench,
               CREATE("s", 1, VALUE("v") ",\"Tags\":[{\"Key\":\"team\",\"Value\":\"blue\"}]"));
    bench->origin.user_agent = "aws-cli/2";
    for (size_t i = 0; i < ARRAY_LEN(conditions); i++) {
        char document[1024];
        json_t *reply = NULL;
        enum errc code;

        (void)snprintf(
            document, sizeof(document),
            STATEMENTS("{'Effect':'Allow','Action':'*','Resource':'*','Condition':{%s}}"),
            conditions[i].condition);
        if (conditions[i].kind == CALLER_ROLE) {
            put_role(bench, "ann", (struct grants){.document = document});
        } else {
            put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = document});
        }
        become(bench, conditions[i].kind, BENCH_ACCOUNT, "ann");
        bench->caller.tags = tags;
        bench->caller.n_tags = 1;
        code = bench_call(bench, conditions[i].operation, conditions[i].body, &reply);
        json_decref(reply);
        /* Behind the question the operation has its own reasons. */
        if ((code != ERR_ACCESS_DENIED) != conditions[i].may) {
            fail_msg("%s %s by a %s: %s: %s", conditions[i].condition, conditions[i].body,
                     forms[conditions[i].kind], errc_name(code), bench->err.message);
        }
    }
}

/* Every key that can be asked for is in the manual. */
static void the_manual_names_every_key(void **state) {
    static const char *const names[] = {
#define X(name, ...) name,
#include "api/access/condition_facts.def"
#include "api/access/condition_members.def"
#undef X
    };
    static char text[64 * 1024];
    FILE *file = fopen("docs/reference/access.md", "r");
    size_t len;

    (void)state;
    assert_non_null(file);
    len = fread(text, 1, sizeof(text) - 1, file);
    (void)fclose(file);
    text[len] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        char quoted_name[96];
        (void)snprintf(quoted_name, sizeof(quoted_name), "`%s`", names[i]);
        if (strstr(text, quoted_name) == NULL) {
            fail_msg("docs/reference/access.md does not name %s", names[i]);
        }
    }
}

/* --- another account ---------------------------------------------------------------------- */

#define EVE "arn:aws:iam::" OTHER_ACCOUNT ":user/eve"

/* 8.3: the recorded matrix of a foreign principal whom the secret's policy allows everything. */
static void the_matrix_across_accounts(void **state) {
    struct bench *bench = *state;
    static const char let_in[] = STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" EVE "'},"
                                            "'Action':'secretsmanager:*','Resource':'*'}");
    static const struct {
        const char *operation;
        const char *more;
        enum errc code;
    } rows[] = {
        {"DescribeSecret", "", OK},
        {"GetResourcePolicy", "", OK},
        {"ListSecretVersionIds", "", OK},
        {"TagResource", ",\"Tags\":[{\"Key\":\"k\",\"Value\":\"v\"}]", OK},
        {"UntagResource", ",\"TagKeys\":[\"k\"]", OK},
        {"GetSecretValue", "", ERR_INVALID_REQUEST},
        {"PutSecretValue", ",\"SecretString\":\"w\",\"ClientRequestToken\":\"" TOKEN(7) "\"",
         ERR_INVALID_REQUEST},
        {"DeleteSecret", "", OK},
        {"RestoreSecret", "", OK},
        {"DeleteSecret", ",\"ForceDeleteWithoutRecovery\":true", OK},
    };
    char arn[256];
    json_t *reply;

    (void)snprintf(arn, sizeof(arn), "%s", make(bench, CREATE("s", 1, VALUE("v"))));
    put_policy(bench, "s", let_in);
    put_user(bench, OTHER_ACCOUNT, "eve", (struct grants){.document = ADMIN});
    become(bench, CALLER_USER, OTHER_ACCOUNT, "eve");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char body[1024];
        enum errc code;

        (void)snprintf(body, sizeof(body), "{\"SecretId\":\"%s\"%s}", arn, rows[i].more);
        reply = NULL;
        code = bench_call(bench, rows[i].operation, body, &reply);
        if (code != rows[i].code) {
            fail_msg("%s: %s: %s", rows[i].operation, errc_name(code), bench->err.message);
        }
        if (code == ERR_INVALID_REQUEST) {
            assert_string_equal(bench->err.message, ACROSS);
        } else if (json_object_get(reply, "ARN") != NULL) {
            assert_string_equal(text_of(reply, "ARN"), arn); /* not one of his own account */
        }
        json_decref(reply);
    }
    reply = bench_ok(bench, "ListSecrets", "{}");
    assert_member(reply, "SecretList", "[]");
    json_decref(reply);
    bench_refused(bench, "DescribeSecret", ID("s"), ERR_RESOURCE_NOT_FOUND, NOT_FOUND);
}

/* Across accounts both sides must allow. */
static void both_sides_must_allow(void **state) {
    struct bench *bench = *state;
    char arn[256];
    const char *body;

    (void)snprintf(arn, sizeof(arn), "%s", make(bench, CREATE("s", 1, VALUE("v"))));
    put_policy(bench, "s",
               STATEMENTS("{'Effect':'Allow','Principal':'*','Action':'*','Resource':'*'}"));
    put_user(bench, OTHER_ACCOUNT, "eve", (struct grants){.document = NULL});
    become(bench, CALLER_USER, OTHER_ACCOUNT, "eve");
    body = with_arn("{\"SecretId\":\"%s\"}", arn);
    assert_int_equal(bench_call(bench, "DescribeSecret", body, &(json_t *){NULL}),
                     ERR_ACCESS_DENIED);
    put_user(bench, OTHER_ACCOUNT, "eve", (struct grants){.document = ADMIN});
    bench_do(bench, "DescribeSecret", body);
}

/* Whether a secret is there, its tags and what its policy says of others: a stranger learns none of
 * it, whatever he asks and whatever policies he gives himself. */
static void strangers_learn_nothing(void **state) {
    struct bench *bench = *state;
    static const char *const identities[] = {
        ADMIN,
        STATEMENTS(GRANT("'secretsmanager:Describe*'", "'*'")),
        STATEMENTS("{'Effect':'Allow','Action':'*','Resource':'*','Condition':{'StringEquals':{"
                   "'aws:ResourceTag/team':'blue'}}}"),
        STATEMENTS("{'Effect':'Deny','Action':'*','Resource':'*','Condition':{'Null':{"
                   "'secretsmanager:SecretId':'false'}}}"),
    };
    static const char *const policies[] = {
        STATEMENTS("{'Effect':'Deny','Principal':{'AWS':'" EVE "'},'Action':'*','Resource':'*'}"),
        STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" EVE
                   "'},'Action':'secretsmanager:ListSecretVersionIds','Resource':'*'}"),
    };
    static const char tagged[] = ",\"Tags\":[{\"Key\":\"team\",\"Value\":\"blue\"}]";
    static const char *const operations[] = {"DescribeSecret", "GetSecretValue", "DeleteSecret"};
    static const char none[] =
        "arn:aws:secretsmanager:" BENCH_REGION ":" BENCH_ACCOUNT ":secret:x-AbCdEf";
    char arns[3][256];

    (void)snprintf(arns[0], sizeof(arns[0]), "%s", make(bench, CREATE("a", 1, "")));
    (void)snprintf(arns[1], sizeof(arns[1]), "%s",
                   make(bench, with_arn(CREATE("b", 2, "%s"), tagged)));
    put_policy(bench, "b", policies[0]);
    (void)snprintf(arns[2], sizeof(arns[2]), "%s",
                   make(bench, with_arn(CREATE("c", 3, "%s"), tagged)));
    put_policy(bench, "c", policies[1]);
    arns[2][strlen(arns[2]) - LIMIT_ARN_SUFFIX - 1] = '\0'; /* in part: it is not completed */
    for (size_t i = 0; i < ARRAY_LEN(identities) * ARRAY_LEN(operations); i++) {
        const char *operation = operations[i % ARRAY_LEN(operations)];
        struct err expected;
        char *rest;

        put_user(bench, OTHER_ACCOUNT, "eve",
                 (struct grants){.document = identities[i / ARRAY_LEN(operations)]});
        become(bench, CALLER_USER, OTHER_ACCOUNT, "eve");
        assert_int_equal(bench_call(bench, operation, with_arn("{\"SecretId\":\"%s\"}", none),
                                    &(json_t *){NULL}),
                         ERR_ACCESS_DENIED);
        expected = bench->err;
        rest = strstr(expected.message, none);
        assert_non_null(rest);
        *rest = '\0';
        rest += strlen(none);
        for (size_t k = 0; k < ARRAY_LEN(arns); k++) {
            char sentence[3 * ERR_MESSAGE_MAX];

            (void)snprintf(sentence, sizeof(sentence), "%s%s%s", expected.message, arns[k], rest);
            bench_refused(bench, operation, with_arn("{\"SecretId\":\"%s\"}", arns[k]),
                          ERR_ACCESS_DENIED, sentence);
        }
    }
}

/* --- keys and lock-outs -------------------------------------------------------------------- */

/* alias/custom of the account; `policy` NULL: the one that every key begins with. */
static void make_key(struct bench *bench, const char *policy) {
    Redoubt__Key *key = NULL;
    struct txn *txn = txn_new(bench->engine);

    assert_int_equal(vault_new_key(bench->keyring, &bench->world, BENCH_ACCOUNT, &key, &bench->err),
                     OK);
    key->has_is_customers = key->is_customers = true;
    key->policy = policy != NULL ? quoted(policy) : NULL;
    txn_put_key(txn, BENCH_ACCOUNT, key);
    txn_put_alias(txn, BENCH_ACCOUNT, "alias/custom", key->id);
    txn_commit(txn, ++bench->index);
    txn_free(txn);
    redoubt__key__free_unpacked(key, NULL);
}

/* 5: the caller's own permissions count for a customer's key, and none for the service's own. */
static void kms_permissions(void **state) {
    struct bench *bench = *state;
    static const char on_secrets[] = STATEMENTS(GRANT("'secretsmanager:*'", "'*'"));
    static const char decrypt[] = STATEMENTS(
        GRANT("'secretsmanager:*'", "'*'") ",{'Effect':'Allow','Action':'kms:Decrypt','Resource':"
                                           "'arn:aws:kms:*:" BENCH_ACCOUNT
                                           ":key/*','Condition':{'StringEquals':{'kms:ViaService':"
                                           "'secretsmanager." BENCH_REGION ".amazonaws.com'},"
                                           "'ArnLike':{'kms:EncryptionContext:SecretARN':'" SECRETS
                                           "k-*'}}}");
    static const char with_key[] = ",\"KmsKeyId\":\"alias/custom\"";

    make_key(bench, NULL);
    (void)make(bench, with_arn(CREATE("k", 1, VALUE("v") "%s"), with_key));
    (void)make(bench, CREATE("d", 2, VALUE("v")));
    ann(bench, on_secrets);
    bench_do(bench, "GetSecretValue", ID("d"));
    bench_do(bench, "PutSecretValue", PUT("d", 3, VALUE("w")));
    bench_do(bench, "DescribeSecret", ID("k"));
    bench_refused(bench, "GetSecretValue", ID("k"), ERR_ACCESS_DENIED, NO_KMS);
    bench_refused(bench, "PutSecretValue", PUT("k", 3, VALUE("w")), ERR_ACCESS_DENIED, NO_KMS);
    bench_refused(bench, "CreateSecret", with_arn(CREATE("n", 4, "%s"), with_key),
                  ERR_ACCESS_DENIED, NO_KMS);
    ann(bench, decrypt);
    bench_do(bench, "GetSecretValue", ID("k"));
    bench_refused(bench, "PutSecretValue", PUT("k", 3, VALUE("w")), ERR_ACCESS_DENIED, NO_KMS);
    ann(bench,
        STATEMENTS(GRANT("'*'", "'*'") ",{'Effect':'Deny','Action':'kms:*','Resource':'*',"
                                       "'Condition':{'Bool':{'aws:ViaAWSService':'true'}}}"));
    bench_refused(bench, "GetSecretValue", ID("k"), ERR_ACCESS_DENIED, NO_KMS);
    ann(bench, ADMIN);
    bench_do(bench, "PutSecretValue", PUT("k", 3, VALUE("w")));
}

/* 8.3, the other column of the matrix: under a key whose policy lets the stranger in, he reads and
 * writes; and that policy binds the account's root too. */
static void a_key_has_a_say(void **state) {
    struct bench *bench = *state;
    static const char for_eve[] = STATEMENTS(
        "{'Effect':'Allow','Principal':{'AWS':'" EVE "'},'Action':'kms:*','Resource':'*'}"
        ",{'Effect':'Allow','Principal':{'AWS':'" BENCH_ACCOUNT
        "'},'Action':'kms:GenerateDataKey','Resource':'*'}"
        ",{'Effect':'Allow','Principal':{'AWS':'" BENCH_ACCOUNT
        "'},'Action':'kms:Decrypt','Resource':'*','Condition':{'StringEquals':{"
        "'kms:EncryptionContext:SecretVersionId':['" TOKEN(1) "','RequestToValidateKeyAccess']}}}");
    char arn[256];
    char body[1024];
    json_t *reply;

    make_key(bench, for_eve);
    (void)snprintf(arn, sizeof(arn), "%s",
                   make(bench, CREATE("s", 1, VALUE("v") ",\"KmsKeyId\":\"alias/custom\"")));
    put_policy(bench, "s",
               STATEMENTS("{'Effect':'Allow','Principal':{'AWS':'" EVE
                          "'},'Action':'secretsmanager:*','Resource':'*'}"));
    put_user(bench, OTHER_ACCOUNT, "eve", (struct grants){.document = ADMIN});
    become(bench, CALLER_USER, OTHER_ACCOUNT, "eve");
    reply = bench_ok(bench, "GetSecretValue", with_arn("{\"SecretId\":\"%s\"}", arn));
    assert_string_equal(text_of(reply, "SecretString"), "v");
    json_decref(reply);
    (void)snprintf(body, sizeof(body),
                   "{\"SecretId\":\"%s\",\"ClientRequestToken\":\"%s\",\"SecretString\":\"w\"}",
                   arn, TOKEN(2));
    bench_do(bench, "PutSecretValue", body);
    put_user(bench, OTHER_ACCOUNT, "eve",
             (struct grants){.document = STATEMENTS(GRANT("'secretsmanager:*'", "'*'"))});
    bench_refused(bench, "GetSecretValue", with_arn("{\"SecretId\":\"%s\"}", arn),
                  ERR_ACCESS_DENIED, NO_KMS);
    become_root(bench);
    bench_refused(bench, "GetSecretValue", ID("s"), ERR_ACCESS_DENIED, NO_KMS); /* Eve's version */
    bench_do(bench, "GetSecretValue", ID_("s", "\"VersionStage\":\"AWSPREVIOUS\""));
}

/* 3.12: by all that decides, not by the document alone. */
static void nobody_locks_himself_out(void **state) {
    struct bench *bench = *state;
    static const char form[] =
        STATEMENTS("{'Effect':'Deny','NotPrincipal':{'AWS':'%s'},'Action':'*','Resource':'*'}");
    static const char locked[] = "You can't attach a resource-based policy that prevents you from "
                                 "changing the policy in the future.";
    static const char *const addresses[] = {"192.0.2.0/24", "198.51.100.0/24"};
    char document[512];

    (void)make(bench, CREATE("s", 1, ""));
    ann(bench, ADMIN);
    for (size_t i = 0; i < ARRAY_LEN(addresses); i++) {
        char *text;
        json_t *body;
        char *packed;

        (void)snprintf(document, sizeof(document),
                       STATEMENTS("{'Effect':'Deny','Principal':'*','Action':'*','Resource':'*',"
                                  "'Condition':{'NotIpAddress':{'aws:SourceIp':'%s'}}}"),
                       addresses[i]);
        text = quoted(document);
        body = json_pack("{s:s, s:s}", "SecretId", "s", "ResourcePolicy", text);
        packed = json_dumps(body, 0);
        if (i == 0) {
            bench_do(bench, "PutResourcePolicy", packed);
        } else {
            bench_refused(bench, "PutResourcePolicy", packed, ERR_INVALID_PARAMETER, locked);
        }
        free(packed);
        json_decref(body);
        free(text);
    }
    (void)snprintf(document, sizeof(document), form, ANN);
    put_policy(bench, "s", document);
}

/* Policies name people who are there. */
static int setup(void **state) {
    int failed = bench_setup(state);

    put_user(*state, BENCH_ACCOUNT, "ann", (struct grants){.document = NULL});
    put_user(*state, OTHER_ACCOUNT, "eve", (struct grants){.document = NULL});
    return failed;
}

int main(void) {
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, bench_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_user_of_two_statements),
        TEST(names_to_be),
        TEST(each_kind_of_policy_has_its_say),
        TEST(what_is_not_known_refuses),
        TEST(the_secrets_policy),
        TEST(actions_besides),
        TEST(a_batch_is_judged_one_by_one),
        TEST(condition_keys),
        TEST(the_manual_names_every_key),
        TEST(the_matrix_across_accounts),
        TEST(both_sides_must_allow),
        TEST(strangers_learn_nothing),
        TEST(kms_permissions),
        TEST(a_key_has_a_say),
        TEST(nobody_locks_himself_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
