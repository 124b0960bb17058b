/* The steps that find the leader. The request is then forwarded, or continues on this node if this
 * node has become the leader. */
#include "api/pipeline/request_state.h"

enum {
    /* A retry pauses so that an election or a transfer from another region can finish. The random
     * part keeps many requests from retrying together. */
    PAUSE_MS = 20,
    PAUSE_MORE_MS = 31,
};

enum step_result request_pause(struct request *request, enum step step) {
    uint8_t more;

    world_random(request->service->world, &more, sizeof(more));
    waiter_pause(&request->waiter, PAUSE_MS + more % PAUSE_MORE_MS);
    return request_wait(request, step);
}

/* A request gets here only if its earlier attempts had no effect, so they can be discarded. */
enum step_result step_find_leader(struct request *request) {
    uint64_t now_ms = world_mono_ms(request->service->world);

    proposal_free(request->proposal);
    request->proposal = NULL;
    peer_call_free(request->call);
    request->call = NULL;
    if (request->n_answers > 0) { /* another region may have done its part of the write */
        return request_fail(request, ERR_OUTCOME_UNKNOWN);
    }
    if (request->from == FROM_NODE) {
        return request_fail(request, ERR_NOT_LEADER); /* the forwarding node retries */
    }
    if (request->search_until_ms == 0) {
        request->search_until_ms = now_ms + LIMIT_ELECTION_WAIT_MS;
        return request_next(request, AT_ASK_LEADER);
    }
    return now_ms >= request->search_until_ms ? request_unavailable(request)
                                              : request_pause(request, AT_ASK_LEADER);
}

enum step_result step_ask_leader(struct request *request) {
    waiter_ask(&request->waiter, TICKET_LEADER, request->search_until_ms);
    return request_wait(request, AT_AWAIT_LEADER);
}

enum step_result step_await_leader(struct request *request) {
    const struct ticket *ticket = &request->waiter.ticket;

    /* A forwarded request does not wait for a leader, so it gets no answer during a handover. */
    if (ticket->code != OK && ticket->code != ERR_BUSY && request->from == FROM_NODE) {
        return request_fail(request, ERR_NOT_LEADER);
    }
    if (ticket->code != OK) {
        return request_unanswered(request);
    }
    if (ticket->is_self) {
        return request_next(request, request->op->class == OP_WRITE && request->task == NULL
                                         ? AT_PREPARE
                                         : AT_BARRIER);
    }
    if (request->from == FROM_NODE) {
        return request_fail(request, ERR_NOT_LEADER);
    }
    return request_forward(request, route_to_node(ticket->leader));
}
