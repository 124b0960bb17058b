#include "api/iam/apply/policy_spelling.h"

#include "base/wipe.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <float.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_TEXT = 40, FIRST_LEAD_ABOVE_LATIN = 0xc4 };

/* jansson writes 17 digits, which turns 1.1 into 1.1000000000000001. The shortest spelling that
 * stays a real number is either a decimal fraction, or digits with an exponent such as 15e9. */
static void write_real(struct buf *out, double value) {
    char text[NUMBER_TEXT], fraction[NUMBER_TEXT], power[NUMBER_TEXT];
    int decimals = -1;

    do {
        (void)snprintf(text, sizeof(text), "%.*e", ++decimals, value);
    } while (decimals + 1 < DBL_DECIMAL_DIG && strtod(text, NULL) != value);
    const int n_whole = (int)strcspn(text, ".e");
    const long exponent = strtol(strchr(text, 'e') + 1, NULL, 10) - decimals;

    (void)snprintf(power, sizeof(power), "%.*s%.*se%ld", n_whole, text, decimals,
                   text + n_whole + 1, exponent);
    const int len =
        snprintf(fraction, sizeof(fraction), "%.*f", exponent < 0 ? (int)-exponent : 1, value);

    buf_append_str(out, (size_t)len <= strlen(power) ? fraction : power);
}

/* `at` is a UTF-8 sequence of `len` bytes. Returns the position after it. */
static const char *write_escaped(struct buf *out, const char *at, size_t len) {
    unsigned point = (uint8_t)at[0] & (0x7fU >> len);

    for (size_t i = 1; i < len; i++) {
        point = point << 6 | ((uint8_t)at[i] & 0x3fU);
    }
    if (point > UINT16_MAX) {
        buf_printf(out, "\\u%04x", 0xd800 + ((point - 0x10000) >> 10));
        point = 0xdc00 + (point & 0x3ff);
    }
    buf_printf(out, "\\u%04x", point);
    return at + len;
}

json_t *policy_spell(const json_t *document, bool is_latin) {
    char *compact = json_guard_dump(document, JSON_COMPACT);
    AUTO(buf_fini) struct buf out;
    bool is_in_string = false;

    buf_init(&out, SIZE_MAX);
    for (const char *at = compact; at != NULL && *at != '\0';) {
        const size_t n_digits = is_in_string ? 0 : strspn(at, "-0123456789");
        const size_t len = *at == '\\' ? 2 : 1;
        char *end = NULL;

        if (n_digits > 0 && (at[n_digits] == '.' || at[n_digits] == 'e')) {
            write_real(&out, strtod(at, &end));
            at = end;
        } else if (is_latin && (uint8_t)*at >= FIRST_LEAD_ABOVE_LATIN) {
            at = write_escaped(&out, at, json_text_sequence((const uint8_t *)at, strnlen(at, 4)));
        } else {
            is_in_string = is_in_string != (*at == '"');
            buf_append(&out, at, len);
            at += len;
        }
    }
    json_t *text =
        compact != NULL && !out.failed ? json_stringn((const char *)out.data, out.len) : NULL;

    wipe_free(compact);
    return text;
}
