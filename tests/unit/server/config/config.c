/* The configuration file: defaults, bounds, and what is told of a setting that does not fit. */
#include "server/config/config.h"

#include "base/arena.h"
#include "tests/unit/support/saved_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* All that must be given. */
#define NEEDED                                                                                     \
    "[node]\nregion = us-east-1\ndata = data\n[api]\ncredentials = c\n[keys]\nroot_key = r\n"      \
    "[peer]\nca = ca\ncert = cert\nkey = key\n"
enum { NEEDED_LINES = 11 };

static char path[] = "/tmp/redoubt-config-XXXXXX";

static int setup(void **state) {
    int fd = mkstemp(path);

    return fd < 0 ? -1 : close(fd);
}

static int teardown(void **state) {
    return unlink(path);
}

static enum errc load(const char *text, struct config **ret, struct err *err) {
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return config_load(path, ret, err);
}

static struct config *must_load(const char *text) {
    struct config *config = NULL;
    struct err err = {.code = OK};

    if (load(text, &config, &err) != OK) {
        fail_msg("%s", err.message);
    }
    return config;
}

/* `text` behind what must be given; its first line is wrong in this way. */
static void expect_refused(const char *text, const char *why) {
    struct config *config = NULL;
    struct err err = {.code = OK};
    char whole[1024];
    char message[512];

    (void)snprintf(whole, sizeof(whole), "%s%s", NEEDED, text);
    (void)snprintf(message, sizeof(message), "%s:%d: %s", path, NEEDED_LINES + 2, why);
    assert_int_equal(load(whole, &config, &err), ERR_INVALID_PARAMETER);
    assert_string_equal(err.message, message);
}

static void test_a_setting_without_a_section(void **state) {
    struct config *config = NULL;
    struct err err = {.code = OK};

    assert_int_equal(load("region = us-east-1\n", &config, &err), ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, ":1: region: this setting must follow a [section] header"));
}

static void test_root_key_sources(void **state) {
    static const struct {
        const char *given, *read;
    } cases[] = {
        {"root.key", "/tmp/root.key"},
        {"/etc/root.key", "/etc/root.key"},
        {"passphrase:root.scrypt", "passphrase:/tmp/root.scrypt"},
        {"program:/usr/bin/root", "program:/usr/bin/root"},
        {"pkcs11:token=a;object=b?module-path=/m", "pkcs11:token=a;object=b?module-path=/m"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char text[1024];
        struct config *config;
        (void)snprintf(text, sizeof(text),
                       "[node]\nregion = us-east-1\ndata = data\n[api]\ncredentials = c\n[keys]\n"
                       "root_key = %s\npassphrase = %s\n[peer]\nca = ca\ncert = cert\nkey = key\n",
                       cases[i].given, i % 2 == 0 ? "credential:root" : "phrase");
        config = must_load(text);
        assert_string_equal(config->root_key, cases[i].read);
        assert_string_equal(config->passphrase, i % 2 == 0 ? "credential:root" : "/tmp/phrase");
        config_free(config);
    }
}

static void test_defaults(void **state) {
    struct config *config = must_load(NEEDED);

    assert_int_equal(config->workers, 0);
    assert_int_equal(config->jobs_interval, 10);
    assert_int_equal(config->compare_interval, 3600);
    assert_false(config->throttle);
    assert_memory_equal(&config->rates, &throttle_rates_default, sizeof(config->rates));
    assert_memory_equal(&config->quotas, &quotas_default, sizeof(config->quotas));
    config_free(config);
}

/* docs/reference/aws.md 6: the service's values are the least, and what there is room for the most.
 */
static void test_quotas_and_rates(void **state) {
    struct config *config =
        must_load(NEEDED "[quotas]\nsecrets = 600000\nvalue_bytes = 131072\npolicy_characters = "
                         "65536\nversions_kept = 300\nlabels = 100\ntags = 50\n[throttle]\nenabled "
                         "= true\ncreate = 1\nget_value = 1000000\n[jobs]\ninterval = 3600\n");

    assert_true(config->throttle);
    assert_int_equal(config->rates.create, 1);
    assert_int_equal(config->rates.get_value, 1000000);
    assert_int_equal(config->rates.describe, 40000);
    assert_int_equal(config->quotas.secrets, 600000);
    assert_int_equal(config->quotas.value_bytes, quotas_most.value_bytes);
    assert_int_equal(config->quotas.policy_characters, quotas_most.policy_characters);
    assert_int_equal(config->quotas.versions_kept, quotas_most.versions_kept);
    assert_int_equal(config->quotas.labels, quotas_most.labels);
    assert_int_equal(config->quotas.tags, quotas_default.tags);
    assert_int_equal(config->jobs_interval, 3600);
    config_free(config);
}

static void test_refusals_name_the_line(void **state) {
    expect_refused("[quotas]\ntags = 49\n", "[quotas] tags: must be a number from 50 to 200");
    expect_refused("[quotas]\ntags = 201\n", "[quotas] tags: must be a number from 50 to 200");
    expect_refused("[quotas]\nvalue_bytes = 65535\n",
                   "[quotas] value_bytes: must be a number from 65536 to 131072");
    expect_refused("[quotas]\nlabels = 20 or so\n",
                   "[quotas] labels: must be a number from 20 to 100");
    expect_refused("[quotas]\nlabels =\n", "[quotas] labels: must be a number from 20 to 100");
    expect_refused("[quotas]\nsecrets = 99999999999999999999\n",
                   "[quotas] secrets: must be a number from 500000 to 100000000");
    expect_refused("[quotas]\nsecrets = -1\n",
                   "[quotas] secrets: must be a number from 500000 to 100000000");
    expect_refused("[quotas]\nnames = 512\n", "[quotas] names: no such setting");
    expect_refused("[throttle]\ncreate = 0\n",
                   "[throttle] create: must be a number from 1 to 1000000");
    expect_refused("[jobs]\ninterval = 0\n", "[jobs] interval: must be a number from 1 to 3600");
    expect_refused("[api]\nworkers = 1025\n", "[api] workers: must be a number from 0 to 1024");
    expect_refused("[api]\nforward = maybe\n", "[api] forward: must be true or false");
    expect_refused("[api]\nconsistency = eventual\n",
                   "[api] consistency: must be linearizable or stale");
    expect_refused("[api]\ntls_min_version = 1.1\n", "[api] tls_min_version: must be 1.2 or 1.3");
    expect_refused("[api]\ntls_client_cert = never\n",
                   "[api] tls_client_cert: must be required or optional");
    expect_refused("[rotation]\nprivate_networks = 10.0.0.0/8, here\n",
                   "[rotation] private_networks: must be a comma-separated list of networks such "
                   "as 10.0.0.0/8");
    expect_refused("[node]\nregion = us-west-2\n", "[node] region: is given twice");
    expect_refused("[node]\nnonsense\n", "not a setting: key = value is expected");
    expect_refused("[raft]\nmembers = \"a\n", "[raft] members: the closing quote is missing");
    expect_refused("[raft]\nmembers = \"a\" b\n",
                   "[raft] members: unexpected text after the closing quote");
    expect_refused("[api]\ntls_client_ca = ; nobody\n",
                   "[api] tls_client_ca: has no value: give one, or leave the line out");
}

static void test_doors_of_clients(void **state) {
    static const struct {
        const char *text, *why; /* NULL: it is taken */
    } rows[] = {
        {"tls_cert = c\ntls_key = k\ntls_client_ca = a\n", NULL},
        {"tls_cert = c\n", "tls_cert and tls_key must be set together"},
        {"tls_client_ca = a\n", "tls_client_ca: client certificates require TLS"},
        {"listen = 0.0.0.0:7400\n", "0.0.0.0:7400 is not loopback"},
        {"listen = 0.0.0.0:7400\ntls_cert = c\ntls_key = k\n", NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct config *config = NULL;
        struct err err = {.code = OK};
        char whole[1024];

        (void)snprintf(whole, sizeof(whole), "%s[api]\nforward = TRUE\n%s", NEEDED, rows[i].text);
        assert_int_equal(load(whole, &config, &err),
                         rows[i].why == NULL ? OK : ERR_INVALID_PARAMETER);
        if (rows[i].why != NULL) {
            assert_non_null(strstr(err.message, rows[i].why));
            continue;
        }
        assert_true(config->api_tls_1_2);
        assert_false(config->api_client_optional);
        config_free(config);
    }
}

static void test_the_shipped_one(void **state) {
    struct config *config = NULL;
    struct err err = {.code = OK};

    if (config_load("packaging/redoubt.conf", &config, &err) != OK) {
        fail_msg("%s", err.message);
    }
    assert_string_equal(config->data, "/var/lib/redoubt/data");
    config_free(config);
}

static void test_long_lines(void **state) {
    enum { NODES = 5, HOST = 250 };
    static char text[64 * 1024], addresses[NODES * (HOST + 8)];
    struct config *config = NULL;
    size_t len = 0;

    for (int i = 0; i < NODES; i++) { /* names as long as they may be */
        len += (size_t)snprintf(addresses + len, sizeof(addresses) - len, "%s%.*s%0*d:7500",
                                i == 0 ? "" : ",", HOST - 4, "nodenodenodenodenodenodenodenode",
                                HOST - 32, i);
    }
    (void)snprintf(text, sizeof(text), NEEDED "[peers]\nus-west-2 = %s\n", addresses);
    config = must_load(text);
    assert_int_equal(config->n_peers, 1);
    assert_string_equal(config->peers[0].address, addresses);
    config_free(config);
    (void)snprintf(text, sizeof(text), NEEDED "[peers]\n; %030000d\nus-west-2 = a:1\n", 0);
    config = must_load(text);
    assert_int_equal(config->n_peers, 1);
    config_free(config);
}

/* All that editors, habits and other programs' files make of the same settings. */
static void test_settings_as_people_write_them(void **state) {
    static const char *const texts[] = {
        "[raft]\nmembers = a=b:1,b:2;c=d:3,d:4\n[peers]\nus-west-2 = a:1,b:2\n",
        "  [raft] ; here\n\tmembers = \"a=b:1,b:2;c=d:3,d:4\" ; two\n [ peers ]\n"
        "   us-west-2 = 'a:1, b:2'  # two\n",
        "[raft]\nmembers=a=b:1,b:2 ; c=d:3,d:4 ; and no more\n[peers]\nus-west-2 : a:1 , b:2 ;\n",
        "[raft]\n# mine\nmembers =\xc2\xa0\xe2\x80\x9c"
        "a=b:1,b:2;c=d:3,d:4\xe2\x80\x9d\n"
        "[peers]\nus-west-2 = a:1,b:2 #them\n"};

    for (size_t i = 0; i < SAVINGS * ARRAY_LEN(texts); i++) {
        struct config *config = NULL;
        struct err err = {.code = OK};
        const enum saving how = i / ARRAY_LEN(texts) % SAVINGS;
        char whole[1024];
        if (i % ARRAY_LEN(texts) == 3 && (how == SAVED_AS_UTF16 || how == SAVED_AS_UTF16_BIG)) {
            continue; /* no ASCII */
        }
        (void)snprintf(whole, sizeof(whole), "%s%s", NEEDED, texts[i % ARRAY_LEN(texts)]);
        assert_true(save_text(path, whole, how, 0600));
        if (config_load(path, &config, &err) != OK) {
            fail_msg("%s\n%s", err.message, whole);
        }
        assert_string_equal(config->region, "us-east-1");
        assert_string_equal(config->data, "/tmp/data");
        assert_string_equal(config->raft_members, "a=b:1,b:2;c=d:3,d:4");
        assert_string_equal(config->peers[0].address, "a:1,b:2");
        config_free(config);
    }
}

/* A file from before an upgrade means what it meant: here is all that could be read otherwise. */
static void test_a_file_of_the_former_release(void **state) {
    struct config *config = NULL;
    struct err err = {.code = OK};

    if (config_load("tests/golden/level_6/redoubt.conf", &config, &err) != OK) {
        fail_msg("%s", err.message);
    }
    assert_string_equal(config->data, "tests/golden/level_6/data");
    assert_string_equal(config->api_client_ca, "tests/golden/level_6/clients of ours.crt");
    assert_string_equal(config->root_key,
                        "pkcs11:token=our token;object=root?module-path=/usr/lib/softhsm.so");
    assert_string_equal(config->passphrase, "credential:pin");
    assert_string_equal(config->raft_members, "00000000000000a1=h1:7600,h1:7500;"
                                              "00000000000000a2=h2:7600,h2:7500");
    assert_string_equal(config->lambda_endpoint,
                        "http://127.0.0.1:9001/2015-03-31/functions/x/invocations");
    assert_string_equal(config->rotation_events, "https://hooks.example/?a=1;b=2");
    assert_string_equal(config->audit_file, "tests/golden/level_6/trail#1.log");
    assert_string_equal(config->peer_ca_key, "");
    assert_int_equal(config->disk_reserve_mib, 512);
    assert_int_equal(config->rates.describe, 1);
    assert_int_equal(config->quotas.tags, 60);
    assert_int_equal(config->n_peers, 1);
    assert_string_equal(config->peers[0].address, "a.example:7500,b.example:7500");
    config_free(config);
}

/* A path may have in it what looks like a comment: what is there is meant. */
static void test_comments_behind_paths(void **state) {
    char folder[64] = "/tmp/redoubt-there-is-none ;XXXXXX", text[1024], message[512];
    struct config *config = NULL;
    struct err err = {.code = OK};

    assert_non_null(mkdtemp(folder));
    (void)snprintf(text, sizeof(text), NEEDED "[audit]\nfile = %s\n", folder);
    config = must_load(text);
    assert_string_equal(config->audit_file, folder);
    config_free(config);
    assert_int_equal(rmdir(folder), 0);
    assert_int_equal(load(text, &config, &err), ERR_INVALID_PARAMETER);
    (void)snprintf(message, sizeof(message), "%s:%d: [audit] file: the ; or # is ambiguous", path,
                   NEEDED_LINES + 2);
    assert_memory_equal(err.message, message, strlen(message));
    config = must_load(NEEDED "[audit]\nfile = /tmp ;where it has to be\n");
    assert_string_equal(config->audit_file, "/tmp");
    config_free(config);
    config = must_load(NEEDED "[audit]\nfile = /nowhere/x ; yet\n");
    assert_string_equal(config->audit_file, "/nowhere/x");
    config_free(config);
    config = must_load(NEEDED "[audit]\nfile = \"/nowhere ;x # y\" # yet\n");
    assert_string_equal(config->audit_file, "/nowhere ;x # y");
    config_free(config);
}

static void test_what_is_missing_is_named(void **state) {
    struct config *config = NULL;
    struct err err = {.code = OK};
    char message[512];

    (void)snprintf(message, sizeof(message),
                   "%s: [node] data: is not set. Folder that holds this node's data. Also missing: "
                   "[keys] root_key, [peer] ca, [peer] cert, [peer] key.",
                   path);
    assert_int_equal(load("[node]\nregion = us-east-1\ndata =\n", &config, &err),
                     ERR_INVALID_PARAMETER);
    assert_string_equal(err.message, message);
    assert_int_equal(config_load("/nonexistent/redoubt.conf", &config, &err), ERR_IO);
    assert_string_equal(err.message,
                        "cannot read /nonexistent/redoubt.conf: No such file or directory");
}

/* Every default of the example is one that can be given. */
static void test_example_is_a_configuration(void **state) {
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    char *whole = calloc(1, 65536);
    size_t at = 0;
    struct config *config;

    assert_non_null(out);
    assert_non_null(whole);
    config_print_example(out);
    assert_int_equal(fclose(out), 0);
    for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1) {
        int n = (int)(strchr(line, '\n') - line);
        const char *equals = memchr(line, '=', (size_t)n);
        bool is_comment = line[0] == ';';
        bool is_setting = equals != NULL && memchr(line, ':', (size_t)(equals - line)) == NULL;
        if (is_comment && is_setting && equals[1] == ' ') {
            at += (size_t)snprintf(whole + at, 65536 - at, "%.*s\n", n - 2, line + 2);
        } else if (!is_comment && is_setting) {
            bool is_region = strncmp(line, "region", 6) == 0;
            at += (size_t)snprintf(whole + at, 65536 - at, "%.*s %s\n", n, line,
                                   is_region ? "eu-west-1" : "x");
        } else if (line[0] == '[') {
            at += (size_t)snprintf(whole + at, 65536 - at, "%.*s\n", n, line);
        }
    }
    config = must_load(whole);
    assert_memory_equal(&config->quotas, &quotas_default, sizeof(config->quotas));
    assert_int_equal(config->n_peers, 1);
    config_free(config);
    free(whole);
    free(text);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_a_setting_without_a_section),
        cmocka_unit_test(test_root_key_sources),
        cmocka_unit_test(test_quotas_and_rates),
        cmocka_unit_test(test_refusals_name_the_line),
        cmocka_unit_test(test_doors_of_clients),
        cmocka_unit_test(test_the_shipped_one),
        cmocka_unit_test(test_long_lines),
        cmocka_unit_test(test_settings_as_people_write_them),
        cmocka_unit_test(test_a_file_of_the_former_release),
        cmocka_unit_test(test_comments_behind_paths),
        cmocka_unit_test(test_what_is_missing_is_named),
        cmocka_unit_test(test_example_is_a_configuration),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
