/* What a node says of its root keys, written and read again. */
#include "api/status/key_report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

static void test_read_as_written(void **state) {
    struct root_key_status in = {.is_sealed = true,
                                 .is_closed = true,
                                 .why = "a \"reason\"\n",
                                 .n_roots = 2,
                                 .ids = {{1, 2}, {3, 4}},
                                 .is_named = true,
                                 .in_force = {3, 4},
                                 .keys = 12,
                                 .behind = 3,
                                 .lost = 1};
    struct root_key_status out;
    struct buf text;

    buf_init(&text, 4096);
    json_struct_write(&text, &key_status_json, &in);
    assert_int_equal(json_struct_read(&key_status_json, text.data, text.len, &out, NULL), OK);
    assert_memory_equal(&out, &in, sizeof(in));
    assert_true(key_status_has(&out, in.ids[1]));
    in.ids[1][15] = 1;
    assert_false(key_status_has(&out, in.ids[1]));

    buf_reset(&text);
    in = (struct root_key_status){.n_roots = 0};
    json_struct_write(&text, &key_status_json, &in);
    assert_int_equal(json_struct_read(&key_status_json, text.data, text.len, &out, NULL), OK);
    assert_memory_equal(&out, &in, sizeof(in));
    buf_fini(&text);
}

static void test_what_is_no_status(void **state) {
#define ID     "\"000102030405060708090a0b0c0d0e0f\""
#define COUNTS "\"keys\":1,\"behind\":0,\"lost\":0"
    static const char *const bad[] = {
        "",
        "{}",
        "[]",
        "{\"roots\":[],\"keys\":1,\"behind\":0}",
        "{\"roots\":[],\"keys\":-1,\"behind\":0,\"lost\":0}",
        "{\"roots\":[\"00\"]," COUNTS "}",
        "{\"roots\":[" ID "," ID "," ID "]," COUNTS "}",
        "{\"roots\":[],\"in_force\":7," COUNTS "}",
    };
    static const char good[] = "{\"roots\":[" ID "],\"in_force\":" ID "," COUNTS ",\"more\":1}";
    struct root_key_status out;

    assert_int_equal(
        json_struct_read(&key_status_json, (const uint8_t *)good, strlen(good), &out, NULL), OK);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(
            json_struct_read(&key_status_json, (const uint8_t *)bad[i], strlen(bad[i]), &out, NULL),
            ERR_MALFORMED);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read_as_written),
        cmocka_unit_test(test_what_is_no_status),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
