/* The argument parser: spellings, kinds, combinations, and the request that the arguments fill. */
#include "server/command/command.h"

#include "server/command/help.h"
#include "tests/unit/server/command/words.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct command sample = {
    .words = "sample run",
    .args =
        ARGS(OPERAND(ARG_REGION, "region", "REGION", "", .member = "region"),
             OPERAND(ARG_SECRET, "names", "NAME", "", IS_OPTIONAL, IS_REPEATED),
             OPT_SWITCH("force", "", .member = "force"),
             OPT_SWITCH("heal", "", .member = "how", .word = "heal"),
             OPT_SWITCH("values", "", .member = "how", .word = "values"),
             OPT_SWITCH("start", "", .initial = "yes"),
             OPT(ARG_DURATION, "lifetime", "TIME", "", .member = "lifetime", .min = 1,
                 .max = 30L * 86400),
             OPT(ARG_NUMBER, "port", "PORT", "", .initial = "7401", .min = 1, .max = 65535,
                 .exits_1 = true),
             OPT(ARG_TIME, "since", "TIME", "", .member = "since"),
             OPT(ARG_ID, "id", "ID", "", .member = "id"), OPT(ARG_CHOICE, "as", "env|json", ""),
             OPT(ARG_TEXT, "keep", "NAME", "", .group = 1), OPT_SWITCH("keep-all", "", .group = 1),
             OPT_IGNORED(ARG_ID, "old"), OPT_IGNORED(ARG_SWITCH, "force"), OPT_ACCOUNT),
};

static struct cli cli;
static struct err err;

static int release(void **state) {
    args_fini(&cli);
    cli = (struct cli){.command = &sample};
    return 0;
}

static enum errc parse(const char *line) {
    static struct words words;

    (void)release(NULL);
    words_split(line, &words);
    return args_parse(&cli, words.argc, words.argv, &err);
}

static void expect_request(const char *line, const char *expected) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, 1024);
    assert_int_equal(parse(line), OK);
    assert_true(json_text_write(&text, cli.request, JSON_COMPACT));
    buf_append_u8(&text, '\0');
    assert_string_equal((const char *)text.data, expected);
}

static void expect_refusal(const char *line, const char *message) {
    assert_int_not_equal(parse(line), OK);
    assert_string_equal(err.message, message);
    assert_int_equal(cli.status, EXIT_WRONG_USAGE);
}

static void test_arguments_fill_the_request(void **state) {
    expect_request("eu-west-1", "{\"region\":\"eu-west-1\"}");
    expect_request("--values --force eu-west-1 --heal --id 00000000000000AB --lifetime=1h",
                   "{\"region\":\"eu-west-1\",\"force\":true,\"how\":\"heal "
                   "values\",\"lifetime\":3600,\"id\":\"00000000000000ab\"}");
    expect_request("eu-west-1 --force no --since '2026-01-31 12:00 +02:00'",
                   "{\"region\":\"eu-west-1\",\"since\":\"2026-01-31T10:00\"}");
    expect_request("eu-west-1 --since 2026-01 --old x",
                   "{\"region\":\"eu-west-1\",\"since\":\"2026-01\"}");
}

static void test_switches(void **state) {
    static const struct {
        const char *line;
        bool is_on;
    } cases[] = {{"eu-west-1", false},
                 {"--force eu-west-1", true},
                 {"--force yes eu-west-1", true},
                 {"eu-west-1 --force=yes", true},
                 {"eu-west-1 --force no", false},
                 {"eu-west-1 --force --force=no", false},
                 {"eu-west-1 --fo", true}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(parse(cases[i].line), OK);
        assert_int_equal(arg_on(&cli, "force"), cases[i].is_on);
        assert_true(arg_on(&cli, "start") && !arg_given(&cli, "start"));
        assert_null(arg_text(&cli, "names"));
    }
    expect_refusal("eu-west-1 --force=maybe", "--force must be yes or no");
}

static void test_durations(void **state) {
    static const struct {
        const char *text;
        int64_t seconds; /* 0 if it is refused */
    } cases[] = {{"90", 90},       {"90s", 90},
                 {"15m", 900},     {"1h", 3600},
                 {"30d", 2592000}, {"2w", 1209600},
                 {"31d", 0},       {"0", 0},
                 {"h", 0},         {"-1", 0},
                 {"1.5h", 0},      {"1hh", 0},
                 {"", 0},          {"99999999999999999999w", 0}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "eu-west-1 --lifetime=%s", cases[i].text);
        if (cases[i].seconds == 0) {
            expect_refusal(line, "--lifetime must be a duration from 1s to 30d. Write it as 90 "
                                 "(seconds), 15m, 1h or 30d");
        } else {
            assert_int_equal(parse(line), OK);
            assert_int_equal(arg_number(&cli, "lifetime"), cases[i].seconds);
        }
    }
}

static void test_operands_stand_anywhere(void **state) {
    char *const *names;
    size_t n;

    assert_int_equal(parse("--as json eu-west-1 a --force -b -- --heal"), OK);
    names = arg_words(&cli, "names", &n);
    assert_int_equal(n, 3);
    assert_string_equal(names[0], "a");
    assert_string_equal(names[1], "-b");
    assert_string_equal(names[2], "--heal");
    assert_false(arg_on(&cli, "heal"));
    assert_int_equal(arg_number(&cli, "as"), 1);
    assert_int_equal(arg_number(&cli, "port"), 7401);
}

static void test_wrong_usage(void **state) {
    expect_refusal("", "REGION is missing");
    expect_refusal("DC1", "REGION must be a name such as us-east-1: words in small letters and "
                          "then a number, joined by hyphens. The name is part of every ARN, and "
                          "AWS's clients refuse other forms. Try dc-1");
    expect_refusal("eu-west-1 --account 12", "--account must be an account of twelve digits");
    expect_refusal("eu-west-1 --id 0000000000000000",
                   "--id must be an id of 16 hexadecimal digits");
    expect_refusal("eu-west-1 --as en", "'en' is not one of env|json");
    expect_refusal("eu-west-1 --keep", "--keep needs a value: NAME");
    expect_refusal("eu-west-1 --keep a --keep-all",
                   "--keep and --keep-all cannot be used together");
    assert_int_equal(parse("eu-west-1 --keep a --keep-all no"), OK);
    assert_int_not_equal(parse("eu-west-1 --port 1s"), OK);
    assert_string_equal(err.message, "--port must be a number from 1 to 65535");
    assert_int_equal(cli.status, 1);
}

static void test_mistyped_options(void **state) {
    expect_refusal("--froce", "unrecognized option '--froce'. Did you mean --force?");
    expect_refusal("-force", "unrecognized option '-force'. Did you mean --force?");
    expect_refusal("--kee=a", "unrecognized option '--kee'. Did you mean --keep?");
    expect_refusal("--password=hunter2",
                   "unrecognized option '--password'. See `redoubt sample run --help`");
    expect_refusal("--odl", "unrecognized option '--odl'. See `redoubt sample run --help`");
}

static void test_the_synopsis(void **state) {
    char text[HELP_TEXT];

    assert_string_equal(help_synopsis(&sample, text),
                        "REGION [NAME...] [--force] [--heal] [--values] [--start no] [--lifetime "
                        "TIME] [--port PORT] [--since TIME] [--id ID] [--as env|json] [--keep NAME "
                        "| --keep-all] [--account ACCOUNT]");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_arguments_fill_the_request),
        cmocka_unit_test(test_switches),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_operands_stand_anywhere),
        cmocka_unit_test(test_wrong_usage),
        cmocka_unit_test(test_mistyped_options),
        cmocka_unit_test(test_the_synopsis),
    };

    return cmocka_run_group_tests(tests, NULL, release);
}
