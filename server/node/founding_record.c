#include "server/node/founding_record.h"

#include "base/text_file.h"
#include "base/wipe.h"
#include "crypto/key_file.h"
#include "model/json_text.h"
#include "net/curl_library.h"
#include "net/http_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONFIGMAP       "configmap:"
#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

enum { LINE = 16 * 1024, OBJECT_NAME = 253, REQUEST = 1024, REASON = 512, CALL_MS = 5000 };

static enum errc founded_before(const char *place, struct err *err) {
    return err_set(err, ERR_RESOURCE_EXISTS, "%s says that the region was founded before", place);
}

/* --- a file --- */

/* key_file_create is atomic and never replaces an existing file. */
static enum errc claim_file(const char *path, const char *attempt, struct err *err) {
    struct secret line = {NULL, 0};
    enum errc code = key_file_create(path, KEY_FILE_PUBLIC, attempt, FOUNDING_ATTEMPT, err);

    if (code != ERR_RESOURCE_EXISTS) {
        return code;
    }
    code = text_line_read(path, LINE, &line, err);
    if (code == OK && strcmp((const char *)line.data, attempt) != 0) {
        code = founded_before(path, err);
    }
    secret_fini(&line);
    return code;
}

/* --- a ConfigMap --- */

static bool is_object_name(const char *name) {
    const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-");

    return len > 0 && len <= OBJECT_NAME && name[len] == '\0';
}

static enum errc write_url(const char *name, const char *attempt, char out[REQUEST],
                           struct err *err) {
    const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
    const bool is_v6 = host != NULL && strchr(host, ':') != NULL;
    struct secret space = {NULL, 0};
    enum errc code;

    if (host == NULL || port == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--record configmap:NAME works only in a pod: KUBERNETES_SERVICE_HOST or "
                       "KUBERNETES_SERVICE_PORT is not set");
    }
    code = text_line_read(SERVICE_ACCOUNT "namespace", OBJECT_NAME, &space, err);
    if (code == OK &&
        snprintf(out, REQUEST,
                 "https://%s%s%s:%s/api/v1/namespaces/%s/configmaps/%s?fieldManager=%s",
                 is_v6 ? "[" : "", host, is_v6 ? "]" : "", port, (const char *)space.data, name,
                 attempt) >= REQUEST) {
        code = err_set(err, ERR_INVALID_PARAMETER, "KUBERNETES_SERVICE_HOST is too long");
    }
    secret_fini(&space);
    return code;
}

/* Creates the ConfigMap by Kubernetes server-side apply, with `attempt` as the field manager.
 * Repeating the request with the same `attempt` succeeds, and any other value gets a conflict. A
 * POST is not used, because RBAC cannot restrict a POST to one object name. */
static enum errc apply(const char *url, const char *name, const char *attempt, const char *token,
                       struct http_answer *answer, struct err *err) {
    char body[REQUEST], bearer[LINE + 32];
    const char *const headers[] = {"Content-Type: application/apply-patch+yaml", bearer, NULL};
    const int len = snprintf(body, sizeof(body),
                             "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":"
                             "\"%s\"},\"immutable\":true,\"data\":{\"attempt\":\"%s\"}}",
                             name, attempt);
    const struct http_call call = {.method = "PATCH",
                                   .url = url,
                                   .headers = headers,
                                   .body = body,
                                   .len = (size_t)len,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = SERVICE_ACCOUNT "ca.crt",
                                   .timeout_ms = CALL_MS,
                                   .is_direct = true};
    struct err why;
    enum errc code;

    (void)snprintf(bearer, sizeof(bearer), "Authorization: Bearer %s", token);
    code = curl_library_setup() == CURLE_OK ? http_call(&call, answer, &why)
                                            : err_default(&why, ERR_NO_MEMORY);
    wipe(bearer, sizeof(bearer));
    return code == OK ? OK : err_set(err, code, "cannot reach the Kubernetes API: %s", why.message);
}

static enum errc claim_configmap(const char *place, const char *attempt, struct err *err) {
    const char *name = place + strlen(CONFIGMAP);
    struct http_answer answer = {.status = 0};
    struct secret token = {NULL, 0};
    char url[REQUEST];
    enum errc code = is_object_name(name) ? write_url(name, attempt, url, err)
                                          : err_set(err, ERR_INVALID_PARAMETER,
                                                    "'%s' is not the name of a ConfigMap", name);

    buf_init(&answer.body, LINE);
    if (code == OK) {
        code = text_line_read(SERVICE_ACCOUNT "token", LINE, &token, err);
    }
    if (code == OK) {
        code = apply(url, name, attempt, (const char *)token.data, &answer, err);
    }
    if (code == OK && answer.status == 409) {
        code = founded_before(place, err);
    } else if (code == OK && answer.status != 200 && answer.status != 201) {
        AUTO(json_text_release) json_t *body = NULL;
        const char *reason = json_text_parse(answer.body.data, answer.body.len, &body, NULL) == OK
                                 ? json_string_value(json_object_get(body, "message"))
                                 : NULL;
        code = err_set(err, ERR_UNAVAILABLE, "Kubernetes refuses %s with HTTP status %ld: %.*s",
                       place, answer.status, REASON, reason != NULL ? reason : "no reason given");
    }
    secret_fini(&token);
    buf_fini(&answer.body);
    return code;
}

enum errc founding_record_claim(const char *place, const char *attempt, struct err *err) {
    return strncmp(place, CONFIGMAP, strlen(CONFIGMAP)) == 0 ? claim_configmap(place, attempt, err)
                                                             : claim_file(place, attempt, err);
}
