/* What the listeners show after their files have changed: the new certificate if it is good, the
 * old one and a metric if not. */
#include "server/certificates.h"

#include "base/check.h"
#include "base/metrics.h"
#include "crypto/tls/tls_internal.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* The files of two listeners, and others to put in their place. */
enum pair { CA, API, PEER, FRESH, STRANGE, PAIRS };
static char folder[] = "/tmp/redoubt-certificates-XXXXXX";
static char certs[PAIRS][64], keys[PAIRS][64];
static struct config config;

static void make(enum pair pair, const char *region) {
    struct err err;

    (void)unlink(certs[pair]);
    (void)unlink(keys[pair]);
    if (tls_cert_create(certs[CA], keys[CA], region, 0, certs[pair], keys[pair], &err) != OK) {
        fail_msg("%s", err.message);
    }
}

static int setup(void **state) {
    static const char *const names[PAIRS] = {"ca", "api", "peer", "fresh", "strange"};
    struct certificates *certificates = calloc(1, sizeof(*certificates));
    struct err err;

    assert_non_null(certificates);
    assert_non_null(mkdtemp(folder));
    for (size_t i = 0; i < PAIRS; i++) {
        (void)snprintf(certs[i], sizeof(certs[i]), "%s/%s.crt", folder, names[i]);
        (void)snprintf(keys[i], sizeof(keys[i]), "%s/%s.key", folder, names[i]);
    }
    assert_int_equal(tls_ca_create(certs[CA], keys[CA], &err), OK);
    for (enum pair i = API; i < PAIRS; i++) {
        make(i, i == STRANGE ? "eu-west-1" : "us-east-1");
    }
    (void)snprintf(config.region, sizeof(config.region), "us-east-1");
    (void)snprintf(config.api_cert, sizeof(config.api_cert), "%s", certs[API]);
    (void)snprintf(config.api_key, sizeof(config.api_key), "%s", keys[API]);
    (void)snprintf(config.peer_ca, sizeof(config.peer_ca), "%s", certs[CA]);
    (void)snprintf(config.peer_cert, sizeof(config.peer_cert), "%s", certs[PEER]);
    (void)snprintf(config.peer_key, sizeof(config.peer_key), "%s", keys[PEER]);
    assert_int_equal(certificates_open(certificates, &config, &err), OK);
    *state = certificates;
    return 0;
}

static int teardown(void **state) {
    certificates_close(*state);
    free(*state);
    for (size_t i = 0; i < PAIRS; i++) {
        (void)unlink(certs[i]);
        (void)unlink(keys[i]);
    }
    assert_int_equal(rmdir(folder), 0);
    memcpy(folder + sizeof(folder) - 7, "XXXXXX", 6);
    return 0;
}

static X509 *read_cert(const char *path) {
    FILE *file = fopen(path, "r");
    X509 *cert;

    assert_non_null(file);
    cert = PEM_read_X509(file, NULL, NULL, NULL);
    assert_non_null(cert);
    (void)fclose(file);
    return cert;
}

static bool shows(struct tls_context *listener, X509 *cert) {
    SSL *session = tls_accept(listener);
    bool is_it;

    assert_non_null(session);
    is_it = X509_cmp(SSL_get_certificate(session), cert) == 0;
    SSL_free(session);
    return is_it;
}

static bool is_refused(const char *listener) {
    char line[96];
    struct buf text;
    bool found;

    (void)snprintf(line, sizeof(line), "redoubt_certificate_refused{certificate=\"%s\"} 1\n",
                   listener);
    buf_init(&text, LIMIT_METRICS_TEXT);
    metrics_write(&text);
    buf_append(&text, "", 1);
    assert_false(text.failed);
    found = strstr((const char *)text.data, line) != NULL;
    buf_fini(&text);
    return found;
}

static void test_a_key_before_its_certificate(void **state) {
    struct certificates *certificates = *state;
    X509 *before = read_cert(certs[API]), *after = read_cert(certs[FRESH]);

    assert_false(certificates_check(certificates));
    assert_int_equal(rename(keys[FRESH], keys[API]), 0);
    assert_false(certificates_check(certificates)); /* more may follow */
    assert_int_equal(rename(certs[FRESH], certs[API]), 0);
    assert_false(certificates_check(certificates));
    assert_true(certificates_check(certificates));
    assert_true(shows(certificates->api, before));
    assert_true(certificates_reload(certificates));
    assert_true(shows(certificates->api, after));
    assert_false(is_refused("api"));
    assert_false(certificates_check(certificates));
    X509_free(before);
    X509_free(after);
}

static void test_half_a_pair(void **state) {
    struct certificates *certificates = *state;
    X509 *before = read_cert(certs[API]), *after = read_cert(certs[FRESH]);

    assert_int_equal(rename(keys[FRESH], keys[API]), 0);
    assert_false(certificates_check(certificates));
    assert_true(certificates_check(certificates));
    assert_true(
        certificates_reload(certificates)); /* the peer listener has nothing to do with it */
    assert_true(shows(certificates->api, before));
    assert_true(is_refused("api"));
    assert_false(is_refused("peer"));
    assert_false(certificates_check(certificates)); /* told once, not every few seconds */
    assert_false(certificates_check(certificates));
    assert_int_equal(rename(certs[FRESH], certs[API]), 0);
    assert_false(certificates_check(certificates));
    assert_true(certificates_check(certificates));
    assert_true(certificates_reload(certificates));
    assert_true(shows(certificates->api, after));
    assert_false(is_refused("api"));
    X509_free(before);
    X509_free(after);
}

/* Signed with another key, which nobody asks here. */
static void write_expired(enum pair pair) {
    X509 *cert = read_cert(certs[pair]);
    FILE *file = fopen(keys[pair], "r");
    EVP_PKEY *key;

    assert_non_null(file);
    key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
    (void)fclose(file);
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(cert), -60));
    assert_true(X509_sign(cert, key, EVP_sha256()) > 0);
    file = fopen(certs[pair], "w");
    assert_non_null(file);
    assert_int_equal(PEM_write_X509(file, cert), 1);
    (void)fclose(file);
    EVP_PKEY_free(key);
    X509_free(cert);
}

static void test_what_has_expired(void **state) {
    static const enum pair pairs[] = {API, PEER};
    struct certificates *certificates = *state;

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        const bool is_peer = pairs[i] == PEER;
        struct tls_context *listener = is_peer ? certificates->peer : certificates->api;
        X509 *before = read_cert(certs[pairs[i]]);
        write_expired(pairs[i]);
        assert_int_equal(certificates_reload(certificates), !is_peer);
        assert_true(shows(listener, before));
        assert_true(is_refused(is_peer ? "peer" : "api"));
        assert_int_equal(unlink(certs[pairs[i]]), 0); /* gone is no better */
        assert_int_equal(certificates_reload(certificates), !is_peer);
        assert_true(shows(listener, before));
        assert_true(is_refused(is_peer ? "peer" : "api"));
        X509_free(before);
    }
}

/* A start has none before it: it goes on, and says so. */
static void test_a_start_with_an_expired_one(void **state) {
    struct certificates second;
    const int terminal = dup(STDERR_FILENO);
    char told[4096] = "", line[160];
    struct err err;
    int ends[2];

    write_expired(PEER);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(certificates_open(&second, &config, &err), OK);
    assert_int_equal(dup2(terminal, STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(close(ends[1]) | close(terminal), 0);
    assert_true(read(ends[0], told, sizeof(told) - 1) > 0);
    assert_int_equal(close(ends[0]), 0);
    (void)snprintf(line, sizeof(line), "event=server.certificate_expired path=\"%s\"", certs[PEER]);
    assert_non_null(strstr(told, line));
    assert_non_null(strstr(told, "level=error"));
    assert_null(strstr(told, certs[API]));
    certificates_close(&second);
}

static void test_another_region(void **state) {
    struct certificates *certificates = *state;
    X509 *before = read_cert(certs[PEER]);

    assert_int_equal(rename(keys[STRANGE], keys[PEER]), 0);
    assert_int_equal(rename(certs[STRANGE], certs[PEER]), 0);
    assert_false(certificates_reload(certificates));
    assert_true(shows(certificates->peer, before));
    assert_true(is_refused("peer"));
    assert_false(is_refused("api"));
    X509_free(before);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_key_before_its_certificate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_half_a_pair, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_has_expired, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_start_with_an_expired_one, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_region, setup, teardown),
    };

    tls_global_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
