#include "api/audit_shape.h"

#include "base/limits.h"
#include "model/json_text.h"

#include <string.h>
#include <time.h>

void audit_text_write(struct buf *out, const char *text, size_t len, size_t max) {
    if (len > max) {
        len = json_text_cut(text, max);
    }
    json_text_string(out, text, len);
}

void audit_member_write(struct buf *out, const char *before, const char *text) {
    if (text != NULL) {
        buf_append_str(out, before);
        json_text_string(out, text, strlen(text));
    }
}

static bool is_upper(char c) {
    return c >= 'A' && c <= 'Z';
}

/* SecretId: secretId; ARN: arn; but AWSAccountId stays. */
static void write_name(struct buf *out, const char *wire) {
    if (strcmp(wire, "ARN") == 0) {
        buf_append_str(out, "\"arn\":");
    } else if (is_upper(wire[0]) && !is_upper(wire[1])) {
        buf_printf(out, "\"%c%s\":", wire[0] + ('a' - 'A'), wire + 1);
    } else {
        buf_printf(out, "\"%s\":", wire);
    }
}

/* As CloudTrail writes times in elements: May 3, 2018 5:51:02 PM. */
static void write_time(struct buf *out, int64_t ms) {
    static const char months[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                       "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    if (gmtime_r(&seconds, &tm) == NULL) {
        buf_append_str(out, "null");
        return;
    }
    buf_printf(out, "\"%s %d, %d %d:%02d:%02d %s\"", months[tm.tm_mon], tm.tm_mday,
               tm.tm_year + 1900, tm.tm_hour % 12 == 0 ? 12 : tm.tm_hour % 12, tm.tm_min, tm.tm_sec,
               tm.tm_hour < 12 ? "AM" : "PM");
}

static void write_texts(struct buf *out, const struct text_map *map) {
    buf_append_u8(out, '{');
    for (size_t i = 0; i < map->n; i++) {
        buf_append_str(out, i == 0 ? "" : ",");
        json_text_string(out, map->rows[i].name, strlen(map->rows[i].name));
        buf_append_u8(out, ':');
        json_text_string(out, map->rows[i].value, strlen(map->rows[i].value));
    }
    buf_append_u8(out, '}');
}

static void write_object(struct buf *out, const struct shape *shape, const void *in);

static void write_list(struct buf *out, const struct shape *shape, const struct shape_list *list) {
    buf_append_u8(out, '[');
    for (size_t i = 0; i < list->n; i++) {
        buf_append_str(out, i == 0 ? "" : ",");
        write_object(out, shape, (const char *)list->items + i * shape->size);
    }
    buf_append_u8(out, ']');
}

/* Ciphertexts tell nothing that a reader of the trail could use. */
static bool is_left_out(const struct field *field) {
    return field->kind == FIELD_SECRET || field->kind == FIELD_BLOB ||
           (field->flags & F_UNTOLD) != 0;
}

static void write_value(struct buf *out, const struct field *field, const void *at) {
    switch (field->kind) {
    case FIELD_STR:
    case FIELD_TOKEN:
    case FIELD_BOOL:
    case FIELD_INT:
    case FIELD_STRS:
    case FIELD_STAGES:
        field_encode_plain(field, at, out);
        break;
    case FIELD_SECRET:
    case FIELD_BLOB:
        CHECK(!is_left_out(field));
        break;
    case FIELD_TIME:
        write_time(out, ((const struct opt_int *)at)->value);
        break;
    case FIELD_LIST:
        write_list(out, field->extra, at);
        break;
    case FIELD_STRUCT:
        write_object(out, field->extra, *(void *const *)at);
        break;
    case FIELD_TEXTS:
        write_texts(out, at);
        break;
    }
}

static void write_member(struct buf *out, const struct field *field, const void *at,
                         bool is_first) {
    size_t begin;

    buf_append_str(out, is_first ? "" : ",");
    write_name(out, field->wire);
    begin = out->len;
    write_value(out, field, at);
    if (!out->failed && out->len - begin > LIMIT_AUDIT_MEMBER) {
        out->len = begin;
        buf_append_str(out, "\"(too long for a record)\"");
    }
}

/* Of an absent member; NULL: it stands for nothing. */
static const char *usual_of(const struct field *field) {
    const struct str_rule *rule = field->kind == FIELD_STR ? field->extra : NULL;

    return rule != NULL ? rule->usual : NULL;
}

static void write_object(struct buf *out, const struct shape *shape, const void *in) {
    bool is_first = true;

    buf_append_u8(out, '{');
    for (size_t i = 0; i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const void *at = (const char *)in + field->offset;
        const char *usual = usual_of(field);
        if (!field_is_present(field, at) && usual != NULL) {
            at = &usual;
        }
        if (!is_left_out(field) && field_is_present(field, at)) {
            write_member(out, field, at, is_first);
            is_first = false;
        }
    }
    buf_append_u8(out, '}');
}

void audit_shape_write(struct buf *out, const struct shape *shape, const void *in) {
    write_object(out, shape, in);
}
