#include "api/protocol/admin_wire.h"

#include "api/protocol/cure.h"
#include "model/json_text.h"

#include <stdio.h>
#include <string.h>

static const struct word {
    enum errc code;
    int status;
    const char *name;
} words[] = {
    {ERR_INVALID_PARAMETER, 400, "refused"}, {ERR_INVALID_REQUEST, 409, "refused"},
    {ERR_MALFORMED, 400, "malformed"},       {ERR_RESOURCE_NOT_FOUND, 404, "not_found"},
    {ERR_RESOURCE_EXISTS, 409, "exists"},    {ERR_LIMIT_EXCEEDED, 409, "too_many"},
    {ERR_ACCESS_DENIED, 403, "denied"},      {ERR_LEVEL, 409, "level"},
    {ERR_NO_QUORUM, 409, "no_quorum"},       {ERR_BUSY, 503, "busy"},
    {ERR_NOT_LEADER, 421, "not_leader"},     {ERR_OUTCOME_UNKNOWN, 504, "outcome_unknown"},
    {ERR_DISK_FULL, 503, "disk_full"},       {ERR_UNAVAILABLE, 503, "unavailable"},
    {ERR_INTERNAL_SERVICE, 503, "failed"},
};

static const struct word *word_of(enum errc code) {
    size_t i = 0;

    while (i + 1 < ARRAY_LEN(words) && words[i].code != code) {
        i++;
    }
    return &words[i];
}

enum errc admin_error_of(enum errc code) {
    if (word_of(code)->code == code) {
        return code;
    }
    if (code == ERR_NO_SUCH_ENTITY || code == ERR_ENTITY_EXISTS) {
        return code == ERR_NO_SUCH_ENTITY ? ERR_RESOURCE_NOT_FOUND : ERR_RESOURCE_EXISTS;
    }
    if (errc_http_status(code) == 503) {
        return ERR_UNAVAILABLE;
    }
    return errc_http_status(code) < 500 ? ERR_INVALID_PARAMETER : ERR_INTERNAL_SERVICE;
}

int admin_status_of(enum errc code) {
    return word_of(admin_error_of(code))->status;
}

const char *admin_error_name(enum errc code) {
    return word_of(admin_error_of(code))->name;
}

int admin_error_status(const char *name, int usual) {
    int status = 0;

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(words[i].name, name) == 0 && words[i].code != ERR_INTERNAL_SERVICE) {
            status = status == 0 ? words[i].status : usual;
        }
    }
    return status != 0 ? status : usual;
}

void admin_error_write(struct buf *out, enum errc code, const char *reason,
                       const struct advice *advice) {
    buf_printf(out, "{\"error\":\"%s\",\"reason\":", admin_error_name(code));
    json_text_string(out, reason, strlen(reason));
    if (advice != NULL) {
        cure_write_advice(out, advice);
    }
    buf_append_str(out, "}");
}

enum errc admin_error_read(int status, const struct buf *body, struct err *err) {
    AUTO(json_text_release) json_t *object = NULL;
    const bool is_json = json_text_parse(body->data, body->len, &object, NULL) == OK;
    const char *name = json_string_value(json_object_get(object, "error"));
    const char *reason = json_string_value(json_object_get(object, "reason"));
    enum errc code = ERR_INTERNAL_SERVICE;

    if (!is_json || name == NULL || strlen(name) >= ADMIN_ERROR_WORD) {
        return err_default(err, ERR_UNAVAILABLE);
    }
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (words[i].status == status && strcmp(words[i].name, name) == 0) {
            code = words[i].code;
        }
    }
    (void)err_set(err, code, "%s", reason != NULL ? reason : errc_sentence(code));
    if (err != NULL) {
        cure_read_advice(object, &err->advice);
    }
    return code;
}

static bool is_empty(const struct field *field, const void *at) {
    if (!field_is_present(field, at)) {
        return true;
    }
    if (field->kind == FIELD_BOOL) {
        return !((const struct opt_bool *)at)->value && (field->flags & F_KEEPS_FALSE) == 0;
    }
    return field->kind == FIELD_STR && **(const char *const *)at == '\0';
}

const char *admin_members_write(struct buf *out, const struct shape *shape, const void *in,
                                unsigned hidden) {
    const char *comma = "";

    for (size_t i = 0; shape != NULL && in != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const void *at = (const char *)in + field->offset;

        if ((field->flags & hidden) == 0 && !is_empty(field, at)) {
            buf_printf(out, "%s\"%s\":", comma, field->wire);
            field_encode_plain(field, at, out);
            comma = ",";
        }
    }
    return comma;
}

bool admin_text_read(const struct buf *body, const char *member, char *out, size_t size) {
    AUTO(json_text_release) json_t *object = NULL;
    const char *text = NULL;

    if (json_text_parse(body->data, body->len, &object, NULL) == OK) {
        text = json_string_value(json_object_get(object, member));
    }
    if (text == NULL || snprintf(out, size, "%s", text) >= (int)size) {
        out[0] = '\0';
        return false;
    }
    return true;
}
