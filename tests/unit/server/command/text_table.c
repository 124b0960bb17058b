/* Tables on a terminal: nobody's text makes a row of its own. */
#include "server/command/text_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_rows_and_columns(void **state) {
    struct text_table table;
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);

    assert_non_null(out);
    text_table_init(&table, "NAME,DESCRIPTION");
    TEXT_ROW(&table, "Schl\xc3\xbcssel", "x\nadmin     full access");
    text_table_add(&table, "%s", "\033[2Jb");
    text_table_add(&table, "%d", 7);
    text_table_end(&table, out);
    assert_int_equal(fclose(out), 0);
    assert_string_equal(text, "NAME        DESCRIPTION\n"
                              "Schl\xc3\xbcssel   x\\u000aadmin     full access\n"
                              "\\u001b[2Jb  7\n");
    free(text);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rows_and_columns)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
