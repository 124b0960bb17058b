/* The file of rotation functions: what it lists, and what is told of one that is wrong. */
#include "server/config/function_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARN "arn:aws:lambda:us-east-1:123456789012:function:a-name-as-long-as-they-may-be-in-there"

static char path[] = "/tmp/redoubt-function-file-XXXXXX";
static struct function_file file;
static struct err err;

static int setup(void **state) {
    const int fd = mkstemp(path);

    return fd < 0 ? -1 : close(fd);
}

static int teardown(void **state) {
    return unlink(path);
}

static enum errc load(const char *text) {
    FILE *out = fopen(path, "we");

    assert_non_null(out);
    assert_true(fputs(text, out) >= 0);
    assert_int_equal(fclose(out), 0);
    err.message[0] = '\0';
    return function_file_load(path, &file, &err);
}

static void test_three_ways(void **state) {
    if (load("; mine\n[" ARN "]\nlambda = https://example.com/x\ncredentials = aws\n"
             "[" ARN "2]\nwebhook = https://example.com/y ; there\nkey = /etc/key\ntimeout = 30\n"
             "[rotate:live]\nuser = nobody\nprogram = /bin/true\n"
             "accounts = 123456789012,  210987654321\n") != OK) {
        fail_msg("%s", err.message);
    }
    assert_int_equal(file.n, 3);
    assert_string_equal(file.listed[0].name, ARN);
    assert_int_equal(file.listed[0].way, FUNCTION_LAMBDA);
    assert_string_equal(file.listed[0].target, "https://example.com/x");
    assert_string_equal(file.listed[0].key, "/tmp/aws");
    assert_int_equal(file.listed[0].timeout_s, 0);
    assert_string_equal(file.listed[1].name, ARN "2");
    assert_int_equal(file.listed[1].way, FUNCTION_WEBHOOK);
    assert_string_equal(file.listed[1].target, "https://example.com/y");
    assert_string_equal(file.listed[1].key, "/etc/key");
    assert_int_equal(file.listed[1].timeout_s, 30);
    assert_string_equal(file.listed[2].name, "rotate:live");
    assert_int_equal(file.listed[2].way, FUNCTION_PROGRAM);
    assert_string_equal(file.listed[2].user, "nobody");
    assert_string_equal(file.listed[1].accounts, "");
    assert_string_equal(file.listed[2].accounts, "123456789012 210987654321");
    function_file_free(&file);
    assert_int_equal(function_file_load("", &file, &err), OK);
    assert_int_equal(file.n, 0);
}

static void test_what_is_refused(void **state) {
    static const struct {
        const char *text, *why;
    } rows[] = {
        {"[a]\nlambda = u\nregion = x\n", ":3: [a] region: no such setting"},
        {"lambda = u\n", ":1: lambda: this setting must follow the [section] header of a function"},
        {"[a]\nlambda = u\nlambda = v\n", ":3: [a] lambda: is given twice"},
        {"[a]\nlambda = u\n[b]\nlambda = u\n[a]\nlambda = v\n", ":6: [a] lambda: is given twice"},
        {"[a]\nlambda = u\nnonsense\n", ":3: not a setting: key = value is expected"},
        {"[a]\nlambda = u\ntimeout = 0\n", ":3: [a] timeout: the value is invalid or out of range"},
        {"[a]\ntimeout = 86401\n", ":2: [a] timeout: the value is invalid or out of range"},
        {"[a]\nkey =\n", ":2: [a] key: the value is invalid or out of range"},
        {"[a]\naccounts =\n", ":2: [a] accounts: the value is invalid or out of range"},
        {"[a]\naccounts = 123456789012, 1234567890123\n",
         ":2: [a] accounts: the value is invalid or out of range"},
        {"[a]\nlambda =\n", ":2: [a] lambda: the value is invalid or out of range"},
        {"[a]\ntimeout = 5\n", ": [a]: must have exactly one of lambda, webhook and program"},
        {"[a]\nlambda = u\nwebhook = v\nkey = k\n",
         ": [a]: must have exactly one of lambda, webhook and program"},
        {"[a]\nwebhook = v\n", ": [a]: webhook and key must be set together"},
        {"[a]\nlambda = v\nkey = k\n", ": [a]: webhook and key must be set together"},
        {"[a]\nprogram = /v\n", ": [a]: program and user must be set together"},
        {"[a]\nlambda = u\nuser = k\n", ": [a]: program and user must be set together"},
        {"[a]\nprogram = /v\nuser = u\ncredentials = k\n",
         ": [a]: credentials can be set only together with lambda"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char whole[256];
        assert_int_equal(load(rows[i].text), ERR_INVALID_PARAMETER);
        (void)snprintf(whole, sizeof(whole), "%s%s", path, rows[i].why);
        assert_string_equal(err.message, whole);
        assert_null(file.listed);
    }
    assert_int_equal(function_file_load("/nowhere/at/all", &file, &err), ERR_IO);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_three_ways),
        cmocka_unit_test(test_what_is_refused),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
