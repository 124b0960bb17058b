/* A renewal never takes the place of a certificate that an operator installs at about that time. */
#include "server/config/renewed_files.h"

#include "tests/unit/support/shell.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PEM_MAX = 16 * 1024 };

struct pair {
    char cert[CONFIG_TEXT], key[CONFIG_TEXT];
};

static struct config config;
static struct pair authority;

static struct pair pair_named(const char *name) {
    struct pair pair;

    (void)snprintf(pair.cert, sizeof(pair.cert), "%s/%s.crt", config.data, name);
    (void)snprintf(pair.key, sizeof(pair.key), "%s/%s.key", config.data, name);
    return pair;
}

/* Replaces the files of that name with a new certificate and its key. */
static struct pair issue(const char *name) {
    const struct pair pair = pair_named(name);
    struct err err;

    (void)unlink(pair.cert);
    (void)unlink(pair.key);
    assert_int_equal(
        tls_cert_create(authority.cert, authority.key, "us-east-1", 0, pair.cert, pair.key, &err),
        OK);
    return pair;
}

static int setup([[maybe_unused]] void **state) {
    struct err err;

    (void)snprintf(config.data, sizeof(config.data), "/tmp/redoubt-renewed-XXXXXX");
    assert_non_null(mkdtemp(config.data));
    authority = pair_named("ca");
    assert_int_equal(tls_ca_create(authority.cert, authority.key, &err), OK);
    const struct pair configured = issue("configured");

    memcpy(config.authority.configured, authority.cert, CONFIG_TEXT);
    memcpy(config.configured[CERTIFICATE_API].cert, configured.cert, CONFIG_TEXT);
    memcpy(config.configured[CERTIFICATE_API].key, configured.key, CONFIG_TEXT);
    renewed_files_select(&config);
    return 0;
}

static int teardown([[maybe_unused]] void **state) {
    return shell_run(config.data, "rm -- *") ? rmdir(config.data) : -1;
}

static void read_pem(const char *path, char out[PEM_MAX]) {
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    out[fread(out, 1, PEM_MAX - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
}

enum installation { NEVER, BEFORE, DURING };

/* The node selects its files only after the renewal. Returns true if it selects the renewed one. */
static bool is_renewal_used(enum installation installation) {
    AUTO(buf_fini) struct buf file;
    const struct pair renewed = issue("signed");
    char cert[PEM_MAX], key[PEM_MAX];
    struct err err;

    if (installation == BEFORE) {
        issue("configured");
    }
    assert_int_equal(renewed_files_prepare(&config, CERTIFICATE_API, &file, &err), OK);
    if (installation == DURING) {
        issue("configured");
    }
    read_pem(renewed.cert, cert);
    read_pem(renewed.key, key);
    assert_int_equal(renewed_files_store(&config, CERTIFICATE_API, &file, cert, key, &err), OK);
    renewed_files_select(&config);
    return strcmp(config.api_cert, config.configured[CERTIFICATE_API].cert) != 0;
}

static void test_an_installation_during_the_first_renewal([[maybe_unused]] void **state) {
    assert_false(is_renewal_used(DURING));
    assert_true(is_renewal_used(NEVER));
}

static void test_an_installation_during_a_later_renewal([[maybe_unused]] void **state) {
    assert_true(is_renewal_used(NEVER));
    assert_true(is_renewal_used(NEVER));
    assert_false(is_renewal_used(DURING));
}

/* The node has not noticed the installation yet, and so it renews the former certificate. */
static void test_an_installation_just_before_a_later_renewal([[maybe_unused]] void **state) {
    assert_true(is_renewal_used(NEVER));
    assert_false(is_renewal_used(BEFORE));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_installation_during_the_first_renewal, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_installation_during_a_later_renewal, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_installation_just_before_a_later_renewal, setup,
                                        teardown),
    };

    tls_global_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
