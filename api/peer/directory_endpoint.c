/* Serves one page of the identity directory to a peer region, after a read barrier. The page
 * includes the secrets of access keys, so it is served only if [identity] home is set. */
#include "api/peer/directory_endpoint.h"

#include "api/response.h"
#include "api/waiter.h"
#include "replication/directory_page.h"

static enum errc write_page(const struct waiter *waiter, struct buf *page) {
    const struct service *service = waiter->service;
    const struct buf *ask = &exchange_request(waiter->exchange)->body;
    struct view *view = view_new(service->engine);
    const struct directory_eyes eyes = {.region = service->region,
                                        .view = view,
                                        .keyring = service->keyring,
                                        .setting = service->identity_home};
    enum errc code = ERR_NO_MEMORY;

    if (view != NULL) {
        code = directory_ask_answer(&eyes, ask->data, ask->len, page);
    }
    view_free(view);
    return code;
}

static void answer(struct waiter *waiter) {
    enum errc code = waiter->ticket.code;
    struct buf page;

    buf_init(&page, DIRECTORY_PAGE_MAX);
    if (code == OK) {
        code = write_page(waiter, &page);
    }
    waiter_answer(waiter, code, &page);
    buf_fini(&page);
}

void directory_handle(struct exchange *exchange, const struct service *service) {
    static const struct waiter_kind kind = {.resume = answer,
                                            .overdue = waiter_give_up,
                                            .limit_ms = LIMIT_REQUEST_MS,
                                            .event = "peer.directory"};
    struct waiter *waiter;

    if (service->identity_home == NULL) {
        response_send_text(exchange, 403,
                           "this region does not share its identities: [identity] home is not set");
        return;
    }
    waiter = waiter_new(sizeof(*waiter), &kind, exchange, service);
    if (waiter != NULL) {
        waiter_start(waiter, waiter_read);
    }
}
