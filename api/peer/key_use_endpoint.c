#include "api/peer/key_use_endpoint.h"

#include "api/node_trust.h"
#include "api/peer_status.h"
#include "api/response.h"
#include "api/waiter.h"
#include "base/shifted_world.h"

enum { MESSAGE_MAX = 512 * ACCESS_KEY_USES_BATCH }; /* one use takes fewer than 400 bytes */

/* The asker retries by itself and reports a lasting failure, so a refusal is not logged here. */
static void refuse(struct exchange *exchange, enum errc code) {
    response_send_text(exchange, peer_status(code), errc_sentence(code));
}

static void give_up(struct waiter *waiter) {
    refuse(waiter_end(waiter), ERR_UNAVAILABLE);
}

static void send_page(struct waiter *waiter) {
    const struct service *service = waiter->service;
    const struct buf *ask = &exchange_request(waiter->exchange)->body;
    struct view *view = view_new(service->engine);
    const struct key_use_site site = {
        .region = service->region,
        .view = view,
        .regions = service->regions,
        .real_ms = world_real_ms(service->world),
        .shares =
            service->identity_home != NULL &&
            !peer_regions_is_isolated(service->regions, exchange_peer_region(waiter->exchange))};
    enum errc code = view != NULL ? waiter->ticket.code : ERR_NO_MEMORY;
    AUTO(buf_fini) struct buf page;

    buf_init(&page, MESSAGE_MAX);
    code = code == OK ? key_use_page_write(&site, ask->data, ask->len, &page) : code;
    view_free(view);
    if (code == OK) {
        waiter_answer(waiter, OK, &page);
    } else {
        refuse(waiter_end(waiter), code);
    }
}

/* The read barrier makes a region without a quorum, which cannot store uses, count as unheard. */
void key_uses_page_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {
        .resume = send_page, .overdue = give_up, .limit_ms = LIMIT_REQUEST_MS};
    struct waiter *waiter = waiter_new(sizeof(*waiter), &kind, exchange, service);

    if (waiter != NULL) {
        waiter_start(waiter, waiter_read);
    }
}

struct storing {
    struct waiter waiter; /* must be the first member */
    struct proposal *proposal;
};

static void propose(struct waiter *waiter) {
    struct storing *storing = CONTAINER_OF(waiter, struct storing, waiter);
    const struct buf *body = &exchange_request(waiter->exchange)->body;
    Redoubt__AccessKeyUses *uses =
        body->len <= MESSAGE_MAX ? redoubt__access_key_uses__unpack(NULL, body->len, body->data)
                                 : NULL;
    const bool is_valid = uses != NULL && uses->source == NULL;

    if (is_valid) {
        storing->proposal = proposal_new(COMMAND_ACCESS_KEY_USES, &uses->base);
    }
    redoubt__access_key_uses__free_unpacked(uses, NULL);
    if (storing->proposal == NULL) {
        refuse(waiter_end(waiter), is_valid ? ERR_NO_MEMORY : ERR_MALFORMED);
    } else {
        waiter_propose(waiter, &storing->proposal, 1);
    }
}

static void send_outcome(struct waiter *waiter) {
    const struct proposal *proposal = CONTAINER_OF(waiter, struct storing, waiter)->proposal;
    const enum errc code =
        proposal->code != OK ? proposal->code : (enum errc)proposal->result->code;

    if (code == OK) {
        response_send_text(waiter_end(waiter), 200, "stored");
    } else {
        refuse(waiter_end(waiter), code);
    }
}

static void storing_fini(struct waiter *waiter) {
    proposal_free(CONTAINER_OF(waiter, struct storing, waiter)->proposal);
}

void key_uses_store_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = send_outcome,
                                            .overdue = give_up,
                                            .fini = storing_fini,
                                            .limit_ms = LIMIT_REQUEST_MS};

    if (!node_trust_admit(exchange, service)) {
        return;
    }
    struct storing *storing = waiter_new(sizeof(*storing), &kind, exchange, service);

    if (storing != NULL) {
        waiter_start(&storing->waiter, propose);
    }
}
