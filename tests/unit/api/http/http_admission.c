/* A worker that has more to do than one turn takes: the order of its work, and what it refuses. The
 * tests stop the only worker inside a handler, and so decide what it finds in its next turn. */
#include "tests/unit/support/http_tls_rig.h"

#include "base/open_files.h"
#include "tests/unit/support/metric_value.h"
#include "tests/unit/support/skip.h"

#include <poll.h>
#include <stdatomic.h>

enum { MANY = 400, NEVER_MS = 600 * 1000 };
#define STOP "GET /stop HTTP/1.1\r\nHost: h\r\n\r\n"

static atomic_uint n_stops, n_releases, n_handled;

static void handle_stop(struct exchange *exchange, void *arg) {
    if (target_is(exchange_request(exchange), "/slow")) {
        (void)atomic_fetch_add(&n_handled, 1);
        sleep_ms(1);
        reply_text(exchange, 200, "done");
        return;
    }
    if (!target_is(exchange_request(exchange), "/stop")) {
        handle(exchange, arg);
        return;
    }
    const unsigned number = atomic_fetch_add(&n_stops, 1);

    while (atomic_load(&n_releases) <= number) {
        sleep_ms(1);
    }
    reply_text(exchange, 200, "go");
}

static void wait_for_stop(void) {
    for (const int64_t until = now_ms() + 30000; atomic_load(&n_stops) == atomic_load(&n_releases);
         sleep_ms(1)) {
        assert_true(now_ms() < until);
    }
}

static void release(void) {
    (void)atomic_fetch_add(&n_releases, 1);
}

/* The server has a second listener that never sheds load, like the one for other nodes. */
static struct http_server *serve_one(struct tls_context *tls, bool sheds_load, unsigned queue_ms,
                                     unsigned *ret_port) {
    struct listener_options options = {.address = "127.0.0.1:0",
                                       .body_max = BODY_MAX,
                                       .handler = handle_stop,
                                       .tls = tls,
                                       .sheds_load = sheds_load,
                                       .connections_max = 2 * LIMIT_HTTP_HELLOS,
                                       .timeouts.head_ms = NEVER_MS,
                                       .timeouts.queue_ms = queue_ms};
    struct http_server *server = NULL;
    struct err err;

    atomic_store(&n_handled, 0);
    assert_int_equal(http_server_new(1, &server, &err), OK);
    assert_int_equal(http_server_listen(server, &options, &err), OK);
    options.sheds_load = false;
    assert_int_equal(http_server_listen(server, &options, &err), OK);
    assert_int_equal(http_server_start(server, &err), OK);
    *ret_port = http_server_port(server, 0);
    return server;
}

static long long count_of(const char *series) {
    const long long value = metric_value(series);

    return value > 0 ? value : 0;
}

static void dial_many(unsigned port, int fds[MANY], long long n_others) {
    for (size_t i = 0; i < MANY; i++) {
        fds[i] = dial(port);
    }
    wait_for_connections(MANY + n_others, 30000);
}

static void close_many(const int fds[MANY]) {
    for (size_t i = 0; i < MANY; i++) {
        (void)close(fds[i]);
    }
}

/* --- requests --- */

#define SLOW(header) "POST /slow HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n" header "\r\n\r\n"
#define OVERLOADED   "This node is overloaded. Try again."

/* An SDK retries only a refusal that it can parse. */
static const struct {
    const char *request, *refusal;
} protocols[] = {
    {SLOW("X-Amz-Target: secretsmanager.ListSecrets"),
     "{\"__type\":\"ServiceUnavailable\",\"message\":\"" OVERLOADED "\"}"},
    {SLOW("Content-Type: application/x-www-form-urlencoded; charset=utf-8"),
     "<ErrorResponse><Error><Type>Receiver</Type><Code>ServiceUnavailable</"
     "Code><Message>" OVERLOADED "</Message></Error></ErrorResponse>"},
};

/* Sends many slow requests at once, and returns how many were refused. */
static unsigned refusals(bool sheds_load, unsigned queue_ms) {
    static const char series[] = "redoubt_http_shed_requests_total{door=\"api\"}";
    unsigned port = 0, refused = 0;
    struct http_server *server = serve_one(NULL, sheds_load, queue_ms, &port);
    const long long before = count_of(series);
    int fds[MANY];

    dial_many(port, fds, 0);
    send_text(fds[0], STOP);
    wait_for_stop();
    for (size_t i = 0; i < MANY; i++) {
        send_text(fds[i], protocols[i % ARRAY_LEN(protocols)].request);
    }
    release();
    expect_answer(fds[0], 200, "go");
    for (size_t i = 0; i < MANY; i++) {
        struct answer answer = read_answer(fds[i], false);
        refused += answer.status == 503 ? 1 : 0;
        assert_string_equal(answer.body, answer.status == 200
                                             ? "done"
                                             : protocols[i % ARRAY_LEN(protocols)].refusal);
        free(answer.body);
    }
    assert_int_equal(atomic_load(&n_handled), MANY - refused);
    assert_int_equal(count_of(series) - before, refused);
    for (size_t i = 0; i < MANY; i++) { /* a refusal leaves the connection usable */
        send_get(fds[i], "/");
        expect_answer(fds[i], 200, "hello");
    }
    close_many(fds);
    http_server_stop(server, 1000);
    return refused;
}

static void test_only_overdue_requests_of_clients_are_refused(void **state) {
    assert_in_range(refusals(true, 10), 1, MANY - LIMIT_HTTP_ASIDE);
    assert_int_equal(refusals(true, NEVER_MS), 0);
    assert_int_equal(refusals(false, 10), 0);
}

/* Each request takes at least 1 ms, so about half of them wait longer than QUEUE_MS. The server
 * must still serve them, unless this machine is so slow that the queue outlasts BURST_MS. */
static void test_a_burst_is_served_late(void **state) {
    enum { QUEUE_MS = MANY / 2, BURST_MS = 5 * QUEUE_MS };
    const int64_t began = now_ms();
    const unsigned refused = refusals(true, QUEUE_MS);

    assert_true(refused == 0 || now_ms() - began >= BURST_MS);
}

/* --- handshakes --- */

/* An established client, and many others whose hellos have arrived while the worker was stopped. */
struct storm {
    struct http_server *server;
    struct client established;
    int fds[MANY];
};

static size_t make_hello(char *out, int size) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *session = SSL_new(context);

    SSL_set_bio(session, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    assert_int_equal(SSL_get_error(session, SSL_connect(session)), SSL_ERROR_WANT_READ);
    const int len = BIO_read(SSL_get_wbio(session), out, size);

    assert_in_range(len, 1, size - 1);
    SSL_free(session);
    SSL_CTX_free(context);
    return (size_t)len;
}

static void storm_begin(struct storm *storm, unsigned queue_ms) {
    char hello[4096];
    const size_t len = make_hello(hello, sizeof(hello));
    unsigned port = 0;

    storm->server = serve_one(pki.api, true, queue_ms, &port);
    storm->established = client_open(port, false);
    assert_int_equal(SSL_connect(storm->established.session), 1);
    dial_many(port, storm->fds, 1);
    client_send_text(&storm->established, STOP);
    wait_for_stop();
    for (size_t i = 0; i < MANY; i++) {
        send_bytes(storm->fds[i], hello, len);
    }
}

/* Lets the worker run until it has begun the established client's next request. */
static void storm_step(struct storm *storm) {
    sleep_ms(2);
    client_send_text(&storm->established, STOP);
    release();
    client_expect(&storm->established, 200, "go");
    wait_for_stop();
}

static void storm_end(struct storm *storm) {
    client_close(&storm->established);
    http_server_stop(storm->server, 1000);
}

static bool is_greeted(int fd, int wait_ms) {
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) == 1;
}

static size_t count_greeted(const struct storm *storm, int wait_ms) {
    size_t n = 0;

    for (size_t i = 0; i < MANY; i++) {
        n += is_greeted(storm->fds[i], wait_ms) ? 1 : 0;
    }
    return n;
}

/* Returns true if the newest client has been greeted while others still waited. */
static bool greets_the_newest_first(unsigned queue_ms) {
    struct storm storm;

    storm_begin(&storm, queue_ms);
    for (int i = 0; i < 4; i++) {
        storm_step(&storm);
    }
    assert_in_range(count_greeted(&storm, 0), 4, MANY - 1); /* neither side starves the other */
    const bool is_newest_greeted = is_greeted(storm.fds[MANY - 1], 0);

    release();
    assert_int_equal(count_greeted(&storm, 30000), MANY);
    close_many(storm.fds);
    storm_end(&storm);
    return is_newest_greeted;
}

static void test_handshakes_take_turns_with_requests(void **state) {
    assert_false(greets_the_newest_first(NEVER_MS));
}

static void test_the_newest_hello_goes_before_overdue_ones(void **state) {
    assert_true(greets_the_newest_first(1));
}

static void test_a_peer_is_greeted_before_waiting_clients(void **state) {
    char hello[4096];
    const size_t len = make_hello(hello, sizeof(hello));
    struct storm storm;

    storm_begin(&storm, NEVER_MS);
    storm_step(&storm);
    const int peer = dial(http_server_port(storm.server, 1));

    send_bytes(peer, hello, len);
    for (int i = 0; i < MANY && !is_greeted(peer, 0); i++) {
        storm_step(&storm);
    }
    const size_t n_greeted = count_greeted(&storm, 0);

    release();
    assert_true(is_greeted(peer, 0));
    assert_in_range(n_greeted, 0, MANY / 2);
    (void)close(peer);
    close_many(storm.fds);
    storm_end(&storm);
}

static void test_hellos_beyond_the_limit_are_turned_away(void **state) {
    enum { CLIENTS = LIMIT_HTTP_HELLOS + MANY };
    static const char series[] = "redoubt_http_refused_connections_total{door=\"api\"}";
    static int fds[CLIENTS];
    const long long before = count_of(series);
    char hello[4096];
    const size_t len = make_hello(hello, sizeof(hello));
    unsigned port = 0;
    struct err err;

    assert_int_equal(open_files_raise(&err), OK);
    if (open_files_limit() < 3 * (size_t)CLIENTS) {
        skip_because("the limit of open files is too low");
    }
    struct http_server *server = serve_one(pki.api, true, NEVER_MS, &port);
    struct client established = client_open(port, false);

    assert_int_equal(SSL_connect(established.session), 1);
    for (size_t i = 0; i < CLIENTS; i++) {
        fds[i] = dial(port);
    }
    wait_for_connections(CLIENTS + 1, 30000);
    client_send_text(&established, STOP);
    wait_for_stop();
    for (size_t i = 0; i < CLIENTS; i++) {
        send_bytes(fds[i], hello, len);
    }
    release();
    /* Only the oldest hellos are dropped, so the last LIMIT_HTTP_HELLOS clients get an answer. */
    read_bytes(fds[CLIENTS - LIMIT_HTTP_HELLOS], hello, 1);
    assert_in_range(count_of(series) - before, 1, MANY);
    for (size_t i = 0; i < CLIENTS; i++) {
        (void)close(fds[i]);
    }
    client_close(&established);
    http_server_stop(server, 1000);
}

/* A client that leaves after the server's answer counts as a failed handshake. */
static void test_clients_that_have_left_cost_no_handshake(void **state) {
    static const char series[] = "redoubt_http_handshakes_failed_total{door=\"api\"}";
    const long long before = count_of(series);
    struct storm storm;

    storm_begin(&storm, NEVER_MS);
    for (size_t i = 0; i < MANY; i++) {
        assert_int_equal(shutdown(storm.fds[i], SHUT_WR), 0);
    }
    release();
    wait_for_connections(1, 30000);
    assert_in_range(count_of(series) - before, 0, MANY / 2);
    close_many(storm.fds);
    storm_end(&storm);
}

static void test_a_hello_in_pieces(void **state) {
    char hello[4096];
    const size_t len = make_hello(hello, sizeof(hello));
    unsigned port = 0;
    struct http_server *server = serve_one(pki.api, true, NEVER_MS, &port);
    const int fd = dial(port);

    send_bytes(fd, hello, 3);
    assert_false(is_greeted(fd, 20));
    send_bytes(fd, hello + 3, len - 4);
    assert_false(is_greeted(fd, 20));
    send_bytes(fd, hello + len - 1, 1);
    read_bytes(fd, hello, 1);
    assert_int_equal(hello[0], SSL3_RT_HANDSHAKE);
    (void)close(fd);
    http_server_stop(server, 1000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_overdue_requests_of_clients_are_refused),
        cmocka_unit_test(test_a_burst_is_served_late),
        cmocka_unit_test(test_handshakes_take_turns_with_requests),
        cmocka_unit_test(test_the_newest_hello_goes_before_overdue_ones),
        cmocka_unit_test(test_a_peer_is_greeted_before_waiting_clients),
        cmocka_unit_test(test_hellos_beyond_the_limit_are_turned_away),
        cmocka_unit_test(test_clients_that_have_left_cost_no_handshake),
        cmocka_unit_test(test_a_hello_in_pieces),
    };

    CHECK(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, setup, teardown);
}
