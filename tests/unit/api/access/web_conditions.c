/* Which claims of a token become condition keys, and with which values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "api/access/web_conditions.h"
#include "base/buf.h"

/* Writes the keys as "name=value,value name=value". A question mark follows a doubtful key. */
static void assert_keys(const struct policy_key *keys, size_t n, const char *expected) {
    struct buf text;

    buf_init(&text, 4096);
    for (size_t i = 0; i < n; i++) {
        buf_printf(&text, "%s%s%s=", i > 0 ? " " : "", keys[i].name,
                   keys[i].is_doubtful ? "?" : "");
        for (size_t k = 0; k < keys[i].n; k++) {
            buf_printf(&text, "%s%s", k > 0 ? "," : "", keys[i].values[k]);
        }
    }
    buf_append_u8(&text, 0);
    assert_false(text.failed);
    assert_string_equal((const char *)text.data, expected);
    buf_fini(&text);
}

/* `claims` has single quotes in place of double ones. */
static void assert_token(const char *issuer, const char *claims, const char *expected) {
    struct web_conditions conditions;
    struct arena arena;
    json_t *json;
    char *text;

    arena_init(&arena, 65536);
    text = arena_strdup(&arena, claims);
    assert_non_null(text);
    for (char *quote = strchr(text, '\''); quote != NULL; quote = strchr(quote, '\'')) {
        *quote = '"';
    }
    json = json_loads(text, 0, NULL);
    assert_non_null(json);
    web_conditions_of_token(issuer, json, "app", &arena, &conditions);
    json_decref(json);
    assert_false(arena.failed);
    assert_keys(conditions.keys, conditions.n, expected);
    arena_fini(&arena);
}

static void test_mapping(void **state) {
    assert_token("id", "{'sub':'ann','aud':['a','b'],'azp':'app','email':'a@b','amr':['pwd']}",
                 "id:aud=app id:oaud=a,b id:sub=ann id:amr=pwd id:azp=app id:email=a@b");
}

static void test_kinds_of_values(void **state) {
    assert_token("id", "{'a':true,'b':7,'c':1.5,'d':['x',{},2],'e':{'f':'g'},'h':null,'i':[]}",
                 "id:aud=app id:a=true id:b=7 id:c=1.5 id:d=x,2");
    assert_token("id", "{'cognito:groups':['x'],'https://example.com/team':'y'}",
                 "id:aud=app id:cognito:groups=x id:https://example.com/team=y");
}

static void test_no_claim_poses_as_a_mapped_key(void **state) {
    assert_token("id",
                 "{'SUB':'x','Aud':'x','oaud':'x','Email':'x','AMR':'x','t:sub':'x','sub':'s'}",
                 "id:aud=app id:sub=s");
}

static void test_no_claim_poses_as_another_providers(void **state) {
    assert_token("id", "{'8443:groups':'x','8443/realm:email':'x','2fa:kind':'y'}",
                 "id:aud=app id:2fa:kind=y");
}

static void test_no_claim_poses_as_a_services_key(void **state) {
    assert_token("AWS", "{'sub':'s','SourceIp':'x','PrincipalTag/a':'x'}", "AWS:aud=app AWS:sub=s");
    assert_token("sts", "{'ExternalId':'x'}", "sts:aud=app");
    assert_token("kms:EncryptionContext", "{'sub':'s','team':'x'}", "");
    assert_token("iam:8443", "{'team':'x'}", "iam:8443:aud=app iam:8443:team=x");
    assert_token("sts/adfs", "{'team':'x'}", "sts/adfs:aud=app sts/adfs:team=x");
}

static void test_names_that_differ_in_case(void **state) {
    struct web_conditions conditions;
    json_t *json = json_pack("{s:[],s:s}", "groups", "Groups", "admin");
    struct arena arena;

    arena_init(&arena, 65536);
    web_conditions_of_token("id", json, "app", &arena, &conditions);
    assert_int_equal(conditions.n, 2);
    assert_true(conditions.keys[1].is_doubtful);
    assert_int_equal(conditions.keys[1].n, 2);
    json_decref(json);
    arena_fini(&arena);
}

static void test_session(void **state) {
    static const char *const methods[] = {"pwd", "mfa"};
    struct caller caller = {
        .provider = "arn:aws:iam::123456789012:oidc-provider/id/realm",
        .claims = {.subject = "ann", .audience = "app", .methods = methods, .n_methods = 2}};
    struct policy_key keys[WEB_SESSION_CONDITIONS];
    struct arena arena;

    arena_init(&arena, 65536);
    assert_keys(keys, web_conditions_of_session(&caller, &arena, keys),
                "id/realm:aud=app id/realm:sub=ann id/realm:amr=pwd,mfa");
    caller.claims = (struct caller_claims){.subject = NULL}; /* issued by a former release */
    assert_int_equal(web_conditions_of_session(&caller, &arena, keys), 0);
    arena_fini(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mapping),
        cmocka_unit_test(test_kinds_of_values),
        cmocka_unit_test(test_no_claim_poses_as_a_mapped_key),
        cmocka_unit_test(test_no_claim_poses_as_another_providers),
        cmocka_unit_test(test_no_claim_poses_as_a_services_key),
        cmocka_unit_test(test_names_that_differ_in_case),
        cmocka_unit_test(test_session),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
