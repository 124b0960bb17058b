/* Which addresses may be called for others. */
#include "net/outbound.h"
#include "base/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/un.h>

static struct err err;

static bool may(const char *networks, const char *text) {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address;

    memset(&address, 0, sizeof(address));
    if (inet_pton(AF_INET, text, &address.v4.sin_addr) == 1) {
        address.v4.sin_family = AF_INET;
    } else {
        assert_int_equal(inet_pton(AF_INET6, text, &address.v6.sin6_addr), 1);
        address.v6.sin6_family = AF_INET6;
    }
    return outbound_may_call(networks, &address.any);
}

static const char *const special[] = {"0.0.0.0",
                                      "0.255.255.255",
                                      "10.0.0.0",
                                      "10.255.255.255",
                                      "100.64.0.0",
                                      "100.127.255.255",
                                      "127.0.0.1",
                                      "127.255.255.255",
                                      "168.63.129.16",
                                      "169.254.0.1",
                                      "169.254.169.254",
                                      "172.16.0.0",
                                      "172.31.255.255",
                                      "192.0.0.1",
                                      "192.0.2.1",
                                      "192.88.99.1",
                                      "192.168.0.1",
                                      "192.168.255.255",
                                      "198.18.0.1",
                                      "198.19.255.255",
                                      "198.51.100.7",
                                      "203.0.113.7",
                                      "224.0.0.1",
                                      "239.255.255.255",
                                      "240.0.0.1",
                                      "255.255.255.255",
                                      "::",
                                      "::1",
                                      "::127.0.0.1",
                                      "::ffff:127.0.0.1",
                                      "::ffff:10.1.2.3",
                                      "::ffff:169.254.169.254",
                                      "::ffff:0:8.8.8.8",
                                      "64:ff9b::10.1.2.3",
                                      "64:ff9b::169.254.169.254",
                                      "64:ff9b:1::8.8.8.8",
                                      "100::1",
                                      "2001::1",
                                      "2001:1ff:ffff::",
                                      "2001:db8::1",
                                      "2002:a9fe:a9fe::1",
                                      "3fff:fff::1",
                                      "5f00::1",
                                      "fc00::1",
                                      "fd00:ec2::254",
                                      "fe80::1",
                                      "fec0::1",
                                      "ff02::1"};

static const char *const public[] = {
    "1.0.0.0",          "8.8.8.8",         "9.255.255.255",    "11.0.0.0",        "100.63.255.255",
    "100.128.0.0",      "126.255.255.255", "128.0.0.0",        "169.253.255.255", "169.255.0.0",
    "172.15.255.255",   "172.32.0.0",      "192.0.1.0",        "192.0.3.0",       "192.167.255.255",
    "192.169.0.0",      "198.17.255.255",  "198.20.0.0",       "223.255.255.255", "::ffff:8.8.8.8",
    "64:ff9b::8.8.8.8", "2001:200::1",     "2001:db7::1",      "2001:db9::1",     "2003::1",
    "2600:1f18::1",     "3ffe::1",         "2a00:1450:4001::1"};

static void test_public_ones_alone(void **state) {
    for (size_t i = 0; i < ARRAY_LEN(special); i++) {
        if (may("", special[i])) {
            fail_msg("%s may be called", special[i]);
        }
        assert_true(may("0.0.0.0/0, ::/0", special[i])); /* but for who says so */
    }
    for (size_t i = 0; i < ARRAY_LEN(public); i++) {
        if (!may("", public[i])) {
            fail_msg("%s may not be called", public[i]);
        }
    }
    assert_false(outbound_may_call("0.0.0.0/0,::/0",
                                   (const struct sockaddr *)&(struct sockaddr_un){AF_UNIX, "/x"}));
}

static void test_listed_networks(void **state) {
    static const struct {
        const char *networks, *address;
        bool may;
    } rows[] = {
        {"10.0.0.0/8", "10.200.0.1", true},
        {"10.0.0.0/8", "::ffff:10.200.0.1", true},
        {"10.0.0.0/8", "64:ff9b::10.200.0.1", true},
        {"10.0.0.0/8", "127.0.0.1", false},
        {"10.0.0.0/9", "10.127.0.1", true},
        {"10.0.0.0/9", "10.128.0.1", false},
        {"10.1.2.3", "10.1.2.3", true},
        {"10.1.2.3", "10.1.2.2", false},
        {"10.1.2.3/32", "10.1.2.3", true},
        {"192.168.0.0/16 ,\t10.0.0.0/8", "10.0.0.1", true},
        {"fd00::/8", "fd12::1", true},
        {"fd00::/8", "fc12::1", false},
        {"::1", "::1", true},
        {"::1", "127.0.0.1", false},
        {"::/0", "127.0.0.1", false},
        {"::/0", "::ffff:127.0.0.1", false},
        {"0.0.0.0/0", "::1", false},
        {"::ffff:10.0.0.0/104", "10.0.0.1", true},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(outbound_check(rows[i].networks, &err), OK);
        if (may(rows[i].networks, rows[i].address) != rows[i].may) {
            fail_msg("%s in %s", rows[i].address, rows[i].networks);
        }
    }
}

static void test_lists_that_are_none(void **state) {
    static const char *const bad[] = {
        "10.0.0.0/33",
        "fd00::/129",
        "10.0.0.0/",
        "10.0.0.0/-1",
        "10.0.0.0/ 8",
        "10.0.0.0/8x",
        "10.0.0/8",
        "010.0.0.0/8",
        "example.com",
        "10.0.0.0/8;11.0.0.0/8",
        "10.0.0.0/0008",
        "fe80::1%lo",
        "10.0.0.0/8, all",
        "fd00:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000/8"};

    assert_int_equal(outbound_check("", &err), OK);
    assert_int_equal(outbound_check(" , ", &err), OK);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        if (outbound_check(bad[i], &err) != ERR_INVALID_PARAMETER) {
            fail_msg("%s is taken", bad[i]);
        }
    }
    assert_int_equal(outbound_check("10.0.0.0/8, all", &err), ERR_INVALID_PARAMETER);
    assert_memory_equal(err.message, "all is not a network", 20);
}

static void test_names(void **state) {
    char text[OUTBOUND_TEXT];

    assert_int_equal(outbound_resolve("", "127.0.0.1", NULL, text, &err), ERR_ACCESS_DENIED);
    assert_non_null(strstr(err.message, "private_networks"));
    assert_int_equal(outbound_resolve("", "localhost", NULL, text, &err), ERR_ACCESS_DENIED);
    assert_int_equal(outbound_resolve("127.0.0.0/8", "localhost", NULL, text, &err), OK);
    assert_string_equal(text, "127.0.0.1");
    /* Other ways to write an address lead to the same. */
    assert_int_equal(outbound_resolve("", "2130706433", NULL, text, &err), ERR_ACCESS_DENIED);
    assert_int_equal(outbound_resolve("", "0x7f.1", NULL, text, &err), ERR_ACCESS_DENIED);
    assert_int_equal(outbound_resolve("", "8.8.8.8", NULL, text, &err), OK);
    assert_string_equal(text, "8.8.8.8");
    assert_int_equal(outbound_resolve("", "2600::1", NULL, text, &err), OK);
    assert_string_equal(text, "2600::1");
    assert_int_equal(outbound_resolve("", "no such host", NULL, text, &err), ERR_UNAVAILABLE);
    assert_null(strstr(err.message, "such"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_public_ones_alone),
        cmocka_unit_test(test_listed_networks),
        cmocka_unit_test(test_lists_that_are_none),
        cmocka_unit_test(test_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
