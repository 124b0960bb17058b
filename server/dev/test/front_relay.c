/* Takes one request through the front: it chooses the region, carries out the fate that the error
 * rules decide, waits while the region cannot answer, and relays the request to a node.
 *
 * A client gets either an answer from its own region or a reset connection. A request goes to a
 * second node only if the first node cannot have acted on it. */
#include "api/protocol/wire.h"
#include "crypto/sigv4/sigv4_x509.h"
#include "server/dev/test/front_internal.h"
#include "server/dev/test/traffic.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* A request waits at most this long for a start, a reset, a paused region or a node's answer.
     * SDKs give up much earlier. */
    FRONT_WAIT_MS = 5 * 60 * 1000,
    /* A request of the change feed may wait at its node for ten minutes, and then for a majority.
     */
    FEED_WAIT_MS = FRONT_WAIT_MS + 6 * 60 * 1000,
    /* A held request polls the routing table quickly at first, because a start is short. */
    QUICK_POLL_MS = 5,
    QUICK_FOR_MS = 1000,
    SLOW_POLL_MS = 50,
    /* While a node has the request, the front checks this often whether the client has left. The
     * first check is late, because a client that only shuts down its sending side looks the same.
     */
    WATCH_MS = 10000,
    HTTP_FORBIDDEN = 403,
    HTTP_UNAVAILABLE = 503,
};

struct call {
    struct front *front;
    struct exchange *exchange;
    uint64_t waits_since_ms;
    struct worker_timer *timer;
    bool is_feed; /* a node has the request, and the request is a long poll */

    bool has_fate; /* the remaining members are valid */
    struct fate fate;
    uint64_t n_resets; /* a later reset ends the call */
    size_t region;
    struct tried_nodes tried;
    size_t node;         /* the node that has the request */
    struct relay *relay; /* NULL unless a node has the request */
};

static void advance(void *arg);

/* ---- ending ---- */

static void call_free(struct call *call) {
    exchange_on_ending(call->exchange, NULL, NULL);
    worker_timer_cancel(call->timer);
    relay_cancel(call->relay);
    free(call);
}

static void reset_connection(struct call *call, enum traffic_end end) {
    struct exchange *exchange = call->exchange;

    if (call->has_fate) {
        traffic_unanswered(&call->fate, end);
    }
    call_free(call);
    exchange_abort(exchange);
}

/* ---- waiting ---- */

static void wait_for(struct call *call, unsigned ms, void (*next)(void *arg)) {
    call->timer = atomic_load(&call->front->is_closing)
                      ? NULL
                      : worker_timer_start(exchange_worker(call->exchange), ms, next, call);
    if (call->timer == NULL) {
        reset_connection(call, TRAFFIC_BROKEN);
    }
}

static bool should_give_up(const struct call *call) {
    return !exchange_is_connected(call->exchange) ||
           dev_now_ms() - call->waits_since_ms >= (call->is_feed ? FEED_WAIT_MS : FRONT_WAIT_MS);
}

/* No node has seen a held request, so it has no effect if its client has given up. */
static void end_hold(void *arg) {
    struct call *call = arg;

    call->timer = NULL;
    if (should_give_up(call)) {
        reset_connection(call, TRAFFIC_REGION_DEAD);
    } else {
        advance(call);
    }
}

static void hold(struct call *call) {
    const bool is_recent = dev_now_ms() - call->waits_since_ms < QUICK_FOR_MS;

    wait_for(call, is_recent ? QUICK_POLL_MS : SLOW_POLL_MS, end_hold);
}

static void watch_relay(void *arg) {
    struct call *call = arg;

    call->timer = NULL;
    if (should_give_up(call)) {
        reset_connection(call, TRAFFIC_BROKEN);
    } else {
        wait_for(call, WATCH_MS, watch_relay);
    }
}

static void end_long_poll(void *arg) {
    struct call *call = arg;

    call->timer = NULL;
    reset_connection(call, TRAFFIC_BROKEN);
}

/* The node releases its watcher as soon as the relay's connection closes. */
static void on_client_gone(void *arg) {
    struct call *call = arg;
    struct worker_timer *timer =
        worker_timer_start(exchange_worker(call->exchange), 0, end_long_poll, call);

    if (timer != NULL) {
        worker_timer_cancel(call->timer);
        call->timer = timer;
    }
}

static bool is_long_poll(const struct http_request *request) {
    struct wire wire;
    struct err ignored;

    return wire_read(request, &wire, &ignored) == OK && strcmp(wire.op_name, "WatchSecrets") == 0;
}

/* ---- relaying ---- */

/* A console link is known only to the node that created it, and the request that redeems the link
 * is unsigned. Other nodes refuse the link without any effect, so the front tries one after
 * another. Returns false if the request is another one, or if no node is left. */
static bool try_link_at_next_node(struct call *call) {
    static const char path[] = "/console/session";
    const struct http_request *request = exchange_request(call->exchange);
    struct routing *routing = &call->front->routing;

    if (request->target_len != strlen(path) || memcmp(request->target, path, strlen(path)) != 0) {
        return false;
    }
    call->tried.nodes[call->node] = true;
    for (size_t region = 0; region < routing->n_regions; region++) {
        if (routing_choose(routing, region, &call->tried).state == ROUTING_SERVING) {
            call->region = region;
            return true;
        }
    }
    return false;
}

static void deliver(struct call *call, const struct relay_result *result) {
    struct exchange *exchange = call->exchange;
    const bool is_dropped = call->fate.effect == FATE_DROP_RESPONSE;

    /* The node may be cut off from its leader. The client's retry then reaches another node. */
    if (result->status == HTTP_UNAVAILABLE) {
        routing_pass_over(&call->front->routing, call->node);
    }
    traffic_answered(&call->fate, result->response, result->len);
    call_free(call);
    if (is_dropped) {
        exchange_abort(exchange);
    } else {
        exchange_reply_raw(exchange, result->response, result->len);
    }
}

static void on_relayed(void *arg, const struct relay_result *result) {
    struct call *call = arg;

    call->relay = NULL;
    worker_timer_cancel(call->timer);
    call->timer = NULL;
    if (result->outcome == RELAY_BROKEN) {
        reset_connection(call, TRAFFIC_BROKEN);
    } else if (result->outcome == RELAY_UNSENT) {
        call->tried.nodes[call->node] = true;
        advance(call);
    } else if (result->status == HTTP_FORBIDDEN && try_link_at_next_node(call)) {
        advance(call);
    } else {
        deliver(call, result);
    }
}

static void relay_to(struct call *call, const struct destination *destination) {
    call->node = destination->node;
    call->relay = relay_start(call->exchange, &destination->target, on_relayed, call);
    if (call->relay != NULL) {
        call->is_feed = is_long_poll(exchange_request(call->exchange));
        exchange_on_ending(call->exchange, call->is_feed ? on_client_gone : NULL, call);
        wait_for(call, WATCH_MS, watch_relay);
    } else {
        call->tried.nodes[call->node] = true;
        wait_for(call, 0, advance);
    }
}

/* ---- deciding ---- */

/* A request that names none of our regions goes to a living one, which gives the product's own
 * answer. That answer is a success for IAM and STS, because they accept any signing region. */
static size_t choose_region(struct routing *routing, const struct http_request *request) {
    struct sigv4_request view;
    struct sigv4_claim claim;
    struct err ignored;
    size_t region = 0;

    wire_signed(request, &view);
    return (sigv4_parse(&view, &claim, &ignored) == OK || sigv4_x509_parse_scope(&view, &claim)) &&
                   routing_find_region(routing, claim.region, &region)
               ? region
               : routing_any_region(routing);
}

static void decide_fate(struct call *call, uint64_t n_resets) {
    const struct http_request *request = exchange_request(call->exchange);
    struct routing *routing = &call->front->routing;

    call->region = choose_region(routing, request);
    traffic_begin(request, routing->regions[call->region],
                  routing_choose(routing, call->region, &call->tried).state == ROUTING_DEAD,
                  &call->fate);
    call->has_fate = true;
    call->n_resets = n_resets;
    call->waits_since_ms = dev_now_ms() + call->fate.latency_ms;
}

/* Injected errors also need a living region, because a dead or paused region sends nothing. */
static void carry_out(struct call *call) {
    const struct destination destination =
        routing_choose(&call->front->routing, call->region, &call->tried);

    if (destination.state == ROUTING_DEAD) {
        reset_connection(call, TRAFFIC_REGION_DEAD);
    } else if (destination.state == ROUTING_STARTING || destination.state == ROUTING_PAUSED) {
        hold(call);
    } else if (call->fate.effect == FATE_DROP_REQUEST) {
        reset_connection(call, TRAFFIC_DROPPED);
    } else if (call->fate.effect == FATE_ERROR) {
        struct exchange *exchange = call->exchange;
        const struct fate fate = call->fate;

        call_free(call);
        traffic_send_error(&fate, exchange);
    } else {
        relay_to(call, &destination);
    }
}

/* Runs when the request arrives, and again after each wait. */
static void advance(void *arg) {
    struct call *call = arg;
    uint64_t n_resets = 0;
    const bool is_ready = routing_are_ready(&call->front->routing, &n_resets);

    call->timer = NULL;
    if (!call->has_fate && !is_ready) {
        hold(call);
        return;
    }
    if (!call->has_fate) {
        decide_fate(call, n_resets);
    }
    const uint64_t now_ms = dev_now_ms();
    if (call->n_resets != n_resets) {
        /* A request of one test must not reach the data of the next test. */
        reset_connection(call, TRAFFIC_BROKEN);
    } else if (now_ms < call->waits_since_ms) {
        /* The injected latency passes in steps, so that a reset ends it soon. */
        const uint64_t left_ms = call->waits_since_ms - now_ms;
        wait_for(call, left_ms < SLOW_POLL_MS ? (unsigned)left_ms : SLOW_POLL_MS, advance);
    } else {
        carry_out(call);
    }
}

void front_relay(struct front *front, struct exchange *exchange) {
    struct call *call = calloc(1, sizeof(*call));

    if (call == NULL) {
        exchange_abort(exchange);
        return;
    }
    call->front = front;
    call->exchange = exchange;
    call->waits_since_ms = dev_now_ms();
    advance(call);
}
