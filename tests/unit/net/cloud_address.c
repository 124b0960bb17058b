/* Addresses of peer regions that are AWS Secrets Manager. */
#include "net/cloud_address.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <string.h>

static struct cloud_address address;
static struct err err;

static void expect_refused(const char *text, const char *why) {
    assert_int_equal(cloud_address_read(text, &address, &err), ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, why));
}

static void test_the_shortest(void **state) {
    assert_true(cloud_address_is("aws:"));
    assert_false(cloud_address_is("aws.example.org:7500"));
    assert_int_equal(cloud_address_read("aws:", &address, &err), OK);
    assert_null(address.endpoint);
    assert_null(address.region);
    assert_int_equal(address.n_names, 0);
    assert_int_equal(address.interval_s, 60);
    assert_int_equal(address.lag_s, 300);
    assert_int_equal(address.calls_per_day, 20000);
}

static void test_every_word(void **state) {
    assert_int_equal(cloud_address_read(
                         "aws:https://sm.example.org?name=app/*&name=a=b&profile=p&credentials=/f"
                         "&role=arn:aws:iam::1:role/r&role_endpoint=https://sts.example.org"
                         "&account=123456789012&region=eu-west-1&ca=/c&interval=5&lag=7&calls=100",
                         &address, &err),
                     OK);
    assert_string_equal(address.endpoint, "https://sm.example.org");
    assert_int_equal(address.n_names, 2);
    assert_string_equal(address.names[0], "app/*");
    assert_string_equal(address.names[1], "a=b");
    assert_string_equal(address.profile, "p");
    assert_string_equal(address.credentials, "/f");
    assert_string_equal(address.role, "arn:aws:iam::1:role/r");
    assert_string_equal(address.role_endpoint, "https://sts.example.org");
    assert_string_equal(address.account, "123456789012");
    assert_string_equal(address.region, "eu-west-1");
    assert_string_equal(address.ca, "/c");
    assert_int_equal(address.interval_s, 5);
    assert_int_equal(address.lag_s, 7);
    assert_int_equal(address.calls_per_day, 100);
    assert_false(address.is_without_policies);
    assert_int_equal(cloud_address_read("aws:?policies=no", &address, &err), OK);
    assert_true(address.is_without_policies);
    expect_refused("aws:?policies=false", "policies must be no");
}

/* Lists are behind where AWS itself answers, whatever the way to it is. */
static void test_whose_lists_are_behind(void **state) {
    static const struct {
        const char *text;
        unsigned lag_s;
    } rows[] = {
        {"aws:https://vpce-1.secretsmanager.us-east-1.vpce.amazonaws.com:443", 300},
        {"aws:https://secretsmanager.cn-north-1.amazonaws.com.cn/", 300},
        {"aws:https://sm.example.org:7400?name=a", 0},
        {"aws:http://127.0.0.1:5000", 0},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(cloud_address_read(rows[i].text, &address, &err), OK);
        assert_int_equal(address.lag_s, rows[i].lag_s);
    }
}

static void test_what_is_wrong_is_named(void **state) {
    expect_refused("host:7500", "must be aws:");
    expect_refused("aws:,host:7500", "only address");
    expect_refused("aws:sm.example.org", "sm.example.org is not a URL");
    expect_refused("aws:?names=app/*", "unknown parameter names: use name, region");
    expect_refused("aws:?name=", "name has no value");
    expect_refused("aws:?name", "name has no value");
    expect_refused("aws:?interval=0", "interval must be a number from 1 to 86400");
    expect_refused("aws:?interval=5s", "interval must be");
    expect_refused("aws:?lag=3601", "lag must be a number from 0 to 3600");
    expect_refused("aws:?calls=-5", "calls must be a number from 100");
    expect_refused("aws:?calls=99999999999999999999", "calls must be");
    expect_refused("aws:?account=12", "account must be twelve digits");
}

static void test_plain_http_is_for_loopback_only(void **state) {
    static const struct {
        const char *text;
        enum errc code;
    } cases[] = {
        {"aws:", OK},
        {"aws:https://sm.example.org?role_endpoint=https://sts.example.org", OK},
        {"aws:http://127.0.0.1:5000", OK},
        {"aws:http://localhost:5000?role_endpoint=http://[::1]:5000", OK},
        {"aws:http://sm.example.org", ERR_INVALID_PARAMETER},
        {"aws:http://192.0.2.7:5000", ERR_INVALID_PARAMETER},
        {"aws:http://127.0.0.1.example.org", ERR_INVALID_PARAMETER},
        {"aws:http://127.0.0.1@example.org", ERR_INVALID_PARAMETER},
        {"aws:?role_endpoint=http://sts.example.org", ERR_INVALID_PARAMETER},
        {"aws:?role_endpoint=sts.example.org", ERR_INVALID_PARAMETER},
    };
    static struct cloud_address read;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(cloud_address_read(cases[i].text, &read, NULL), OK);
        assert_int_equal(cloud_address_check_tls(&read, NULL), cases[i].code);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_shortest),
        cmocka_unit_test(test_every_word),
        cmocka_unit_test(test_whose_lists_are_behind),
        cmocka_unit_test(test_what_is_wrong_is_named),
        cmocka_unit_test(test_plain_http_is_for_loopback_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
