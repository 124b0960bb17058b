/* The two ways in which a balancer names its client. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/http/http_proxied.h"

#include <string.h>

#define BALANCER    "10.0.0.1:1"
#define V2          "\r\n\r\n\0\r\nQUIT\n"
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1
#define ZEROS       "\0\0\0\0\0\0\0\0"

static const struct {
    const uint8_t *data;
    size_t len;
    const char *remote; /* NULL if the header is invalid */
} headers[] = {
    {BYTES("PROXY TCP4 192.0.2.1 10.0.0.2 65535 443\r\n"), "192.0.2.1:65535"},
    {BYTES("PROXY TCP6 2001:DB8:0::1 ::1 5 443\r\n"), "[2001:db8::1]:5"},
    {BYTES("PROXY UNKNOWN\r\n"), BALANCER},
    {BYTES("PROXY UNKNOWN a b c d e f g h\r\n"), BALANCER},
    {BYTES(V2 "\x21\x11\0\x0c\xc0\0\2\1\0\0\0\0\1\2\0\0"), "192.0.2.1:258"},
    {BYTES(V2 "\x21\x21\0\x24\x20\1\0\0\0\0\0\0" ZEROS ZEROS ZEROS "\0\7\0\0"), "[2001::]:7"},
    {BYTES(V2 "\x20\x11\0\x0c\xc0\0\2\1\0\0\0\0\1\2\0\0"), BALANCER},
    {BYTES(V2 "\x21\0\0\0"), BALANCER},
    {BYTES("PROXY TCP4 2001:db8::1 ::1 5 443\r\n"), NULL},
    {BYTES("PROXY TCP4 192.0.2.1 10.0.0.2 65536 443\r\n"), NULL},
    {BYTES("PROXY TCP4 192.0.2.1 10.0.0.2 1\r\n"), NULL},
    {BYTES("PROXY TCP4 192.0.2.1 10.0.0.2 1 2 3\r\n"), NULL},
    {BYTES("GET / HTTP/1.1\r\n"), NULL},
    {BYTES(V2 "\x21\x11\0\x0b"), NULL},
    {BYTES(V2 "\x22\x11\0\x0c"), NULL},
    {BYTES(V2 "\x21\x11\xff\xff"), NULL},
};

static void test_proxy_headers(void **state) {
    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        char remote[REMOTE_TEXT] = BALANCER;
        size_t used = 0;

        for (size_t len = 0; headers[i].remote != NULL && len < headers[i].len; len++) {
            assert_int_equal(proxied_read_header(headers[i].data, len, &used, remote),
                             PROXY_HEADER_INCOMPLETE);
        }
        assert_int_equal(proxied_read_header(headers[i].data, headers[i].len, &used, remote),
                         headers[i].remote != NULL ? PROXY_HEADER_READ : PROXY_HEADER_INVALID);
        assert_string_equal(remote, headers[i].remote != NULL ? headers[i].remote : BALANCER);
        assert_true(headers[i].remote == NULL || used == headers[i].len);
    }
}

static void test_forwarded_for(void **state) {
    static const char *const rows[][2] = {
        {"", BALANCER},
        {"192.0.2.1", "192.0.2.1:0"},
        {"forged, 192.0.2.1 ,10.0.0.7,,", "192.0.2.1:0"},
        {"10.0.0.8, 10.0.0.7", "10.0.0.8:0"},
        {"192.0.2.1:4711", "192.0.2.1:0"},
        {"2001:db8::1:80", "[2001:db8::1:80]:0"},
        {"[2001:db8::1]:80", "[2001:db8::1]:0"},
        {"[2001:db8::1]", "[2001:db8::1]:0"},
        {"192.0.2.1, unknown", NULL},
        {"[]:80", NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct http_request request = {
            .headers = {{"X-Forwarded-For", strlen("X-Forwarded-For"), rows[i][0],
                         strlen(rows[i][0])}},
            .n_headers = 1};
        char remote[REMOTE_TEXT] = BALANCER;
        bool is_encrypted = true;

        assert_int_equal(proxied_read_forwarded(&request, "10.0.0.0/8", remote, &is_encrypted),
                         rows[i][1] != NULL);
        assert_true(is_encrypted && (rows[i][1] == NULL || strcmp(remote, rows[i][1]) == 0));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_proxy_headers),
        cmocka_unit_test(test_forwarded_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
