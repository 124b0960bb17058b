/* Lists as tables and as JSON. */
#include "server/command/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct column *const columns =
    COLUMNS(COL("NAME", "name"), COL_AS("N", "in.n", COLUMN_COUNT), COL_AS("AT", "at", COLUMN_TIME),
            COL_AS("SIZE", "size", COLUMN_SIZE), COL_AS("ON", "on", COLUMN_YES_NO));

/* Returns the owned output for `n` rows with this name. */
static char *list(bool is_json, const char *name, size_t n) {
    AUTO(json_text_release) json_t *row = MEMBERS("name", name);
    struct pager pager = {.list = "rows", .columns = columns};
    char *text = NULL;
    size_t len = 0;
    struct cli cli = {.is_json = is_json, .out = open_memstream(&text, &len)};

    member_set(row, "in", json_pack("{si}", "n", 7));
    member_set(row, "size", json_integer(1536));
    out_text(&cli, "region", "eu-west-1");
    for (size_t i = 0; i < n; i++) {
        pager_add(&cli, &pager, row);
    }
    pager_end(&cli, &pager);
    out_member(&cli, "done", json_true());
    out_end(&cli);
    assert_int_equal(fclose(cli.out), 0);
    return text;
}

static void expect_list(bool is_json, const char *name, size_t n, const char *expected) {
    char *text = list(is_json, name, n);

    assert_string_equal(text, expected);
    free(text);
}

static void test_a_table(void **state) {
    expect_list(false, "", 0, "");
    expect_list(false, "", 1, "NAME  N  AT  SIZE     ON\n-     7  -   1.5 KiB  no\n");
    expect_list(false, "a\033", 1, "NAME     N  AT  SIZE     ON\na\\u001b  7  -   1.5 KiB  no\n");
}

static void test_json(void **state) {
    expect_list(true, "", 0, "{\"region\":\"eu-west-1\",\"rows\":[\n],\"done\":true}\n");
    expect_list(true, "a", 2,
                "{\"region\":\"eu-west-1\",\"rows\":[\n{\"name\":\"a\",\"in\":{\"n\":7},\"size\":"
                "1536},\n{\"name\":\"a\",\"in\":{\"n\":7},\"size\":1536}\n],\"done\":true}\n");
}

static void test_a_table_longer_than_its_buffer_loses_no_row(void **state) {
    enum { ROWS = 10000 };
    char name[512] = "";
    size_t n_lines = 0;
    char *text;

    memset(name, 'x', sizeof(name) - 1);
    text = list(false, name, ROWS);
    for (const char *at = text; *at != '\0'; at++) {
        n_lines += *at == '\n' ? 1 : 0;
    }
    assert_int_equal(n_lines, 1 + ROWS);
    free(text);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_table), cmocka_unit_test(test_json),
        cmocka_unit_test(test_a_table_longer_than_its_buffer_loses_no_row)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
