#include "api/peer/probe_endpoint.h"

#include "api/response.h"
#include "api/waiter.h"
#include "replication/groups/group_detector.h"

#include <string.h>

/* The 503 must arrive before the other region takes this one for silent. */
enum { FORWARD_MS = 500 };

struct relay {
    struct waiter waiter; /* must be the first member */
    struct peer_call *call;
    char path[GROUP_PROBE_PATH_MAX];
};

static uint32_t known_digest(struct exchange *exchange) {
    const struct http_request *request = exchange_request(exchange);

    return group_probe_known(request->target, request->target_len);
}

static void send_status(struct exchange *exchange, int status, const struct buf *body) {
    if (status == 200) {
        response_send_raw(exchange, body->data, body->len);
    } else if (status == 403) {
        response_send_text(exchange, 403, "the regions share no failover group");
    } else {
        response_send_text(exchange, 503, "the region has no leader that can serve");
    }
}

static void answer(struct exchange *exchange, const struct service *service, const char *from) {
    struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    send_status(exchange,
                shipper_answer_probe(service->shipper, from, known_digest(exchange), &body), &body);
    buf_fini(&body);
}

static void relay_resume(struct waiter *waiter) {
    const struct peer_call *call = CONTAINER_OF(waiter, struct relay, waiter)->call;

    send_status(waiter_end(waiter), call->code == OK ? call->status : 503, &call->response);
}

static void relay_fini(struct waiter *waiter) {
    peer_call_free(CONTAINER_OF(waiter, struct relay, waiter)->call);
}

static void relay_begin(struct waiter *waiter) {
    const uint64_t leader = node_leader(waiter->service->node);
    struct peer_call *call = leader != 0 ? peer_call_new() : NULL;
    struct relay *relay = CONTAINER_OF(waiter, struct relay, waiter);

    relay->call = call;
    if (call == NULL) {
        send_status(waiter_end(waiter), 503, NULL);
        return;
    }
    buf_append_str(&call->body, exchange_peer_region(waiter->exchange));
    call->region = waiter->service->region;
    call->node = leader;
    group_probe_path(relay->path, GROUP_PROBE_FOR_PATH, known_digest(waiter->exchange));
    call->path = relay->path;
    call->content_type = "text/plain";
    call->timeout_ms = FORWARD_MS;
    call->is_probe = true;
    waiter_call(waiter, call);
}

void probe_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = relay_resume,
                                            .overdue = waiter_give_up,
                                            .fini = relay_fini,
                                            .limit_ms = 2 * FORWARD_MS,
                                            .event = "peer.probe"};

    if (node_is_leader(service->node)) {
        answer(exchange, service, exchange_peer_region(exchange));
        return;
    }
    struct relay *relay = waiter_new(sizeof(*relay), &kind, exchange, service);

    if (relay != NULL) {
        waiter_start(&relay->waiter, relay_begin);
    }
}

void probe_for_handle(struct exchange *exchange, const struct service *service) {
    const struct buf *body = &exchange_request(exchange)->body;
    char region[LIMIT_REGION_NAME + 1] = "";

    if (body->len > 0 && body->len < sizeof(region)) {
        memcpy(region, body->data, body->len);
    }
    answer(exchange, service, region);
}
