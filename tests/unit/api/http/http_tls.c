/* The HTTP listener over TLS: the peers' listener that wants to know the region of a certificate,
 * the API's that does not, and clients that speak something else. */
#include "tests/unit/support/http_tls_rig.h"

#include "tests/unit/support/metric_value.h"
#include "tests/unit/support/timing.h"

#include <sys/stat.h>

static void handle_tls(struct exchange *exchange, void *arg) {
    if (target_is(exchange_request(exchange), "/region")) {
        reply_text(exchange, 200, exchange_peer_region(exchange));
    } else {
        handle(exchange, arg);
    }
}

static struct http_server *serve_open(struct tls_context *tls, bool need_peer_region,
                                      size_t anonymous_body_max, unsigned *ret_port) {
    const struct listener_options options = {.address = "127.0.0.1:0",
                                             .tls = tls,
                                             .body_max = BODY_MAX,
                                             .need_peer_region = need_peer_region,
                                             .anonymous_body_max = anonymous_body_max,
                                             .handler = handle_tls,
                                             .timeouts = {.head_ms = 500}};
    struct http_server *server = NULL;
    struct err err = {.message = ""};

    assert_int_equal(http_server_new(2, &server, &err), OK);
    assert_int_equal(http_server_listen(server, &options, &err), OK);
    assert_int_equal(http_server_start(server, &err), OK);
    *ret_port = http_server_port(server, 0);
    return server;
}

static struct http_server *serve_tls(struct tls_context *tls, bool need_peer_region,
                                     unsigned *ret_port) {
    return serve_open(tls, need_peer_region, 0, ret_port);
}

/* Whatever the client tries, nothing is answered. */
static void client_expect_nothing(struct client *client) {
    static const char request[] = "GET /region HTTP/1.1\r\nHost: h\r\n\r\n";
    char byte;

    if (SSL_connect(client->session) == 1) {
        (void)SSL_write(client->session, request, sizeof(request) - 1);
        assert_true(SSL_read(client->session, &byte, 1) <= 0);
        assert_int_not_equal(errno, EAGAIN); /* it was closed, we did not give up */
    }
    client_close(client);
}

static void test_peer_region(void **state) {
    static const char two[] = "GET /region HTTP/1.1\r\nHost: h\r\n\r\n"
                              "POST /later HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nab"
                              "GET /region HTTP/1.1\r\nHost: h\r\n\r\n";
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.peers, true, &port);
    struct client client = client_open(port, true);

    assert_int_equal(SSL_connect(client.session), 1);
    assert_int_equal(SSL_version(client.session), TLS1_3_VERSION);
    for (int i = 0; i < 20; i++) {
        client_send_text(&client, two);
        client_expect(&client, 200, "eu-west-1");
        client_expect(&client, 200, "ab");
        client_expect(&client, 200, "eu-west-1");
    }
    client_close(&client);
    http_server_stop(server, 1000);
}

/* Bodies of many records, in both directions, also while an exchange keeps the listener from
 * reading.
 */
static void test_large_bodies(void **state) {
    enum { LEN = 200 * 1000 };
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    struct client client = client_open(port, false);
    char *body = malloc(LEN + 1);
    char head[128];

    assert_non_null(body);
    for (size_t i = 0; i < LEN; i++) {
        body[i] = (char)('a' + i % 23);
    }
    body[LEN] = '\0';
    assert_int_equal(SSL_connect(client.session), 1);
    for (int i = 0; i < 5; i++) {
        int len = snprintf(head, sizeof(head),
                           "POST /%s HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n",
                           i % 2 == 0 ? "echo" : "later", LEN);
        client_send_text(&client, "POST /later HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nx");
        client_send(&client, head, (size_t)len);
        client_send(&client, body, LEN);
        client_expect(&client, 200, "x");
        client_expect(&client, 200, body);
    }
    client_send_text(&client, "GET /region HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    client_expect(&client, 200, "");
    assert_true(SSL_read(client.session, head, 1) <= 0);
    client_close(&client);
    free(body);
    http_server_stop(server, 1000);
}

/* Two full records: the second one came while an exchange kept the listener from reading, and no
 * further byte wakes anybody. */
static void test_request_behind_another(void **state) {
    enum { TOTAL = 2 * 16384, HEADS = 86 };
    static char text[TOTAL + 1];
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    struct client client = client_open(port, false);
    char *body;

    assert_int_equal(snprintf(text, sizeof(text),
                              "GET /hold HTTP/1.1\r\nHost: h\r\n\r\n"
                              "POST /echo HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n",
                              TOTAL - HEADS),
                     HEADS);
    memset(text + HEADS, 'b', TOTAL - HEADS);
    assert_int_equal(SSL_connect(client.session), 1);
    client_send(&client, text, TOTAL);
    sleep_ms(50);
    assert_true(run_admin_request(take_held(1), "first"));
    client_expect(&client, 200, "first");
    body = client_read(&client, 200);
    assert_int_equal(strlen(body), TOTAL - HEADS);
    free(body);
    client_close(&client);
    http_server_stop(server, 1000);
}

static void test_peer_without_region(void **state) {
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.peers, true, &port);
    struct client client = client_open(port, false);

    client_expect_nothing(&client); /* the handshake asks for a certificate */
    http_server_stop(server, 1000);
    server = serve_tls(pki.api, true, &port);
    client = client_open(port, true);
    client_expect_nothing(&client); /* here nobody asks, so nobody is known */
    http_server_stop(server, 1000);
}

/* One request each, small, and few at a time; a peer at the same listener has all of it. */
static void test_anonymous(void **state) {
    unsigned port = 0;
    struct http_server *server = serve_open(pki.open, true, 8, &port);
    struct client client = client_open(port, false);
    char byte;

    assert_int_equal(SSL_connect(client.session), 1);
    client_send_text(&client, "GET /region HTTP/1.1\r\nHost: h\r\n\r\n"
                              "GET /region HTTP/1.1\r\nHost: h\r\n\r\n");
    client_expect(&client, 200, "");
    assert_true(SSL_read(client.session, &byte, 1) <= 0);
    client_close(&client);
    client = client_open(port, false);
    assert_int_equal(SSL_connect(client.session), 1);
    client_send_text(&client, "POST /echo HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n");
    free(client_read(&client, 413));
    client_close(&client);
    client = client_open(port, true);
    assert_int_equal(SSL_connect(client.session), 1);
    for (int i = 0; i < 3; i++) {
        client_send_text(&client,
                         "POST /echo HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n123456789"
                         "GET /region HTTP/1.1\r\nHost: h\r\n\r\n");
        client_expect(&client, 200, "123456789");
        client_expect(&client, 200, "eu-west-1");
    }
    client_close(&client);
    http_server_stop(server, 1000);
    /* A listener that asks for a certificate and lets nobody in without one. */
    server = serve_tls(pki.open, true, &port);
    client = client_open(port, false);
    client_expect_nothing(&client);
    http_server_stop(server, 1000);
}

static void test_few_anonymous(void **state) {
    enum { MANY = 2 * LIMIT_HTTP_ANONYMOUS + 8 };
    static struct client clients[MANY];
    unsigned port = 0;
    struct http_server *server = serve_open(pki.open, true, 8, &port); /* of two workers */
    struct client peer;
    int64_t begin;
    unsigned answered = 0;
    char byte;

    for (size_t i = 0; i < MANY; i++) {
        clients[i] = client_open(port, false);
        assert_int_equal(SSL_connect(clients[i].session), 1);
    }
    peer = client_open(port, true);
    assert_int_equal(SSL_connect(peer.session), 1);
    client_send_text(&peer, "GET /region HTTP/1.1\r\nHost: h\r\n\r\n");
    client_expect(&peer, 200, "eu-west-1");
    client_close(&peer);
    /* Those that were let in say nothing, and are closed as soon as the others. */
    begin = now_ms();
    for (size_t i = 0; i < MANY; i++) {
        answered += SSL_read(clients[i].session, &byte, 1) > 0;
        client_close(&clients[i]);
    }
    assert_in_range(answered, 0, 2 * LIMIT_HTTP_ANONYMOUS); /* "too slow" is an answer */
    assert_duration(now_ms() - begin, 0, 5000);
    http_server_stop(server, 1000);
}

static void test_not_tls(void **state) {
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.peers, true, &port);
    int64_t begin = now_ms();
    int fd = dial(port);
    char byte;

    send_get(fd, "/region"); /* plain HTTP: an alert perhaps, then the end */
    while (recv(fd, &byte, 1, 0) > 0) {
    }
    assert_duration(now_ms() - begin, 0, 3000);
    (void)close(fd);
    begin = now_ms();
    expect_end(dial(port), true); /* silence: the deadline of the handshake */
    assert_duration(now_ms() - begin, 400, 3000);
    http_server_stop(server, 1000);
}

static void test_port_checks_are_no_failures(void **state) {
    static const char series[] = "redoubt_http_handshakes_failed_total{door=\"api\"}";
    static const char hello[] = {0x16, 0x03, 0x01, 0x02, 0x00, 0x01};
    const struct linger reset = {.l_onoff = 1};
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    int64_t before = metric_value(series);
    int64_t until = now_ms() + 5000;
    int fd;

    for (int i = 0; i < 4; i++) {
        fd = dial(port);
        if (i % 2 == 1) {
            assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)), 0);
        }
        (void)close(fd);
    }
    fd = dial(port);
    send_bytes(fd, hello, sizeof(hello));
    (void)close(fd);
    while (metric_value(series) == before) {
        assert_true(now_ms() < until);
        sleep_ms(2);
    }
    http_server_stop(server, 1000);
    assert_int_equal(metric_value(series), before + 1);
}

static void test_client_leaves_tls(void **state) {
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    struct client client = client_open(port, false);
    int64_t until = now_ms() + 5000;
    struct exchange *exchange;

    assert_int_equal(SSL_connect(client.session), 1);
    client_send_text(&client, "GET /hold HTTP/1.1\r\nHost: h\r\n\r\n");
    exchange = take_held(1);
    client_close(&client);
    while (run_admin_request(exchange, NULL)) {
        assert_true(now_ms() < until);
        sleep_ms(2);
    }
    assert_false(run_admin_request(exchange, "nobody hears"));
    client = client_open(port, false); /* and one whose handshake is under way at the stop */
    http_server_stop(server, 1000);
    client_close(&client);
}

/* --- resumption --- */

/* Makes one request, and replaces *session with the one that the server has offered for resumption.
 * Returns true if the former session was resumed. */
static bool resumes(unsigned port, bool with_cert, int version, SSL_SESSION **session) {
    struct client client = client_open(port, with_cert);
    EVP_PKEY *key_share = NULL;

    assert_int_equal(SSL_set_max_proto_version(client.session, version), 1);
    (void)SSL_set_options(client.session, SSL_OP_ALLOW_NO_DHE_KEX);
    /* OpenSSL does not show the peer's share of an exchange with ML-KEM. */
    assert_int_equal(SSL_set1_groups_list(client.session, (char[]){"X25519:P-256"}), 1);
    assert_int_equal(SSL_set_session(client.session, *session), 1);
    assert_int_equal(SSL_connect(client.session), 1);
    assert_int_equal(SSL_version(client.session), version);
    assert_int_equal(SSL_get_peer_tmp_key(client.session, &key_share), 1); /* forward secrecy */
    EVP_PKEY_free(key_share);
    client_send_text(&client, "GET / HTTP/1.1\r\nHost: h\r\n\r\n");
    client_expect(&client, 200, "hello");
    const bool is_resumed = SSL_session_reused(client.session) == 1;

    SSL_SESSION_free(*session);
    *session = SSL_get1_session(client.session);
    assert_int_equal(SSL_SESSION_get_max_early_data(*session), 0);
    SSL_set_shutdown(client.session, SSL_SENT_SHUTDOWN); /* or OpenSSL discards the session */
    client_close(&client);
    return is_resumed;
}

static void test_sessions_resume_until_a_reload(void **state) {
    const struct tls_files files = {.cert_path = pki.cert, .key_path = pki.key};
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    SSL_SESSION *session = NULL;
    struct err err;

    for (int reloads = 0; reloads < 2; reloads++) {
        assert_false(resumes(port, false, TLS1_3_VERSION, &session));
        assert_int_equal(SSL_SESSION_get_ticket_lifetime_hint(session), LIMIT_TLS_TICKET_S);
        assert_true(resumes(port, false, TLS1_3_VERSION, &session));
        assert_true(resumes(port, false, TLS1_3_VERSION, &session));
        assert_int_equal(tls_reload(pki.api, &files, &err), OK);
    }
    SSL_SESSION_free(session);
    http_server_stop(server, 1000);
}

static void assert_no_resumption(struct tls_context *tls, bool with_cert, int version) {
    unsigned port = 0;
    struct http_server *server = serve_tls(tls, false, &port);
    SSL_SESSION *session = NULL;

    for (int i = 0; i < 2; i++) {
        assert_false(resumes(port, with_cert, version, &session));
        assert_false(SSL_SESSION_has_ticket(session));
    }
    SSL_SESSION_free(session);
    http_server_stop(server, 1000);
}

static void test_no_tickets_for_tls_1_2_or_client_certificates(void **state) {
    tls_allow_1_2(pki.api);
    assert_no_resumption(pki.api, false, TLS1_2_VERSION);
    assert_no_resumption(pki.peers, true, TLS1_3_VERSION);
    assert_no_resumption(pki.open, true, TLS1_3_VERSION);
}

static void test_a_client_replaces_its_keys(void **state) {
    unsigned port = 0;
    struct http_server *server = serve_tls(pki.api, false, &port);
    struct client client = client_open(port, false);

    assert_int_equal(SSL_connect(client.session), 1);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(SSL_key_update(client.session, SSL_KEY_UPDATE_REQUESTED), 1);
        client_send_text(&client, "GET / HTTP/1.1\r\nHost: h\r\n\r\n");
        client_expect(&client, 200, "hello");
    }
    client_close(&client);
    http_server_stop(server, 1000);
}

/* Each request for a renegotiation gets an alert, and the alerts of a client that never reads would
 * pile up. */
static void test_a_client_that_renegotiates_without_reading_is_dropped(void **state) {
    const struct listener_options options = {.tls = pki.api, .timeouts.write_ms = 600 * 1000};
    unsigned port = 0;
    struct http_server *server = serve_options(1, options, &port);
    struct client client = client_open(port, false);
    char byte;

    assert_int_equal(SSL_set_max_proto_version(client.session, TLS1_2_VERSION), 1);
    assert_int_equal(SSL_connect(client.session), 1);
    client_send_text(&client, "GET /big HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_int_equal(recv(client.fd, &byte, 1, MSG_PEEK), 1);
    SSL_set0_rbio(client.session, BIO_new(BIO_s_mem())); /* the client reads nothing more */
    assert_int_equal(SSL_renegotiate(client.session), 1);
    assert_int_equal(SSL_get_error(client.session, SSL_do_handshake(client.session)),
                     SSL_ERROR_WANT_READ);
    wait_for_connections(0, 20000);
    client_close(&client);
    http_server_stop(server, 1000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_peer_region),
        cmocka_unit_test(test_large_bodies),
        cmocka_unit_test(test_request_behind_another),
        cmocka_unit_test(test_peer_without_region),
        cmocka_unit_test(test_not_tls),
        cmocka_unit_test(test_port_checks_are_no_failures),
        cmocka_unit_test(test_client_leaves_tls),
        cmocka_unit_test(test_anonymous),
        cmocka_unit_test(test_few_anonymous),
        cmocka_unit_test(test_sessions_resume_until_a_reload),
        cmocka_unit_test(test_no_tickets_for_tls_1_2_or_client_certificates),
        cmocka_unit_test(test_a_client_replaces_its_keys),
        cmocka_unit_test(test_a_client_that_renegotiates_without_reading_is_dropped),
    };

    CHECK(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, setup, teardown);
}
