/* Where root keys come from: files, passphrases, programs, a person. */
#include "crypto/root_key/root_source.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "tests/unit/support/saved_text.h"
#include "tests/unit/support/timing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define HEX64 "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"
#define ONES  "1111111111111111111111111111111111111111111111111111111111111111"

static char folder[64], path[128], other[128];
static struct err err;

static int setup(void **state) {
    (void)snprintf(folder, sizeof(folder), "/tmp/redoubt-root-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(path, sizeof(path), "%s/root", folder);
    (void)snprintf(other, sizeof(other), "%s/other", folder);
    return 0;
}

static int teardown(void **state) {
    (void)unlink(path);
    (void)unlink(other);
    assert_int_equal(rmdir(folder), 0); /* nothing else was left there */
    return 0;
}

static void write_file(const char *name, const char *text, mode_t mode) {
    int fd;

    (void)unlink(name);
    fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(fchmod(fd, mode), 0);
    assert_int_equal(close(fd), 0);
}

static enum errc fetch(const char *kind, const char *passphrase, struct root_keys *ret) {
    char setting[160];
    struct root_source source;

    (void)snprintf(setting, sizeof(setting), "%s%s", kind, path);
    root_source_read(setting, passphrase, &source);
    return root_source_fetch(&source, NULL, ret, &err);
}

static enum errc type(const char *kind, const char *text, struct root_keys *ret) {
    const struct secret typed = {.data = (uint8_t *)(uintptr_t)text, .len = strlen(text)};
    char setting[160];
    struct root_source source;

    (void)snprintf(setting, sizeof(setting), "%s%s", kind, path);
    root_source_read(setting, "", &source);
    return root_source_take(&source, &typed, ret, &err);
}

static enum errc make(const char *passphrase, bool is_next) {
    const struct secret text = {.data = (uint8_t *)(uintptr_t)passphrase,
                                .len = passphrase != NULL ? strlen(passphrase) : 0};

    return root_source_make(path, passphrase != NULL ? &text : NULL, is_next, world_system(), &err);
}

/* --- files --- */

static void test_a_file_is_made_once_and_gets_a_second_key(void **state) {
    struct root_keys one, two;
    struct stat st;

    assert_int_equal(fetch("", "", &one), ERR_IO);
    assert_int_equal(make(NULL, true), ERR_IO);
    assert_int_equal(make(NULL, false), OK);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    assert_int_equal(st.st_size, 65);
    assert_int_equal(fetch("", "", &one), OK);
    assert_int_equal(one.n, 1);
    assert_int_equal(make(NULL, false), ERR_RESOURCE_EXISTS);
    assert_int_equal(make(NULL, true), OK);
    assert_int_equal(fetch("file:", "", &two), OK);
    assert_int_equal(two.n, 2);
    assert_memory_equal(two.keys[0], one.keys[0], KEYRING_KEY);
    assert_memory_not_equal(two.keys[1], one.keys[0], KEYRING_KEY);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    assert_int_equal(make(NULL, true), ERR_INVALID_REQUEST);
}

static void test_a_file_of_another_mode_or_format(void **state) {
    static const char no_digits[] = "zz112233445566778899aabbccddeeff"
                                    "00112233445566778899aabbccddeeff\n";
    static const char *const bad[] = {"",
                                      "\n",
                                      "00",
                                      HEX64 "00",
                                      HEX64 " " ONES,
                                      HEX64 "\n" ONES "\n" HEX64 "\n",
                                      HEX64 "\n" ONES "1\n",
                                      no_digits};
    static const mode_t open_modes[] = {0644, 0620, 0610, 0604, 0602, 0601, 0666};
    static const struct root_keys none;
    struct root_keys keys;

    for (size_t i = 0; i < ARRAY_LEN(open_modes); i++) {
        write_file(path, HEX64 "\n", open_modes[i]);
        assert_int_equal(fetch("", "", &keys), ERR_IO);
        assert_non_null(strstr(err.message, "0600"));
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        write_file(path, bad[i], 0600);
        assert_int_equal(fetch("", "", &keys), ERR_CORRUPT);
        assert_null(strstr(err.message, "112233"));
        assert_memory_equal(&keys, &none, sizeof(keys));
    }
    write_file(path, HEX64, 0400); /* without a newline, and read-only */
    assert_int_equal(fetch("", "", &keys), OK);
    assert_int_equal(keys.n, 1);
    assert_int_equal(keys.keys[0][15], 0xff);
}

static void test_every_way_to_save_a_root_key(void **state) {
    struct root_keys keys;

    for (enum saving how = 0; how < SAVINGS; how++) {
        assert_true(save_text(path, ONES "\n" HEX64 "\n", how, 0600));
        assert_int_equal(fetch("", "", &keys), OK);
        assert_int_equal(keys.n, 2);
        assert_int_equal(keys.keys[0][0], 0x11);
        assert_int_equal(keys.keys[1][15], 0xff);
        assert_true(save_text(path, "  " ONES "\n", how, 0600));
        assert_int_equal(make(NULL, true), OK);
        assert_int_equal(fetch("", "", &keys), OK);
        assert_int_equal(keys.n, 2);
    }
}

/* --- passphrases --- */

static void test_a_passphrase(void **state) {
    struct root_keys one, again;

    assert_int_equal(make("too short", false), ERR_INVALID_PARAMETER);
    assert_int_equal(make("correct horse battery", false), OK);
    assert_int_equal(type("passphrase:", "correct horse battery\n", &one), OK);
    assert_int_equal(one.n, 1);
    assert_int_equal(type("passphrase:", "correct horse batterx", &again), ERR_INVALID_PARAMETER);
    assert_null(strstr(err.message, "correct"));
    assert_int_equal(again.n, 0);
    assert_int_equal(type("passphrase:", "", &again), ERR_INVALID_PARAMETER);

    /* Nobody types it: from a file, or what systemd gives. */
    assert_int_equal(fetch("passphrase:", "", &again), ERR_SEALED);
    write_file(other, "correct horse battery\n", 0600);
    assert_int_equal(fetch("passphrase:", other, &again), OK);
    assert_memory_equal(again.keys, one.keys, KEYRING_KEY);
    for (enum saving how = SAVED_WITH_MARK; how <= SAVED_AS_UTF16_BIG; how++) {
        assert_true(save_text(other, "correct horse battery\n", how, 0600));
        assert_int_equal(fetch("passphrase:", other, &again), OK);
        assert_memory_equal(again.keys, one.keys, KEYRING_KEY);
    }
    assert_int_equal(unsetenv("CREDENTIALS_DIRECTORY"), 0);
    assert_int_equal(fetch("passphrase:", "credential:other", &again), ERR_IO);
    assert_int_equal(setenv("CREDENTIALS_DIRECTORY", folder, 1), 0);
    assert_int_equal(fetch("passphrase:", "credential:other", &again), OK);
    assert_memory_equal(again.keys, one.keys, KEYRING_KEY);
    assert_int_equal(unsetenv("CREDENTIALS_DIRECTORY"), 0);
}

/* The next one has a salt of its own, so that it is another key with the same passphrase too. */
static void test_the_next_passphrase(void **state) {
    struct root_keys first, second;

    assert_int_equal(make("correct horse battery", false), OK);
    assert_int_equal(make("staple, and so on", true), OK);
    assert_int_equal(type("passphrase:", "correct horse battery", &first), OK);
    assert_int_equal(type("passphrase:", "staple, and so on", &second), OK);
    assert_int_equal(first.n, 1);
    assert_int_equal(second.n, 1);
    assert_memory_not_equal(first.keys[0], second.keys[0], KEYRING_KEY);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(make("correct horse battery", false), OK);
    assert_int_equal(make("correct horse battery", true), OK);
    assert_int_equal(type("passphrase:", "correct horse battery", &first), OK);
    assert_int_equal(first.n, 2);
    assert_memory_not_equal(first.keys[0], first.keys[1], KEYRING_KEY);
}

static void test_parameters_that_are_none(void **state) {
#define SALT "00112233445566778899aabbccddeeff"
    static const char *const bad[] = {"",
                                      "scrypt 17 8 1 " SALT,
                                      "scrypt 17 8 1 " SALT " " SALT " x",
                                      "scrypt 13 8 1 " SALT " " SALT,
                                      "scrypt 40 8 1 " SALT " " SALT,
                                      "scrypt 17 0 1 " SALT " " SALT,
                                      "scrypt 17 8 99 " SALT " " SALT,
                                      "scrypt 17 8 1 " SALT " " SALT "00",
                                      "bcrypt 17 8 1 " SALT " " SALT};
    struct root_keys keys;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        write_file(path, bad[i], 0600);
        assert_int_equal(type("passphrase:", "correct horse battery", &keys), ERR_CORRUPT);
    }
}

/* --- programs --- */

static enum errc run(const char *script, struct root_keys *ret) {
    char text[512];

    (void)snprintf(text, sizeof(text), "#!/bin/sh\n%s\n", script);
    write_file(path, text, 0700);
    return fetch("program:", "", ret);
}

static void test_a_program(void **state) {
    struct root_keys keys;

    assert_int_equal(run("echo " HEX64, &keys), OK);
    assert_int_equal(keys.n, 1);
    assert_int_equal(run("echo " HEX64 "; echo " ONES, &keys), OK);
    assert_int_equal(keys.n, 2);
    assert_int_equal(run("cat; echo " ONES, &keys), OK); /* there is no input to wait for */
    assert_int_equal(run("ls /proc/self/fd | wc -l | grep -qx 4 && echo " ONES, &keys), OK);
    assert_int_equal(run("echo " HEX64 "; exit 1", &keys), ERR_IO);
    assert_non_null(strstr(err.message, "failed"));
    assert_int_equal(run("echo secret words >&2; echo " HEX64 "0", &keys), ERR_CORRUPT);
    assert_null(strstr(err.message, "0011"));
    assert_null(strstr(err.message, "secret"));
    assert_int_equal(run("yes", &keys), ERR_IO);
    assert_non_null(strstr(err.message, "too much"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(fetch("program:", "", &keys), ERR_IO);
}

/* Neither it nor what it has started outlives its time. */
static void test_a_program_that_hangs(void **state) {
    struct timespec before, after;
    struct root_keys keys;

    (void)clock_gettime(CLOCK_MONOTONIC, &before);
    assert_int_equal(run("sleep 1000 & echo " HEX64 "; sleep 1000", &keys), ERR_IO);
    (void)clock_gettime(CLOCK_MONOTONIC, &after);
    assert_non_null(strstr(err.message, "timed out"));
    assert_duration((after.tv_sec - before.tv_sec) * 1000, LIMIT_ROOT_PROGRAM_MS - 1000,
                    LIMIT_ROOT_PROGRAM_MS + 20 * 1000);
}

static void test_a_typed_root_key(void **state) {
    struct root_keys keys;

    assert_int_equal(type("", HEX64 "\n", &keys), OK);
    assert_int_equal(keys.n, 1);
    assert_int_equal(type("program:", HEX64, &keys), OK);
    assert_int_equal(type("", "correct horse battery", &keys), ERR_INVALID_PARAMETER);
    assert_null(strstr(err.message, "correct"));
}

#define IN_FOLDER(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        IN_FOLDER(test_a_file_is_made_once_and_gets_a_second_key),
        IN_FOLDER(test_a_file_of_another_mode_or_format),
        IN_FOLDER(test_every_way_to_save_a_root_key),
        IN_FOLDER(test_a_passphrase),
        IN_FOLDER(test_the_next_passphrase),
        IN_FOLDER(test_parameters_that_are_none),
        IN_FOLDER(test_a_program),
        IN_FOLDER(test_a_program_that_hangs),
        IN_FOLDER(test_a_typed_root_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
