/* Words of the commands for identities: which of them are names. */
#include "server/command/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

extern const struct command identity_commands[], apply_commands[];

/* Returns EXIT_FAILURE if the arguments are accepted, because the configuration file is missing. */
static int run(const struct command *rows, const char *words, const char *operand) {
    const char *argv[] = {operand, "--config", "/nowhere/redoubt.conf", NULL};

    while (strcmp(rows->words, words) != 0) {
        rows++;
    }
    return command_execute(rows, 3, (char **)(uintptr_t)argv);
}

static void test_an_option_is_no_name(void **state) {
    assert_int_equal(run(identity_commands, "account create", "-h"), EXIT_WRONG_USAGE);
    assert_int_equal(run(identity_commands, "account create", "--help"), EXIT_WRONG_USAGE);
    assert_int_equal(run(identity_commands, "account create", "123456789012"), EXIT_FAILURE);
    assert_int_equal(run(apply_commands, "apply", "-f"), EXIT_WRONG_USAGE);
    assert_int_equal(run(apply_commands, "apply", "-"), EXIT_FAILURE);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_option_is_no_name)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
