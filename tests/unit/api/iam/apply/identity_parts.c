/* Documents that are too large for one commit: what the parts have, and in which order. */
#include "api/iam/apply/identity_parts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct identity_parts *parts;
static struct err err;

static int teardown(void **state) {
    identity_parts_free(parts);
    parts = NULL;
    return 0;
}

static enum errc read_text(const char *text) {
    identity_parts_free(parts);
    parts = NULL;
    return identity_parts_read("file", text, strlen(text), &parts, &err);
}

static void expect_next(const char *wanted) {
    struct buf part;

    buf_init(&part, 4096);
    assert_int_equal(identity_parts_next(parts, &part), wanted != NULL);
    if (wanted != NULL) {
        buf_append_u8(&part, '\0');
        assert_string_equal((const char *)part.data, wanted);
    }
    buf_fini(&part);
}

static void test_mistakes_have_their_own_words(void **state) {
    assert_int_equal(read_text("{\"a\":\n 1,}"), ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, "file:2:4: this is not JSON: "));
    assert_int_equal(read_text("{\"a\": 1, \"a\": 2}"), ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, "file:1:12: a member is given twice: "));
}

/* What a role trusts and has attached comes with it, in circles too. */
static void test_a_part_has_what_it_refers_to(void **state) {
    struct buf whole;

    assert_int_equal(
        read_text(
            "{\"accounts\":{\"1\":{\"name\":\"n\",\"roles\":{\"a\":{\"attached\":[\"p\"],\"trust\":"
            "{\"AWS\":[\"arn:aws:iam::1:role/x/b\"]}},\"b\":{\"trust\":{\"AWS\":"
            "\"arn:aws:iam::1:role/a\"}},\"c\":null},\"policies\":{\"p\":{}}}}}"),
        OK);
    buf_init(&whole, 4096);
    assert_true(identity_parts_whole(parts, &whole));
    buf_fini(&whole);
    buf_init(&whole, 64);
    assert_false(identity_parts_whole(parts, &whole));
    buf_fini(&whole);
    assert_string_equal(identity_parts_account(parts, 0), "1");
    assert_null(identity_parts_account(parts, 1));
    assert_int_equal(identity_parts_divide(parts, "1", true), OK);
    expect_next("{\"accounts\":{\"1\":{\"name\":\"n\",\"policies\":{\"p\":{}},\"roles\":{\"a\":{"
                "\"attached\":[\"p\"],\"trust\":{\"AWS\":[\"arn:aws:iam::1:role/x/b\"]}},\"b\":{"
                "\"trust\":{\"AWS\":\"arn:aws:iam::1:role/a\"}}}}}}");
    expect_next(NULL);
}

static enum errc check_text(const char *text) {
    assert_int_equal(read_text(text), OK);
    return identity_parts_check(parts, &err);
}

/* What is in no part would be left out without a word. */
static void test_accounts_are_all_there_is(void **state) {
    assert_int_equal(check_text("{\"accounts\":{}}"), OK);
    assert_int_equal(check_text("{\"acounts\":{\"1\":{}}}"), ERR_INVALID_PARAMETER);
    assert_string_equal(err.message, "There is no member \"acounts\" here, only: accounts.");
    assert_int_equal(check_text("{\"accounts\":{},\"users\":{}}"), ERR_INVALID_PARAMETER);
    assert_int_equal(check_text("{\"accounts\":[]}"), ERR_INVALID_PARAMETER);
    assert_int_equal(check_text("[{\"accounts\":{}}]"), ERR_INVALID_PARAMETER);
}

static void add_page(struct identity_book *book, const char *text) {
    struct buf page;
    char next[16];

    buf_init(&page, 4096);
    buf_append_str(&page, text);
    assert_int_equal(identity_book_add(book, &page, next, sizeof(next)), OK);
    buf_fini(&page);
}

static void test_what_goes(void **state) {
    struct identity_book *book = identity_book_new();

    assert_non_null(book);
    add_page(book, "{\"document\":{\"accounts\":{\"1\":{\"users\":{\"a\":{},\"b\":{},\"c\":{}},"
                   "\"policies\":{\"p\":{}}},\"2\":{\"users\":{\"d\":{}}}}}}");
    assert_int_equal(read_text("{\"accounts\":{\"1\":{\"users\":{\"a\":{},\"b\":null}}}}"), OK);
    assert_int_equal(identity_parts_remove(parts, "1", book, false), OK);
    expect_next("{\"accounts\":{\"1\":{\"users\":{\"b\":null}}}}");
    expect_next(NULL);
    assert_int_equal(identity_parts_remove(parts, "1", book, true), OK);
    expect_next(
        "{\"accounts\":{\"1\":{\"users\":{\"b\":null,\"c\":null},\"policies\":{\"p\":null}}}}");
    expect_next(NULL);
    identity_book_free(book);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_mistakes_have_their_own_words, teardown),
        cmocka_unit_test_teardown(test_a_part_has_what_it_refers_to, teardown),
        cmocka_unit_test_teardown(test_accounts_are_all_there_is, teardown),
        cmocka_unit_test_teardown(test_what_goes, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
