#include "model/json_text.h"

#include "base/bytes.h"
#include "base/wipe.h"
#include "model/json_guard.h"

#include <stdio.h>
#include <string.h>

enum { PARSER_STACK = 4096 };

/* The parser words its complaint on its stack, with the token that it stumbled over: perhaps a
 * value. The frames below its caller are overwritten. */
static void __attribute__((noinline)) wipe_dead_stack(void) {
    char room[PARSER_STACK];
    wipe(room, sizeof(room));
}

/* How many bytes at the beginning mean themselves in a string: printable ASCII but for the quote
 * and the backslash. Nearly all do. */
static size_t plain_run(const uint8_t *text, size_t len) {
    size_t i = 0;

    for (; i + 8 <= len; i += 8) {
        const uint64_t word = get_le64(text + i);
        if (!word_is_ascii(word) || word_has_less(word, 0x20) || word_has(word, 0x7F) ||
            word_has(word, '"') || word_has(word, '\\')) {
            break;
        }
    }
    while (i < len && text[i] >= 0x20 && text[i] < 0x7F && text[i] != '"' && text[i] != '\\') {
        i++;
    }
    return i;
}

/* ---- plain bodies ---- */

struct plain {
    const uint8_t *at;
    const uint8_t *end;
};

/* Behind white space; 0 at the end. */
static uint8_t next_of(struct plain *plain) {
    while (plain->at < plain->end && (*plain->at == ' ' || *plain->at == '\n')) {
        plain->at++;
    }
    return plain->at < plain->end ? *plain->at : 0;
}

static bool take(struct plain *plain, char wanted) {
    bool is_next = next_of(plain) == (uint8_t)wanted;

    plain->at += is_next ? 1 : 0;
    return is_next;
}

/* A string that is its own meaning: printable ASCII without escapes. NULL: it is not. */
static const char *take_text(struct plain *plain, size_t *ret_len) {
    const uint8_t *text;

    if (!take(plain, '"')) {
        return NULL;
    }
    text = plain->at;
    plain->at += plain_run(text, (size_t)(plain->end - text));
    if (plain->at == plain->end || *plain->at != '"') {
        return NULL;
    }
    *ret_len = (size_t)(plain->at - text);
    plain->at++;
    return (const char *)text;
}

static bool take_member(struct plain *plain, json_t *object) {
    size_t key_len = 0;
    size_t len = 0;
    const char *key = take_text(plain, &key_len);
    const char *text = key != NULL && take(plain, ':') ? take_text(plain, &len) : NULL;

    return text != NULL && json_object_getn(object, key, key_len) == NULL &&
           json_object_setn_new_nocheck(object, key, key_len, json_stringn_nocheck(text, len)) == 0;
}

/* What nearly every request is: an object of a few plain strings. The library looks at each
 * character several times, which for a value of 200 bytes costs a fifth of the whole request. NULL:
 * anything else, also whatever is wrong: the library decides, and says what. */
static json_t *parse_plain(const uint8_t *text, size_t len) {
    struct plain plain = {.at = text, .end = text + len};
    json_t *object = json_object();
    bool is_plain = object != NULL && take(&plain, '{');

    while (is_plain) {
        is_plain = take_member(&plain, object);
        if (is_plain && !take(&plain, ',')) {
            break;
        }
    }
    if (is_plain && take(&plain, '}') && next_of(&plain) == 0 && plain.at == plain.end) {
        return object;
    }
    json_decref(object);
    return NULL;
}

enum errc json_text_parse(const uint8_t *text, size_t len, json_t **ret, struct err *err) {
    json_error_t error;
    json_t *json;

    json_guard_setup();
    if (!json_is_modest(text, len)) {
        return err_set(err, ERR_SERIALIZATION, "The request body is nested too deeply or too long");
    }
    if (len == 0) {
        json = json_object();
        if (json == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        *ret = json;
        return OK;
    }
    json = parse_plain(text, len);
    if (json != NULL) {
        *ret = json;
        return OK;
    }
    json = json_guard_load(text, len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (json == NULL) {
        const int line = error.line, column = error.column;
        bool is_out_of_memory = json_error_code(&error) == json_error_out_of_memory;
        /* error.text quotes the body: it must not go further. */
        wipe(&error, sizeof(error));
        wipe_dead_stack();
        return is_out_of_memory
                   ? err_default(err, ERR_NO_MEMORY)
                   : err_set(err, ERR_SERIALIZATION,
                             "The request body is not a valid JSON object (line %d, column %d)",
                             line, column);
    }
    if (!json_is_object(json)) {
        json_decref(json);
        return err_set(err, ERR_SERIALIZATION, "Start of list found where not expected.");
    }
    *ret = json;
    return OK;
}

/* Unicode, table 3-7. */
size_t json_text_sequence(const uint8_t *data, size_t len) {
    uint8_t lead = data[0];
    uint8_t low = 0x80;
    uint8_t high = 0xBF;
    size_t n;

    if (lead < 0x80) {
        return 1;
    }
    if (lead < 0xC2 || lead > 0xF4) {
        return 0;
    }
    n = lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    if (lead == 0xE0) {
        low = 0xA0;
    } else if (lead == 0xED) {
        high = 0x9F;
    } else if (lead == 0xF0) {
        low = 0x90;
    } else if (lead == 0xF4) {
        high = 0x8F;
    }
    if (n > len || data[1] < low || data[1] > high) {
        return 0;
    }
    for (size_t i = 2; i < n; i++) {
        if ((data[i] & 0xC0) != 0x80) {
            return 0;
        }
    }
    return n;
}

static void write_escape(struct buf *out, uint8_t c) {
    char text[8];

    switch (c) {
    case '"':
        buf_append_str(out, "\\\"");
        break;
    case '\\':
        buf_append_str(out, "\\\\");
        break;
    case '\n':
        buf_append_str(out, "\\n");
        break;
    case '\r':
        buf_append_str(out, "\\r");
        break;
    case '\t':
        buf_append_str(out, "\\t");
        break;
    default:
        (void)snprintf(text, sizeof(text), "\\u%04x", c);
        buf_append_str(out, text);
        wipe(text, sizeof(text));
        break;
    }
}

void json_text_string(struct buf *out, const void *data, size_t len) {
    const uint8_t *bytes = data;
    size_t from = 0; /* of the run that goes out as it is */
    size_t i = 0;

    buf_append_u8(out, '"');
    while (i < len && (i += plain_run(bytes + i, len - i)) < len) {
        const uint8_t c = bytes[i];
        const size_t n = json_text_sequence(bytes + i, len - i);
        if (n > 1) {
            i += n;
            continue;
        }
        buf_append(out, bytes + from, i - from);
        if (n == 0) {
            buf_append_str(out, "\xEF\xBF\xBD");
        } else {
            write_escape(out, c);
        }
        i++;
        from = i;
    }
    if (len > from) {
        buf_append(out, bytes + from, len - from);
    }
    buf_append_u8(out, '"');
}

void json_text_behind(struct buf *out, const char *before, const void *data, size_t len) {
    buf_append_str(out, before);
    json_text_string(out, data, len);
}

int64_t json_text_characters(const void *data, size_t len) {
    const uint8_t *bytes = data;
    size_t i = plain_run(bytes, len);
    int64_t count = (int64_t)i;

    for (; i < len; count++) {
        size_t n = json_text_sequence(bytes + i, len - i);
        if (n == 0) {
            return -1;
        }
        i += n;
    }
    return count;
}

size_t json_text_cut(const char *text, size_t max) {
    size_t len = strnlen(text, max + 1);

    if (len <= max) {
        return len;
    }
    len = max;
    while (len > 0 && ((uint8_t)text[len] & 0xC0) == 0x80) {
        len--;
    }
    return len;
}

bool json_text_is(const json_t *value, const char *text) {
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

bool json_text_is_listed(const json_t *list, const char *text) {
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_text_is(json_array_get(list, i), text)) {
            return true;
        }
    }
    return false;
}

void json_text_release(json_t **json) {
    json_decref(*json);
}

static int append(const char *text, size_t len, void *out) {
    buf_append(out, text, len);
    return 0;
}

bool json_text_write(struct buf *out, const json_t *json, size_t flags) {
    return json_dump_callback(json, append, out, flags) == 0 && !out->failed;
}
