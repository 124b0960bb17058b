#include "server/app/json_object_text.h"

#include "model/json_guard.h"
#include "model/json_text.h"

#include <string.h>

bool secret_init_text(struct secret *ret, const void *data, size_t len) {
    if (!secret_init(ret, len + 1)) {
        return false;
    }
    if (len > 0) {
        memcpy(ret->data, data, len);
    }
    ret->data[len] = '\0';
    ret->len = len;
    return true;
}

/* The three functions below scan text that the JSON library has accepted. */

static size_t skip(const struct json_object_text *object, size_t at, const char *bytes) {
    while (at < object->len && strchr(bytes, object->text[at]) != NULL) {
        at++;
    }
    return at;
}

static size_t end_of_string(const struct json_object_text *object, size_t at) {
    for (at++; at < object->len && object->text[at] != '"'; at++) {
        at += object->text[at] == '\\' ? 1 : 0;
    }
    return at + 1;
}

static size_t end_of_value(const struct json_object_text *object, size_t at) {
    size_t depth = 0;

    while (at < object->len && (depth > 0 || strchr(",} \t\r\n", object->text[at]) == NULL)) {
        const uint8_t c = object->text[at];

        depth += c == '{' || c == '[' ? 1 : 0;
        depth -= c == '}' || c == ']' ? 1 : 0;
        at = c == '"' ? end_of_string(object, at) : at + 1;
    }
    return at;
}

static json_t *decode_string(const uint8_t *text, size_t len) {
    return json_guard_load(text, len, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

static bool find_spans(struct json_object_text *object, size_t begin) {
    size_t at;

    object->end = skip(object, begin, " \t\r\n") + 1;
    while (at = skip(object, object->end, ", \t\r\n"),
           at < object->len && object->text[at] == '"') {
        const size_t key_end = end_of_string(object, at), value = skip(object, key_end, ": \t\r\n");
        AUTO(json_text_release) json_t *key = decode_string(object->text + at, key_end - at);

        object->end = end_of_value(object, value);
        if (key == NULL || json_object_set_new(object->spans, json_string_value(key),
                                               json_pack("[II]", (json_int_t)value,
                                                         (json_int_t)(object->end - value))) != 0) {
            return false;
        }
    }
    return true;
}

enum errc json_object_text_read(const struct secret *text, struct json_object_text *ret,
                                struct err *err) {
    const size_t begin = text->len >= 3 && memcmp(text->data, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
    AUTO(json_text_release) json_t *json = NULL;
    json_error_t error = {.line = 1};
    int line, column;

    *ret = (struct json_object_text){.text = text->data, .len = text->len};
    if (text->len == begin || memchr(text->data, '\0', text->len) != NULL) {
        return err_set(err, ERR_INVALID_REQUEST, "it is %s",
                       text->len == begin ? "empty" : "binary");
    }
    json = json_guard_load(text->data + begin, text->len - begin,
                           JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &error);
    line = error.line;
    column = error.column;
    wipe(&error, sizeof(error)); /* its text quotes the value */
    if (json == NULL) {
        return err_set(err, ERR_INVALID_REQUEST, "it has a syntax error at line %d, column %d",
                       line, column);
    }
    if (!json_is_object(json)) {
        return err_set(err, ERR_INVALID_REQUEST, "it is another JSON value");
    }
    ret->spans = json_object();
    return ret->spans != NULL && find_spans(ret, begin) ? OK : err_default(err, ERR_NO_MEMORY);
}

void json_object_text_fini(struct json_object_text *object) {
    json_decref(object->spans);
    object->spans = NULL;
}

static size_t span_part(const json_t *span, size_t index) {
    return (size_t)json_integer_value(json_array_get(span, index));
}

enum errc json_object_text_get(const struct json_object_text *object, const char *key,
                               struct secret *ret) {
    const json_t *span = json_object_get(object->spans, key);
    const uint8_t *text = object->text + span_part(span, 0);
    AUTO(json_text_release) json_t *string = NULL;

    if (span == NULL) {
        return ERR_RESOURCE_NOT_FOUND;
    }
    if (text[0] != '"') {
        return secret_init_text(ret, text, span_part(span, 1)) ? OK : ERR_NO_MEMORY;
    }
    string = decode_string(text, span_part(span, 1));
    return string != NULL &&
                   secret_init_text(ret, json_string_value(string), json_string_length(string))
               ? OK
               : ERR_NO_MEMORY;
}

void json_object_text_set(const struct json_object_text *object, const char *key,
                          const struct secret *value, struct buf *out) {
    const json_t *span = json_object_get(object->spans, key);
    const size_t begin = span != NULL ? span_part(span, 0) : object->end;
    const size_t end = begin + span_part(span, 1);

    buf_append(out, object->text, begin);
    if (span == NULL) {
        buf_append_str(out, json_object_size(object->spans) > 0 ? "," : "");
        json_text_string(out, key, strlen(key));
        buf_append_str(out, ":");
    }
    json_text_string(out, value->data, value->len);
    buf_append(out, object->text + end, object->len - end);
}
