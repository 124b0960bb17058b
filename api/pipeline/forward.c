#include "api/pipeline/forward.h"

#include "api/peer_status.h"
#include "api/pipeline/request_state.h"
#include "api/pipeline/request_watch.h"
#include "api/routing/request_groups.h"
#include "api/serving/currency.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/node_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORWARD "/v1/forward"
#define TAKEN   "taken="
#define CLIENT  "client="
#define TLS     "tls="
#define PRIMARY "primary="
#define VERSION "version="
#define REFUSED "refused="
#define VOUCH   "vouch="

void forward_path_write(const struct forward_origin *origin, bool to_leader,
                        char out[FORWARD_PATH]) {
    uint8_t bytes[8];
    char digits[2 * sizeof(bytes) + 1];
    char position[2 * sizeof(digits) + sizeof(REFUSED)] = "";
    char vouch[sizeof(digits) + sizeof(VOUCH)] = "";

    if (origin->vouch != 0) {
        (void)snprintf(vouch, sizeof(vouch), "&" VOUCH "%016" PRIx64, origin->vouch);
    }
    if (origin->refused_at.is_set) {
        (void)snprintf(position, sizeof(position), "&" REFUSED "%016" PRIx64 "%016" PRIx64,
                       origin->refused_at.epoch_ms, origin->refused_at.stamp);
    }
    put_be64(bytes, (uint64_t)origin->taken_ms);
    hex_encode(bytes, sizeof(bytes), digits);
    (void)snprintf(out, FORWARD_PATH, FORWARD "?" CLIENT "%s&" TLS "%d%s%s%s%s%s%s", origin->client,
                   origin->is_encrypted ? 1 : 0, to_leader ? "&" TAKEN : "",
                   to_leader ? digits : "", origin->is_for_primary ? "&" PRIMARY "1" : "",
                   origin->seeks_version ? "&" VERSION "1" : "", position, vouch);
}

/* Returns the text between `name` and the next '&' in the query, or NULL. */
static const char *query_value(const struct http_request *call, const char *name, size_t *ret_len) {
    const char *end = call->target + call->target_len;
    const char *at = call->target + call->path_len;
    size_t len = strlen(name);

    while (at < end) {
        const char *next = memchr(at + 1, '&', (size_t)(end - at - 1));
        next = next != NULL ? next : end;
        if ((size_t)(next - at - 1) >= len && memcmp(at + 1, name, len) == 0) {
            *ret_len = (size_t)(next - at - 1) - len;
            return at + 1 + len;
        }
        at = next;
    }
    return NULL;
}

void forward_path_read(const struct http_request *call, struct forward_origin *origin) {
    uint8_t bytes[8];
    uint8_t position[16];
    size_t len;
    const char *text = query_value(call, TAKEN, &len);

    if (text != NULL && len == 2 * sizeof(bytes) && hex_decode(text, len, bytes, sizeof(bytes))) {
        origin->taken_ms = (int64_t)get_be64(bytes);
    }
    text = query_value(call, CLIENT, &len);
    if (text != NULL && len <= FORWARD_ADDRESS) {
        memcpy(origin->client, text, len);
        origin->client[len] = '\0';
    }
    text = query_value(call, TLS, &len);
    if (text != NULL && len == 1) {
        origin->is_encrypted = text[0] == '1';
    }
    text = query_value(call, PRIMARY, &len);
    if (text != NULL && len == 1) {
        origin->is_for_primary = text[0] == '1';
    }
    origin->seeks_version |= query_value(call, VERSION, &len) != NULL;
    text = query_value(call, VOUCH, &len);
    if (text != NULL && len == 2 * sizeof(bytes) && hex_decode(text, len, bytes, sizeof(bytes))) {
        origin->vouch = get_be64(bytes);
    }
    text = query_value(call, REFUSED, &len);
    if (text != NULL && len == 2 * sizeof(position) &&
        hex_decode(text, len, position, sizeof(position))) {
        origin->refused_at = (struct directory_position){
            .is_set = true, .epoch_ms = get_be64(position), .stamp = get_be64(position + 8)};
    }
}

/* These timeouts exceed the receiver's own, so that the receiver's error arrives first. A leader
 * gives up after LIMIT_REQUEST_MS. A node of another region must first find its leader. */
enum {
    LEADER_MS = LIMIT_REQUEST_MS + LIMIT_PEER_CONNECT_MS,
    REGION_MS = LIMIT_ELECTION_WAIT_MS + LEADER_MS + LIMIT_PEER_CONNECT_MS,
    /* If this region can answer for a member of a failover group, it waits only this long. */
    FALLBACK_MS = LIMIT_PEER_CONNECT_MS + 1000,
    LOOK_MS = 100,
    /* The time to keep waiting for a node that no longer leads. An election should be over by then.
     * A leader that hands over still answers its open requests, but on a busy machine the answers
     * may arrive after its successor is known. */
    DEPOSED_MS = 1000,
};

static bool is_to_leader(const struct request *request) {
    return request->route.kind == ROUTE_NODE;
}

static bool is_to_primary(const struct request *request) {
    return request->route.kind == ROUTE_PRIMARY;
}

/* A linearizable read can simply be repeated at the new primary. A primary that has been silent
 * for seconds has no answer on its way. */
static uint64_t grace_ms(const struct request *request) {
    return is_to_primary(request) &&
                   (request->op->class == OP_READ || currency_has_cut(request->service->currency) ||
                    currency_is_silent(request->service->currency, request->route.region))
               ? 0
               : DEPOSED_MS;
}

/* Sends this node's own reply to a read that was forwarded only to store LastAccessedDate. The call
 * goes on, so that the date is still stored. Cancelling would also close the call's connection, and
 * the handshakes for new ones would slow a busy leader down further. */
static void answer_without_the_leader(struct request *request) {
    request->abandoned_call = request->call;
    request->call = NULL;
    (void)request_next(request, AT_RECORD);
    request->waiter.kind->resume(&request->waiter);
}

static bool is_target_lost(const struct request *request) {
    if (is_to_primary(request)) {
        return request_primary_is_lost(request);
    }
    if (is_to_leader(request)) {
        return node_leader(request->service->node) != request->route.node;
    }
    return currency_is_silent(request->service->currency, request->route.region);
}

/* Runs periodically during a forwarded call, and cancels it if its target is silent, no longer the
 * leader, or no longer the group's primary. An unsent request then goes to the successor. A request
 * that was sent may have been executed, so it fails with ERR_OUTCOME_UNKNOWN; only a client with a
 * ClientRequestToken can retry safely. */
static void look_again(struct waiter *waiter) {
    struct request *request = CONTAINER_OF(waiter, struct request, waiter);
    uint64_t now_ms = world_mono_ms(request->service->world);

    CHECK(request->step == AT_AWAIT_PEER);
    if (!is_target_lost(request)) {
        request->route.deposed_ms = 0;
    } else if (request->route.deposed_ms == 0) {
        request->route.deposed_ms = now_ms;
    }
    if (request->route.deposed_ms != 0 && now_ms - request->route.deposed_ms >= grace_ms(request)) {
        peer_client_cancel(request->service->peers, request->call); /* this completes the wait */
    } else if (request->answer_by_ms != 0 && now_ms >= request->answer_by_ms + LOOK_MS) {
        answer_without_the_leader(request);
    } else {
        waiter_timer(waiter, LOOK_MS, look_again);
    }
}

/* `is_unsent` means that the other region cannot have executed the request. Changes of identities
 * have no idempotency token, so their error asks the client to check before it retries. */
static enum step_result region_failed(struct request *request, bool is_unsent) {
    if (aws_services[request->wire.service].is_regional) {
        const bool had_no_effect = is_unsent || request->op->class == OP_READ;

        /* A region with other identities is no alternative, because its names mean other users. */
        request->has_lost_region =
            had_no_effect && service_shares_identities(request->service, request->route.region);
        return request_fail(request, had_no_effect ? ERR_REGION_UNREACHABLE : ERR_OUTCOME_UNKNOWN);
    }
    if (request->wire.service == AWS_SIGNIN) {
        return request_fail(request, err_set(&request->err, ERR_REGION_UNREACHABLE,
                                             "The authorization code comes from the region %s, "
                                             "which does not answer. Log in again.",
                                             request->route.region));
    }
    (void)err_set(&request->err, ERR_REGION_UNREACHABLE,
                  "Identities are managed in the home region %s, which %s", request->route.region,
                  is_unsent ? "this node cannot reach. Try again."
                            : "has not answered. The change may have been made. " TASK_CHECK_FIRST);
    return request_fail(request, ERR_REGION_UNREACHABLE);
}

/* The read was forwarded only to store LastAccessedDate. Send this node's own reply instead. */
static enum step_result answer_here(struct request *request) {
    peer_call_free(request->call);
    request->call = NULL;
    return request_next(request, AT_RECORD);
}

static struct peer_call *new_call(const struct request *request) {
    struct peer_call *call = peer_call_new();

    if (call == NULL) {
        return NULL;
    }
    buf_init(&call->body, LIMIT_PEER_BODY);
    http_request_write(&call->body, request->http, NULL);
    if (call->body.failed) {
        peer_call_free(call);
        return NULL;
    }
    return call;
}

/* --- administrative operations --- */

/* Returns true if the request is forwarded in the plain protocol (api/protocol/admin_wire.h). A
 * signed request goes to another region unchanged, so that the signature can be verified there. */
static bool travels_plain(const struct request *request) {
    return request_is_plain(request) ||
           (request_is_administration(request) && is_to_leader(request));
}

/* A call that another node answers from its own state gets a shorter timeout than a task. */
static unsigned plain_timeout_ms(const struct request *request) {
    if (!is_to_leader(request)) {
        return request->is_deactivation ? DEACTIVATION_MS : LIMIT_PEER_CALL_MS;
    }
    return request->task->site == RUNS_AT_LEADER_IF_ANY ? LIMIT_PEER_CONNECT_MS
           : request->task->site == RUNS_AT_NAMED_NODE  ? LIMIT_ELECTION_WAIT_MS
                                                        : LIMIT_ADMIN_MS;
}

static enum step_result forward_plain(struct request *request) {
    struct task *task = request->task;
    const struct task_call spec = {.region = is_to_leader(request) ? NULL : request->route.region,
                                   .node = request->route.node,
                                   .op = request->op,
                                   .in = request->in,
                                   .timeout_ms = plain_timeout_ms(request),
                                   .names_caller = true};

    task->call = task_call_new(task, &spec);
    if (task->call == NULL) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    waiter_call(&request->waiter, task->call);
    return request_wait(request, AT_AWAIT_PEER);
}

static enum errc home_failed(struct request *request, const struct peer_call *call) {
    if (call->code == OK) {
        return err_set(&request->err, ERR_INVALID_REQUEST,
                       "Identities are managed in the home region %s, which refused this request "
                       "from %s (HTTP status %d). Run the command on a node of %s.",
                       request->route.region, request->service->region, call->status,
                       request->route.region);
    }
    return err_set(&request->err, call->is_unsent ? ERR_UNAVAILABLE : ERR_OUTCOME_UNKNOWN,
                   "Identities are managed in the home region %s, which %s", request->route.region,
                   call->is_unsent
                       ? "this node cannot reach. Try again."
                       : "has not answered. The change may have been made. " TASK_CHECK_FIRST);
}

static enum errc node_failed(struct request *request, const struct peer_call *call) {
    const bool may_be_done = call->code != OK && !call->is_unsent && request->op->class == OP_WRITE;

    return err_set(&request->err, may_be_done ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE,
                   "Node %016" PRIx64 " of %s %s. %s", request->route.node,
                   request->service->region,
                   call->is_unsent ? "cannot be reached" : "did not answer",
                   may_be_done ? "The change may have been made. " TASK_CHECK_FIRST
                               : "Check it with `redoubt node list`, and try again.");
}

static enum step_result plain_answered(struct request *request) {
    struct task *task = request->task;
    const struct peer_call *call = task->call;
    const bool has_answer =
        call->code == OK && call->response.len > 0 && call->response.data[0] == '{';
    enum errc code = OK;

    if (call->code == ERR_BUSY) {
        code = ERR_BUSY;
    } else if (!has_answer) {
        code = is_to_leader(request) ? node_failed(request, call) : home_failed(request, call);
    } else if (call->status != 200) {
        code = admin_error_read(call->status, &call->response, &request->err);
    }
    if (code != OK && task->site == RUNS_AT_LEADER_IF_ANY) {
        return request_next(request, AT_BARRIER);
    }
    if (is_to_leader(request) && task_runs_at_leader(task) && code != ERR_BUSY &&
        (code == ERR_NOT_LEADER || call->is_unsent)) {
        buf_fini(&task->call->body); /* the call itself stays until the request ends */
        buf_fini(&task->call->response);
        return request_next(request, AT_FIND_LEADER);
    }
    task->is_relayed = has_answer;
    if (code != OK) {
        return request_fail(request, code);
    }
    task->is_committed = request->op->class == OP_WRITE;
    buf_reset(&request->body);
    buf_append(&request->body, call->response.data, call->response.len);
    return request->body.failed ? request_fail(request, ERR_NO_MEMORY)
                                : request_next(request, AT_RECORD);
}

/* --- the steps --- */

enum step_result step_forward(struct request *request) {
    enum step_result result;

    if (request->watch != NULL && request_watch_stays(request, &result)) {
        return result;
    }
    if (travels_plain(request)) {
        return forward_plain(request);
    }
    /* An administrator's command moves to another region only if it has certainly had no effect. */
    if (request->task != NULL && request->route.kind == ROUTE_REGION && is_target_lost(request)) {
        return region_failed(request, true);
    }
    struct peer_call *call = new_call(request);

    request->call = call;
    if (call == NULL) {
        return request->answer_by_ms != 0 ? answer_here(request)
                                          : request_fail(request, ERR_NO_MEMORY);
    }
    struct forward_origin origin = request->origin;

    if (is_to_primary(request)) {
        origin.seeks_version = request->op->class == OP_READ && request->reach != REACH_GROUP;
        origin.is_for_primary = !origin.seeks_version;
        origin.vouch = request->route.vouch;
    }
    origin.refused_at = request->route.refused_at;
    forward_path_write(&origin, is_to_leader(request), request->forward_path);
    call->region = is_to_leader(request) ? request->service->region : request->route.region;
    call->node = request->route.node;
    call->path = request->forward_path;
    call->content_type = "application/octet-stream";
    call->is_forward = true;
    call->is_optional = request->answer_by_ms != 0;
    call->send_once = request->op == NULL || request->op->class != OP_READ;
    call->timeout_ms = is_to_leader(request)                         ? LEADER_MS
                       : request->is_deactivation                    ? DEACTIVATION_MS
                       : request->route.kind == ROUTE_REGION_OR_HERE ? FALLBACK_MS
                                                                     : REGION_MS;
    waiter_timer(&request->waiter, LOOK_MS,
                 look_again); /* replaces the deadline; the call has its own timeout */
    waiter_call(&request->waiter, call);
    return request_wait(request, AT_AWAIT_PEER);
}

/* Returns true if the request had no effect: it was not sent, or the listener refused it. */
static bool is_undone(const struct peer_call *call) {
    return call->code == OK ? call->status < 500 : call->is_unsent;
}

/* The call to the leader has failed. Retry only if the leader cannot have executed the request. */
static enum step_result leader_failed(struct request *request) {
    const struct peer_call *call = request->call;

    if (call->code == OK ? call->status == PEER_MISDIRECTED : call->is_unsent) {
        return request_next(request, AT_FIND_LEADER);
    }
    if (call->code == OK && call->status < 500) {
        return request_unavailable(request); /* the leader's listener refused this node */
    }
    return request->reach == REACH_GROUP ? request_next(request, AT_FIND_LEADER)
                                         : request_fail(request, ERR_OUTCOME_UNKNOWN);
}

/* The leader runs a forwarded read again, and may refuse it, for example under a rate limit. */
static bool is_success(const struct peer_call *call) {
    return peer_call_relays(call, "HTTP/1.1 200 ");
}

/* Handles the outcome of a signed change that was forwarded to the identities' home region. */
static enum step_result home_answered(struct request *request) {
    static const char wrong_scope[] = "Credential should be scoped to a valid Region";
    const struct peer_call *call = request->call;
    const struct buf *response = &call->response;

    if (call->code != OK || call->status != 200 || response->len == 0) {
        return request_fail(request, home_failed(request, call));
    }
    if (!is_success(call) &&
        memmem(response->data, response->len, wrong_scope, strlen(wrong_scope)) != NULL) {
        return request_fail(
            request,
            err_set(&request->err, ERR_INVALID_REQUEST,
                    "Identities are managed in the home region %s, which refuses requests "
                    "signed for %s. The home region runs an earlier release, or the two "
                    "regions do not share identities. Sign the request for %s.",
                    request->route.region, request->service->region, request->route.region));
    }
    return request_next(request, AT_RECORD);
}

enum step_result step_await_peer(struct request *request) {
    const struct peer_call *call = request->call;

    if (travels_plain(request)) {
        return plain_answered(request);
    }
    waiter_stop_timer(&request->waiter);
    if (request_is_administration(request)) {
        return home_answered(request);
    }
    if (is_to_primary(request)) {
        return request_primary_answered(request);
    }
    if (request_member_is_silent(request)) {
        return request_stand_in(request);
    }
    if (call->code == OK && call->status == 200 &&
        (request->answer_by_ms == 0 || is_success(call))) {
        return request_next(request, AT_RECORD);
    }
    LOG_DEBUG("request.forward", F_STR("request", request->id),
              F_STR("region", request->route.region), F_NODE("node", request->route.node),
              F_I64("status", call->status), F_STR("error", call->error));
    if (request->answer_by_ms != 0) {
        return answer_here(request);
    }
    if (call->code == ERR_BUSY) {
        return request_fail(request, ERR_BUSY);
    }
    return is_to_leader(request) ? leader_failed(request) : region_failed(request, is_undone(call));
}
