/* The limits on which addresses may be called also hold through a proxy. The test has a network of
 * its own, and its proxy forwards nothing. */
#include "tests/unit/support/name_server.h"
#include "tests/unit/support/plain_server.h"
#include "tests/unit/support/skip.h"

#include "net/http_call.h"
#include "net/web_fetch.h"

static struct plain_server *proxy;
static char proxy_url[64];
static struct err err;

static void skip_all(void **state) {
    skip_because("needs root, for a network of its own");
}

static int setup(void **state) {
    proxy = plain_start();
    plain_answer(proxy, PLAIN_ANSWER("403", "", ""));
    (void)snprintf(proxy_url, sizeof(proxy_url), "http://127.0.0.1:%u", proxy->port);
    proxy_follow_settings(proxy_url, "");
    return 0;
}

static int teardown(void **state) {
    plain_stop(proxy);
    return 0;
}

/* The proxy has had exactly `n` requests, and the last one begins with `begin`. */
static void assert_request(unsigned n, const char *begin) {
    char *request = plain_request(proxy, n);

    assert_int_equal(proxy->n, n);
    assert_memory_equal(request, begin, strlen(begin));
    free(request);
}

static enum errc call(struct http_call call) {
    struct http_answer answer = {.status = 0};

    call.timeout_ms = 20 * 1000;
    return http_call(&call, &answer, &err);
}

static void test_functions(void **state) {
    assert_int_equal(call((struct http_call){.url = "http://here.test/"}), ERR_ACCESS_DENIED);
    assert_non_null(strstr(err.message, "private_networks"));
    assert_int_equal(
        call((struct http_call){.url = "http://here.test/", .networks = "127.0.0.0/8"}), OK);
    assert_request(1, "POST http://here.test/ ");
    assert_int_equal(call((struct http_call){.url = "http://gone.test/"}), OK);
    assert_request(2, "POST http://gone.test/ ");
}

static void test_direct_calls(void **state) {
    char url[64];

    (void)snprintf(url, sizeof(url), "http://here.test:%u/", proxy->port);
    assert_int_equal(
        call((struct http_call){.url = url, .networks = HTTP_ANY_NETWORK, .is_direct = true}), OK);
    assert_request(1, "POST / ");
    proxy_follow_settings(proxy_url, "other.test, here.test");
    assert_int_equal(call((struct http_call){.url = url, .networks = HTTP_ANY_NETWORK}), OK);
    assert_request(2, "POST / ");
}

static void assert_fetch_fails(const char *url, bool is_public, const char *words) {
    const struct web_place place = {.url = url, .is_public = is_public};
    struct buf out;

    buf_init(&out, 64);
    assert_int_equal(web_fetch(&place, NULL, &out, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, words));
    buf_fini(&out);
}

static void test_identity_providers(void **state) {
    assert_fetch_fails("https://here.test/", true, "is not public");
    assert_fetch_fails("https://10.0.0.1/", true, "is not public");
    assert_fetch_fails("https://gone.test/", true, "cannot resolve its host");
    assert_fetch_fails("https://gone.test/", false, "refused the call (HTTP status 403)");
    assert_request(1, "CONNECT gone.test:443 ");
    assert_fetch_fails("https://11.0.0.1:8443/", true, "refused the call (HTTP status 403)");
    assert_request(2, "CONNECT 11.0.0.1:8443 ");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_functions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_direct_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_identity_providers, setup, teardown)};
    const struct CMUnitTest skipped[] = {cmocka_unit_test(skip_all)};

    if (!name_server_start()) {
        return cmocka_run_group_tests(skipped, NULL, NULL);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
