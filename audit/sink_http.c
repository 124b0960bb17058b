/* Records by POST, what waits together in one request. */
#include "audit/sinks.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/http_call.h"

#include <stdlib.h>
#include <string.h>

struct http_sink {
    struct http_connections *connections;
    char url[];
};

static enum errc http_take(void *self, const uint8_t *lines, size_t len,
                           const atomic_bool *is_cancelled, struct err *err) {
    static const char *const headers[] = {"Content-Type: application/x-ndjson", NULL};
    struct http_sink *http = self;
    const struct http_call call = {.url = http->url,
                                   .headers = headers,
                                   .body = lines,
                                   .len = len,
                                   .timeout_ms = LIMIT_AUDIT_SEND_MS,
                                   .connect_ms = LIMIT_PEER_CONNECT_MS,
                                   .is_url_trusted = true,
                                   .is_cancelled = is_cancelled,
                                   .connections = http->connections};
    struct http_answer answer = {.status = 0}; /* its body has no room, so it is discarded */
    const enum errc code = http_call(&call, &answer, err);

    if (code != OK || answer.status / 100 == 2) {
        return code;
    }
    return err_set(err, ERR_UNAVAILABLE, "the server returned HTTP status %ld", answer.status);
}

static void http_free(void *self) {
    struct http_sink *http = self;

    http_connections_free(http->connections);
    free(http);
}

enum errc http_sink_check(const char *url, struct err *err) {
    if (strncmp(url, "https://", 8) != 0 && strncmp(url, "http://", 7) != 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[audit] http: must begin with https:// or http://");
    }
    return OK;
}

static const struct sink_kind http_kind = {
    .name = "http", .place = METRIC_SINK_HTTP, .take = http_take, .free = http_free};

struct sink *http_sink_new(const char *url, const struct sink_owner *owner, struct err *err) {
    struct http_sink *http;
    struct sink *sink = NULL;

    if (http_sink_check(url, err) != OK) {
        return NULL;
    }
    http = calloc(1, sizeof(*http) + strlen(url) + 1);
    if (http != NULL) {
        memcpy(http->url, url, strlen(url) + 1);
        http->connections = http_connections_new();
    }
    if (http != NULL && http->connections != NULL) {
        sink = sink_new(&http_kind, http, owner);
    } else {
        free(http);
    }
    if (sink == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
    }
    return sink;
}
