/* After a read barrier, the store is scanned in turns, so that the worker serves other requests
 * meanwhile. */
#include "api/peer/compare_endpoint.h"

#include "api/waiter.h"
#include "replication/compare.h"

struct inquiry {
    struct waiter waiter; /* the first member */
    struct compare_listing *listing;
};

static void inquiry_fini(struct waiter *waiter) {
    compare_listing_free(CONTAINER_OF(waiter, struct inquiry, waiter)->listing);
}

static struct compare_eyes eyes_of(const struct waiter *waiter, const struct view *view) {
    return (struct compare_eyes){.region = waiter->service->region,
                                 .other = exchange_peer_region(waiter->exchange),
                                 .view = view,
                                 .keyring = waiter->service->keyring};
}

static void inquiry_answer(struct waiter *waiter) {
    const struct inquiry *inquiry = CONTAINER_OF(waiter, struct inquiry, waiter);
    struct buf answer;

    buf_init(&answer, LIMIT_COMPARE_DECODE);
    compare_listing_write(inquiry->listing, waiter->service->region, &answer);
    waiter_answer(waiter, OK, &answer);
    buf_fini(&answer);
}

static enum errc look(struct waiter *waiter, bool *ret_is_done) {
    const struct inquiry *inquiry = CONTAINER_OF(waiter, struct inquiry, waiter);
    struct view *view = view_new(waiter->service->engine);
    const struct compare_eyes eyes = eyes_of(waiter, view);
    struct err err;
    enum errc code = view == NULL
                         ? ERR_NO_MEMORY
                         : compare_listing_go_on(inquiry->listing, &eyes, ret_is_done, &err);

    view_free(view);
    return code;
}

/* Runs after the read barrier and after each pause. waiter->ticket has the barrier's result. */
static void inquiry_go_on(struct waiter *waiter) {
    enum errc code = waiter->ticket.code;
    bool is_done = false;

    if (code == OK) {
        code = look(waiter, &is_done);
    }
    if (code != OK) {
        waiter_answer(waiter, code, NULL);
    } else if (is_done) {
        inquiry_answer(waiter);
    } else {
        waiter_pause(waiter, 0);
    }
}

static void inquiry_begin(struct waiter *waiter) {
    struct inquiry *inquiry = CONTAINER_OF(waiter, struct inquiry, waiter);
    const struct buf *body = &exchange_request(waiter->exchange)->body;
    const struct compare_eyes eyes = eyes_of(waiter, NULL);
    struct err err;
    enum errc code = compare_listing_new(&eyes, body->data, body->len, &inquiry->listing, &err);

    if (code == OK) {
        waiter_read(waiter); /* the list must include every acknowledged batch */
    } else {
        waiter_answer(waiter, code, NULL);
    }
}

void compare_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = inquiry_go_on,
                                            .overdue = waiter_give_up,
                                            .fini = inquiry_fini,
                                            .limit_ms = LIMIT_REQUEST_MS,
                                            .event = "peer.compare"};
    struct inquiry *inquiry = waiter_new(sizeof(*inquiry), &kind, exchange, service);

    if (inquiry != NULL) {
        waiter_start(&inquiry->waiter, inquiry_begin);
    }
}
