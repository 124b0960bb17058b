/* Which permissions every operation needs: found by asking for somebody who has none, giving him
 * what the refusal names, and asking again; held against what the service's reference of actions
 * and resources says (docs/reference/aws.md 8.1). An operation that nobody guards shows here as one
 * that needs nothing. */
#include "tests/unit/support/access_bench.h"

#include "storage/directory.h"

#define IAM(rest)      "arn:aws:iam::" BENCH_ACCOUNT ":" rest

#define ANYWHERE_ID    "11111111-2222-3333-4444-555555555555"
#define ANYWHERE(kind) "arn:aws:rolesanywhere:eu-central-1:" BENCH_ACCOUNT ":" kind "/" ANYWHERE_ID

enum { NEEDS_MOST = 4, TEXT = 2048 };

/* What there is, and what a refusal calls it. */
struct things {
    char secret[TEXT];
    char key[TEXT];
    char alias[TEXT];
    char ciphertext[TEXT];
    char access_key[TEXT];
};

static const char *const table[] = {
#include "tests/unit/api/access/permissions.def"
};

/* --- requests ------------------------------------------------------------------------------------
 */

/* Members that say what a request is about, or that it cannot do without. */
static const struct {
    const char *wire;
    const char *json; /* with a %s: see text_for() */
    bool is_optional; /* and sent all the same */
} samples[] = {
    {"query",
     "\"response_type=code&client_id=arn:aws:signin:::devtools/same-device&state=s&"
     "scope=openid&redirect_uri=http://127.0.0.1:1/oauth/callback&code_challenge_method="
     "S256&code_challenge=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"",
     false},
    {"clientId", "\"arn:aws:signin:::devtools/same-device\"", false},
    {"grantType", "\"refresh_token\"", false},
    {"token", "\"token\"", false},
    {"SecretId", "\"s\"", true},
    {"Name", "\"new\"", false},
    {"ClientRequestToken", "\"" TOKEN(9) "\"", true},
    {"ResourcePolicy", "\"{}\"", false},
    {"VersionStage", "\"OTHER\"", false},
    {"AddReplicaRegions", "[{\"Region\":\"us-east-1\"}]", true},
    {"RemoveReplicaRegions", "[\"us-east-1\"]", false},
    {"RotationLambdaARN", "\"arn:aws:lambda:here:" BENCH_ACCOUNT ":function:f\"", true},
    {"Filters", "[{\"Key\":\"name\",\"Values\":[\"s\"]}]", true},
    {"CrossAccountReplicaARN", "\"arn:aws:secretsmanager:here:444455556666:secret:s-AbCdEf\"",
     false},
    {"KeyId", "\"%s\"", true},
    {"TargetKeyId", "\"%s\"", false},
    {"DestinationKeyId", "\"%s\"", false},
    {"AliasName", "\"%s\"", false},
    {"CiphertextBlob", "\"%s\"", false},
    {"Plaintext", "\"YQ==\"", false},
    {"KeySpec", "\"AES_256\"", false},
    {"Description", "\"d\"", false},
    {"Policy", "\"{}\"", false},
    {"UserName", "\"bob\"", true},
    {"GroupName", "\"Devs\"", false},
    {"InstanceProfileName", "\"web\"", false},
    {"RoleName", "\"App\"", false},
    {"PolicyName", "\"inline\"", false},
    {"PolicyArn", "\"" IAM("policy/all") "\"", false},
    {"PolicyDocument", "\"{}\"", false},
    {"AssumeRolePolicyDocument", "\"{}\"", false},
    {"PermissionsBoundary", "\"" IAM("policy/all") "\"", false},
    {"AccessKeyId", "\"%s\"", false},
    {"Status", "\"Inactive\"", false},
    {"VersionId", "\"v3\"", false},
    {"TagKeys", "[\"k\"]", false},
    {"RoleArn", "\"" IAM("role/service/App") "\"", false},
    {"RoleSessionName", "\"session\"", false},
    {"WebIdentityToken", "\"token\"", false},
    {"PolicySourceArn", "\"" IAM("user/bob") "\"", false},
    {"PolicyInputList", "[\"{}\"]", false},
    {"ActionNames", "[\"iam:ListUsers\"]", false},
    {"OpenIDConnectProviderArn", "\"" IAM("oidc-provider/id.example.com") "\"", false},
    {"Url", "\"https://new.example.com\"", false},
    {"ClientID", "\"c\"", false},
    {"ThumbprintList", "[]", false},
    {"GranteePrincipal", "\"" IAM("user/bob") "\"", false},
    {"RetiringPrincipal", "\"" IAM("user/bob") "\"", false},
    {"Operations", "[\"Decrypt\"]", false},
    {"ReplicaRegion", "\"us-east-1\"", false},
    {"PrimaryRegion", "\"us-east-1\"", false},
    {"GrantId", "\"none\"", true},
    {"Names", "[\"new\"]", false},
    {"trustAnchorId", "\"" ANYWHERE_ID "\"", false},
    {"profileId", "\"" ANYWHERE_ID "\"", false},
    {"crlId", "\"" ANYWHERE_ID "\"", false},
    {"subjectId", "\"" ANYWHERE_ID "\"", false},
    {"resourceArn", "\"" ANYWHERE("trust-anchor") "\"", false},
    {"trustAnchorArn", "\"" ANYWHERE("trust-anchor") "\"", false},
    {"profileArn", "\"" ANYWHERE("profile") "\"", false},
    {"roleArn", "\"" IAM("role/service/App") "\"", false},
    {"name", "\"new\"", false},
    {"source", "{}", false},
    {"roleArns", "[\"" IAM("role/service/App") "\"]", false},
    {"crlData", "\"YQ==\"", false},
    {"tags", "[]", true},
    {"tagKeys", "[]", false},
    {"endpoints", "\"https://a\"", false},
    {"authorities", "\"system\"", false},
    {"digest", "\"0\"", false},
    {"machineArn", "\"arn:aws:rolesanywhere:us-east-1:" BENCH_ACCOUNT ":machine/web1\"", false},
    {"publicKey", "\"YQ==\"", false},
    {"ticket", "\"AAAAAAAAAAAAAAAAAAAAAA==\"", false},
    {"certificateField", "\"x509SAN\"", false},
    {"mappingRules", "[]", false},
    {"notificationSettings", "[]", false},
    {"notificationSettingKeys", "[]", false},
};

static const char *text_for(const struct things *things, const struct op *op, const char *wire) {
    if (strcmp(wire, "AliasName") == 0) {
        return strcmp(op->name, "CreateAlias") == 0 ? "alias/new" : "alias/a";
    }
    if (strcmp(wire, "CiphertextBlob") == 0) {
        return things->ciphertext;
    }
    return strcmp(wire, "AccessKeyId") == 0 ? things->access_key : things->key;
}

static const char *sample_of(const struct things *things, const struct op *op,
                             const struct field *field) {
    if (strcmp(field->wire, "Tags") == 0) {
        return op->service == AWS_KMS ? "[{\"TagKey\":\"k\",\"TagValue\":\"v\"}]"
                                      : "[{\"Key\":\"k\",\"Value\":\"v\"}]";
    }
    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        if (strcmp(samples[i].wire, field->wire) == 0 &&
            (samples[i].is_optional || (field->flags & F_REQ) != 0)) {
            return strstr(samples[i].json, "%s") == NULL
                       ? samples[i].json
                       : with_arn(samples[i].json, text_for(things, op, field->wire));
        }
    }
    if ((field->flags & F_REQ) != 0) {
        fail_msg("%s needs a sample of %s", op->name, field->wire);
    }
    return NULL;
}

static void write_body(const struct things *things, const struct op *op, char body[4 * TEXT]) {
    size_t len = (size_t)snprintf(body, 4 * TEXT, "{");

    for (size_t i = 0; i < op->in->n_fields; i++) {
        const char *sample = sample_of(things, op, &op->in->fields[i]);
        if (sample != NULL) {
            len += (size_t)snprintf(body + len, 4 * TEXT - len, "%s\"%s\":%s", len > 1 ? "," : "",
                                    op->in->fields[i].wire, sample);
        }
    }
    assert_true(len + 2 < 4 * TEXT);
    (void)snprintf(body + len, 4 * TEXT - len, "}");
}

/* --- the region ----------------------------------------------------------------------------------
 */

static void keep(char out[TEXT], json_t *reply, const char *outer, const char *member) {
    const json_t *from = outer != NULL ? json_object_get(reply, outer) : reply;

    assert_true((size_t)snprintf(out, TEXT, "%s", text_of(from, member)) < TEXT);
    json_decref(reply);
}

static void furnish(struct bench *bench, struct things *things) {
    bench_raise_level(bench);
    become_root(bench);
    keep(things->secret, bench_ok(bench, "CreateSecret", CREATE("s", 1, VALUE("v"))), NULL, "ARN");
    bench->service = AWS_KMS;
    keep(things->key, bench_ok(bench, "CreateKey", "{}"), "KeyMetadata", "Arn");
    bench_do(bench, "CreateAlias",
             with_arn("{\"AliasName\":\"alias/a\",\"TargetKeyId\":\"%s\"}", things->key));
    keep(things->ciphertext,
         bench_ok(bench, "Encrypt",
                  with_arn("{\"KeyId\":\"%s\",\"Plaintext\":\"YQ==\"}", things->key)),
         NULL, "CiphertextBlob");
    put_managed(bench, "all", ADMIN);
    put_role(bench, "App", (struct grants){.document = ADMIN});
    put_user(bench, BENCH_ACCOUNT, "bob", (struct grants){.document = ADMIN});
    bench->service = AWS_IAM;
    bench_do(bench, "CreateGroup", "{\"GroupName\":\"Devs\",\"Path\":\"/team/\"}");
    bench_do(bench, "CreateInstanceProfile",
             "{\"InstanceProfileName\":\"web\",\"Path\":\"/app/\"}");
    keep(things->access_key, bench_ok(bench, "CreateAccessKey", "{\"UserName\":\"bob\"}"),
         "AccessKey", "AccessKeyId");
}

/* --- what is needed ------------------------------------------------------------------------------
 */

struct need {
    char action[128];
    char resource[TEXT]; /* "": none */
};

/* The word behind `head`, "" where there is none. */
static void copy_word(const char *sentence, const char *head, char *out, size_t size) {
    const char *at = strstr(sentence, head);
    const char *from = at != NULL ? at + strlen(head) : "";

    (void)snprintf(out, size, "%.*s", (int)strcspn(from, " "), from);
}

/* Out of "... not authorized to perform: ACTION on resource: RESOURCE because ...". */
static bool read_need(const char *sentence, struct need *ret) {
    copy_word(sentence, " perform: ", ret->action, sizeof(ret->action));
    copy_word(sentence, " on resource: ", ret->resource, sizeof(ret->resource));
    return ret->action[0] != '\0';
}

/* A word for what is there, so that the table can name it. */
static const char *word_for(const struct things *things, const char *resource) {
    const struct {
        const char *text;
        const char *word;
    } words[] = {
        {things->secret, "secret"},
        {"new", "new-secret"},
        {things->key, "key"},
        {IAM("user/bob"), "user"},
        {IAM("role/service/App"), "role"},
        {IAM("role/App"), "new-role"},
        {IAM("group/team/Devs"), "group"},
        {IAM("group/Devs"), "new-group"},
        {IAM("instance-profile/app/web"), "profile"},
        {IAM("instance-profile/web"), "new-profile"},
        {IAM("policy/all"), "policy"},
        {IAM("oidc-provider/id.example.com"), "oidc"},
        {IAM("oidc-provider/new.example.com"), "new-oidc"},
        {IAM("policy/inline"), "new-policy"},
        {"arn:aws:sts::" BENCH_ACCOUNT ":federated-user/new", "federated-user"},
        {"arn:aws:lambda:here:" BENCH_ACCOUNT ":function:f", "function"},
        {ANYWHERE("trust-anchor"), "trust-anchor"},
        {ANYWHERE("profile"), "anywhere-profile"},
        {ANYWHERE("crl"), "crl"},
        {"", "*"},
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(words[i].text, resource) == 0) {
            return words[i].word;
        }
    }
    return strstr(resource, ":alias/") != NULL ? "alias" : resource;
}

/* A user who may do exactly this, one permission a resource. */
static void allow(struct bench *bench, const struct need *needs, size_t n) {
    char document[NEEDS_MOST * TEXT] = "{'Version':'2012-10-17','Statement':[";
    size_t len = strlen(document);

    for (size_t i = 0; i < n; i++) {
        bool is_arn = strncmp(needs[i].resource, "arn:", 4) == 0;
        len +=
            (size_t)snprintf(document + len, sizeof(document) - len, "%s" GRANT("'%s'", "'%s'"),
                             i > 0 ? "," : "", needs[i].action, is_arn ? needs[i].resource : "*");
    }
    assert_true(len + 3 < sizeof(document));
    (void)snprintf(document + len, sizeof(document) - len, "]}");
    put_user(bench, BENCH_ACCOUNT, "ann", (struct grants){.document = n > 0 ? document : NULL});
    become(bench, CALLER_USER, BENCH_ACCOUNT, "ann");
}

static bool is_new(const struct need *needs, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(needs[i].action, needs[n].action) == 0 &&
            strcmp(needs[i].resource, needs[n].resource) == 0) {
            return false; /* something else keeps him out, as a role's own policy */
        }
    }
    return true;
}

static void find_needs(const struct op *op, char line[TEXT]) {
    static struct need needs[NEEDS_MOST + 1];
    struct things things;
    void *state = NULL;
    char body[4 * TEXT];
    size_t len;
    size_t n = 0;
    struct bench *bench;

    assert_int_equal(bench_setup(&state), 0);
    bench = state;
    furnish(bench, &things);
    write_body(&things, op, body);
    len = (size_t)snprintf(line, TEXT, "%s %s:", aws_services[op->service].name, op->name);
    for (;;) {
        json_t *reply = NULL;
        allow(bench, needs, n);
        bench->service = op->service;
        if (bench_call(bench, op->name, body, &reply) != ERR_ACCESS_DENIED ||
            !read_need(bench->err.message, &needs[n]) || !is_new(needs, n)) {
            json_decref(reply);
            break;
        }
        len += (size_t)snprintf(line + len, TEXT - len, " %s %s", needs[n].action,
                                word_for(&things, needs[n].resource));
        assert_true(++n <= NEEDS_MOST && len < TEXT);
    }
    (void)bench_teardown(&state);
}

static void every_operation_needs_what_it_should(void **state) {
    unsigned wrong = 0;

    (void)state;
    for (size_t i = 0; i < op_table_len; i++) {
        char line[TEXT];
        bool is_there = false;
        find_needs(op_table[i], line);
        for (size_t j = 0; j < ARRAY_LEN(table) && !is_there; j++) {
            is_there = strcmp(table[j], line) == 0;
        }
        if (!is_there) {
            print_error("%s\n", line);
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
    assert_int_equal(ARRAY_LEN(table), op_table_len);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_operation_needs_what_it_should),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
