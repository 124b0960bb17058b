#include "api/protocol/rest.h"

#include "api/protocol/query.h"
#include "base/limits.h"
#include "model/json_text.h"

#include <string.h>

/* One byte of a query can become an escape of six bytes. */
enum { QUERY_JSON_MAX = 8 * LIMIT_HTTP_HEAD };

/* Matches the request against the route. If `labels` is not NULL, it receives the labels' values.
 * A value that cannot be stored, because it is not UTF-8, is left out. */
static bool match(const char *route, const struct http_request *http, json_t *labels) {
    const size_t method_len = strlen(http->method);
    const char *at = http->target;
    const char *end = at + http->path_len;

    if (strncmp(route, http->method, method_len) != 0 || route[method_len] != ' ') {
        return false;
    }
    route += method_len + 1;
    while (*route != '\0' && at < end) {
        if (*route != '{') {
            if (*route++ != *at++) {
                return false;
            }
            continue;
        }
        const size_t name_len = strcspn(route + 1, "}");
        const char *slash = memchr(at, '/', (size_t)(end - at));
        const size_t len = (size_t)((slash != NULL ? slash : end) - at);

        if (len == 0) {
            return false;
        }
        if (labels != NULL) {
            (void)json_object_setn_new(labels, route + 1, name_len, json_stringn(at, len));
        }
        route += name_len + 2;
        at += len;
    }
    return *route == '\0' && at == end;
}

bool rest_route_matches(const char *route, const struct http_request *http) {
    return match(route, http, NULL);
}

static enum errc read_query(const struct http_request *http, const struct shape *shape,
                            struct arena *arena, json_t **ret, struct err *err) {
    const size_t at = http->path_len < http->target_len ? http->path_len + 1 : http->target_len;
    const struct query_text query = {.text = http->target + at, .len = http->target_len - at};
    struct field *fields = arena_alloc(arena, (shape->n_fields + 1) * sizeof(*fields));
    struct shape in_query = {.fields = fields};
    AUTO(buf_fini) struct buf text;

    buf_init(&text, QUERY_JSON_MAX);
    if (fields == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < shape->n_fields; i++) {
        if ((shape->fields[i].flags & F_IN_QUERY) != 0) {
            fields[in_query.n_fields++] = shape->fields[i];
        }
    }
    const enum errc code = query_to_json(&in_query, &query, 1, arena, &text, err);

    if (code != OK) {
        return code;
    }
    return text.failed ? err_default(err, ERR_NO_MEMORY)
                       : json_text_parse(text.data, text.len, ret, err);
}

/* Adds the members of the path or of the query, which `part` names, to those of the body. */
static enum errc merge(json_t *members, json_t *more, const char *part, struct err *err) {
    const char *name;
    json_t *value;

    json_object_foreach(more, name, value) {
        const json_t *other = json_object_get(members, name);

        if (other != NULL && !json_is_null(other) && !json_equal(other, value)) {
            return err_set(err, ERR_SERIALIZATION,
                           "The member %s has different values in the %s and in the body. Send it "
                           "only once.",
                           name, part);
        }
        if (json_object_set(members, name, value) != 0) {
            return err_default(err, ERR_NO_MEMORY);
        }
    }
    return OK;
}

enum errc rest_members(const char *route, const struct http_request *http,
                       const struct shape *shape, struct arena *arena, json_t **ret,
                       struct err *err) {
    AUTO(json_text_release) json_t *labels = json_object();
    AUTO(json_text_release) json_t *query = NULL;
    AUTO(json_text_release) json_t *members = NULL;

    if (labels == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(match(route, http, labels));
    enum errc code = json_text_parse(http->body.data, http->body.len, &members, err);

    for (size_t i = 0; code == OK && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];

        if ((field->flags & F_IN_PATH) != 0 && json_object_get(labels, field->wire) == NULL) {
            code = err_set(err, ERR_SERIALIZATION, "The %s in the path is not valid UTF-8.",
                           field->wire);
        }
    }
    code = code == OK ? read_query(http, shape, arena, &query, err) : code;
    code = code == OK ? merge(members, labels, "path", err) : code;
    code = code == OK ? merge(members, query, "query", err) : code;
    *ret = code == OK ? json_incref(members) : NULL;
    return code;
}

int rest_error_status(enum errc code) {
    if (code == ERR_ACCESS_DENIED || code == ERR_MISSING_AUTHENTICATION ||
        code == ERR_UNRECOGNIZED_CLIENT || code == ERR_EXPIRED_TOKEN ||
        code == ERR_INVALID_SIGNATURE || code == ERR_INCOMPLETE_SIGNATURE) {
        return 403;
    }
    return code == ERR_THROTTLING ? 429 : errc_http_status(code);
}

void rest_error_write(struct buf *out, const char *message, const char *detail) {
    json_text_behind(out, "{\"message\":", message, strlen(message));
    if (detail != NULL) {
        json_text_behind(out, ",\"error\":", detail, strlen(detail));
    }
    buf_append_u8(out, '}');
}
