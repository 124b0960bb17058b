/* Functions behind a Lambda Invoke endpoint: AWS's, an emulator's, or that of a container that
 * serves one function. */
#include "crypto/sigv4/sigv4_client.h"
#include "model/json_guard.h"
#include "net/http_call.h"
#include "rotation/function_way.h"
#include "rotation/http_judge.h"

#include <jansson.h>
#include <string.h>

enum { URL_MOST = 2048, ANSWER_MOST = 64 * 1024, CLASS_MOST = 64 };

static bool is_signed(const struct function *function) {
    return function->setting.key[0] != '\0';
}

static enum errc open_endpoint(struct function *function, struct err *err) {
    struct credentials *credentials = NULL;
    struct http_url url;
    enum errc code = http_url_read(function->setting.target, &url, err);

    if (code == OK && url.has_query) {
        code =
            err_set(err, ERR_INVALID_PARAMETER,
                    "%s: a Lambda endpoint must not have a query string", function->setting.target);
    }
    if (code == OK && is_signed(function) && !url.is_https && !url.is_loopback) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "%s: must begin with https:// when credentials are set",
                       function->setting.target);
    }
    if (code == OK && is_signed(function)) {
        code = credentials_load(function->setting.key, &credentials, err);
        credentials_free(credentials);
    }
    return code;
}

static void close_endpoint(struct function *function) {
}

/* Of what a function's name may hold, these two are not for a path. */
static void append_name(struct buf *out, const char *text, size_t len) {
    for (size_t i = 0; i < len; i++) {
        if (text[i] == ':' || text[i] == '$') {
            buf_append_str(out, text[i] == ':' ? "%3A" : "%24");
        } else {
            buf_append_u8(out, (uint8_t)text[i]);
        }
    }
}

/* Behind the endpoint: path and query. AWS's is told the whole ARN: a name alone would be a
 * function of the account that the credentials are of, and not of the secret's. Emulators know
 * their own by name, and not all of them an ARN. */
static void append_place(struct buf *path, struct buf *query, const struct function *function,
                         const struct function_turn *turn) {
    const char *const qualifier = turn->parts->qualifier;
    const size_t behind = is_signed(function) && qualifier[0] != '\0' ? strlen(qualifier) + 1 : 0;
    char arn[FUNCTION_ARN_ROOM];
    const char *const name =
        is_signed(function) && function_arn_complete(turn->call->name.arn, turn->parts->region,
                                                     turn->parts->account, arn)
            ? arn
            : turn->parts->name;

    buf_append_str(path, "/2015-03-31/functions/");
    append_name(path, name, strlen(name) - behind);
    buf_append(path, "/invocations", sizeof("/invocations")); /* with its NUL */
    if (qualifier[0] != '\0') {
        buf_append_str(query, "Qualifier=");
        append_name(query, qualifier, strlen(qualifier));
    }
    buf_append_u8(query, '\0');
}

static bool is_whole(const char *path) {
    static const char end[] = "/invocations";
    const size_t len = strlen(path);

    return len >= sizeof(end) - 1 && strcmp(path + len - (sizeof(end) - 1), end) == 0;
}

/* Returns owned; NULL: it is no JSON. */
static json_t *read_body(const struct buf *body) {
    return body->len > 0 && json_is_modest(body->data, body->len)
               ? json_guard_load(body->data, body->len, 0, NULL)
               : NULL;
}

/* A class is all that an error is allowed to say: its text may quote anything. */
static void read_class(const struct buf *body, char out[CLASS_MOST + 1]) {
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._";
    const char *text;
    json_t *json = read_body(body);

    out[0] = '\0';
    text = json_string_value(json_object_get(json, "errorType"));
    if (text != NULL && strlen(text) <= CLASS_MOST && strspn(text, letters) == strlen(text)) {
        (void)snprintf(out, CLASS_MOST + 1, "%s", text);
    }
    json_decref(json);
}

/* The emulator in AWS's container images has no header for exceptions, nor for its time limit. */
static bool is_silent_failure(const struct http_answer *answer) {
    static const char late[] = "Task timed out after ";
    const struct buf *body = &answer->body;
    json_t *json = read_body(body);
    bool ret = json_object_get(json, "errorType") != NULL ||
               json_object_get(json, "errorMessage") != NULL ||
               (body->len >= sizeof(late) - 1 && memcmp(body->data, late, sizeof(late) - 1) == 0);

    json_decref(json);
    return answer->status / 100 == 2 && ret;
}

static enum errc judge(const struct http_answer *answer, bool is_probe, bool is_emulated,
                       struct err *err) {
    char class[CLASS_MOST + 1];

    if (is_probe) {
        return http_judge_probe(answer->status, err);
    }
    if (answer->asked[0][0] == '\0' && !(is_emulated && is_silent_failure(answer))) {
        return http_judge_call(answer->status, err);
    }
    read_class(&answer->body, class);
    return err_set(err, ERR_INVALID_REQUEST, "the function failed%s%s",
                   class[0] != '\0' ? " with " : "", class);
}

struct lambda_request {
    char url[URL_MOST];
    struct http_url parts; /* of the endpoint */
    const char *path;      /* whole */
    const char *query;
    const char *type_line; /* of the invocation */
    const void *body;
    size_t len;
};

/* The file is read each time: credentials that expire are renewed there. */
static enum errc sign(const struct function *function, const struct function_turn *turn,
                      const struct lambda_request *request, struct sigv4_lines *ret,
                      struct err *err) {
    const struct sigv4_call signing = {
        .method = "POST",
        .host = request->parts.host,
        .path = request->path,
        .query = request->query,
        .more = {{"x-amz-invocation-type", strchr(request->type_line, ' ') + 1}},
        .body = request->body,
        .len = request->len,
        .region = turn->parts->region,
        .service = "lambda",
        .now_ms = world_wall_ms(function->world)};
    struct credentials *credentials = NULL;
    struct sigv4_signer signer;
    bool is_signed;

    if (credentials_load(function->setting.key, &credentials, NULL) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "the function's credentials cannot be read");
    }
    signer = sigv4_signer_of(credentials);
    is_signed = sigv4_call_sign(&signer, &signing, ret);
    credentials_free(credentials);
    return is_signed ? OK : err_default(err, ERR_NO_MEMORY);
}

static enum errc send_request(const struct function *function, const struct function_turn *turn,
                              const struct lambda_request *request, struct err *err) {
    struct sigv4_lines lines = {.date = ""};
    const char *headers[] = {
        "Content-Type: application/json", request->type_line, NULL, NULL, NULL, NULL};
    const struct http_call call = {.url = request->url,
                                   .headers = headers,
                                   .body = request->body,
                                   .len = request->len,
                                   .networks = *function->networks,
                                   .timeout_ms = turn->timeout_ms,
                                   .is_cancelled = turn->call->is_cancelled,
                                   .asked = {"X-Amz-Function-Error"}};
    struct http_answer answer = {.status = 0};
    enum errc code;

    if (is_signed(function)) {
        code = sign(function, turn, request, &lines, err);
        if (code != OK) {
            return code;
        }
        headers[2] = lines.date;
        headers[3] = lines.authorization;
        headers[4] = lines.token[0] != '\0' ? lines.token : NULL;
    }
    buf_init(&answer.body, ANSWER_MOST);
    code = http_call(&call, &answer, err);
    code = code == OK ? judge(&answer, turn->call->event == NULL, !is_signed(function), err) : code;
    buf_fini(&answer.body);
    wipe(&lines, sizeof(lines));
    return code;
}

static enum errc call_endpoint(const struct function *function, const struct function_turn *turn,
                               struct err *err) {
    const bool is_probe = turn->call->event == NULL;
    /* Who does not know DryRun calls the function: it finds no secret in this, and fails. */
    struct lambda_request request = {.type_line = is_probe
                                                      ? "X-Amz-Invocation-Type: DryRun"
                                                      : "X-Amz-Invocation-Type: RequestResponse",
                                     .body = is_probe ? "{}" : turn->call->event,
                                     .len = is_probe ? 2 : turn->call->len};
    const char *const target = function->setting.target;
    struct buf path, query;
    enum errc code = http_url_read(target, &request.parts, err);
    size_t len = strlen(target);

    if (code != OK) {
        return code;
    }
    while (target[len - 1] == '/') {
        len--;
    }
    buf_init(&path, URL_MOST);
    buf_init(&query, URL_MOST);
    buf_append_str(&path, request.parts.path);
    if (is_whole(request.parts.path)) {
        buf_append_u8(&path, '\0');
        buf_append_u8(&query, '\0');
    } else {
        append_place(&path, &query, function, turn);
    }
    if (path.failed || query.failed ||
        snprintf(request.url, sizeof(request.url), "%.*s%s%s%s", (int)len, target,
                 (const char *)path.data + strlen(request.parts.path),
                 query.data[0] != '\0' ? "?" : "", (const char *)query.data) >= URL_MOST) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the function's URL is too long");
    } else {
        request.path = (const char *)path.data;
        request.query = (const char *)query.data;
        code = send_request(function, turn, &request, err);
    }
    buf_fini(&path);
    buf_fini(&query);
    return code;
}

const struct function_way_row function_way_lambda = {open_endpoint, close_endpoint, call_endpoint};
