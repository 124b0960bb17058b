#include "api/peer/touch_endpoint.h"

#include "api/node_trust.h"
#include "api/peer_status.h"
#include "api/response.h"
#include "base/limits.h"

enum { TOUCHES_MAX = LIMIT_BATCH_GET * 2048 };

static enum errc propose_touches(struct node *node, const struct buf *body) {
    Redoubt__SecretsTouch *message = NULL;
    struct proposal *proposal;
    enum errc code;

    if (!node_is_leader(node)) {
        return ERR_NOT_LEADER;
    }
    if (body->len <= TOUCHES_MAX) {
        message = redoubt__secrets_touch__unpack(NULL, body->len, body->data);
    }
    if (message == NULL || message->n_items == 0 || message->n_items > LIMIT_BATCH_GET) {
        redoubt__secrets_touch__free_unpacked(message, NULL);
        return ERR_MALFORMED;
    }
    proposal = proposal_new(COMMAND_SECRETS_TOUCH, &message->base);
    redoubt__secrets_touch__free_unpacked(message, NULL);
    if (proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    proposal->done_cb = proposal_free;
    code = node_propose(node, proposal);
    if (code != OK) {
        proposal_free(proposal);
    }
    return code;
}

void touch_handle(struct exchange *exchange, const struct service *service) {
    enum errc code;

    if (!node_trust_admit(exchange, service)) {
        return;
    }
    code = propose_touches(service->node, &exchange_request(exchange)->body);
    if (code == OK) {
        response_send_text(exchange, 200, "taken");
    } else {
        response_send_text(exchange, code == ERR_NOT_LEADER ? PEER_MISDIRECTED : peer_status(code),
                           errc_sentence(code));
    }
}
