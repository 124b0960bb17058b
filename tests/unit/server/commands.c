/* Rules that every row of every command table must follow. */
#include "server/commands.h"

#include "server/command/help.h"
#include "tests/unit/server/command/words.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SUMMARY_MAX = 80 };

static unsigned n_faults;

static void expect(bool is_true, const struct command *command, const char *what,
                   const char *detail) {
    if (!is_true) {
        print_error("%s: %s %s\n", command->words, what, detail);
        n_faults++;
    }
}

static void for_each_command(void (*check)(const struct command *command)) {
    unsigned n = 0;

    n_faults = 0;
    for (const struct command *at = NULL; (at = command_next(NULL, at)) != NULL; n++) {
        check(at);
    }
    assert_true(n > 100);
    assert_int_equal(n_faults, 0);
}

static bool is_phrase(const char *text) {
    return text != NULL && strlen(text) > 5 && !islower(text[0]) && text[strlen(text) - 1] != '.';
}

static void check_texts(const struct command *command) {
    expect(is_phrase(command->summary) && strlen(command->summary) <= SUMMARY_MAX, command,
           "bad summary:", command->summary);
    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        expect(arg->is_hidden || is_phrase(arg->help), command, "bad help for", arg->name);
        for (const struct arg *other = arg + 1; other->name != NULL; other++) {
            expect(strcmp(arg->name, other->name) != 0 || other->is_ignored ||
                       other->is_for_signing != arg->is_for_signing,
                   command, "two arguments are named", arg->name);
            expect(arg->group == 0 || other->group != arg->group || other[-1].group == arg->group,
                   command, "a group is not adjacent at", other->name);
        }
    }
}

static void test_every_command_and_argument_is_explained(void **state) {
    for_each_command(check_texts);
}

static void check_examples(const struct command *command) {
    expect(command->example != NULL, command, "has no example", "");
    for (const char *line = command->example; line != NULL;) {
        struct cli cli = {.command = command, .out = stdout};
        struct err err = {.code = OK};
        struct words words;
        words_split(line, &words);
        expect(args_parse(&cli, words.argc, words.argv, &err) == OK &&
                   (command->check == NULL || command->check(&cli, &err) == OK),
               command, "an example is refused:", err.message);
        args_fini(&cli);
        line = strchr(line, '\n') != NULL ? strchr(line, '\n') + 1 : NULL;
    }
}

static void test_every_example_is_accepted(void **state) {
    assert_int_equal(setenv("REDOUBT_CONFIG", "redoubt.conf", 1), 0);
    for_each_command(check_examples);
}

static void check_action(const struct command *command) {
    expect(command->run != NULL || command->operation != NULL, command, "does nothing", "");
    expect(command->operation == NULL || server_has_operation(command->operation), command,
           "calls an unknown operation", "");
    expect(command->run != NULL || command->columns == NULL || command->list != NULL, command,
           "has columns without a list", "");
}

static void test_every_operation_exists(void **state) {
    for_each_command(check_action);
}

static void check_family(const struct command *command) {
    unsigned n_listed = 0;

    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        for (const struct command *at = NULL; (at = command_next(family->word, at)) != NULL;) {
            n_listed += strcmp(at->words, command->words) == 0 ? 1 : 0;
        }
    }
    expect(n_listed == 1, command, "is not listed exactly once in the help", "");
}

static void test_every_command_is_in_one_family(void **state) {
    for_each_command(check_family);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_command_and_argument_is_explained),
        cmocka_unit_test(test_every_example_is_accepted),
        cmocka_unit_test(test_every_operation_exists),
        cmocka_unit_test(test_every_command_is_in_one_family),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
