/* JSON whose values keep their spelling. */
#include "transfer/raw_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct err err;

/* Behind the text lies what must not be read. */
static struct raw_json check(const char *text) {
    struct raw_json value;

    assert_int_equal(raw_json_check(text, strlen(text), &value, &err), OK);
    return value;
}

static void expect_text(const struct raw_json *value, const char *wanted) {
    assert_int_equal(value->len, strlen(wanted));
    assert_memory_equal(value->text, wanted, value->len);
}

static void expect_meaning(const struct raw_json *value, const char *wanted, size_t len) {
    struct secret text;

    assert_int_equal(raw_json_kind(value), RAW_STRING);
    assert_true(raw_json_string(value, &text));
    assert_int_equal(text.len, len);
    assert_memory_equal(text.data, wanted, len);
    assert_int_equal(text.data[len], '\0');
    secret_fini(&text);
}

static void test_spelling(void **state) {
    static const struct {
        enum raw_json_kind kind;
        const char *text;
    } wanted[] = {
        {RAW_NUMBER, "1.10"},
        {RAW_NUMBER, "-1e5"},
        {RAW_NUMBER, "123456789012345678901234567890"},
        {RAW_OBJECT, "{ \"z\" : 1,\n\"a\":[ 1.0 , \"]}\\\"\" ] }"},
        {RAW_ARRAY, "[ ]"},
        {RAW_BOOL, "true"},
        {RAW_BOOL, "false"},
        {RAW_NULL, "null"},
        {RAW_STRING, "\"\\u0041\\/\""},
    };
    struct raw_json array, value, name;
    struct raw_json_items items;
    char text[512] = " [";

    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s\n%s",
                       i > 0 ? " ," : "", wanted[i].text);
    }
    (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "\t]\r\n");
    array = check(text);
    items = raw_json_items(&array);
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        assert_true(raw_json_next(&items, NULL, &value));
        assert_int_equal(raw_json_kind(&value), wanted[i].kind);
        expect_text(&value, wanted[i].text);
    }
    assert_false(raw_json_next(&items, &name, &value));
    items = raw_json_items(&value);
    assert_false(raw_json_next(&items, &name, &value));
}

static void test_members(void **state) {
    const struct raw_json object =
        check("{\"b\" : {\"a\": 1}, \"\\u0061\":2 , \"\":\"\", \"a\\\"\":[2]}");
    struct raw_json_items items = raw_json_items(&object);
    struct raw_json name, value;

    assert_true(raw_json_next(&items, &name, &value));
    expect_text(&name, "\"b\"");
    expect_text(&value, "{\"a\": 1}");
    assert_true(raw_json_next(&items, &name, &value));
    assert_true(raw_json_is(&name, "a"));
    expect_text(&value, "2");
    assert_true(raw_json_next(&items, NULL, &value));
    expect_meaning(&value, "", 0);
    assert_true(raw_json_next(&items, &name, &value));
    expect_meaning(&name, "a\"", 2);
    assert_false(raw_json_next(&items, &name, &value));

    assert_true(raw_json_member(&object, "a", &value));
    expect_text(&value, "2");
    assert_false(raw_json_is(&value, "2"));
    assert_false(raw_json_member(&object, "A", &value));
    assert_false(raw_json_member(&object, "ab", &value));
}

static void test_strings(void **state) {
    static const char text[] =
        "\"\\\"\\\\\\/\\b\\f\\n\\r\\t \\u00e9\\u20AC\\ud83d\\udd11 \xc3\xa9\xe2\x82\xac\xf0\x9f"
        "\x94\x91 a\\u0000b\"";
    static const char meaning[] =
        "\"\\/\b\f\n\r\t \xc3\xa9\xe2\x82\xac\xf0\x9f\x94\x91 \xc3\xa9\xe2\x82\xac\xf0\x9f\x94"
        "\x91 a\0b";
    const struct raw_json value = check(text);

    expect_meaning(&value, meaning, sizeof(meaning) - 1);
}

/* No error tells what the text holds. */
static void refuse(const char *text, const char *place, const char *why) {
    const size_t len = strlen(text);
    struct secret copy; /* no zero behind it: a reader that goes on is found */
    struct raw_json value;

    assert_true(secret_init_copy(&copy, text, len));
    assert_int_equal(raw_json_check(copy.data, len, &value, &err), ERR_MALFORMED);
    secret_fini(&copy);
    if (strncmp(err.message, place, strlen(place)) != 0 || strstr(err.message, why) == NULL) {
        fail_msg("%s: %s", text, err.message);
    }
    assert_null(strstr(err.message, "hunter2"));
}

static void test_refusals(void **state) {
    refuse("", "line 1, column 1: ", "empty");
    refuse(" \n ", "line 2, column 2: ", "empty");
    refuse("{\"a\": \"hunter2\",\n}", "line 2, column 1: ", "trailing comma");
    refuse("[1,\n 2, ]", "line 2, column 5: ", "trailing comma");
    refuse("{\"a\": \"hunter2\"\n \"b\": 1}", "line 2, column 2: ", "comma or the closing");
    refuse("{\"\xc3\xa9\": 'hunter2'}", "line 1, column 7: ", "double quotes");
    refuse("{a: \"hunter2\"}", "line 1, column 2: ", "a name is expected");
    refuse("{\"a\" \"hunter2\"}", "line 1, column 6: ", "colon");
    refuse("{\"a\": \"hunter2}", "line 1, column 7: ", "no closing quote");
    refuse("{\"a\": \"hunter2\n\"}", "line 1, column 15: ", "line break");
    refuse("{\"a\": \"hunter2\t\"}", "line 1, column 15: ", "escape");
    refuse("{\"a\": \"hunter2\"", "line 1, column 1: ", "not closed");
    refuse("// hunter2\n{}", "line 1, column 1: ", "comments");
    refuse("{}\n{}", "line 2, column 1: ", "after the JSON value");
    refuse("\"C:\\dir\"", "line 1, column 4: ", "escape");
    refuse("\"\\u12", "line 1, column 2: ", "escape");
    refuse("\"\\", "line 1, column 2: ", "escape");
    refuse("\"\\ud83d\"", "line 1, column 2: ", "unpaired surrogate");
    refuse("\"\\ud83d\\u0041\"", "line 1, column 2: ", "unpaired surrogate");
    refuse("\"\\udd11\"", "line 1, column 2: ", "unpaired surrogate");
    refuse("\"\xe9t\xe9\"", "line 1, column 2: ", "UTF-8");
    refuse("\"\xe2\x82", "line 1, column 2: ", "UTF-8");
    refuse("[True]", "line 1, column 2: ", "value is expected");
    refuse("[tru", "line 1, column 2: ", "value is expected");
    refuse("[truer]", "line 1, column 6: ", "comma");
    refuse("[", "line 1, column 2: ", "ends where");
    refuse("007", "line 1, column 1: ", "invalid number");
    refuse("1.", "line 1, column 1: ", "invalid number");
    refuse("-", "line 1, column 1: ", "invalid number");
    refuse("1e+", "line 1, column 1: ", "invalid number");
    refuse("+1", "line 1, column 1: ", "value is expected");
}

static void test_names_that_come_twice(void **state) {
    refuse("{\"a\": 1,\n\"b\": 2,\n \"\\u0061\": 3, \"b\": 4}", "line 3, column ",
           "duplicate name");
    refuse("[{\"hunter2\": {},\n \"\": {\"x\": 1,\n\"y\": 2, \"x\": 3}}]",
           "line 3, column 9: ", "first in line 2");
    (void)check("{\"a\": {\"a\": 1, \"b\": {\"a\": 1}}, \"b\": [{\"a\": 1}, {\"a\": 1}]}");
}

static void test_depth(void **state) {
    char text[2 * RAW_JSON_DEPTH + 4] = "";

    memset(text, '[', RAW_JSON_DEPTH);
    memset(text + RAW_JSON_DEPTH, ']', RAW_JSON_DEPTH);
    (void)check(text);
    memset(text, '[', RAW_JSON_DEPTH + 1);
    refuse(text, "line 1, column 101: ", "too deeply");
}

static void test_lines(void **state) {
    static const char text[] = "{\"a\":1}\n{\"a\":2}\n\n3 4\n";
    static const char *const wanted[] = {"{\"a\":1}", "{\"a\":2}", "3", "4"};
    struct raw_json value;
    size_t at = 0;

    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        assert_int_equal(raw_json_check_next(text, strlen(text), &at, &value, &err), OK);
        expect_text(&value, wanted[i]);
    }
    assert_int_equal(raw_json_check_next(text, strlen(text), &at, &value, &err), OK);
    assert_null(value.text);

    at = 8;
    assert_int_equal(raw_json_check_next("{\"a\":1}\n{\"a\"}", 13, &at, &value, &err),
                     ERR_MALFORMED);
    assert_memory_equal(err.message, "line 2, column 5: ", 18);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spelling),
        cmocka_unit_test(test_members),
        cmocka_unit_test(test_strings),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_names_that_come_twice),
        cmocka_unit_test(test_depth),
        cmocka_unit_test(test_lines),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
