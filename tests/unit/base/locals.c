/* The build zeroes local variables that have no initializer (cmake/Hardening.cmake). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

enum { FRAME = 1024 };

static size_t n_left_over;

static void count_and_fill(uint8_t *bytes) {
    for (size_t i = 0; i < FRAME; i++) {
        n_left_over += bytes[i] != 0 ? 1 : 0;
    }
    memset(bytes, 'x', FRAME);
}

/* The compiler cannot see through these pointers, so it keeps the frame and the stores. */
static void (*volatile visit)(uint8_t *bytes) = count_and_fill;

static void use_frame(void) {
    uint8_t bytes[FRAME];

    visit(bytes);
}

static void (*volatile call)(void) = use_frame;

static void a_call_sees_nothing_of_the_previous_one(void **state) {
    call();
    call();
    assert_int_equal(n_left_over, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_call_sees_nothing_of_the_previous_one)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
