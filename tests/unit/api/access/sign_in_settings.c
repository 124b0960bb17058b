/* The settings of the console's sign-in, and the names and roles that they give to people. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "api/access/web_provider.h"

#define ROLE(name)        "arn:aws:iam::123456789012:role/" name
#define RULE(group, name) "{'group':'" group "','role':'" ROLE(name) "'}"
#define ROLES             "'roles':[" RULE("b", "two") "," RULE("a", "one") "," RULE("c", "two") "]"
#define CONSOLE(more)     "'console':{'client_id':'app'," more ROLES "}"

enum { TEXT = 2048 };

static const char *quoted(const char *text, char room[TEXT]) {
    assert_true(snprintf(room, TEXT, "%s", text) < TEXT);
    for (char *at = strchr(room, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    return room;
}

static json_t *parse(const char *text) {
    char room[TEXT];
    json_t *json = json_loads(quoted(text, room), 0, NULL);

    assert_non_null(json);
    return json;
}

static enum errc read_provider(const char *members, struct web_provider *ret, struct err *err) {
    char text[TEXT];

    (void)snprintf(text, sizeof(text), "{'issuer':'https://id.test','account':'123456789012',%s}",
                   members);
    json_t *json = parse(text);
    memset(ret, 0, sizeof(*ret));
    const enum errc code = web_provider_read(json, "conf/providers.json", ret, err);
    json_decref(json);
    return code;
}

static void test_mistakes_are_named(void **state) {
    static const char *const rows[][2] = {
        {"'console':true", "\"client_id\""},
        {"'console':{'client_id':'app'}", "needs \"roles\""},
        {CONSOLE("'client_secret':'x',"), "unknown member \"client_secret\""},
        {CONSOLE("'scopes':['a'],"), "\"scopes\" in \"console\" must be a string"},
        {"'console':{'client_id':'app','roles':[{'role':'" ROLE("one") "'}]}", "entry 1"},
        {"'console':{'client_id':'app','roles':[{'group':'a','role':'arn:aws:iam::210987654321:"
         "role/x'}]}",
         "provider's account"},
        {"'audiences':['app']," CONSOLE(""), "client id in \"audiences\""},
        {"'sign_in':'https://id.test/a','role':'r'," CONSOLE(""), "has both"},
        {"'audiences':['app'],'keys':7", "\"keys\""},
        {"'keys':'keys.json'", "\"audiences\""},
    };
    struct web_provider provider;
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(read_provider(rows[i][0], &provider, &err), ERR_CORRUPT);
        assert_non_null(strstr(err.message, rows[i][1]));
        web_provider_fini(&provider);
    }
}

static void test_roles(void **state) {
    static const struct {
        const char *settings, *claims, *first, *refusal;
        size_t n;
    } rows[] = {
        {CONSOLE(""), "{'groups':['a','c','b',7]}", ROLE("two"), .n = 2},
        {CONSOLE(""), "{'groups':'a'}", ROLE("one"), .n = 1},
        {CONSOLE("'groups_claim':'realm.roles',"), "{'realm':{'roles':['a']}}", ROLE("one"),
         .n = 1},
        {CONSOLE("'groups_claim':'https://x.test/g',"), "{'https://x.test/g':['c']}", ROLE("two"),
         .n = 1},
        {CONSOLE("'groups_claim':'email',"), "{'email':'a','email_verified':true}", ROLE("one"),
         .n = 1},
        {CONSOLE("'groups_claim':'email',"), "{'email':'a','email_verified':'false'}",
         .refusal = "not verified"},
        {CONSOLE(""), "{'groups':['A','*','ab']}", .refusal = "none of your groups"},
        {CONSOLE(""), "{'_claim_names':{'groups':'src1'}}", .refusal = "very many groups"},
        {CONSOLE(""), "{}", .refusal = "sent no claim \"groups\""},
    };
    const char *roles[SIGN_IN_RULES_MAX];
    struct web_provider provider;
    struct err err;
    size_t n;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *claims = parse(rows[i].claims);
        assert_int_equal(read_provider(rows[i].settings, &provider, &err), OK);
        const enum errc code = sign_in_roles(&provider.console, claims, roles, &n, &err);
        assert_int_equal(n, rows[i].n);
        if (rows[i].refusal != NULL) {
            assert_int_equal(code, ERR_ACCESS_DENIED);
            assert_non_null(strstr(err.message, rows[i].refusal));
        } else {
            assert_int_equal(code, OK);
            assert_string_equal(roles[0], rows[i].first);
        }
        web_provider_fini(&provider);
        json_decref(claims);
    }
}

static void name_of(const char *claim, const char *text, char ret[SIGN_IN_NAME_MAX + 1]) {
    json_t *claims = parse(text);

    sign_in_name(&(struct sign_in_settings){.name_claim = claim}, claims, ret);
    json_decref(claims);
}

#define LONG "0123456789012345678901234567890123456789012345678901234567890123"

static void test_names_do_not_collide(void **state) {
    static const char *const rows[][2] = {
        {"{'name':'ann@x.test'}", "ann@x.test"},
        {"{'email':'ann@x.test','email_verified':true,'sub':'1'}", "ann@x.test="},
        {"{'sub':'ann@x.test'}", "ann@x.test="},
        {"{'email':'ann@x.test','sub':'2'}", "2="},
        {"{'name':'a_b'}", "a_b"},
        {"{'name':'a b'}", "a_b="},
        {"{'name':'a/b'}", "a_b="},
        {"{'name':'a'}", "a="},
        {"{'name':'\\u674e\\u660e'}", "_="},
        {"{'name':'\\u738b\\u82b3'}", "_="},
        {"{'name':'" LONG "'}", LONG},
        {"{'name':'" LONG "a'}", "0123456789012345678901234567890123456789012="},
        {"{'name':'" LONG "b'}", "0123456789012345678901234567890123456789012="},
    };
    char names[ARRAY_LEN(rows)][SIGN_IN_NAME_MAX + 1], other[SIGN_IN_NAME_MAX + 1], text[TEXT];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const bool is_hashed = strchr(rows[i][1], '=') != NULL;
        name_of("name", rows[i][0], names[i]);
        assert_int_equal(strlen(names[i]), strlen(rows[i][1]) + (is_hashed ? 20 : 0));
        assert_memory_equal(names[i], rows[i][1], strlen(rows[i][1]));
        for (size_t k = 0; k < i; k++) {
            assert_string_not_equal(names[i], names[k]);
        }
        /* Nobody gets a hashed name by choosing it as a user name. */
        (void)snprintf(text, sizeof(text), "{'name':'%.64s'}", names[i]);
        name_of("name", text, other);
        assert_int_equal(strcmp(other, names[i]) != 0, is_hashed);
    }
    name_of("email", "{'email':'ann@x.test','email_verified':false,'sub':'3'}", other);
    assert_memory_equal(other, "3=", 2);
}

static void test_discovery(void **state) {
    static const char format[] =
        "{'issuer':'%s','authorization_endpoint':'%s','token_endpoint':'https://"
        "t','jwks_uri':'https://k','scopes_supported':['openid','email']}";
    static const char *const rows[][3] = {
        {"https://id.test", "https://a", NULL},
        {"https://id.test/", "https://a", "calls itself https://id.test/,"},
        {"https://id.test", "javascript:alert(1)", "authorization_endpoint"},
        {"https://id.test", "http://a", "authorization_endpoint"},
    };
    struct web_endpoints endpoints;
    char text[TEXT], room[TEXT];
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        (void)snprintf(text, sizeof(text), format, rows[i][0], rows[i][1]);
        const enum errc code = web_discovery_read(quoted(text, room), strlen(text),
                                                  "https://id.test", true, &endpoints, &err);
        if (rows[i][2] == NULL) {
            assert_int_equal(code, OK);
            assert_string_equal(endpoints.scopes, "openid email");
        } else {
            assert_int_equal(code, ERR_CORRUPT);
            assert_non_null(strstr(err.message, rows[i][2]));
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_are_named), cmocka_unit_test(test_roles),
        cmocka_unit_test(test_names_do_not_collide), cmocka_unit_test(test_discovery)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
