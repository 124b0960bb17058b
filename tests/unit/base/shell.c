/* Real shells must read each quoted word back unchanged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/advice.h"
#include "base/print.h"
#include "base/shell.h"
#include "tests/unit/support/rng.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS = 400, PIECES_MAX = 6, ROOM = 64 * 1024 };

static void bash_reads_every_word_back(void **state) {
    static const char *const pieces[] = {"a",       "-",      "=",      " ",     "'",  "\"", "\\",
                                         "$(id)",   "`id`",   ";",      "&",     "|",  "*",  "~",
                                         "!!",      "#",      "{a,b}",  "[a]",   ">x", "\n", "\t",
                                         "\033[2J", "\u0141", "\u202e", "${IFS}"};
    AUTO(buf_fini) struct buf script = {};
    AUTO(buf_fini) struct buf expected = {};
    AUTO(buf_fini) struct buf shown = {};
    static char got[ROOM];
    struct rng rng = {seed_of(1)};

    buf_init(&script, ROOM);
    buf_init(&expected, ROOM);
    buf_init(&shown, ROOM);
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

    assert_int_equal(setenv("WORDS", (const char *)shown.data, 1), 0);
    FILE *bash = popen("bash -c \"printf '%s\\\\0' $WORDS\"", "r"); /* NOLINT(cert-env33-c) */

    assert_non_null(bash);
    assert_int_equal(fread(got, 1, sizeof(got), bash), expected.len);
    assert_int_equal(pclose(bash), 0);
    assert_memory_equal(got, expected.data, expected.len);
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
