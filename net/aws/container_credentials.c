#include "net/aws/container_credentials.h"

#include "base/text_file.h"
#include "base/wipe.h"
#include "model/json_text.h"
#include "net/aws/aws_profile.h"
#include "net/http_call.h"

#include <stdio.h>
#include <string.h>

#define RELATIVE_URI "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define FULL_URI     "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define ECS_HOST     "169.254.170.2"

enum { TOKEN_MAX = 16 * 1024, ANSWER_MAX = 64 * 1024, CALL_MS = 5000 };

bool container_credentials_are_offered(void) {
    return aws_variable(RELATIVE_URI) != NULL || aws_variable(FULL_URI) != NULL;
}

/* AWS's SDKs send the token without TLS only to this machine, and to the agents of ECS and EKS. */
static enum errc check_url(const char *text, struct err *err) {
    static const char *const agents[] = {ECS_HOST, "169.254.170.23", "[fd00:ec2::23]"};
    struct http_url url;
    const bool is_url = http_url_read(text, &url, NULL) == OK;
    bool is_allowed = is_url && (url.is_https || url.is_loopback);

    for (size_t i = 0; is_url && i < ARRAY_LEN(agents); i++) {
        const size_t len = strlen(agents[i]);

        is_allowed = is_allowed ||
                     (strncmp(url.host, agents[i], len) == 0 && strchr(":", url.host[len]) != NULL);
    }
    return is_allowed ? OK
                      : err_set(err, ERR_INVALID_PARAMETER,
                                FULL_URI " must be an https URL, or name a loopback address or the "
                                         "agent of ECS or EKS");
}

/* The file is read for each request, because EKS replaces it. */
static enum errc write_header(struct buf *out, struct err *err) {
    const char *path = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    AUTO(secret_fini) struct secret line = {NULL, 0};
    const enum errc code = path != NULL ? text_line_read(path, TOKEN_MAX, &line, err) : OK;
    const char *token =
        path != NULL ? (const char *)line.data : aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");

    if (code != OK || token == NULL) {
        return code;
    }
    buf_printf(out, "Authorization: %s", token);
    buf_append_u8(out, '\0');
    return out->failed || strpbrk(token, "\r\n") != NULL
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "the container's authorization token is too long, or has several lines")
               : OK;
}

static enum errc read_answer(const struct http_answer *answer, struct aws_key *ret,
                             struct err *err) {
    AUTO(json_text_release) json_t *json = NULL;
    const bool is_json = answer->status == 200 &&
                         json_text_parse(answer->body.data, answer->body.len, &json, NULL) == OK;
    const char *id = json_string_value(json_object_get(json, "AccessKeyId"));
    const char *secret = json_string_value(json_object_get(json, "SecretAccessKey"));

    if (!is_json || id == NULL || secret == NULL) {
        return err_set(err,
                       answer->status >= 500 || answer->status == 429 ? ERR_UNAVAILABLE
                                                                      : ERR_INVALID_PARAMETER,
                       "the container's endpoint for credentials has answered with HTTP status "
                       "%ld, and without a key",
                       answer->status);
    }
    return aws_key_set(ret, id, secret, json_string_value(json_object_get(json, "Token")),
                       json_string_value(json_object_get(json, "Expiration")),
                       "the container's endpoint", err);
}

enum errc container_credentials_get(const atomic_bool *is_cancelled, struct aws_key *ret,
                                    struct err *err) {
    const char *relative = aws_variable(RELATIVE_URI);
    AUTO(buf_fini) struct buf header;
    struct http_answer answer = {.status = 0};
    char url[2 * HTTP_PATH];
    struct err why;

    buf_init(&header, TOKEN_MAX + 32);
    buf_init(&answer.body, ANSWER_MAX);
    (void)snprintf(url, sizeof(url), "%s%s", relative != NULL ? "http://" ECS_HOST : "",
                   relative != NULL ? relative : aws_variable(FULL_URI));
    enum errc code = check_url(url, err);

    code = code == OK ? write_header(&header, err) : code;
    const char *const headers[] = {header.len > 0 ? (const char *)header.data : NULL, NULL};
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .headers = headers,
                                   .networks = HTTP_ANY_NETWORK,
                                   .timeout_ms = CALL_MS,
                                   .is_cancelled = is_cancelled,
                                   .is_direct = true};

    if (code == OK && http_call(&call, &answer, &why) != OK) {
        code =
            err_set(err, ERR_UNAVAILABLE,
                    "cannot reach the container's endpoint for credentials: %.900s", why.message);
    }
    code = code == OK ? read_answer(&answer, ret, err) : code;
    buf_fini(&answer.body);
    return code;
}
