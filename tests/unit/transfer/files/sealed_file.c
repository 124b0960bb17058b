/* Files of secrets that a passphrase or a private key opens: what goes in comes out, damage is
 * noticed, and the files of every release open (tests/golden/secrets_file_1; REDOUBT_GOLDEN_WRITE=1
 * makes them). */
#include "transfer/files/sealed_file.h"
#include "tests/unit/support/shell.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GOLDEN "tests/golden/secrets_file_1/"

static char folder[64];
static struct err err;
static char words[] = "correct horse battery staple";
static const struct secret passphrase = {(uint8_t *)words, sizeof(words) - 1};
static const struct secret other = {(uint8_t *)words, sizeof(words) - 2};

static const char *path_of(const char *name) {
    static char paths[4][96];
    static size_t next;
    char *path = paths[next++ % 4];

    (void)snprintf(path, sizeof(paths[0]), "%s/%s", folder, name);
    return path;
}

static int setup(void **state) {
    char command[256];

    (void)snprintf(folder, sizeof(folder), "/tmp/redoubt-sealed-XXXXXX");
    assert_non_null(mkdtemp(folder));
    assert_true(shell_run(folder, "umask 077; openssl genpkey -quiet -algorithm RSA -out key.pem"
                                  " && openssl pkey -in key.pem -pubout -out key.pub"));
    (void)snprintf(command, sizeof(command), "install -m 600 " GOLDEN "key.pem %s",
                   path_of("golden.pem"));
    assert_true(shell_run(".", command));
    return 0;
}

static int teardown(void **state) {
    assert_true(shell_run(folder, "rm -r \"$PWD\""));
    return 0;
}

/* Everything that a secret can have. */
static struct moved_secret *whole_secret(void) {
    static const char *const old[] = {"AWSPREVIOUS"}, *const new[] = {"AWSCURRENT", "blue"};
    struct moved_secret *secret = moved_secret_new("app/db");

    assert_non_null(secret);
    (void)snprintf(secret->account, sizeof(secret->account), "123456789012");
    assert_true(moved_secret_add(
        secret, &(struct moved_version){.id = "11111111-aaaa-bbbb-cccc-000000000001",
                                        .labels = old,
                                        .n_labels = 1,
                                        .created_ms = 1600000000000,
                                        .is_binary = true,
                                        .data = "\0\1\xff",
                                        .len = 3}));
    assert_true(moved_secret_add(
        secret, &(struct moved_version){.id = "11111111-aaaa-bbbb-cccc-000000000002",
                                        .labels = new,
                                        .n_labels = 2,
                                        .created_ms = 1700000000000,
                                        .data = "s\xc3\xa9same",
                                        .len = 7}));
    assert_true(moved_secret_describe(secret, "the database"));
    assert_true(moved_secret_tag(secret, "team", "blue"));
    assert_true(moved_secret_add_region(secret, "eu-west-1"));
    return secret;
}

static void expect_value_of(const struct moved_secret *secret, int version, Redoubt__ValueKind kind,
                            const char *data, size_t len) {
    char id[64];
    size_t i = 0;

    (void)snprintf(id, sizeof(id), "11111111-aaaa-bbbb-cccc-%012d", version);
    while (i < secret->n_values && strcmp(secret->values[i].version_id, id) != 0) {
        i++;
    }
    assert_true(i < secret->n_values);
    assert_int_equal(secret->values[i].kind, kind);
    assert_int_equal(secret->values[i].plain.len, len);
    assert_memory_equal(secret->values[i].plain.data, data, len);
}

static void expect_whole(const struct moved_secret *secret) {
    assert_string_equal(secret->account, "123456789012");
    assert_string_equal(secret->record->name, "app/db");
    assert_string_equal(secret->record->description, "the database");
    assert_string_equal(secret->record->tags[0]->value, "blue");
    assert_string_equal(secret->regions[0], "eu-west-1");
    assert_int_equal(secret->n_values, 2);
    assert_int_equal(secret->record->versions[0]->created_ms, 1600000000000);
    assert_string_equal(secret->record->versions[1]->stages[1], "blue");
    expect_value_of(secret, 1, REDOUBT__VALUE_KIND__VALUE_BINARY, "\0\1\xff", 3);
    expect_value_of(secret, 2, REDOUBT__VALUE_KIND__VALUE_STRING, "s\xc3\xa9same", 7);
}

/* `n_large` others of a megabyte behind it, so that there are several pieces. */
static void write_file(const char *path, const struct sealed_file_key *key, size_t n_large) {
    struct moved_secret *secret = whole_secret();
    struct sealed_file *file = NULL;
    char *large = calloc(1, 1 << 20);

    assert_non_null(large);
    assert_int_equal(sealed_file_create(path, key, &file, &err), OK);
    assert_int_equal(sealed_file_add(file, secret, &err), OK);
    moved_secret_free(secret);
    for (size_t i = 0; i < n_large; i++) {
        secret = moved_secret_new("large");
        assert_true(secret != NULL && moved_secret_set_value(secret, true, large, 1 << 20));
        assert_int_equal(sealed_file_add(file, secret, &err), OK);
        moved_secret_free(secret);
    }
    assert_int_equal(sealed_file_close(file, &err), OK);
    free(large);
}

/* Secrets up to the end, or to the error in *ret. The first one is whole_secret. */
static size_t read_file(const char *path, const struct sealed_file_key *key, enum errc *ret) {
    struct source *source = NULL;
    struct moved_secret *secret = NULL;
    size_t n = 0;

    *ret = sealed_file_open(path, key, &source, &err);
    while (*ret == OK && (*ret = source->next(source, &secret, &err)) == OK && secret != NULL) {
        if (n++ == 0) {
            expect_whole(secret);
        }
        moved_secret_free(secret);
    }
    source_free(source);
    return n;
}

static void test_what_goes_in_comes_out(void **state) {
    const struct sealed_file_key by_passphrase = {.passphrase = &passphrase};
    const struct sealed_file_key public_key = {.pem = path_of("key.pub")};
    enum errc code;

    write_file(path_of("a"), &by_passphrase, 3);
    assert_int_equal(read_file(path_of("a"), &by_passphrase, &code), 4);
    assert_int_equal(code, OK);
    write_file(path_of("b"), &public_key, 0);
    assert_int_equal(
        read_file(path_of("b"), &(struct sealed_file_key){.pem = path_of("key.pem")}, &code), 1);
    assert_int_equal(code, OK);
    assert_true(shell_run(folder, "test $(stat -c %a a) = 600 && ! grep -q database a b"));
}

static void test_what_does_not_open_it(void **state) {
    const struct sealed_file_key by_passphrase = {.passphrase = &passphrase};
    enum errc code;

    write_file(path_of("c"), &by_passphrase, 0);
    assert_int_equal(
        read_file(path_of("c"), &(struct sealed_file_key){.passphrase = &other}, &code), 0);
    assert_int_equal(code, ERR_INVALID_PARAMETER);
    assert_int_equal(
        read_file(path_of("c"), &(struct sealed_file_key){.pem = path_of("key.pem")}, &code), 0);
    assert_non_null(strstr(err.message, "needs its passphrase"));
    assert_int_equal(read_file(path_of("key.pub"), &by_passphrase, &code), 0);
    assert_non_null(strstr(err.message, "not written by `redoubt export secrets`"));
    write_file(path_of("d"), &(struct sealed_file_key){.pem = path_of("key.pub")}, 0);
    assert_int_equal(read_file(path_of("d"), &by_passphrase, &code), 0);
    assert_non_null(strstr(err.message, "--private-key"));
    assert_int_equal(
        read_file(path_of("d"), &(struct sealed_file_key){.pem = path_of("golden.pem")}, &code), 0);
    assert_non_null(strstr(err.message, "sealed to another key"));
}

/* Cut between two pieces, within one, and changed in one byte. */
static void test_damage(void **state) {
    static const char *const damages[] = {
        "head -c -32 e > f", "head -c -1000 e > f", "head -c 200 e > f",
        "cp e f; printf x | dd of=f bs=1 seek=5000 conv=notrunc status=none"};
    const struct sealed_file_key by_passphrase = {.passphrase = &passphrase};
    enum errc code;

    write_file(path_of("e"), &by_passphrase, 2);
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        assert_true(shell_run(folder, damages[i]));
        assert_true(read_file(path_of("f"), &by_passphrase, &code) <= 3);
        assert_int_equal(code, ERR_CORRUPT);
        assert_non_null(strstr(err.message, "damaged, or was cut off"));
    }
}

static void test_data_after_the_end(void **state) {
    enum errc code;

    write_file(path_of("g"), &(struct sealed_file_key){.pem = path_of("key.pub")}, 0);
    assert_true(
        shell_run(folder, "cat g g > twice; (cat g; echo) > ended; (cat g; echo x) > more"));
    (void)read_file(path_of("twice"), &(struct sealed_file_key){.pem = path_of("key.pem")}, &code);
    assert_int_equal(code, ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, "a second export"));
    (void)read_file(path_of("more"), &(struct sealed_file_key){.pem = path_of("key.pem")}, &code);
    assert_int_equal(code, ERR_CORRUPT);
    assert_int_equal(
        read_file(path_of("ended"), &(struct sealed_file_key){.pem = path_of("key.pem")}, &code),
        1);
    assert_int_equal(code, OK);
}

static void test_files_of_the_first_format_open(void **state) {
    const struct sealed_file_key by_passphrase = {.passphrase = &passphrase};
    enum errc code;

    if (getenv("REDOUBT_GOLDEN_WRITE") != NULL) {
        write_file(GOLDEN "passphrase.sealed", &by_passphrase, 0);
        write_file(GOLDEN "key.sealed", &(struct sealed_file_key){.pem = GOLDEN "key.pub"}, 0);
    }
    assert_int_equal(read_file(GOLDEN "passphrase.sealed", &by_passphrase, &code), 1);
    assert_int_equal(code, OK);
    assert_int_equal(read_file(GOLDEN "key.sealed",
                               &(struct sealed_file_key){.pem = path_of("golden.pem")}, &code),
                     1);
    assert_int_equal(code, OK);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_goes_in_comes_out),
        cmocka_unit_test(test_what_does_not_open_it),
        cmocka_unit_test(test_damage),
        cmocka_unit_test(test_data_after_the_end),
        cmocka_unit_test(test_files_of_the_first_format_open),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
