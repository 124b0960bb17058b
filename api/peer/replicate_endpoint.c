#include "api/peer/replicate_endpoint.h"

#include "api/node_trust.h"
#include "api/peer_status.h"
#include "api/response.h"
#include "api/service_event.h"
#include "api/waiter.h"
#include "base/crashpoint.h"
#include "base/log.h"
#include "replication/inbound.h"

#include <stdio.h>
#include <string.h>

#define FOR_PATH "/v1/replicate/for?region="

/* An early page waits this long for the page before it, so that TCP can repeat a lost packet. */
enum { EARLY_PAGE_MS = 500 };
enum { LEADER_CHECK_MS = 100 };

/* The state of one replication batch, from its arrival to the response. */
struct delivery {
    struct waiter waiter; /* must be the first member */
    void (*then)(struct delivery *delivery);
    char path[sizeof(FOR_PATH) + LIMIT_REGION_NAME]; /* the path for forwarding to the leader */
    const char *region;                              /* the sending region; points into `path` */
    /* True if another node of this region forwarded the batch. */
    bool is_handed_on;
    bool is_from_witness;
    struct proposal *proposal;
    bool is_prerequisite;
    unsigned prerequisites;
    struct page_position position;
    bool wants_groups;
    uint64_t held_until_ms;
    uint64_t deadline_ms;
    struct peer_call *call;
    bool has_lost_leader; /* `call` was cancelled, because another node leads */
};

static void delivery_fini(struct waiter *waiter) {
    struct delivery *delivery = CONTAINER_OF(waiter, struct delivery, waiter);

    proposal_free(delivery->proposal);
    peer_call_free(delivery->call);
}

static void delivery_resume(struct waiter *waiter) {
    struct delivery *delivery = CONTAINER_OF(waiter, struct delivery, waiter);

    delivery->then(delivery);
}

/* Only a forwarding node gets PEER_MISDIRECTED, which makes it look for the leader again. Another
 * region's shipper would treat any 4xx status as a refusal. */
static void delivery_fail(struct delivery *delivery, enum errc code) {
    const bool is_misdirected = code == ERR_NOT_LEADER && delivery->is_handed_on;

    LOG_DEBUG("peer.replicate", F_STR("from", delivery->region), F_STR("code", errc_name(code)),
              F_I64("errc", code));
    response_send_text(waiter_end(&delivery->waiter),
                       is_misdirected ? PEER_MISDIRECTED : peer_status(code), errc_sentence(code));
}

static void delivery_overdue(struct waiter *waiter) {
    delivery_fail(CONTAINER_OF(waiter, struct delivery, waiter), ERR_OUTCOME_UNKNOWN);
}

static struct inbound_context context_of(struct delivery *delivery) {
    const struct service *service = delivery->waiter.service;
    /* Force is the choice of the sender's users, who have no rights here if it is isolated. */
    const bool ignores_force =
        service->keeps_names || peer_regions_is_isolated(service->regions, delivery->region);

    return (struct inbound_context){.region = service->region,
                                    .peer_region = delivery->region,
                                    .engine = service->engine,
                                    .keyring = service->keyring,
                                    .keeps_names = ignores_force,
                                    .is_trusted =
                                        (service->identity_home != NULL || service->is_witness) &&
                                        peer_regions_trust(service->regions, delivery->region),
                                    .is_witness = service->is_witness,
                                    .is_from_witness = delivery->is_from_witness,
                                    .wants_groups = &delivery->wants_groups,
                                    .world = service->world};
}

/* Audits the rotations that the batch has ended, and the promotions that it reports. The response
 * does not wait for these records, because no client of this region made the request. */
static void delivery_tell(const struct delivery *delivery) {
    const struct service *service = delivery->waiter.service;
    const Redoubt__Result *result = delivery->proposal->result;
    struct buf events;

    if (result->n_ended_rotations == 0 && result->n_promoted == 0) {
        return;
    }
    buf_init(&events, LIMIT_AUDIT_EVENTS);
    service_event_rotations(&events, service, result);
    service_event_promotions(&events, service, delivery->region, result);
    if (service->trail != NULL) {
        trail_tell(service->trail, &events);
    } else {
        buf_fini(&events);
    }
}

static void delivery_answer(struct delivery *delivery) {
    const struct inbound_context context = context_of(delivery);
    struct buf answer;
    enum errc code;

    CRASHPOINT(INBOUND_APPLIED);
    delivery_tell(delivery);
    buf_init(&answer, LIMIT_PEER_BODY);
    code = inbound_answer(&context, delivery->proposal->result, &answer);
    if (code == OK && answer.failed) {
        code = ERR_NO_MEMORY;
    }
    if (code == OK) {
        response_send_raw(waiter_end(&delivery->waiter), answer.data, answer.len);
    } else {
        delivery_fail(delivery, code);
    }
    buf_fini(&answer);
}

static void delivery_propose(struct delivery *delivery);

static void delivery_committed(struct delivery *delivery) {
    const struct proposal *proposal = delivery->proposal;

    if (proposal->code != OK) {
        delivery_fail(delivery, proposal->code);
    } else if (proposal->result->code != OK &&
               !(delivery->is_prerequisite && proposal->result->code == ERR_OUTDATED)) {
        /* The state machine refuses single items, but never a whole batch. */
        delivery_fail(delivery, ERR_INTERNAL_SERVICE);
    } else if (delivery->is_prerequisite) {
        delivery_propose(delivery);
    } else {
        delivery_answer(delivery);
    }
}

static enum errc delivery_prepare(struct delivery *delivery) {
    const struct buf *body = &exchange_request(delivery->waiter.exchange)->body;
    struct inbound_context context = context_of(delivery);
    struct err err = {.code = OK};
    enum errc code;

    context.position = &delivery->position;
    proposal_free(delivery->proposal);
    delivery->proposal = NULL;
    code = inbound_prepare(&context, delivery->region, body->data, body->len, &delivery->proposal,
                           &delivery->is_prerequisite, &err);
    /* Each account in the batch may need a prerequisite command that creates its key. */
    if (code == OK && delivery->is_prerequisite && ++delivery->prerequisites > LIMIT_BATCH_ITEMS) {
        return ERR_INTERNAL_SERVICE;
    }
    return code;
}

static void delivery_submit(struct delivery *delivery) {
    const struct page_position position =
        delivery->is_prerequisite ? (struct page_position){.stream = 0} : delivery->position;

    if (page_is_early(&position) &&
        world_mono_ms(delivery->waiter.service->world) < delivery->held_until_ms) {
        delivery->then = delivery_submit;
        waiter_pause(&delivery->waiter, 1);
        return;
    }
    delivery->then = delivery_committed;
    waiter_propose(&delivery->waiter, &delivery->proposal, 1);
    page_note_proposed(&position); /* only now, so that the next page is proposed after this one */
}

/* Must run after a read barrier. The verdicts are computed from the local state, which must include
 * every acknowledged write. */
static void delivery_propose(struct delivery *delivery) {
    enum errc code = delivery->waiter.ticket.code;

    if (code == OK) {
        code = delivery_prepare(delivery);
    }
    if (code != OK) {
        delivery_fail(delivery, code);
        return;
    }
    delivery->held_until_ms = world_mono_ms(delivery->waiter.service->world) + EARLY_PAGE_MS;
    delivery_submit(delivery);
}

static void delivery_begin(struct waiter *waiter);

static unsigned delivery_time_left(const struct delivery *delivery) {
    const uint64_t now_ms = world_mono_ms(delivery->waiter.service->world);

    return now_ms < delivery->deadline_ms ? (unsigned)(delivery->deadline_ms - now_ms) : 0;
}

/* A leader that is paused would hold the batch until the call's timeout. */
static void delivery_check_leader(struct waiter *waiter) {
    struct delivery *delivery = CONTAINER_OF(waiter, struct delivery, waiter);
    const uint64_t leader = node_leader(waiter->service->node);

    delivery->has_lost_leader = leader != 0 && leader != delivery->call->node;
    if (delivery_time_left(delivery) == 0) {
        delivery_overdue(waiter);
    } else if (delivery->has_lost_leader) {
        peer_client_cancel(waiter->service->peers, delivery->call);
    } else {
        waiter_timer(waiter, LEADER_CHECK_MS, delivery_check_leader);
    }
}

/* Relays the leader's response. A batch may arrive twice, so it can follow a new leader. Any other
 * failure is left to the sender, who sends the batch again. */
static void delivery_handed_on(struct delivery *delivery) {
    const struct peer_call *call = delivery->call;
    /* The leader refuses a sealed node with 403. The shipper would read that as "not a peer". */
    const bool is_refused =
        call->status == 403 && keyring_is_sealed(delivery->waiter.service->keyring);

    if (call->code != OK && delivery->has_lost_leader) {
        delivery->has_lost_leader = false;
        waiter_timer(&delivery->waiter, delivery_time_left(delivery), NULL);
        delivery_begin(&delivery->waiter);
        return;
    }
    if (call->code == OK && call->status != PEER_MISDIRECTED && !is_refused) {
        response_send_bytes(waiter_end(&delivery->waiter), call->status,
                            call->status == 200 ? "application/octet-stream" : "text/plain",
                            call->response.data, call->response.len);
        return;
    }
    LOG_DEBUG("peer.hand_on", F_STR("from", delivery->region), F_I64("status", call->status),
              F_STR("error", call->error));
    delivery_fail(delivery, call->code == ERR_BUSY ? ERR_BUSY : ERR_UNAVAILABLE);
}

static void delivery_hand_on(struct delivery *delivery) {
    const struct buf *body = &exchange_request(delivery->waiter.exchange)->body;
    struct peer_call *call = peer_call_new();

    peer_call_free(delivery->call);
    delivery->call = call;
    if (call != NULL) {
        buf_append(&call->body, body->data, body->len);
    }
    if (call == NULL || call->body.failed) {
        delivery_fail(delivery, ERR_NO_MEMORY);
        return;
    }
    call->region = delivery->waiter.service->region;
    call->node = delivery->waiter.ticket.leader;
    call->path = delivery->path;
    call->content_type = "application/octet-stream";
    call->timeout_ms = LIMIT_REQUEST_MS;
    delivery->then = delivery_handed_on;
    waiter_timer(&delivery->waiter, LEADER_CHECK_MS, delivery_check_leader);
    waiter_call(&delivery->waiter, call);
}

static void delivery_lead(struct delivery *delivery) {
    delivery->then = delivery_propose;
    waiter_read(&delivery->waiter);
}

static void delivery_directed(struct delivery *delivery) {
    const struct ticket *ticket = &delivery->waiter.ticket;

    if (ticket->code != OK) {
        delivery_fail(delivery, ticket->code);
    } else if (ticket->is_self) {
        delivery_lead(delivery);
    } else {
        delivery_hand_on(delivery);
    }
}

static void delivery_begin(struct waiter *waiter) {
    struct delivery *delivery = CONTAINER_OF(waiter, struct delivery, waiter);

    if (node_is_leader(waiter->service->node)) {
        delivery_lead(delivery);
    } else if (delivery->is_handed_on) {
        delivery_fail(delivery, ERR_NOT_LEADER);
    } else {
        delivery->then = delivery_directed;
        waiter_ask(waiter, TICKET_LEADER, 0);
    }
}

static void delivery_start(struct exchange *exchange, const struct service *service,
                           const char *region, bool is_handed_on) {
    static const struct waiter_kind kind = {.resume = delivery_resume,
                                            .overdue = delivery_overdue,
                                            .fini = delivery_fini,
                                            .limit_ms = LIMIT_REQUEST_MS};
    struct delivery *delivery = waiter_new(sizeof(*delivery), &kind, exchange, service);

    if (delivery != NULL) {
        (void)snprintf(delivery->path, sizeof(delivery->path), FOR_PATH "%s", region);
        delivery->region = delivery->path + sizeof(FOR_PATH) - 1;
        delivery->is_handed_on = is_handed_on;
        delivery->is_from_witness = exchange_peer_is_witness(exchange) ||
                                    peer_regions_have_witness(service->regions, region);
        delivery->deadline_ms = world_mono_ms(service->world) + LIMIT_REQUEST_MS;
        waiter_start(&delivery->waiter, delivery_begin);
    }
}

void replicate_handle(struct exchange *exchange, const struct service *service) {
    delivery_start(exchange, service, exchange_peer_region(exchange), false);
}

void replicate_for_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *request = exchange_request(exchange);
    const size_t before = sizeof(FOR_PATH) - 1;
    char region[LIMIT_REGION_NAME + 1] = "";

    if (request->target_len > before && request->target_len - before < sizeof(region) &&
        memcmp(request->target, FOR_PATH, before) == 0) {
        memcpy(region, request->target + before, request->target_len - before);
        region[request->target_len - before] = '\0';
    }
    if (!peer_regions_can_call(service->regions, region)) {
        response_send_text(exchange, 403,
                           "the batch comes from a region that is not a peer of this region");
    } else if (node_trust_admit(exchange, service)) {
        delivery_start(exchange, service, region, true);
    }
}
