#include "api/serving/health.h"

#include "api/public_endpoint.h"
#include "model/json_text.h"

#include <inttypes.h>
#include <string.h>

enum { HEALTH_MAX = 1024 };

static bool is_options(const struct http_request *request) {
    return strcmp(request->method, "OPTIONS") == 0;
}

bool health_path_is(const struct http_request *request, const char *path) {
    const char *method = request->method;

    return (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0 || is_options(request)) &&
           request->path_len == strlen(path) &&
           memcmp(request->target, path, request->path_len) == 0;
}

void health_write(struct buf *out, bool is_ready, const char *region, const char *role) {
    buf_append_str(out, is_ready ? "{\"status\":\"ok\"" : "{\"status\":\"starting\"");
    buf_append_str(out, ",\"region\":");
    json_text_string(out, region, strlen(region));
    buf_append_str(out, ",\"role\":");
    json_text_string(out, role, strlen(role));
    buf_append_str(out, "}");
}

/* The status is the answer to every method; the server itself leaves out the body for HEAD. */
static void answer(struct exchange *exchange, int status, const char *type, const char *headers,
                   const void *body, size_t len) {
    const struct http_response full = {
        .status = status, .content_type = type, .headers = headers, .body = body, .body_len = len};
    const struct http_response bare = {.status = status,
                                       .headers = "Allow: GET, HEAD, OPTIONS\r\n"};

    exchange_reply(exchange, is_options(exchange_request(exchange)) ? &bare : &full);
}

static void answer_text(struct exchange *exchange, int status, const char *text) {
    answer(exchange, status, "text/plain", NULL, text, strlen(text));
}

static void answer_health(struct exchange *exchange, const struct service *service,
                          const char *role, bool is_ready) {
    const uint64_t digest = service->endpoint != NULL && !serving_has_old_settings(service)
                                ? atomic_load(&service->endpoint->digest)
                                : 0;
    char header[sizeof(ENDPOINT_DIGEST_HEADER ": \r\n") + ENDPOINT_DIGEST];
    struct buf body;

    (void)snprintf(header, sizeof(header), ENDPOINT_DIGEST_HEADER ": %016" PRIx64 "\r\n", digest);
    buf_init(&body, HEALTH_MAX);
    health_write(&body, is_ready, service->region, role);
    answer(exchange, is_ready ? 200 : 503, "application/json", digest != 0 ? header : NULL,
           body.data, body.len);
    buf_fini(&body);
}

/* Accepts NAME and NAME=VALUE anywhere in the query, because some balancers need a value. */
static bool has_parameter(const struct http_request *request, const char *name) {
    const char *end = request->target + request->target_len;
    const size_t len = strlen(name);

    for (const char *at = request->target + request->path_len;
         at != NULL && end - at > (ptrdiff_t)len;
         at = memchr(at + 1, '&', (size_t)(end - at - 1))) {
        const char *after = at + 1 + len;

        if (memcmp(at + 1, name, len) == 0 && (after == end || *after == '=' || *after == '&')) {
            return true;
        }
    }
    return false;
}

/* Apart, because a status is large and every request of the API passes by. */
static void answer_probe(struct exchange *exchange, const struct service *service,
                         bool is_detailed) {
    const bool asks_live = health_path_is(exchange_request(exchange), "/livez");
    struct node_status status;

    node_status(service->node, &status);
    const struct obstacle *obstacle = asks_live ? serving_verdict(service, &status, FAILS_LIVE)
                                                : serving_verdict(service, &status, FAILS_READY);
    const char *word = asks_live ? "stuck\n" : "not ready\n";

    if (obstacle == NULL && !asks_live && has_parameter(exchange_request(exchange), "current")) {
        obstacle = serving_verdict(service, &status, FAILS_CURRENT);
        word = "not current\n";
    }
    if (health_path_is(exchange_request(exchange), "/health")) {
        answer_health(exchange, service, status.role, obstacle == NULL);
    } else if (obstacle == NULL) {
        answer_text(exchange, 200, "ok\n");
    } else {
        answer_text(exchange, 503, is_detailed ? obstacle->sentence : word);
    }
}

bool health_handle(struct exchange *exchange, const struct service *service, bool is_detailed) {
    const struct http_request *request = exchange_request(exchange);

    if (!health_path_is(request, "/livez") && !health_path_is(request, "/readyz") &&
        !health_path_is(request, "/health")) {
        return false;
    }
    if (service->endpoint != NULL && !is_detailed &&
        (exchange_is_balanced(exchange) || has_parameter(request, URL_PROBE_PARAMETER))) {
        service->endpoint->reached_ms = world_mono_ms(service->world);
    }
    answer_probe(exchange, service, is_detailed);
    return true;
}
