#include "model/json_struct.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/node_id.h"
#include "base/wipe.h"
#include "model/json_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { HEX_MAX = 64 };

/* --- numbers of any size --- */

static int64_t number_at(const struct json_member *member, const void *at) {
    switch (member->size) {
    case sizeof(uint16_t):
        return *(const uint16_t *)at;
    case sizeof(uint32_t):
        return *(const uint32_t *)at;
    default:
        CHECK(member->size == sizeof(int64_t));
        return *(const int64_t *)at;
    }
}

static bool set_number(const struct json_member *member, int64_t value, void *at) {
    const int64_t most =
        member->size < sizeof(int64_t) ? ((int64_t)1 << (8 * member->size)) - 1 : INT64_MAX;

    if (value < 0 || value > (member->max != 0 ? member->max : most)) {
        return false;
    }
    if (member->size == sizeof(uint16_t)) {
        *(uint16_t *)at = (uint16_t)value;
    } else if (member->size == sizeof(uint32_t)) {
        *(uint32_t *)at = (uint32_t)value;
    } else {
        *(int64_t *)at = value;
    }
    return true;
}

/* --- writing --- */

static const void *at_offset(const void *in, size_t offset) {
    return (const char *)in + offset;
}

static bool is_empty(const struct json_member *member, const void *at) {
    switch (member->kind) {
    case MEMBER_TEXT:
        return *(const char *)at == '\0';
    case MEMBER_LONG:
        return *(char *const *)at == NULL || **(char *const *)at == '\0';
    case MEMBER_FLAG:
        return !*(const bool *)at;
    case MEMBER_ID:
        return *(const uint64_t *)at == 0;
    case MEMBER_POSITIVE:
        return number_at(member, at) <= 0;
    case MEMBER_COUNT:
    case MEMBER_KNOWN:
        return number_at(member, at) < 0;
    case MEMBER_STRUCT:
        return is_empty(&member->of->members[0], at_offset(at, member->of->members[0].offset));
    case MEMBER_WORD:
    case MEMBER_STATIC:
    case MEMBER_HEX:
    case MEMBER_BOOL:
    case MEMBER_LIST:
    case MEMBER_ITEMS:
        break;
    }
    return false;
}

static void write_hex(struct buf *out, const uint8_t *bytes, size_t len) {
    char text[2 * HEX_MAX + 1];

    CHECK(len <= HEX_MAX);
    hex_encode(bytes, len, text);
    buf_printf(out, "\"%s\"", text);
}

static void write_list(struct buf *out, const struct json_member *member, const char *items,
                       size_t n) {
    buf_append_u8(out, '[');
    for (size_t i = 0; i < n; i++) {
        buf_append_str(out, i > 0 ? "," : "");
        json_struct_write(out, member->of, items + i * member->of->size);
    }
    buf_append_u8(out, ']');
}

static void write_value(struct buf *out, const struct json_member *member, const void *in) {
    const void *at = at_offset(in, member->offset);
    const char *text = at;

    switch (member->kind) {
    case MEMBER_LONG:
    case MEMBER_STATIC:
        text = *(const char *const *)at;
        json_text_string(out, text, strlen(text));
        break;
    case MEMBER_WORD:
        text = member->word((unsigned)number_at(member, at));
        json_text_string(out, text, strlen(text));
        break;
    case MEMBER_TEXT:
        json_text_string(out, text, strlen(text));
        break;
    case MEMBER_HEX:
        write_hex(out, at, member->size);
        break;
    case MEMBER_ID:
        buf_printf(out, "\"%016" PRIx64 "\"", *(const uint64_t *)at);
        break;
    case MEMBER_BOOL:
    case MEMBER_FLAG:
        buf_append_str(out, *(const bool *)at ? "true" : "false");
        break;
    case MEMBER_COUNT:
    case MEMBER_KNOWN:
    case MEMBER_POSITIVE:
        buf_printf(out, "%" PRId64, number_at(member, at));
        break;
    case MEMBER_STRUCT:
        json_struct_write(out, member->of, at);
        break;
    case MEMBER_LIST:
        write_list(out, member, at, *(const size_t *)at_offset(in, member->count));
        break;
    case MEMBER_ITEMS:
        write_list(out, member, *(const char *const *)at,
                   *(const size_t *)at_offset(in, member->count));
        break;
    }
}

void json_struct_write_members(struct buf *out, const struct json_struct *table, const void *in) {
    const char *comma = "";

    for (size_t i = 0; i < table->n; i++) {
        const struct json_member *member = &table->members[i];
        if (member->has != 0
                ? *(const bool *)at_offset(in, member->has)
                : member->is_needed || !is_empty(member, at_offset(in, member->offset))) {
            buf_printf(out, "%s\"%s\":", comma, member->name);
            write_value(out, member, in);
            comma = ",";
        }
    }
}

void json_struct_write(struct buf *out, const struct json_struct *table, const void *in) {
    if (table->members[0].name == NULL) {
        write_value(out, &table->members[0], in);
        return;
    }
    buf_append_u8(out, '{');
    json_struct_write_members(out, table, in);
    buf_append_u8(out, '}');
}

/* --- reading --- */

/* Returns NULL on success, or else the first member that cannot be read. On failure, *ret_hint is
 * set to the `hint` of the most deeply nested failing member that has one. Initialize it to
 * NULL. */
static const struct json_member *read_struct(const struct json_struct *table, const json_t *json,
                                             void *ret, const char **ret_hint);

/* Returns the borrowed string, or NULL if the value is not a string or contains a NUL byte. */
static const char *text_of(const json_t *json) {
    const char *text = json_string_value(json);

    return text != NULL && strlen(text) == json_string_length(json) ? text : NULL;
}

static bool read_long(const struct json_member *member, const char *text, char **ret) {
    *ret = text != NULL && strlen(text) <= (size_t)member->max ? wipe_strdup(text) : NULL;
    return *ret != NULL;
}

static bool read_word(const struct json_member *member, const char *text, void *at) {
    const char *word;

    for (unsigned i = 0; text != NULL && (word = member->word(i)) != NULL; i++) {
        if (strcmp(word, text) == 0) {
            return set_number(member, i, at);
        }
    }
    return false;
}

static const char *find_static(const struct json_member *member, const char *text) {
    unsigned i = 0;

    while (member->word(i + 1) != NULL && (text == NULL || strcmp(member->word(i), text) != 0)) {
        i++;
    }
    return member->word(i);
}

static bool read_list(const struct json_member *member, const json_t *json, char *items,
                      size_t most, size_t *ret_n, const char **ret_hint) {
    if (!json_is_array(json) || json_array_size(json) > most) {
        return false;
    }
    for (*ret_n = 0; *ret_n < json_array_size(json); ++*ret_n) {
        if (read_struct(member->of, json_array_get(json, *ret_n), items + *ret_n * member->of->size,
                        ret_hint) != NULL) {
            return false;
        }
    }
    return true;
}

static bool read_value(const struct json_member *member, const json_t *json, void *ret,
                       const char **ret_hint) {
    void *at = (char *)ret + member->offset;
    size_t *count = (size_t *)(void *)((char *)ret + member->count);
    const char *text = text_of(json);

    switch (member->kind) {
    case MEMBER_TEXT:
        return text != NULL && snprintf(at, member->size, "%s", text) < (int)member->size;
    case MEMBER_LONG:
        return read_long(member, text, at);
    case MEMBER_WORD:
        return read_word(member, text, at);
    case MEMBER_STATIC:
        *(const char **)at = find_static(member, text);
        return true;
    case MEMBER_HEX:
        return text != NULL && hex_decode(text, strlen(text), at, member->size);
    case MEMBER_ID:
        return text != NULL && node_id_read(text, at);
    case MEMBER_BOOL:
    case MEMBER_FLAG:
        *(bool *)at = json_is_true(json);
        return json_is_boolean(json) || member->kind == MEMBER_FLAG;
    case MEMBER_COUNT:
    case MEMBER_KNOWN:
        return json_is_integer(json) && set_number(member, json_integer_value(json), at);
    case MEMBER_POSITIVE:
        return json_integer_value(json) > 0 && set_number(member, json_integer_value(json), at);
    case MEMBER_STRUCT:
        return read_struct(member->of, json, at, ret_hint) == NULL;
    case MEMBER_LIST:
        return read_list(member, json, at, member->size / member->of->size, count, ret_hint);
    case MEMBER_ITEMS:
        *(void **)at = calloc((size_t)member->max, member->of->size);
        return *(void **)at != NULL &&
               read_list(member, json, *(void **)at, (size_t)member->max, count, ret_hint);
    }
    return false;
}

static bool read_missing(const struct json_member *member, void *at) {
    if (member->kind == MEMBER_KNOWN) {
        *(int64_t *)at = -1;
    } else if (member->kind == MEMBER_STATIC) {
        *(const char **)at = find_static(member, NULL);
    }
    return !member->is_needed;
}

static const struct json_member *read_struct(const struct json_struct *table, const json_t *json,
                                             void *ret, const char **ret_hint) {
    const bool is_object = table->members[0].name == NULL || json_is_object(json);

    for (size_t i = 0; i < table->n; i++) {
        const struct json_member *member = &table->members[i];
        const json_t *value = member->name != NULL ? json_object_get(json, member->name) : json;
        if (!is_object || (value == NULL ? !read_missing(member, (char *)ret + member->offset)
                                         : !read_value(member, value, ret, ret_hint))) {
            *ret_hint = *ret_hint != NULL ? *ret_hint : member->hint;
            return member;
        }
        if (member->has != 0 && value != NULL) {
            *(bool *)((char *)ret + member->has) = true;
        }
    }
    return NULL;
}

enum errc json_struct_read(const struct json_struct *table, const uint8_t *data, size_t len,
                           void *ret, struct err *err) {
    AUTO(json_text_release) json_t *object = NULL;
    const enum errc code = json_text_parse(data, len, &object, err);
    const struct json_member *bad;
    const char *hint = NULL;

    memset(ret, 0, table->size);
    if (code != OK) {
        return code == ERR_NO_MEMORY
                   ? code
                   : err_set(err, ERR_MALFORMED, "The body is not one JSON object.");
    }
    errno = 0;
    bad = read_struct(table, object, ret, &hint);
    if (bad != NULL && errno == ENOMEM) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return bad == NULL ? OK
                       : err_set(err, ERR_MALFORMED, "%s: %s", bad->name,
                                 hint != NULL ? hint : "another value is expected");
}
