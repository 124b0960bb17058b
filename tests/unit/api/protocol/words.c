/* Texts are read eight bytes at a time: every byte, at every place of a word, is seen as it is by
 * itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/http/http_chars.h"
#include "base/limits.h"
#include "model/json_guard.h"
#include "model/json_text.h"

enum { LEN = 19, ROOM = 64 };

static void check_written(const uint8_t text[LEN], size_t at) {
    struct buf whole, alone;

    buf_init(&whole, ROOM);
    buf_init(&alone, ROOM);
    json_text_string(&whole, text, LEN);
    json_text_string(&alone, text + at, 1);
    assert_int_equal(whole.len, alone.len + LEN - 1);
    assert_memory_equal(whole.data + 1 + at, alone.data + 1, alone.len - 2);
    buf_fini(&whole);
    buf_fini(&alone);
}

static void test_every_byte_at_every_place(void **state) {
    uint8_t text[LEN];

    for (size_t at = 0; at < LEN; at++) {
        for (unsigned byte = 0; byte <= UINT8_MAX; byte++) {
            memset(text, 'a', LEN);
            text[at] = (uint8_t)byte;
            assert_int_equal(is_value((const char *)text, LEN), is_value_char(text[at]));
            assert_int_equal(json_text_characters(text, LEN), byte < 0x80 ? LEN : -1);
            check_written(text, at);
        }
    }
}

/* Brackets count behind the end of a string, and not behind a quote that is escaped. */
static void test_a_string_ends_at_any_place(void **state) {
    char text[LEN + LIMIT_JSON_DEPTH + 4];

    for (size_t at = 2; at < LEN; at++) {
        memset(text, '[', sizeof(text));
        text[0] = text[at] = '"';
        assert_false(json_is_modest(text, sizeof(text)));
        text[at - 1] = '\\';
        assert_true(json_is_modest(text, sizeof(text)));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_byte_at_every_place),
        cmocka_unit_test(test_a_string_ends_at_any_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
