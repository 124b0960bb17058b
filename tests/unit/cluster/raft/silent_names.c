/* Whoever calls another machine, while no name server answers for some names: each call ends in its
 * own time, holds up no other, and nothing waits for a look-up at the end. */
#include "tests/unit/support/name_server.h"
#include "tests/unit/support/peer_server.h"
#include "tests/unit/support/plain_server.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/timing.h"

#include "base/world.h"
#include "cluster/raft/join_client.h"
#include "net/http_call.h"
#include "net/outbound.h"
#include "net/peer_client.h"

#include <errno.h>
#include <semaphore.h>

enum { TIMEOUT_MS = 300, SOON_MS = 2000 }; /* a silent name server takes 10 s */

/* Replaces all cases where there is no name server: cmocka counts a skip in a setup as an error. */
static void skip_all(void **state) {
    skip_because("needs root, for a network of its own");
}

static uint64_t now_ms(void) {
    return world_mono_ms(world_system());
}

/* --- calls to regions --- */

static bool answer(struct server *server, SSL *ssl, const struct request *request) {
    return send_head(ssl, 200, "", 0);
}

static void done(struct peer_call *call) {
    assert_int_equal(sem_post(call->arg), 0);
}

static struct peer_call *call_region(struct peer_client *client, const char *region, sem_t *ended,
                                     unsigned timeout_ms) {
    struct peer_call *call = peer_call_new();

    assert_non_null(call);
    call->region = region;
    call->path = "/";
    call->content_type = "application/x-test";
    call->timeout_ms = timeout_ms;
    call->done_cb = done;
    call->arg = ended;
    assert_int_equal(peer_client_call(client, call), OK);
    return call;
}

static void wait_for(sem_t *ended) {
    while (sem_wait(ended) != 0) {
        assert_int_equal(errno, EINTR);
    }
}

static struct peer_client *client_start(const char *west, const char *other) {
    const struct peer peers[] = {{.region = "us-west-2", .address = west},
                                 {.region = "eu-west-1", .address = other}};
    const struct peer_client_options options = {
        .tls = {.ca_path = paths[CA], .cert_path = paths[EAST], .key_path = paths[EAST_KEY]},
        .peers = peers,
        .n_peers = 2,
    };
    struct peer_client *client = NULL;
    struct err err;

    assert_int_equal(peer_client_new(&options, &client, &err), OK);
    assert_int_equal(peer_client_start(client, &err), OK);
    return client;
}

/* Calls to a healthy region, while others to a silent one run and end; and then a stop. */
static void test_a_silent_region(void **state) {
    struct server *server =
        server_start(paths[WEST], paths[WEST_KEY], TLS1_3_VERSION, 0, answer, 0);
    struct peer_client *client;
    struct peer_call *silent[4], *last;
    uint64_t begun_ms = now_ms();
    char address[64];
    sem_t ended, silent_ended;

    assert_int_equal(sem_init(&ended, 0, 0), 0);
    assert_int_equal(sem_init(&silent_ended, 0, 0), 0);
    (void)snprintf(address, sizeof(address), "here.a.test:%u", server->port);
    client = client_start(address, "silent.a.test:7000");
    for (size_t i = 0; i < ARRAY_LEN(silent); i++) {
        silent[i] = call_region(client, "eu-west-1", &silent_ended, TIMEOUT_MS);
    }
    for (size_t i = 0; i < 8; i++) {
        struct peer_call *call = call_region(client, "us-west-2", &ended, 0);
        wait_for(&ended);
        assert_int_equal(call->code, OK);
        peer_call_free(call);
        (void)usleep(TIMEOUT_MS * 1000 / 4);
    }
    for (size_t i = 0; i < ARRAY_LEN(silent); i++) {
        wait_for(&silent_ended);
    }
    for (size_t i = 0; i < ARRAY_LEN(silent); i++) {
        assert_int_equal(silent[i]->code, ERR_REGION_UNREACHABLE);
        assert_true(silent[i]->is_unsent);
        assert_non_null(strstr(silent[i]->error, "silent.a.test: no name server answers"));
        peer_call_free(silent[i]);
    }
    last = call_region(client, "eu-west-1", &silent_ended, 0);
    peer_client_stop(client);
    wait_for(&silent_ended);
    peer_call_free(last);
    assert_duration(now_ms() - begun_ms, 0, SOON_MS);
    server_stop(server);
}

/* The next address is taken when the first one's name is not found in time. */
static void test_a_region_of_two_names(void **state) {
    struct server *server =
        server_start(paths[WEST], paths[WEST_KEY], TLS1_3_VERSION, 0, answer, 0);
    struct peer_client *client;
    char address[64];
    sem_t ended;

    assert_int_equal(sem_init(&ended, 0, 0), 0);
    (void)snprintf(address, sizeof(address), "silent.b.test:1,here.b.test:%u", server->port);
    client = client_start(address, "127.0.0.1:1");
    for (size_t i = 0; i < 4; i++) {
        const uint64_t begun_ms = now_ms();
        struct peer_call *call = call_region(client, "us-west-2", &ended, 0);
        wait_for(&ended);
        assert_int_equal(call->code, OK);
        assert_duration(now_ms() - begun_ms, 0,
                        i == 0 ? LIMIT_PEER_CONNECT_MS + SOON_MS : SOON_MS / 2);
        peer_call_free(call);
    }
    peer_client_stop(client);
    server_stop(server);
}

/* --- calls that wait --- */

static void test_calls_that_wait(void **state) {
    static const atomic_bool is_cancelled = true;
    const struct http_call call = {.url = "http://silent.c.test/", .timeout_ms = TIMEOUT_MS};
    struct http_answer taken = {.status = 0};
    struct join_call join = {.address = "silent.d.test:7000",
                             .region = "us-west-2",
                             .method = "GET",
                             .path = "/",
                             .timeout_ms = TIMEOUT_MS};
    const uint64_t begun_ms = now_ms();
    char address[OUTBOUND_TEXT];
    struct err err;

    buf_init(&taken.body, 1024);
    assert_int_equal(http_call(&call, &taken, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, " resolve host"));

    assert_int_equal(join_call_run(&join, &err), ERR_UNAVAILABLE);
    buf_fini(&join.answer);

    assert_int_equal(outbound_resolve("", "silent.f.test", &is_cancelled, address, &err),
                     ERR_UNAVAILABLE);
    assert_duration(now_ms() - begun_ms, 0, SOON_MS);
}

/* The name that a call found is what it connects to, and what its request names. */
static void test_names_that_are_found(void **state) {
    struct plain_server *server = plain_start();
    struct http_answer taken = {.status = 0};
    struct err err;
    char url[64], host[64], *request;

    (void)snprintf(url, sizeof(url), "http://here.g.test:%u/", server->port);
    (void)snprintf(host, sizeof(host), "\r\nHost: here.g.test:%u\r\n", server->port);
    plain_answer(server, PLAIN_ANSWER("200", "", ""));
    buf_init(&taken.body, 1024);
    assert_int_equal(http_call(&(struct http_call){.url = url, .timeout_ms = 5000}, &taken, &err),
                     ERR_ACCESS_DENIED); /* no network is listed */
    assert_int_equal(
        http_call(&(struct http_call){.url = url, .timeout_ms = 5000, .networks = "127.0.0.0/8"},
                  &taken, &err),
        OK);
    assert_int_equal(taken.status, 200);
    request = plain_request(server, 1);
    assert_non_null(strstr(request, host));
    free(request);

    /* A trusted URL needs no listed network, and its login is sent as basic authentication. */
    (void)snprintf(url, sizeof(url), "http://a:b@here.g.test:%u/", server->port);
    assert_int_equal(http_call(&(struct http_call){.url = url, .timeout_ms = 5000}, &taken, &err),
                     ERR_INVALID_PARAMETER);
    assert_int_equal(
        http_call(&(struct http_call){.url = url, .timeout_ms = 5000, .is_url_trusted = true},
                  &taken, &err),
        OK);
    request = plain_request(server, 2);
    assert_non_null(strstr(request, "\r\nAuthorization: Basic YTpi\r\n"));
    free(request);
    plain_stop(server);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_silent_region),
        cmocka_unit_test(test_a_region_of_two_names),
        cmocka_unit_test(test_calls_that_wait),
        cmocka_unit_test(test_names_that_are_found),
    };
    const struct CMUnitTest skipped[] = {cmocka_unit_test(skip_all)};

    if (!name_server_start()) { /* first: threads of the process keep its former network */
        return cmocka_run_group_tests(skipped, NULL, NULL);
    }
    return cmocka_run_group_tests(tests, make_certificates, remove_certificates);
}
