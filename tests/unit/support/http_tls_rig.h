/* Certificates and a TLS client for the tests of the HTTP listener. */
#ifndef TESTS_UNIT_SUPPORT_HTTP_TLS_RIG_H
#define TESTS_UNIT_SUPPORT_HTTP_TLS_RIG_H

#include "tests/unit/support/http_rig.h"

#include "crypto/tls/tls.h"
#include "tests/unit/support/metric_value.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

/* A deployment's authority, a certificate of a region, and the two server sides. */
static struct {
    char folder[64];
    char ca_cert[96];
    char ca_key[96];
    char cert[96];
    char key[96];
    struct tls_context *peers;
    struct tls_context *open;
    struct tls_context *api;
} pki;

static inline int setup(void **state) {
    struct err err = {.message = ""};
    struct tls_files files;

    tls_global_init();
    (void)snprintf(pki.folder, sizeof(pki.folder), "/tmp/redoubt-tls-XXXXXX");
    assert_non_null(mkdtemp(pki.folder));
    (void)snprintf(pki.ca_cert, sizeof(pki.ca_cert), "%s/ca.pem", pki.folder);
    (void)snprintf(pki.ca_key, sizeof(pki.ca_key), "%s/ca.key", pki.folder);
    (void)snprintf(pki.cert, sizeof(pki.cert), "%s/node.pem", pki.folder);
    (void)snprintf(pki.key, sizeof(pki.key), "%s/node.key", pki.folder);
    if (tls_ca_create(pki.ca_cert, pki.ca_key, &err) != OK ||
        tls_cert_create(pki.ca_cert, pki.ca_key, "eu-west-1", 0, pki.cert, pki.key, &err) != OK) {
        fail_msg("%s", err.message);
    }
    files = (struct tls_files){.ca_path = pki.ca_cert, .cert_path = pki.cert, .key_path = pki.key};
    assert_int_equal(tls_server_new(&files, &pki.peers, &err), OK);
    assert_int_equal(tls_server_new_open(&files, &pki.open, &err), OK);
    files.ca_path = NULL;
    assert_int_equal(tls_server_new(&files, &pki.api, &err), OK);
    return 0;
}

static inline int teardown(void **state) {
    tls_context_free(pki.peers);
    tls_context_free(pki.open);
    tls_context_free(pki.api);
    (void)unlink(pki.ca_cert);
    (void)unlink(pki.ca_key);
    (void)unlink(pki.cert);
    (void)unlink(pki.key);
    (void)rmdir(pki.folder);
    return 0;
}

struct client {
    SSL_CTX *context;
    SSL *session;
    int fd;
};

static inline struct client client_open(unsigned port, bool with_cert) {
    struct client client = {.context = SSL_CTX_new(TLS_client_method()), .fd = dial(port)};

    assert_non_null(client.context);
    assert_int_equal(SSL_CTX_load_verify_locations(client.context, pki.ca_cert, NULL), 1);
    SSL_CTX_set_verify(client.context, SSL_VERIFY_PEER, NULL);
    if (with_cert) {
        assert_int_equal(SSL_CTX_use_certificate_chain_file(client.context, pki.cert), 1);
        assert_int_equal(SSL_CTX_use_PrivateKey_file(client.context, pki.key, SSL_FILETYPE_PEM), 1);
    }
    client.session = SSL_new(client.context);
    assert_non_null(client.session);
    assert_int_equal(SSL_set1_host(client.session, "eu-west-1.redoubt"), 1);
    assert_int_equal(SSL_set_fd(client.session, client.fd), 1);
    return client;
}

static inline void client_close(struct client *client) {
    SSL_free(client->session);
    SSL_CTX_free(client->context);
    (void)close(client->fd);
    ERR_clear_error();
}

static inline void client_send(struct client *client, const char *data, size_t len) {
    assert_int_equal(SSL_write(client->session, data, (int)len), (int)len);
}

static inline void client_send_text(struct client *client, const char *text) {
    client_send(client, text, strlen(text));
}

/* Reads a response to its end; the caller frees the body. */
static inline char *client_read(struct client *client, int status) {
    char head[2048] = "";
    size_t at = 0;
    size_t body_len;
    size_t got = 0;
    const char *length;
    char *body;

    while (at < 4 || memcmp(head + at - 4, "\r\n\r\n", 4) != 0) {
        assert_true(at + 1 < sizeof(head));
        assert_int_equal(SSL_read(client->session, head + at, 1), 1);
        at++;
    }
    assert_int_equal(strtol(head + 9, NULL, 10), status);
    length = strstr(head, "\r\nContent-Length: ");
    assert_non_null(length);
    body_len = strtoul(length + 18, NULL, 10);
    body = calloc(1, body_len + 1);
    assert_non_null(body);
    while (got < body_len) {
        int n = SSL_read(client->session, body + got, (int)(body_len - got));
        assert_true(n > 0);
        got += (size_t)n;
    }
    return body;
}

static inline void client_expect(struct client *client, int status, const char *expected) {
    char *body = client_read(client, status);
    assert_string_equal(body, expected);
    free(body);
}

static inline void wait_for_connections(long long n, int64_t timeout_ms) {
    for (const int64_t until = now_ms() + timeout_ms;
         metric_value("redoubt_http_connections{door=\"api\"}") != n; sleep_ms(1)) {
        assert_true(now_ms() < until);
    }
}

#endif
