/* The steps NOTE_READ and AWAIT_NOTE, which store LastAccessedDate when a secret is read for the
 * first time on a day. */
#include "api/pipeline/request_state.h"
#include "base/log.h"

/* Only the leader can store the date, so a follower forwards the whole request. If forwarding or
 * storing fails, there is no retry: the read still succeeds, with the reply that was already
 * built. */
enum step_result step_note_read(struct request *request) {
    const struct service *service = request->service;

    request->answer_by_ms = world_mono_ms(service->world) + NOTE_MS;
    if (!node_is_leader(service->node)) {
        const uint64_t leader = node_leader(service->node);

        return leader == 0 || request->from == FROM_NODE
                   ? request_next(request, AT_RECORD)
                   : request_forward(request, route_to_node(leader));
    }
    request->proposal = proposal_new(COMMAND_SECRETS_TOUCH, &request->context.first_reads->base);
    if (request->proposal == NULL) {
        return request_next(request, AT_RECORD);
    }
    waiter_timer(&request->waiter, NOTE_MS, NULL); /* replaces the request's deadline */
    waiter_first_read(&request->waiter, request->proposal);
    return request_wait(request, AT_AWAIT_NOTE);
}

enum step_result step_await_note(struct request *request) {
    if (request->proposal->code != OK) {
        LOG_DEBUG("request.undated", F_STR("request", request->id),
                  F_STR("error", errc_name(request->proposal->code)));
    }
    return request_next(request, AT_RECORD);
}
