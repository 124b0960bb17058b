/* Bodies that we read ourselves mean what the JSON library says that they mean, and whatever it
 * refuses is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/json_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 300000, TEXT_MAX = 256 };

static uint64_t state = 7;

static size_t below(size_t n) {
    uint64_t z = (state += 0x9e3779b97f4a7c15u);

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return (size_t)((z ^ (z >> 31)) % n);
}

/* In a block of its own length, so that a sanitizer sees a byte read too many. */
static void expect_the_same(const char *text, size_t len) {
    uint8_t *body = malloc(len);
    json_error_t error;
    json_t *library;
    json_t *ours = NULL;
    struct err err;
    enum errc code;

    assert_non_null(body);
    memcpy(body, text, len);
    library = json_loadb((const char *)body, len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    code = json_text_parse(body, len, &ours, &err);
    if ((code == OK) != json_is_object(library) || (code == OK && json_equal(ours, library) == 0)) {
        fail_msg("read otherwise: %.*s", (int)len, text);
    }
    if (code == OK) {
        json_decref(ours);
    }
    json_decref(library);
    free(body);
}

static void test_known_bodies(void **unused) {
    static const char *const bodies[] = {
        "{}",
        " {\n} \n",
        "{\"SecretId\":\"db\"}",
        "{\"SecretId\": \"db\", \"SecretString\": \"{'user':'me'}\"}\n",
        "{\"a\":\"1\",\"a\":\"2\"}",
        "{\"a\":\"1\",}",
        "{\"a\":\"1\"}x",
        "{\"a\":\"1\"",
        "{\"a\":\"1",
        "{\"a\" \"1\"}",
        "{\"a\":\"\n\"}",
        "{\"a\":\"\\u0000\"}",
        "{\"a\":\"\xC3\xA4\"}",
        "{\"a\":\"\xC3\"}",
        "{\"a\":[\"1\"],\"b\":true}",
        "[\"a\"]",
        "\"a\"",
        "{\"\":\"\"}",
        "{",
    };

    for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
        expect_the_same(bodies[i], strlen(bodies[i]));
    }
    expect_the_same("{}\0", 3);
    expect_the_same("{\"a\":\"\0\"}", 9);
}

static void test_random_bodies(void **unused) {
    static const char *const pieces[] = {
        "{",           "}",    "\"", "\"a\"", "\"b\"", ":",        ",",           " ",
        "\n",          "[",    "]",  "1",     "true",  "\\n",      "\\",          "\t",
        "x",           "\x7F", "0",  "\"\"",  "\x80",  "\xC3\xA4", "\"a\":\"b\"", "\"c\":\"d\",",
        "{\"e\":\"f\""};
    const char *wanted = getenv("REDOUBT_SEED");

    state = wanted != NULL ? strtoull(wanted, NULL, 10) : state;
    print_message("seed %" PRIu64 "\n", state);
    for (int i = 0; i < ROUNDS; i++) {
        char text[TEXT_MAX] = "{";
        size_t len = below(4) > 0 ? 1 : 0;
        for (size_t n = 1 + below(8); n > 0; n--) {
            const char *piece = pieces[below(ARRAY_LEN(pieces))];
            memcpy(text + len, piece, strlen(piece));
            len += strlen(piece);
        }
        if (below(2) > 0) {
            text[len++] = '}';
        }
        expect_the_same(text, len);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_bodies),
        cmocka_unit_test(test_random_bodies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
