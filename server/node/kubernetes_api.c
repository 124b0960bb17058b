#include "server/node/kubernetes_api.h"

#include "base/text_file.h"
#include "base/wipe.h"
#include "model/json_guard.h"
#include "net/curl_library.h"
#include "net/http_call.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

enum { TOKEN_MAX = 16 * 1024, OBJECT_NAME = 253, URL_MAX = 1024, CALL_MS = 5000 };

static enum errc write_url(const char *group, const char *path, char out[URL_MAX],
                           struct err *err) {
    const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
    const bool is_v6 = host != NULL && strchr(host, ':') != NULL;
    AUTO(secret_fini) struct secret space = {NULL, 0};

    if (host == NULL || port == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this works only in a pod: KUBERNETES_SERVICE_HOST or "
                       "KUBERNETES_SERVICE_PORT is not set");
    }
    const enum errc code = text_line_read(SERVICE_ACCOUNT "namespace", OBJECT_NAME, &space, err);

    if (code == OK &&
        snprintf(out, URL_MAX, "https://%s%s%s:%s/%s/namespaces/%s/%s", is_v6 ? "[" : "", host,
                 is_v6 ? "]" : "", port, group, (const char *)space.data, path) >= URL_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "the URL of the Kubernetes API is too long");
    }
    return code;
}

static enum errc exchange(const struct kubernetes_call *spec, const char *url,
                          struct http_answer *answer, struct err *err) {
    AUTO(secret_fini) struct secret token = {NULL, 0};
    char bearer[TOKEN_MAX + 32];
    const bool is_merge =
        !spec->is_apply && spec->method != NULL && strcmp(spec->method, "PATCH") == 0;
    const char *const headers[] = {spec->is_apply ? "Content-Type: application/apply-patch+yaml"
                                   : is_merge     ? "Content-Type: application/merge-patch+json"
                                                  : "Content-Type: application/json",
                                   bearer, NULL};
    struct err why;
    enum errc code = text_line_read(SERVICE_ACCOUNT "token", TOKEN_MAX, &token, err);

    if (code != OK) {
        return code;
    }
    char *body = spec->body != NULL ? json_guard_dump(spec->body, JSON_COMPACT) : NULL;
    const struct http_call call = {.method = spec->method != NULL ? spec->method : "GET",
                                   .url = url,
                                   .headers = headers,
                                   .body = body,
                                   .len = body != NULL ? strlen(body) : 0,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = SERVICE_ACCOUNT "ca.crt",
                                   .timeout_ms = CALL_MS,
                                   .is_direct = true};

    (void)snprintf(bearer, sizeof(bearer), "Authorization: Bearer %s", (const char *)token.data);
    code = curl_library_setup() == CURLE_OK ? http_call(&call, answer, &why)
                                            : err_default(&why, ERR_NO_MEMORY);
    wipe(bearer, sizeof(bearer));
    wipe_free(body);
    return code == OK ? OK : err_set(err, code, "cannot reach the Kubernetes API: %s", why.message);
}

static enum errc code_of(long status) {
    switch (status) {
    case 404:
        return ERR_RESOURCE_NOT_FOUND;
    case 409:
        return ERR_RESOURCE_EXISTS;
    case 401:
    case 403:
        return ERR_ACCESS_DENIED;
    case 400:
    case 422:
        return ERR_INVALID_REQUEST;
    default:
        return ERR_UNAVAILABLE;
    }
}

enum errc kubernetes_call(struct kubernetes_call call, struct err *err, const char *fmt, ...) {
    AUTO(json_text_release) json_t *response = NULL;
    struct http_answer answer = {.status = 0};
    char path[URL_MAX], url[URL_MAX];
    va_list arguments;

    va_start(arguments, fmt);
    (void)vsnprintf(path, sizeof(path), fmt, arguments);
    va_end(arguments);
    buf_init(&answer.body, LIMIT_FUNCTION_ANSWER);
    enum errc code = write_url(call.group != NULL ? call.group : "api/v1", path, url, err);

    code = code == OK ? exchange(&call, url, &answer, err) : code;
    if (code == OK && (json_text_parse(answer.body.data, answer.body.len, &response, NULL) != OK ||
                       answer.status >= 300)) {
        const char *reason = json_string_value(json_object_get(response, "message"));

        code = err_set(err, code_of(answer.status),
                       "Kubernetes refuses %.*s with HTTP status %ld: %.512s",
                       (int)strcspn(path, "?"), path, answer.status, reason != NULL ? reason : "");
    }
    if (code == OK && call.ret != NULL) {
        json_decref(*call.ret);
        *call.ret = json_incref(response);
    }
    json_decref(call.body);
    buf_fini(&answer.body);
    return code;
}
