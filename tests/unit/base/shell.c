/* A real shell must read each quoted word back unchanged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/advice.h"
#include "base/child.h"
#include "base/print.h"
#include "base/shell.h"
#include "tests/unit/support/rng.h"

#include <string.h>

enum { WORDS = 400, PIECES_MAX = 6, ROOM = 64 * 1024, TIMEOUT_MS = 30 * 1000 };

static void bash_reads_every_word_back(void **state) {
    static const char *const pieces[] = {"a",       "-",      "=",      " ",     "'",  "\"", "\\",
                                         "$(id)",   "`id`",   ";",      "&",     "|",  "*",  "~",
                                         "!!",      "#",      "{a,b}",  "[a]",   ">x", "\n", "\t",
                                         "\033[2J", "\u0141", "\u202e", "${IFS}"};
    AUTO(buf_fini) struct buf script = {};
    AUTO(buf_fini) struct buf expected = {};
    AUTO(buf_fini) struct buf shown = {};
    struct rng rng = {seed_of(1)};

    buf_init(&script, ROOM);
    buf_init(&expected, ROOM);
    buf_init(&shown, ROOM);
    buf_append_str(&script, "printf '%s\\0'");
    for (size_t i = 0; i < WORDS; i++) {
        const size_t start = expected.len;

        for (size_t n = rng_below(&rng, PIECES_MAX); n > 0; n--) {
            buf_append_str(&expected, PICK(&rng, pieces));
        }
        buf_append_u8(&expected, '\0');
        buf_printf(&script, " %s", SHELL((const char *)expected.data + start));
    }
    print_append(&shown, (const char *)script.data, script.len);
    buf_append_u8(&shown, '\0');
    assert_false(script.failed || expected.failed || shown.failed);

    const struct child_run run = {.path = "/bin/bash",
                                  .arguments =
                                      (const char *const[]){"-c", (const char *)shown.data, NULL},
                                  .output_max = ROOM,
                                  .timeout_ms = TIMEOUT_MS};
    struct secret got;
    struct err err;

    assert_int_equal(child_run(&run, &got, &err), OK);
    assert_int_equal(got.len, expected.len);
    assert_memory_equal(got.data, expected.data, expected.len);
    secret_fini(&got);
}

static void only_words_that_need_quotes_get_them(void **state) {
    assert_string_equal(SHELL("arn:aws:kms:a-1/b_c.d@e+f=g,h"), "arn:aws:kms:a-1/b_c.d@e+f=g,h");
    assert_string_equal(SHELL(""), "''");
    assert_string_equal(SHELL("=ls"), "'=ls'");
    assert_string_equal(SHELL("a\\';b"), "'a'\\\\''\\'';b'");
    assert_string_equal(SHELL_OPERAND("--force"), "-- --force");
    assert_string_equal(SHELL_OPERAND("a-b"), "a-b");
}

static void nothing_is_cut_short(void **state) {
    char word[SHELL_WORD_MAX + 1] = "";
    struct advice advice;

    memset(word, 'a', SHELL_WORD_MAX - 1);
    assert_string_equal(SHELL(word), word);
    word[0] = ';';
    assert_string_equal(SHELL(word), "TOO_LONG");
    advice_set(&advice, ADVICE_NO_ACCOUNT, "us-east-1", "account create %s", word);
    assert_int_equal(advice.kind, ADVICE_NONE);
}

static void advice_is_quoted(void **state) {
    struct advice advice;

    advice_set(&advice, ADVICE_NO_ACCOUNT, "us-east-1", "account create %s%s", "1;id", " --json");
    assert_string_equal(advice.command, "redoubt account create '1;id' --json");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bash_reads_every_word_back),
        cmocka_unit_test(only_words_that_need_quotes_get_them),
        cmocka_unit_test(nothing_is_cut_short),
        cmocka_unit_test(advice_is_quoted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
