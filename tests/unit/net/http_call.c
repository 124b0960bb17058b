/* Calls to strangers: what is sent, what is taken, whom they may reach, how they end. */
#include "tests/unit/support/plain_server.h"
#include "tests/unit/support/timing.h"

#include "base/check.h"
#include "net/http_call.h"

#include <time.h>

static struct plain_server *server;
static char url[64], named_url[64];
static struct err err;
static struct http_answer answer;

static int setup(void **state) {
    server = plain_start();
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%u/path", server->port);
    (void)snprintf(named_url, sizeof(named_url), "http://name.localhost:%u/", server->port);
    return 0;
}

static int teardown(void **state) {
    plain_stop(server);
    return 0;
}

static enum errc post(struct http_call call, size_t room) {
    enum errc code;

    call.url = call.url != NULL ? call.url : url;
    call.timeout_ms = call.timeout_ms != 0 ? call.timeout_ms : 20 * 1000;
    buf_fini(&answer.body);
    buf_init(&answer.body, room);
    err.message[0] = '\0';
    code = http_call(&call, &answer, &err);
    return code;
}

static void test_a_post(void **state) {
    static const char *const headers[] = {"Content-Type: application/json", "X-One: 1", NULL};
    const struct http_call call = {
        .headers = headers, .body = "{\"a\":1}", .len = 7, .asked = {"x-wanted"}};
    char *request;

    plain_answer(server, PLAIN_ANSWER("404", "X-Wanted: this\r\n", "0123456789"));
    assert_int_equal(post(call, 4), OK);
    assert_int_equal(answer.status, 404);
    assert_string_equal(answer.asked[0], "this");
    assert_int_equal(answer.body.len, 4); /* and the rest is passed over */
    assert_memory_equal(answer.body.data, "0123", 4);
    request = plain_request(server, 1);
    assert_memory_equal(request, "POST /path HTTP/1.1\r\n", 21);
    assert_non_null(strstr(request, "\r\nContent-Type: application/json\r\n"));
    assert_non_null(strstr(request, "\r\nX-One: 1\r\n"));
    assert_null(strstr(request, "Expect"));
    assert_non_null(strstr(request, "\r\n\r\n{\"a\":1}"));
    free(request);
    plain_answer(server, PLAIN_ANSWER("200", "", ""));
    assert_int_equal(post(call, 4), OK);
    assert_string_equal(answer.asked[0], "");
    assert_int_equal(answer.body.len, 0);
}

static void test_an_answer_without_end(void **state) {
    static const char head[] = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n";
    const size_t len = LIMIT_FUNCTION_ANSWER + sizeof(head);
    char *text = malloc(len + 1), *longer;

    assert_non_null(text);
    memset(text, 'x', len);
    text[len] = '\0';
    memcpy(text, head, sizeof(head) - 1);
    longer = strdup(text);
    assert_non_null(longer);
    text[len - 1] = '\0'; /* as long as it may be */
    plain_answer(server, text);
    assert_int_equal(post((struct http_call){.len = 0}, 4), OK);
    plain_answer(server, longer);
    assert_int_equal(post((struct http_call){.len = 0}, 4), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "the response is too long");
    plain_stop(server); /* it may still be sending */
    server = plain_start();
    free(longer);
    free(text);
}

static void test_other_methods(void **state) {
    char *request;

    plain_answer(server, PLAIN_ANSWER("204", "", ""));
    assert_int_equal(post((struct http_call){.method = "OPTIONS"}, 0), OK);
    assert_int_equal(answer.status, 204);
    request = plain_request(server, 1);
    assert_memory_equal(request, "OPTIONS /path HTTP/1.1\r\n", 24);
    assert_null(strstr(request, "Content-Length"));
    free(request);

    assert_int_equal(post((struct http_call){.method = "PATCH", .body = "{}", .len = 2}, 0), OK);
    request = plain_request(server, 2);
    assert_memory_equal(request, "PATCH /path HTTP/1.1\r\n", 22);
    assert_non_null(strstr(request, "\r\n\r\n{}"));
    free(request);
}

static void test_redirections_are_answers(void **state) {
    plain_answer(server, PLAIN_ANSWER("302", "Location: http://127.0.0.1:1/\r\n", ""));
    assert_int_equal(post((struct http_call){.len = 0}, 0), OK);
    assert_int_equal(answer.status, 302);
}

/* An URL of an address needs no permission for it; a name that leads to one does. */
static void test_addresses(void **state) {
    struct http_call call = {.url = named_url};

    plain_answer(server, PLAIN_ANSWER("200", "", ""));
    assert_int_equal(setenv("http_proxy", url, 1), 0); /* nobody's proxy is asked */
    assert_int_equal(post(call, 0), ERR_ACCESS_DENIED);
    assert_non_null(strstr(err.message, "private_networks"));
    call.networks = "127.0.0.0/8";
    assert_int_equal(post(call, 0), OK);
    free(plain_request(server, 1));
}

static void *cancel_soon(void *arg) {
    (void)usleep(100 * 1000);
    atomic_store((atomic_bool *)arg, true);
    return NULL;
}

static void test_no_answer(void **state) {
    atomic_bool is_cancelled = false;
    struct timespec before, after;
    pthread_t thread;

    (void)clock_gettime(CLOCK_MONOTONIC, &before);
    assert_int_equal(post((struct http_call){.timeout_ms = 200}, 0), ERR_UNAVAILABLE);
    assert_int_equal(pthread_create(&thread, NULL, cancel_soon, &is_cancelled), 0);
    plain_stop(server); /* that held the first, and is no longer there for others */
    server = plain_start();
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%u/path", server->port);
    assert_int_equal(post((struct http_call){.is_cancelled = &is_cancelled}, 0), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "cancelled");
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)clock_gettime(CLOCK_MONOTONIC, &after);
    assert_duration((after.tv_sec - before.tv_sec) * 1000, 0, 10 * 1000);
    assert_int_equal(post((struct http_call){.url = "http://127.0.0.1:1/"}, 0), ERR_UNAVAILABLE);
}

enum { CROWDED_MS = 2500 };

/* Who came first gets an answer that he did not ask for. */
static void *accept_late(void *arg) {
    static const char text[] = PLAIN_ANSWER("200", "", "");
    int *ends = arg;

    (void)usleep(CROWDED_MS * 1000);
    for (int i = 1; i <= 2; i++) {
        ends[i] = accept(ends[0], NULL, NULL);
        assert_int_equal(write(ends[i], text, sizeof(text) - 1), sizeof(text) - 1);
        assert_int_equal(shutdown(ends[i], SHUT_WR), 0);
    }
    return NULL;
}

/* Packets are lost where there is no room, and are sent again after a second, and after two more.
 */
static void test_a_crowded_door(void **state) {
    struct sockaddr_in place = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(place);
    int ends[3] = {socket(AF_INET, SOCK_STREAM, 0)};
    int first = socket(AF_INET, SOCK_STREAM, 0);
    char there[64];
    pthread_t thread;

    assert_int_equal(bind(ends[0], (struct sockaddr *)&place, size), 0);
    assert_int_equal(listen(ends[0], 0), 0);
    assert_int_equal(getsockname(ends[0], (struct sockaddr *)&place, &size), 0);
    assert_int_equal(connect(first, (struct sockaddr *)&place, size), 0);
    assert_int_equal(pthread_create(&thread, NULL, accept_late, ends), 0);
    (void)snprintf(there, sizeof(there), "http://127.0.0.1:%u/", ntohs(place.sin_port));
    assert_int_equal(post((struct http_call){.url = there}, 0), OK);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)close(first);
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        (void)close(ends[i]);
    }
}

/* What an operator reads where a rotation has failed. */
static void test_why_there_is_none(void **state) {
    plain_answer(server, "no HTTP\r\n\r\n");
    assert_int_equal(post((struct http_call){.len = 0}, 0), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "the response is not HTTP");
    assert_int_equal(post((struct http_call){.url = "http://127.0.0.1:1/"}, 0), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "cannot connect to the server");
}

/* --- URLs --- */

static void test_urls(void **state) {
    static const struct {
        const char *url, *host, *path;
        bool is_https, is_address, is_loopback, has_query;
    } rows[] = {
        {"https://example.com", "example.com", "", true, false, false, false},
        {"https://example.com:443/a/b/", "example.com", "/a/b", true, false, false, false},
        {"http://example.com:443/?x=1", "example.com:443", "", false, false, false, true},
        {"http://localhost:80", "localhost", "", false, true, true, false},
        {"http://127.9.9.9:8080", "127.9.9.9:8080", "", false, true, true, false},
        {"http://0x7f.1:80", "127.0.0.1", "", false, true, true, false},
        {"http://[::1]:9001/x", "[::1]:9001", "/x", false, true, true, false},
        {"http://10.0.0.1/", "10.0.0.1", "", false, true, false, false},
        {"http://127.0.0.1.example.com/", "127.0.0.1.example.com", "", false, false, false, false},
        {"http://localhost.example.com/", "localhost.example.com", "", false, false, false, false},
    };
    static const char *const bad[] = {"",
                                      "example.com",
                                      "ftp://example.com/",
                                      "file:///etc/passwd",
                                      "https://",
                                      "https://user:word@example.com/",
                                      "https://user@example.com/",
                                      "https://example.com/#part",
                                      "https://exam ple.com/"};

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct http_url got;
        assert_int_equal(http_url_read(rows[i].url, &got, &err), OK);
        assert_string_equal(got.host, rows[i].host);
        assert_string_equal(got.path, rows[i].path);
        assert_int_equal(got.is_https, rows[i].is_https);
        assert_int_equal(got.is_address, rows[i].is_address);
        assert_int_equal(got.is_loopback, rows[i].is_loopback);
        assert_int_equal(got.has_query, rows[i].has_query);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct http_url got;
        if (http_url_read(bad[i], &got, &err) != ERR_INVALID_PARAMETER) {
            fail_msg("%s is taken", bad[i]);
        }
    }
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_SERVER(test_a_post),
        WITH_SERVER(test_an_answer_without_end),
        WITH_SERVER(test_other_methods),
        WITH_SERVER(test_redirections_are_answers),
        WITH_SERVER(test_addresses),
        WITH_SERVER(test_no_answer),
        cmocka_unit_test(test_a_crowded_door),
        WITH_SERVER(test_why_there_is_none),
        cmocka_unit_test(test_urls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
