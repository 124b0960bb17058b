/* Secrets as plain text: what programs would read in different ways is refused. */
#include "transfer/files/plain_output.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

static void expect_written(struct plain_output *output, const char *name, const char *value,
                           const char *text, const char *problem) {
    struct moved_secret *secret = moved_secret_new(name);
    struct buf out;

    assert_true(secret != NULL && moved_secret_set_value(secret, false, value, strlen(value)));
    buf_init(&out, 1024);
    assert_int_equal(plain_write(output, secret, &out), problem == NULL);
    buf_append_u8(&out, '\0');
    if (problem == NULL) {
        assert_string_equal((const char *)out.data, text);
    } else {
        assert_non_null(strstr(secret->problem, problem));
        assert_string_equal((const char *)out.data, "");
    }
    buf_fini(&out);
    moved_secret_free(secret);
}

static void test_variables(void **state) {
    struct plain_output output = {.format = PLAIN_ENV};

    expect_written(&output, "app/db-password", "two words", "APP_DB_PASSWORD='two words'\n", NULL);
    expect_written(&output, "1st", "$HOME \"x\" \\n", "_1ST='$HOME \"x\" \\n'\n", NULL);
    expect_written(&output, "quote", "it's", "QUOTE=\"it's\"\n", NULL);
    expect_written(&output, "both", "it's $5", NULL, "quotes or backslashes");
    expect_written(&output, "folder", "C:\\", NULL, "quotes or backslashes");
    expect_written(&output, "share", "\\\\host", NULL, "quotes or backslashes");
    assert_false(output.has_collision);
    expect_written(&output, "app/db/password", "x", NULL,
                   "app/db-password would both set APP_DB_PASSWORD");
    assert_true(output.has_collision);
    expect_written(&output, "Share", "x", NULL, "share would both set SHARE");
    plain_output_fini(&output);
}

static void expect_variable(const char *name, const char *value, const char *text,
                            const char *problem) {
    struct plain_output output = {.format = PLAIN_ENV};

    expect_written(&output, name, value, text, problem);
    plain_output_fini(&output);
}

static void test_values_stay_in_their_variable(void **state) {
    static const char *const breaks[] = {"x\nB=1",    "x\rB=1",        "x\n",          "x\fB=1",
                                         "x\xC2\x85", "x\xE2\x80\xA8", "x\xE2\x80\xA9"};

    for (size_t i = 0; i < ARRAY_LEN(breaks); i++) {
        expect_variable("a", breaks[i], NULL, "line break");
    }
    expect_variable("a", "x${B}", NULL, "${...}");
    expect_variable("a", "${B:-x}", NULL, "${...}");
    expect_variable("a", "$2b$12$x}${y", "A='$2b$12$x}${y'\n", NULL);
    expect_variable("a", "{\"k\": \"\xE2\x82\xAC\t#\"}", "A='{\"k\": \"\xE2\x82\xAC\t#\"}'\n",
                    NULL);
}

static void test_reserved_names(void **state) {
    static const char *const reserved[] = {"path",     "ld/preload",     "LD_LIBRARY_PATH",
                                           "bash.env", "node-options",   "https_proxy",
                                           "optind",   "git/ssh/command"};

    for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
        expect_variable(reserved[i], "x", NULL, "controls how programs run");
    }
    expect_variable("app/path", "x", "APP_PATH='x'\n", NULL);
    expect_variable("ld/sdk-key", "x", "LD_SDK_KEY='x'\n", NULL);
    expect_variable("git/ssh-key", "x", "GIT_SSH_KEY='x'\n", NULL);
    expect_variable("aws/access-key-id", "x", "AWS_ACCESS_KEY_ID='x'\n", NULL);
}

static void test_json(void **state) {
    struct plain_output output = {.format = PLAIN_JSON};

    expect_written(&output, "a", "\"\\", "\n  \"a\": \"\\\"\\\\\"", NULL);
    expect_written(&output, "path", "\n${A}", ",\n  \"path\": \"\\n${A}\"", NULL);
    expect_written(&output, "A", "x", ",\n  \"A\": \"x\"", NULL);
    plain_output_fini(&output);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_variables),
        cmocka_unit_test(test_values_stay_in_their_variable),
        cmocka_unit_test(test_reserved_names),
        cmocka_unit_test(test_json),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
