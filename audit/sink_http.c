/* Records by POST, what waits together in one request. */
#include "audit/sinks.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/http_post.h"

static enum errc http_take(void *self, const uint8_t *lines, size_t len,
                           const atomic_bool *is_cancelled, struct err *err) {
    return http_post_send(self, "application/x-ndjson", lines, len, LIMIT_AUDIT_SEND_MS,
                          is_cancelled, err);
}

static void http_free(void *self) {
    http_post_free(self);
}

static const struct sink_kind http_kind = {
    .name = "http", .place = METRIC_SINK_HTTP, .take = http_take, .free = http_free};

struct sink *http_sink_new(const char *url, const struct sink_owner *owner, struct err *err) {
    struct http_post *post = NULL;
    struct sink *sink;

    if (http_post_new(url, &post, err) != OK) {
        return NULL;
    }
    sink = sink_new(&http_kind, post, owner);
    if (sink == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
    }
    return sink;
}
