/* Skips a test case so that ctest and tests/run notice it. A program whose cases use cmocka's own
 * skip() exits with 0 and is reported as passed. */
#ifndef TESTS_UNIT_SUPPORT_SKIP_H
#define TESTS_UNIT_SUPPORT_SKIP_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { EXIT_SKIPPED = 77 }; /* SKIP_RETURN_CODE in tests/suite.cmake */

#define skip_because(reason) skip_at((reason), __FILE__, __LINE__)

static inline void exit_as_skipped(int status, void *arg) {
    if (status == EXIT_SUCCESS) {
        (void)fflush(NULL);
        _exit(EXIT_SKIPPED);
    }
}

static inline void skip_at(const char *reason, const char *file, int line) {
    print_message("SKIPPED %s:%d: %s\n", file, line, reason);
    assert_int_equal(on_exit(exit_as_skipped, NULL), 0);
    _skip(file, line);
}

#endif
