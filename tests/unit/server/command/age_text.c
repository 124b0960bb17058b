/* Numbers in sentences for a person: one of a thing has another word than several. */
#include "server/command/age_text.h"
#include "base/print.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_counts(void **state) {
    char text[COUNT_TEXT];

    assert_string_equal(count_text(text, 0, "entry", "entries"), "0 entries");
    assert_string_equal(count_text(text, 1, "entry", "entries"), "1 entry");
    assert_string_equal(count_text(text, 2, "entry", "entries"), "2 entries");
    assert_string_equal(count_text(text, UINT64_MAX, "row", "rows"), "18446744073709551615 rows");
}

static void test_sizes(void **state) {
    char text[SIZE_TEXT];

    assert_string_equal(size_text(text, 0), "0 bytes");
    assert_string_equal(size_text(text, 1), "1 byte");
    assert_string_equal(size_text(text, 1023), "1023 bytes");
    assert_string_equal(size_text(text, 1536), "1.5 KiB");
}

static void test_ages(void **state) {
    char text[AGE_TEXT];

    assert_string_equal(age_text(text, -1), "-");
    assert_string_equal(age_text(text, 999), "999 ms");
    assert_string_equal(age_text(text, 12345), "12.3 s");
    assert_string_equal(age_text(text, 60 * 1000), "1 min");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_counts), cmocka_unit_test(test_sizes),
                                       cmocka_unit_test(test_ages)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
