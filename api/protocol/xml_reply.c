#include "api/protocol/xml_reply.h"

#include "base/iso_time.h"
#include "crypto/digest.h"
#include "model/json_text.h"

#include <inttypes.h>
#include <string.h>

/* --- texts --- */

/* NULL: it stands for itself. What cannot be in XML at all, as most control characters, becomes
 * U+FFFD. */
static const char *escape_of(uint8_t c) {
    switch (c) {
    case '&':
        return "&amp;";
    case '<':
        return "&lt;";
    case '>':
        return "&gt;";
    case '\r':
        return "&#13;"; /* else a parser makes a line feed of it */
    case '\t':
    case '\n':
        return NULL;
    default:
        return c < ' ' ? "\xEF\xBF\xBD" : NULL;
    }
}

/* What is no UTF-8 becomes U+FFFD, as in JSON. */
static void write_text(struct buf *out, const void *data, size_t len) {
    const uint8_t *bytes = data;

    for (size_t i = 0; i < len;) {
        size_t n = json_text_sequence(bytes + i, len - i);
        /* XML also excludes U+FFFE and U+FFFF. */
        const bool is_excluded =
            n == 3 && bytes[i] == 0xEF && bytes[i + 1] == 0xBF && bytes[i + 2] >= 0xBE;
        const char *escape = n == 0 || is_excluded ? "\xEF\xBF\xBD" : escape_of(bytes[i]);

        if (escape != NULL) {
            buf_append_str(out, escape);
        } else {
            buf_append(out, bytes + i, n);
        }
        i += n == 0 ? 1 : n;
    }
}

static void open_tag(struct buf *out, const char *name, const char *tail) {
    buf_printf(out, "<%s%s>", name, tail);
}

static void close_tag(struct buf *out, const char *name, const char *tail) {
    buf_printf(out, "</%s%s>", name, tail);
}

static void write_element(struct buf *out, const char *name, const char *text) {
    open_tag(out, name, "");
    write_text(out, text, strlen(text));
    close_tag(out, name, "");
}

/* --- members --- */

static void write_time(struct buf *out, int64_t ms) {
    char text[ISO_TIME];

    iso_time(ms, text);
    buf_append_str(out, text);
}

static void write_members(struct buf *out, const struct shape *shape, const void *in);

static void write_strings(struct buf *out, const struct str_list *list) {
    for (size_t i = 0; i < list->n; i++) {
        write_element(out, "member", list->items[i]);
    }
}

static void write_list(struct buf *out, const struct shape *shape, const struct shape_list *list) {
    for (size_t i = 0; i < list->n; i++) {
        open_tag(out, "member", "");
        write_members(out, shape, (const char *)list->items + i * shape->size);
        close_tag(out, "member", "");
    }
}

static void write_texts(struct buf *out, const struct text_map *map) {
    for (size_t i = 0; i < map->n; i++) {
        open_tag(out, "entry", "");
        write_element(out, "key", map->rows[i].name);
        write_element(out, "value", map->rows[i].value);
        close_tag(out, "entry", "");
    }
}

static void write_value(struct buf *out, const struct field *field, const void *at) {
    const struct secret *secret;

    switch (field->kind) {
    case FIELD_STR:
    case FIELD_TOKEN:
        write_text(out, *(const char *const *)at, strlen(*(const char *const *)at));
        break;
    case FIELD_SECRET:
        secret = *(struct secret *const *)at;
        write_text(out, secret->data, secret->len);
        break;
    case FIELD_BLOB:
        secret = *(struct secret *const *)at;
        base64_encode(out, secret->data, secret->len);
        break;
    case FIELD_BOOL:
        buf_append_str(out, ((const struct opt_bool *)at)->value ? "true" : "false");
        break;
    case FIELD_INT:
        buf_printf(out, "%" PRId64, ((const struct opt_int *)at)->value);
        break;
    case FIELD_TIME:
        write_time(out, ((const struct opt_int *)at)->value);
        break;
    case FIELD_STRS:
        write_strings(out, at);
        break;
    case FIELD_LIST:
        write_list(out, field->extra, at);
        break;
    case FIELD_STRUCT:
        write_members(out, field->extra, *(void *const *)at);
        break;
    case FIELD_TEXTS:
        write_texts(out, at);
        break;
    case FIELD_STAGES:
        CHECK(false); /* no service of the Query protocol has such maps */
        break;
    }
}

static void write_members(struct buf *out, const struct shape *shape, const void *in) {
    for (size_t i = 0; i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const void *at = (const char *)in + field->offset;

        if (field_is_present(field, at)) {
            open_tag(out, field->wire, "");
            write_value(out, field, at);
            close_tag(out, field->wire, "");
        }
    }
}

void xml_reply_write(struct buf *out, enum aws_service_id service, const char *operation,
                     const struct shape *shape, const void *in, const char *request_id) {
    buf_printf(out, "<%sResponse xmlns=\"%s\">", operation, aws_services[service].xml_namespace);
    if (shape != NULL) {
        open_tag(out, operation, "Result");
        write_members(out, shape, in);
        close_tag(out, operation, "Result");
    }
    buf_append_str(out, "<ResponseMetadata>");
    write_element(out, "RequestId", request_id);
    buf_append_str(out, "</ResponseMetadata>");
    close_tag(out, operation, "Response");
}

void xml_reply_write_json(struct buf *out, const char *operation, const struct shape *shape,
                          const void *in, const char *request_id) {
    buf_printf(out, "{\"%sResponse\":{", operation);
    if (shape != NULL) {
        buf_printf(out, "\"%sResult\":", operation);
        shape_encode(shape, in, out);
        buf_append_u8(out, ',');
    }
    buf_printf(out, "\"ResponseMetadata\":{\"RequestId\":\"%s\"}}}", request_id);
}

/* --- errors --- */

static struct xml_error xml_error_of(enum errc code) {
    static const struct {
        enum errc code;
        struct xml_error error;
    } others[] = {
#define X(code, name, status) {(code), {(name), (status)}},
#include "api/protocol/xml_errors.def"
#undef X
    };

    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        if (others[i].code == code) {
            return others[i].error;
        }
    }
    return (struct xml_error){errc_name(code), errc_http_status(code)};
}

const char *xml_error_name(enum errc code) {
    return xml_error_of(code).name;
}

int xml_error_status(enum errc code) {
    return xml_error_of(code).status;
}

void xml_error_write_named(struct buf *out, enum aws_service_id service, struct xml_error error,
                           const char *message, const char *request_id) {
    buf_printf(out, "<ErrorResponse xmlns=\"%s\"><Error>", aws_services[service].xml_namespace);
    write_element(out, "Type", error.status < 500 ? "Sender" : "Receiver");
    write_element(out, "Code", error.name);
    write_element(out, "Message", message);
    buf_append_str(out, "</Error>");
    write_element(out, "RequestId", request_id);
    buf_append_str(out, "</ErrorResponse>");
}

void xml_error_write_named_json(struct buf *out, struct xml_error error, const char *message,
                                const char *request_id) {
    buf_printf(out, "{\"Error\":{\"Type\":\"%s\",\"Code\":\"%s\",\"Message\":",
               error.status < 500 ? "Sender" : "Receiver", error.name);
    json_text_string(out, message, strlen(message));
    buf_printf(out, "},\"RequestId\":\"%s\"}", request_id);
}

void xml_error_write(struct buf *out, enum aws_service_id service, enum errc code,
                     const char *message, const char *request_id) {
    xml_error_write_named(out, service, xml_error_of(code), message, request_id);
}

void xml_error_write_json(struct buf *out, enum errc code, const char *message,
                          const char *request_id) {
    xml_error_write_named_json(out, xml_error_of(code), message, request_id);
}
