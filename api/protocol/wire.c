#include "api/protocol/wire.h"

#include "api/http/http_chars.h"
#include "api/protocol/query.h"
#include "api/protocol/rest.h"
#include "base/limits.h"
#include "model/json_text.h"

#include <string.h>
#include <strings.h>

#define JSON_TYPE "application/x-amz-json-1.1"
#define FORM_TYPE "application/x-www-form-urlencoded"

/* Text of the parameters as JSON: an escape of six bytes for one, and names. */
enum { JSON_MAX = 8 * LIMIT_HTTP_BODY, VERSION_MAX = 32, TARGET_MAX = 128 };

enum content { CONTENT_NONE, CONTENT_JSON, CONTENT_FORM, CONTENT_OTHER };

/* By the media type; what follows it (a charset) does not matter. */
static enum content content_of(const struct http_request *http) {
    size_t len;
    const char *type = http_header(http, "Content-Type", &len);
    const char *end;

    if (type == NULL) {
        return CONTENT_NONE;
    }
    end = memchr(type, ';', len);
    len = end != NULL ? (size_t)(end - type) : len;
    text_trim(&type, &len);
    if (text_is(type, len, JSON_TYPE, sizeof(JSON_TYPE) - 1)) {
        return CONTENT_JSON;
    }
    return text_is(type, len, FORM_TYPE, sizeof(FORM_TYPE) - 1) ? CONTENT_FORM : CONTENT_OTHER;
}

static struct query_text query_of(const struct http_request *http) {
    struct sigv4_request view;

    wire_signed(http, &view);
    return (struct query_text){.text = view.query, .len = view.query_len};
}

static struct query_text form_of(const struct http_request *http) {
    return (struct query_text){
        .text = (const char *)http->body.data, .len = http->body.len, .is_form = true};
}

/* --- named by its target --- */

/* Of the service whose targets begin like this one; AWS_SERVICES: of none. */
static enum aws_service_id service_of_target(const char *target, size_t len, size_t *ret_prefix) {
    for (int id = 0; id < AWS_SERVICES; id++) {
        *ret_prefix = strlen(aws_services[id].target);
        if (*ret_prefix > 0 && len >= *ret_prefix &&
            memcmp(target, aws_services[id].target, *ret_prefix) == 0) {
            return (enum aws_service_id)id;
        }
    }
    return AWS_SERVICES;
}

/* "secretsmanager.<operation>" */
static enum errc read_target(const char *target, size_t len, struct wire *ret, struct err *err) {
    size_t prefix;
    enum aws_service_id service = service_of_target(target, len, &prefix);

    if (service == AWS_SERVICES) {
        return err_default(err, ERR_UNKNOWN_PROTOCOL);
    }
    if (len - prefix >= sizeof(ret->op_name)) {
        return err_default(err, ERR_UNKNOWN_OPERATION);
    }
    ret->service = service;
    memcpy(ret->op_name, target + prefix, len - prefix);
    ret->op_name[len - prefix] = '\0';
    return OK;
}

/* The target where a presigner puts the headers that it finds (the JavaScript SDK's does). */
static enum query_found target_in_query(const struct query_text *query, char out[TARGET_MAX]) {
    enum query_found found = query_get(query, "X-Amz-Target", out, TARGET_MAX);

    return found != QUERY_ABSENT ? found : query_get(query, "x-amz-target", out, TARGET_MAX);
}

/* --- named by its action --- */

static bool is_given(const struct query_text *query, const char *name) {
    char out[2];

    return query_get(query, name, out, sizeof(out)) != QUERY_ABSENT;
}

/* From the query, else from the form body. Both: bad. */
static enum query_found parameter(const struct query_text texts[2], const char *name, char *out,
                                  size_t size) {
    enum query_found found = query_get(&texts[0], name, out, size);

    if (found == QUERY_ABSENT) {
        return query_get(&texts[1], name, out, size);
    }
    return is_given(&texts[1], name) ? QUERY_BAD : found;
}

static bool read_version(const char *version, enum aws_service_id *ret) {
    for (int id = 0; id < AWS_SERVICES; id++) {
        if (strcmp(aws_services[id].version, version) == 0 &&
            !aws_service_speaks_rest((enum aws_service_id)id)) {
            *ret = (enum aws_service_id)id;
            return true;
        }
    }
    return false;
}

static enum errc read_action(const struct query_text texts[2], struct wire *ret, struct err *err) {
    char version[VERSION_MAX] = "";
    enum query_found found = parameter(texts, "Action", ret->op_name, sizeof(ret->op_name));

    if (found == QUERY_ABSENT) {
        return err_default(err, ERR_MISSING_ACTION);
    }
    if (found == QUERY_BAD) {
        return err_default(err, ERR_INVALID_ACTION);
    }
    found = parameter(texts, "Version", version, sizeof(version));
    if (found == QUERY_BAD || (found == QUERY_FOUND && !read_version(version, &ret->service))) {
        return err_set(err, ERR_INVALID_ACTION, "Could not find operation %s for version %s",
                       ret->op_name, version);
    }
    ret->is_action = true;
    return OK;
}

/* --- all forms --- */

static bool is_to_the_service(const struct http_request *http) {
    return http->path_len == 1 && http->target[0] == '/' &&
           (strcmp(http->method, "POST") == 0 || strcmp(http->method, "GET") == 0);
}

/* `aws eks get-token` has its proofs checked like that. Of several forms the first counts. */
static bool wants_json(const struct http_request *http) {
    static const char form[] = "application/json";
    size_t len;
    const char *accept = http_header(http, "Accept", &len);

    return accept != NULL && len >= sizeof(form) - 1 &&
           strncasecmp(accept, form, sizeof(form) - 1) == 0 &&
           (len == sizeof(form) - 1 || strchr(",; ", accept[sizeof(form) - 1]) != NULL);
}

enum errc wire_read(const struct http_request *http, struct wire *ret, struct err *err) {
    enum content content = content_of(http);
    bool has_body = http->body.len > 0;
    const struct query_text texts[2] = {
        query_of(http), content == CONTENT_FORM ? form_of(http) : (struct query_text){.text = ""}};
    char hoisted[TARGET_MAX];
    enum query_found found = QUERY_ABSENT;
    size_t len;
    const char *target = http_header(http, "X-Amz-Target", &len);

    memset(ret, 0, sizeof(*ret));
    ret->wants_json = wants_json(http);
    if (!is_to_the_service(http) || content == CONTENT_OTHER ||
        (content == CONTENT_NONE && has_body)) {
        return err_default(err, ERR_UNKNOWN_PROTOCOL);
    }
    ret->has_form = content == CONTENT_FORM;
    ret->has_json = has_body && content == CONTENT_JSON;
    if (target == NULL) {
        found = target_in_query(&texts[0], hoisted);
    }
    if (target != NULL || found != QUERY_ABSENT) {
        if (ret->has_form || found == QUERY_BAD) {
            return err_default(err, ERR_UNKNOWN_PROTOCOL);
        }
        return target != NULL ? read_target(target, len, ret, err)
                              : read_target(hoisted, strlen(hoisted), ret, err);
    }
    if (ret->has_form || is_given(&texts[0], "Action") || is_given(&texts[0], "Version")) {
        return read_action(texts, ret, err);
    }
    return err_default(err, ERR_UNKNOWN_PROTOCOL);
}

/* The merged members are written out again, which costs little at the rate of these requests. */
static enum errc rest_to_json(const struct wire *wire, const struct http_request *http,
                              const struct shape *shape, struct arena *arena, struct buf *out,
                              struct err *err) {
    AUTO(json_text_release) json_t *members = NULL;
    const enum errc code = rest_members(wire->route, http, shape, arena, &members, err);

    return code != OK || json_text_write(out, members, JSON_COMPACT)
               ? code
               : err_default(err, ERR_NO_MEMORY);
}

enum errc wire_to_json(const struct wire *wire, const struct http_request *http,
                       const struct shape *shape, struct arena *arena, struct buf *out,
                       struct err *err) {
    const struct query_text texts[] = {query_of(http), form_of(http)};
    const enum errc code =
        wire->route != NULL ? rest_to_json(wire, http, shape, arena, out, err)
                            : query_to_json(shape, texts, wire->has_form ? 2 : 1, arena, out, err);

    return code == OK && out->failed ? err_default(err, ERR_NO_MEMORY) : code;
}

enum errc wire_decode(const struct wire *wire, const struct http_request *http,
                      const struct shape *shape, const struct quotas *quotas, struct arena *arena,
                      void *out, struct err *err) {
    struct buf json;
    enum errc code;

    if (wire->has_json) {
        return shape_decode(shape, http->body.data, http->body.len, quotas, arena, out, err);
    }
    buf_init(&json, JSON_MAX);
    code = wire_to_json(wire, http, shape, arena, &json, err);
    if (code == OK) {
        code = shape_decode(shape, json.data, json.len, quotas, arena, out, err);
    }
    buf_fini(&json);
    return code;
}

void wire_signed(const struct http_request *request, struct sigv4_request *ret) {
    size_t query_at =
        request->path_len < request->target_len ? request->path_len + 1 : request->target_len;

    *ret = (struct sigv4_request){
        .method = request->method,
        .path = request->target,
        .path_len = request->path_len,
        .query = request->target + query_at,
        .query_len = request->target_len - query_at,
        .headers = request->headers,
        .n_headers = request->n_headers,
        .body = request->body.data,
        .body_len = request->body.len,
    };
}
