#include "transfer/raw_json.h"

#include "base/buf.h"
#include "base/bytes.h"
#include "model/json_text.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { NO_CHARACTER = 0x110000 };

static unsigned hex_digit(char c) {
    return c <= '9' ? (unsigned)(c - '0') : (unsigned)((c | 0x20) - 'a' + 10);
}

/* The four digits must have been validated. */
static uint32_t hex_unit(const char *digits) {
    return hex_digit(digits[0]) << 12 | hex_digit(digits[1]) << 8 | hex_digit(digits[2]) << 4 |
           hex_digit(digits[3]);
}

/* *at points just after a backslash. */
static uint32_t next_escaped(const char **at) {
    static const char letters[] = "bfnrt", meanings[] = "\b\f\n\r\t";
    const char c = *(*at)++;
    const char *letter = strchr(letters, c);
    uint32_t unit;

    if (c != 'u') {
        return letter != NULL ? (uint8_t)meanings[letter - letters] : (uint8_t)c;
    }
    unit = hex_unit(*at);
    *at += 4;
    if (unit >= 0xD800 && unit < 0xDC00) {
        unit = 0x10000 + ((unit & 0x3FF) << 10) + (hex_unit(*at + 2) & 0x3FF);
        *at += 6;
    }
    return unit;
}

/* Decodes the next character of a validated string. Returns NO_CHARACTER at the closing quote. */
static uint32_t next_character(const char **at) {
    static const uint8_t bits[] = {0, 0x7F, 0x1F, 0x0F, 0x07}; /* the lead byte's mask, by length */
    const uint8_t lead = (uint8_t) * *at;
    const size_t n = lead < 0x80 ? 1 : lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    uint32_t c = lead & bits[n];

    if (lead == '"') {
        return NO_CHARACTER;
    }
    (*at)++;
    if (lead == '\\') {
        return next_escaped(at);
    }
    for (size_t i = 1; i < n; i++) {
        c = c << 6 | ((uint8_t) * (*at)++ & 0x3F);
    }
    return c;
}

/* --- validation --- */

struct name {
    uint64_t hash;
    const char *at; /* just after the opening quote */
};

struct reader {
    const char *begin;
    const char *at;
    const char *end;
    unsigned depth;
    struct buf names; /* a stack of struct name, for all open objects */
    /* The first error and its position. For a duplicate name, `first_at` is the earlier use. */
    const char *problem;
    const char *problem_at;
    const char *first_at;
};

static bool fail(struct reader *reader, const char *at, const char *problem) {
    reader->problem = problem;
    reader->problem_at = at;
    return false;
}

static void skip_blanks(struct reader *reader) {
    while (reader->at < reader->end && *reader->at != '\0' &&
           strchr(" \t\n\r", *reader->at) != NULL) {
        reader->at++;
    }
}

static char peek(const struct reader *reader) {
    return reader->at < reader->end ? *reader->at : '\0';
}

static bool take(struct reader *reader, char wanted) {
    const bool is_next = reader->at < reader->end && *reader->at == wanted;

    reader->at += is_next ? 1 : 0;
    return is_next;
}

static bool has_unit(const struct reader *reader, const char *at) {
    bool is_unit = reader->end - at >= 6 && at[0] == '\\' && at[1] == 'u';

    for (size_t i = 2; is_unit && i < 6; i++) {
        is_unit = isxdigit((uint8_t)at[i]) != 0;
    }
    return is_unit;
}

static bool check_escape(struct reader *reader) {
    const char *at = reader->at;
    uint32_t unit;

    if (reader->end - at >= 2 && at[1] != '\0' && strchr("\"\\/bfnrt", at[1]) != NULL) {
        reader->at += 2;
        return true;
    }
    if (!has_unit(reader, at)) {
        return fail(reader, at, "invalid escape sequence: write a backslash as \\\\");
    }
    reader->at += 6;
    unit = hex_unit(at + 2);
    if (unit < 0xD800 || unit >= 0xE000) {
        return true;
    }
    if (unit >= 0xDC00 || !has_unit(reader, at + 6) || hex_unit(at + 8) < 0xDC00 ||
        hex_unit(at + 8) >= 0xE000) {
        return fail(reader, at, "this \\u escape is an unpaired surrogate");
    }
    reader->at += 6;
    return true;
}

static bool check_string(struct reader *reader) {
    const char *begin = reader->at++;

    while (reader->at < reader->end) {
        const uint8_t c = (uint8_t)*reader->at;
        size_t n = 1;
        if (c == '"') {
            reader->at++;
            return true;
        }
        if (c == '\\') {
            if (!check_escape(reader)) {
                return false;
            }
            continue;
        }
        if (c < 0x20) {
            return fail(
                reader, reader->at,
                c == '\n'
                    ? "a string must end on its line: write a line break as \\n"
                    : "a control character in a string must be escaped, such as \\t for a tab");
        }
        if (c >= 0x80) {
            n = json_text_sequence((const uint8_t *)reader->at, (size_t)(reader->end - reader->at));
        }
        if (n == 0) {
            return fail(reader, reader->at, "invalid UTF-8: save the text as UTF-8");
        }
        reader->at += n;
    }
    return fail(reader, begin, "this string has no closing quote");
}

static void skip_digits(struct reader *reader) {
    while (reader->at < reader->end && *reader->at >= '0' && *reader->at <= '9') {
        reader->at++;
    }
}

static bool check_number(struct reader *reader) {
    const char *begin = reader->at;
    const char *digits;
    bool is_good;

    (void)take(reader, '-');
    digits = reader->at;
    skip_digits(reader);
    is_good = reader->at > digits && (*digits != '0' || reader->at == digits + 1);
    if (is_good && take(reader, '.')) {
        digits = reader->at;
        skip_digits(reader);
        is_good = reader->at > digits;
    }
    if (is_good && (take(reader, 'e') || take(reader, 'E'))) {
        (void)(take(reader, '+') || take(reader, '-'));
        digits = reader->at;
        skip_digits(reader);
        is_good = reader->at > digits;
    }
    return is_good || fail(reader, begin, "invalid number: put it in double quotes");
}

static bool check_word(struct reader *reader) {
    static const char *const words[] = {"true", "false", "null"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const size_t len = strlen(words[i]);
        if ((size_t)(reader->end - reader->at) >= len && memcmp(reader->at, words[i], len) == 0) {
            reader->at += len;
            return true;
        }
    }
    if (peek(reader) == '/' || peek(reader) == '#') {
        return fail(reader, reader->at, "JSON has no comments");
    }
    return fail(reader, reader->at,
                reader->at < reader->end ? "a value is expected here; strings need double quotes"
                                         : "the text ends where a value is expected");
}

static bool add_name(struct reader *reader, const char *at) {
    struct name name = {.hash = FNV1A_START, .at = at};

    for (uint32_t c = next_character(&at); c != NO_CHARACTER; c = next_character(&at)) {
        name.hash = fnv1a(name.hash, &(uint8_t){(uint8_t)c}, 1);
    }
    buf_append(&reader->names, &name, sizeof(name));
    return !reader->names.failed;
}

static int compare_texts(const char *a, const char *b) {
    uint32_t c, d;

    do {
        c = next_character(&a);
        d = next_character(&b);
    } while (c == d && c != NO_CHARACTER);
    return (c > d) - (c < d);
}

/* Sorts equal names next to each other, in the order in which they appear in the text. */
static int compare_names(const void *left, const void *right) {
    const struct name *a = left, *b = right;

    if (a->hash != b->hash) {
        return a->hash < b->hash ? -1 : 1;
    }
    const int order = compare_texts(a->at, b->at);
    return order != 0 ? order : (a->at > b->at) - (a->at < b->at);
}

/* Removes the innermost object's names from the stack, and fails if two of them are equal. */
static bool check_names(struct reader *reader, size_t from) {
    const size_t n = (reader->names.len - from) / sizeof(struct name);
    struct name *names;

    reader->names.len = from;
    if (n < 2) {
        return true;
    }
    names = (void *)(reader->names.data + from);
    qsort(names, n, sizeof(*names), compare_names);
    for (size_t i = 1; i < n; i++) {
        if (names[i - 1].hash == names[i].hash &&
            compare_texts(names[i - 1].at, names[i].at) == 0) {
            reader->first_at = names[i - 1].at;
            return fail(reader, names[i].at - 1, "duplicate name in this object");
        }
    }
    return true;
}

static bool check_value(struct reader *reader);

static bool check_name(struct reader *reader) {
    const char *at = reader->at;

    if (peek(reader) != '"') {
        return fail(reader, at,
                    peek(reader) == '}' ? "a trailing comma is not allowed"
                                        : "a name is expected here, in double quotes");
    }
    if (!check_string(reader) || !add_name(reader, at + 1)) {
        return false;
    }
    skip_blanks(reader);
    return take(reader, ':') || fail(reader, reader->at, "a colon is expected here");
}

static bool check_items(struct reader *reader) {
    const char *begin = reader->at;
    const bool is_object = *begin == '{';
    const char end = is_object ? '}' : ']';
    const size_t from = reader->names.len;

    if (++reader->depth > RAW_JSON_DEPTH) {
        return fail(reader, begin, "objects and arrays are nested too deeply here");
    }
    reader->at++;
    skip_blanks(reader);
    if (!take(reader, end)) {
        do {
            skip_blanks(reader);
            if (!is_object && peek(reader) == ']') {
                return fail(reader, reader->at, "a trailing comma is not allowed");
            }
            if ((is_object && !check_name(reader)) || !check_value(reader)) {
                return false;
            }
            skip_blanks(reader);
        } while (take(reader, ','));
        if (!take(reader, end)) {
            return reader->at == reader->end
                       ? fail(reader, begin, "this object or array is not closed")
                       : fail(reader, reader->at,
                              "a comma or the closing bracket is expected here");
        }
    }
    reader->depth--;
    return !is_object || check_names(reader, from);
}

static bool check_value(struct reader *reader) {
    skip_blanks(reader);
    switch (peek(reader)) {
    case '{':
    case '[':
        return check_items(reader);
    case '"':
        return check_string(reader);
    default:
        return peek(reader) == '-' || isdigit((uint8_t)peek(reader)) ? check_number(reader)
                                                                     : check_word(reader);
    }
}

static size_t line_of(const char *begin, const char *at, size_t *ret_column) {
    size_t line = 1;

    *ret_column = 1;
    for (; begin < at; begin++) {
        if (*begin == '\n') {
            line++;
            *ret_column = 1;
        } else if (((uint8_t)*begin & 0xC0) != 0x80) {
            (*ret_column)++;
        }
    }
    return line;
}

/* Reports the reader's failure. If no syntax error was recorded, memory ran out. */
static enum errc tell(const struct reader *reader, struct err *err) {
    size_t column, other;
    size_t line;

    if (reader->problem == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    line = line_of(reader->begin, reader->problem_at, &column);
    if (reader->first_at != NULL) {
        return err_set(err, ERR_MALFORMED, "line %zu, column %zu: %s, first in line %zu", line,
                       column, reader->problem, line_of(reader->begin, reader->first_at, &other));
    }
    return err_set(err, ERR_MALFORMED, "line %zu, column %zu: %s", line, column, reader->problem);
}

enum errc raw_json_check_next(const void *text, size_t len, size_t *at, struct raw_json *ret,
                              struct err *err) {
    struct reader reader = {
        .begin = text, .at = (const char *)text + *at, .end = (const char *)text + len};
    const char *begin;
    bool is_good = true;

    skip_blanks(&reader);
    begin = reader.at;
    if (begin < reader.end) {
        buf_init(&reader.names, SIZE_MAX);
        is_good = check_value(&reader);
        buf_fini(&reader.names);
    }
    if (!is_good) {
        return tell(&reader, err);
    }
    *at = (size_t)(reader.at - reader.begin);
    *ret = (struct raw_json){.text = begin < reader.end ? begin : NULL,
                             .len = (size_t)(reader.at - begin)};
    return OK;
}

enum errc raw_json_check(const void *text, size_t len, struct raw_json *ret, struct err *err) {
    struct reader reader = {.begin = text, .end = (const char *)text + len};
    struct raw_json value = {NULL, 0};
    size_t at = 0;
    enum errc code = raw_json_check_next(text, len, &at, &value, err);

    if (code != OK) {
        return code;
    }
    reader.at = reader.begin + at;
    skip_blanks(&reader);
    if (value.text == NULL || reader.at < reader.end) {
        (void)fail(&reader, reader.at,
                   value.text == NULL ? "the text is empty"
                                      : "unexpected text after the JSON value");
        return tell(&reader, err);
    }
    *ret = value;
    return OK;
}

/* --- traversal of a validated text --- */

enum raw_json_kind raw_json_kind(const struct raw_json *value) {
    switch (value->text[0]) {
    case '{':
        return RAW_OBJECT;
    case '[':
        return RAW_ARRAY;
    case '"':
        return RAW_STRING;
    case 't':
    case 'f':
        return RAW_BOOL;
    case 'n':
        return RAW_NULL;
    default:
        return RAW_NUMBER;
    }
}

static const char *behind_blanks(const char *at) {
    return at + strspn(at, " \t\n\r");
}

static const char *behind_string(const char *at) {
    at += 1 + strcspn(at + 1, "\"\\");
    while (*at == '\\') {
        at += 2 + strcspn(at + 2, "\"\\");
    }
    return at + 1;
}

static const char *behind_value(const char *at) {
    size_t depth = 0;

    if (*at != '{' && *at != '[') {
        return *at == '"' ? behind_string(at)
                          : at + strspn(at, "+-.0123456789abcdefghijklmnopqrstuvwxyzE");
    }
    do {
        if (*at == '"') {
            at = behind_string(at);
            continue;
        }
        depth += *at == '{' || *at == '[' ? 1 : 0;
        depth -= *at == '}' || *at == ']' ? 1 : 0;
        at++;
    } while (depth > 0);
    return at;
}

struct raw_json_items raw_json_items(const struct raw_json *value) {
    const enum raw_json_kind kind = raw_json_kind(value);
    const bool has_items = kind == RAW_OBJECT || kind == RAW_ARRAY;

    return (struct raw_json_items){.at = has_items ? behind_blanks(value->text + 1) : "]",
                                   .is_object = kind == RAW_OBJECT};
}

bool raw_json_next(struct raw_json_items *items, struct raw_json *name, struct raw_json *value) {
    const char *at = items->at;

    if (*at == '}' || *at == ']') {
        return false;
    }
    if (items->is_object) {
        const char *end = behind_string(at);
        if (name != NULL) {
            *name = (struct raw_json){.text = at, .len = (size_t)(end - at)};
        }
        at = behind_blanks(behind_blanks(end) + 1); /* skips the colon */
    }
    *value = (struct raw_json){.text = at, .len = (size_t)(behind_value(at) - at)};
    at = behind_blanks(at + value->len);
    items->at = *at == ',' ? behind_blanks(at + 1) : at;
    return true;
}

bool raw_json_member(const struct raw_json *object, const char *name, struct raw_json *ret) {
    struct raw_json_items items = raw_json_items(object);
    struct raw_json key, value;

    while (items.is_object && raw_json_next(&items, &key, &value)) {
        if (raw_json_is(&key, name)) {
            *ret = value;
            return true;
        }
    }
    return false;
}

bool raw_json_find(const struct raw_json *object, const char *name, struct raw_json *ret) {
    return raw_json_member(object, name, ret) && raw_json_kind(ret) != RAW_NULL;
}

bool raw_json_string(const struct raw_json *string, struct secret *ret) {
    const char *at = string->text + 1;
    struct buf out;
    bool is_good;

    /* `string->len` bytes suffice: decoding never adds bytes, and the NUL replaces the quotes. */
    buf_init(&out, string->len);
    is_good = buf_reserve(&out, string->len) != NULL;
    for (uint32_t c = next_character(&at); c != NO_CHARACTER; c = next_character(&at)) {
        buf_append_utf8(&out, c);
    }
    buf_append_u8(&out, '\0');
    if (!is_good || out.failed) {
        buf_fini(&out);
        return false;
    }
    buf_take(&out, &ret->data, &ret->len);
    ret->len--;
    return true;
}

bool raw_json_is(const struct raw_json *value, const char *text) {
    const char *at = value->text + 1;

    if (raw_json_kind(value) != RAW_STRING) {
        return false;
    }
    for (; *text != '\0'; text++) {
        if (next_character(&at) != (uint8_t)*text) {
            return false;
        }
    }
    return next_character(&at) == NO_CHARACTER;
}

bool raw_json_is_any(const struct raw_json *value, const char *const *texts) {
    while (*texts != NULL && !raw_json_is(value, *texts)) {
        texts++;
    }
    return *texts != NULL;
}
