#include "api/peer/settings_endpoint.h"

#include "api/identity_home.h"
#include "api/response.h"
#include "api/serving/verdict.h"
#include "replication/wire.h"

void witness_settings_handle(struct exchange *exchange, const struct service *service) {
    AUTO(shared_settings_fini) struct shared_settings stored = {.of_all = NULL};
    Redoubt__WitnessSettings message = REDOUBT__WITNESS_SETTINGS__INIT;
    AUTO(buf_fini) struct buf body;
    struct identity_home home;

    buf_init(&body, WITNESS_SETTINGS_MAX);
    if (serving_verdict(service, NULL, LACKS_SETTINGS | HOLDS_SECRETS) != NULL ||
        identity_home_find(service, &home) != OK || home.region[0] != '\0') {
        response_send_text(exchange, 409, "this region is not the home of the identities");
        return;
    }
    struct view *view = view_new(service->engine);
    const bool is_read =
        view != NULL && shared_settings_read(view, exchange_peer_region(exchange), &stored) == OK;

    view_free(view);
    shared_settings_narrow(&stored);
    message.of_all = stored.of_all;
    message.of_region = stored.of_region;
    if (is_read && wire_append(&body, &message.base)) {
        response_send_raw(exchange, body.data, body.len);
    } else {
        response_send_no_memory(exchange);
    }
}
