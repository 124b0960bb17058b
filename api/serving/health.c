#include "api/serving/health.h"

#include "api/serving/currency.h"
#include "model/json_text.h"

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

const char *health_reason(const struct node_status *status, bool is_sealed) {
    if (status->ready) {
        return is_sealed ? "this node is sealed: it has no root key" : NULL;
    }
    if (status->is_damaged) {
        return "a table of this node's store is damaged";
    }
    if (status->is_outdated) {
        return "this node's store is older than what the node has acknowledged, or another process "
               "is using its node id: the node must be rebuilt";
    }
    if (status->is_installing) {
        return "this node is fetching a snapshot from another node";
    }
    if (strcmp(status->role, "leader") == 0) {
        return "this node is the leader, but cannot reach a majority, or has not applied its first "
               "entry";
    }
    if (status->leader != 0 && status->is_disk_full) {
        return "this node's disk is full, so it cannot store new log entries";
    }
    if (status->leader == 0) {
        return "no leader is known: an election is in progress, or a majority of the nodes is "
               "unreachable";
    }
    if (status->applied < status->commit) {
        return "this node has not yet applied all committed log entries";
    }
    return status->reads_hang ? "this node's reads get no answer: it cannot reach the leader, or "
                                "does not keep up with the log"
                              : "this node has not heard from the leader for too long";
}

const char *health_stuck_reason(const struct service *service, const struct node_status *status) {
    const uint64_t checked_ms = atomic_load(&service->vitals.checked_ms);

    if (status->is_stuck) {
        return status->is_disk_stuck ? "a write to this node's disk does not finish"
                                     : "this node's Raft thread is stuck";
    }
    return checked_ms != 0 && (atomic_load(&service->vitals.has_stuck_thread) ||
                               world_mono_ms(service->world) > checked_ms + LIMIT_STUCK_MS)
               ? "a thread of this node is stuck"
               : NULL;
}

const char *health_service_reason(const struct service *service, const struct node_status *status) {
    const char *reason = health_stuck_reason(service, status);

    if (reason != NULL) {
        return reason;
    }
    if (service->trail != NULL && !trail_is_working(service->trail)) {
        return "no sink of the audit trail accepts records";
    }
    if (atomic_load(&service->vitals.has_wrong_clock)) {
        return "this node's clock differs from those of most other nodes by more than 15 minutes";
    }
    reason = health_reason(status, keyring_is_sealed(service->keyring));
    if (reason == NULL && atomic_load(&service->vitals.misses_leader)) {
        return "this node cannot reach the leader's peer port, so it cannot pass writes on";
    }
    if (reason != NULL || !atomic_load(&service->awaits_identities)) {
        return reason;
    }
    return service->identity_home == NULL || strcmp(service->identity_home, service->region) == 0
               ? "this region has no key for session tokens yet"
               : "this region has not yet copied the identities from their home, which must be "
                 "running and have this region as a peer";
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
static void answer(struct exchange *exchange, int status, const char *type, const void *body,
                   size_t len) {
    const struct http_response full = {
        .status = status, .content_type = type, .body = body, .body_len = len};
    const struct http_response bare = {.status = status,
                                       .headers = "Allow: GET, HEAD, OPTIONS\r\n"};

    exchange_reply(exchange, is_options(exchange_request(exchange)) ? &bare : &full);
}

static void answer_text(struct exchange *exchange, int status, const char *text) {
    answer(exchange, status, "text/plain", text, strlen(text));
}

static void answer_health(struct exchange *exchange, const struct service *service,
                          const char *role, bool is_ready) {
    struct buf body;

    buf_init(&body, HEALTH_MAX);
    health_write(&body, is_ready, service->region, role);
    answer(exchange, is_ready ? 200 : 503, "application/json", body.data, body.len);
    buf_fini(&body);
}

/* Accepts "current" and "current=VALUE" anywhere in the query, because some balancers need a value.
 */
static bool asks_current(const struct http_request *request) {
    const char *end = request->target + request->target_len;
    const size_t len = strlen("current");

    for (const char *at = request->target + request->path_len;
         at != NULL && end - at > (ptrdiff_t)len;
         at = memchr(at + 1, '&', (size_t)(end - at - 1))) {
        const char *after = at + 1 + len;

        if (memcmp(at + 1, "current", len) == 0 &&
            (after == end || *after == '=' || *after == '&')) {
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
    const char *reason =
        (asks_live ? health_stuck_reason : health_service_reason)(service, &status);
    const char *word = asks_live ? "stuck\n" : "not ready\n";

    if (reason == NULL && !asks_live && asks_current(exchange_request(exchange))) {
        reason = currency_reason(service->currency);
        word = "not current\n";
    }
    if (health_path_is(exchange_request(exchange), "/health")) {
        answer_health(exchange, service, status.role, reason == NULL);
    } else if (reason == NULL) {
        answer_text(exchange, 200, "ok\n");
    } else {
        answer_text(exchange, 503, is_detailed ? reason : word);
    }
}

bool health_handle(struct exchange *exchange, const struct service *service, bool is_detailed) {
    const struct http_request *request = exchange_request(exchange);

    if (!health_path_is(request, "/livez") && !health_path_is(request, "/readyz") &&
        !health_path_is(request, "/health")) {
        return false;
    }
    answer_probe(exchange, service, is_detailed);
    return true;
}
