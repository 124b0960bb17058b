/* A witness stores these ciphertexts, so their form must never change. */
#include "crypto/siv.h"
#include "base/bytes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct digest_piece binding = {"binding", 7}, plain = {"app/db", 6};
static uint8_t key[SIV_KEY], sealed[6 + SIV_OVERHEAD];

static int seal(void **state) {
    for (size_t i = 0; i < sizeof(key); i++) {
        key[i] = (uint8_t)i;
    }
    return siv_seal(key, binding, plain, sealed) == OK ? 0 : 1;
}

static enum errc open_first(size_t len, struct digest_piece bound) {
    uint8_t out[sizeof(sealed)];
    const enum errc code = siv_open(key, bound, (struct digest_piece){sealed, len}, out);

    if (code == OK) {
        assert_memory_equal(out, plain.data, plain.len);
    }
    return code;
}

/* The expected text comes from AESSIV of the Python package cryptography. */
static void the_ciphertext_is_that_of_another_program(void **state) {
    char text[2 * sizeof(sealed) + 1];

    hex_encode(sealed, sizeof(sealed), text);
    assert_string_equal(text, "7b1b33797c76971d92b5f8c18f4cbc108eac3b8d99fe");
    assert_int_equal(open_first(sizeof(sealed), binding), OK);
}

static void no_other_text_opens(void **state) {
    assert_int_equal(open_first(sizeof(sealed), (struct digest_piece){"Binding", 7}), ERR_CRYPTO);
    for (size_t i = 0; i < sizeof(sealed); i++) {
        assert_int_equal(open_first(i, binding), ERR_CRYPTO);
        sealed[i] ^= 1;
        assert_int_equal(open_first(sizeof(sealed), binding), ERR_CRYPTO);
        sealed[i] ^= 1;
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_ciphertext_is_that_of_another_program),
        cmocka_unit_test(no_other_text_opens),
    };

    return cmocka_run_group_tests(tests, seal, NULL);
}
