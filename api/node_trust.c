#include "api/node_trust.h"

#include "api/peer_status.h"
#include "api/response.h"
#include "net/node_proof.h"

static bool reports_sealed(const struct node_status *status, uint64_t id) {
    const struct node_member *member = node_status_member(status, id);

    return member != NULL && member->is_sealed;
}

enum node_trust node_trust_of(const struct exchange *exchange, const struct service *service) {
    const struct http_request *request = exchange_request(exchange);
    const struct proven_call call = {.from_node = exchange_peer_node(exchange),
                                     .target = request->target,
                                     .target_len = request->target_len,
                                     .body = &request->body};
    size_t len = 0;
    const char *proof = http_header(request, NODE_PROOF_HEADER, &len);
    struct node_status status;

    if (proof != NULL && node_proof_is_valid(service->keyring, &call, proof, len)) {
        return NODE_TRUSTED;
    }
    node_status(service->node, &status);
    if (status.level < LEVEL_OF_NODE_PROOFS) {
        return reports_sealed(&status, call.from_node) ? NODE_REPORTS_SEALED : NODE_TRUSTED;
    }
    return proof != NULL && keyring_is_sealed(service->keyring) ? NODE_UNVERIFIABLE
                                                                : NODE_UNTRUSTED;
}

bool node_trust_admit(struct exchange *exchange, const struct service *service) {
    const enum node_trust trust = node_trust_of(exchange, service);

    if (trust == NODE_UNVERIFIABLE) {
        /* A sealed leader gives up its leadership, so the caller should retry at the next
         * leader. */
        response_send_text(exchange, PEER_MISDIRECTED, "this node is sealed");
        return false;
    }
    if (trust == NODE_UNTRUSTED) {
        response_send_text(exchange, 403, "the calling node has not proven that it is unsealed");
        return false;
    }
    return true;
}
