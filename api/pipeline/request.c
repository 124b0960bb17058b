#include "api/request.h"

#include "api/node_trust.h"
#include "api/peer_status.h"
#include "api/pipeline/forward.h"
#include "api/pipeline/request_state.h"
#include "api/protocol/cure.h"
#include "api/protocol/error_body.h"
#include "api/protocol/rest.h"
#include "api/protocol/xml_reply.h"
#include "api/request_metrics.h"
#include "api/response.h"
#include "api/routing/request_current.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_majority.h"
#include "api/routing/request_member.h"
#include "api/serving/currency.h"
#include "api/serving/health.h"
#include "api/unserved.h"
#include "base/log.h"
#include "base/shifted_world.h"
#include "net/member_headers.h"

#include <stdio.h>
#include <string.h>

struct step_row {
    enum step_result (*run)(struct request *request);
    uint64_t next; /* a bit for each step that may follow */
};

#define TO(symbol) (UINT64_C(1) << AT_##symbol)
static const struct step_row step_rows[] = {
#define X(symbol, function, next) [AT_##symbol] = {(function), (next)},
#include "api/pipeline/request_steps.def"
#undef X
};

/* --- running a request --- */

static struct request *request_of(struct waiter *waiter) {
    return CONTAINER_OF(waiter, struct request, waiter);
}

static void request_fini(struct waiter *waiter) {
    struct request *request = request_of(waiter);

    proposal_free(request->proposal);
    peer_call_free(request->call);
    peer_call_free(request->abandoned_call);
    buf_fini(&request->body);
    arena_fini(&request->arena);
    if (request->from != FROM_CLIENT) {
        http_request_fini(&request->own_http);
    }
}

static void request_run(struct waiter *waiter) {
    struct request *request = request_of(waiter);
    enum step_result result;

    do {
        const struct step_row *row = &step_rows[request->step];
        result = row->run(request);
        CHECK((row->next & UINT64_C(1) << request->step) != 0);
    } while (result == STEP_MORE);
}

static void request_overdue(struct waiter *waiter) {
    struct request *request = request_of(waiter);

    if (request->step == AT_AWAIT_BARRIER || request->step == AT_AWAIT_MAJORITY) {
        (void)request_majority_overdue(request);
    } else if (request_is_administration(request)) {
        const bool is_change = request->op->class == OP_WRITE;

        (void)request_fail(
            request, err_set(&request->err, is_change ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE,
                             "The operation did not finish within %d seconds. %s",
                             LIMIT_ADMIN_MS / 1000, is_change ? TASK_CHECK_FIRST : "Try again."));
    } else if (request->step == AT_AWAIT_NOTE) {
        (void)request_next(request, AT_RECORD); /* the read succeeds without its date */
    } else if ((request->step == AT_AWAIT_COMMIT && !request->is_prerequisite) ||
               request->step == AT_AWAIT_COPY || request->n_answers > 0) {
        (void)request_fail(request, ERR_OUTCOME_UNKNOWN);
    } else { /* at most a prerequisite command was proposed, so the write has not happened */
        (void)request_unavailable(request);
    }
    request_run(waiter);
}

static void request_late(struct waiter *waiter) {
    const struct request *request = request_of(waiter);

    LOG_DEBUG("request.late", F_STR("request", request->id), F_STR("op", request->wire.op_name));
}

/* --- the answer --- */

/* A 503 for an unauthenticated request is not a warning. Requests for another region are forwarded
 * unverified, so anybody could fill the log while that region is down. The shipper logs the
 * outage. */
static bool is_worth_a_warning(const struct request *request) {
    return request->code != OK && request->code != ERR_NOT_LEADER &&
           request->code != ERR_NOT_CURRENT && !request_missed_primary(request) &&
           !request_is_administration(request) && errc_http_status(request->code) >= 500 &&
           (request->caller != NULL || errc_http_status(request->code) != 503);
}

static void log_outcome(const struct request *request, uint64_t ms) {
    const char *name = errc_name(request->code);

    if (!is_worth_a_warning(request)) {
        LOG_DEBUG("request.done", F_STR("request", request->id), F_STR("op", request->wire.op_name),
                  F_STR("code", name), F_U64("ms", ms));
    } else if (errc_http_status(request->code) == 503) {
        LOG_WARN("request.unavailable", F_STR("request", request->id),
                 F_STR("op", request->wire.op_name), F_I64("errc", request->code),
                 F_STR("error", request->err.message), F_U64("ms", ms));
    } else {
        LOG_ERROR("request.failed", F_STR("request", request->id),
                  F_STR("op", request->wire.op_name), F_I64("errc", request->code),
                  F_STR("error", request->err.message), F_U64("ms", ms));
    }
}

/* An operation may return only the modelled exceptions that it declares, because clients generate
 * code from that list. */
static void check_declared(const struct request *request, enum errc code) {
#ifndef NDEBUG
    if (request->op != NULL && request->task == NULL && errc_is_modelled(code) &&
        code != ERR_INTERNAL_SERVICE) {
        const enum errc *declared = request->op->errors;
        while (*declared != OK && *declared != code) {
            declared++;
        }
        CHECK(*declared == code);
    }
#endif
}

enum errc request_public_error(const struct request *request, const char **ret_message) {
    enum errc code = error_public(request->code);

    if (request_is_administration(request)) {
        *ret_message = request->err.message;
        return request->code == ERR_MALFORMED ? ERR_INVALID_PARAMETER
               : request->code == ERR_LEVEL   ? ERR_INVALID_REQUEST
                                              : code;
    }
    /* Internal errors get a default message, which reveals no details. */
    *ret_message = code == request->code && code != ERR_INTERNAL_SERVICE ? request->err.message
                                                                         : errc_sentence(code);
    return code;
}

/* Answers a request for an AWS service that this server lacks. Returns false for other requests. */
static bool send_unserved(struct request *request, struct exchange *exchange) {
    char headers[UNSERVED_HEADERS];
    struct http_response response;

    buf_reset(&request->body);
    if (request->op != NULL || request->from != FROM_CLIENT ||
        errc_http_status(request->code) >= 500 ||
        !unserved_answer(request->http, request->id, &request->body, headers, &response) ||
        request->body.failed) {
        return false;
    }
    exchange_reply(exchange, &response);
    return true;
}

/* The headers about failover groups depend on the secret. A caller who was not authorized must not
 * learn from them whether it exists. */
static bool may_describe_route(const struct request *request) {
    return request->code == OK || request->is_authorized;
}

static const char *answering_region(const struct request *request) {
    return request->is_in_group && may_describe_route(request) ? request->service->region : NULL;
}

/* A struct node_status is large, so it is copied only for requests that have failed. */
static bool fails_health_check(const struct service *service) {
    struct node_status status;

    node_status(service->node, &status);
    return serving_verdict(service, &status, FAILS_CURRENT) != NULL;
}

static void send_response(const struct request *request, struct exchange *exchange,
                          struct response *response) {
    const struct service *service = request->service;
    const bool is_retried = response->status >= 500 && request->code != ERR_BUSY;

    response->is_behind =
        request->code == ERR_NOT_CURRENT || serving_verdict(service, NULL, LAGS) != NULL;
    response->behind_ms = response->is_behind ? currency_age_ms(service->currency) : 0;
    /* ERR_OUTCOME_UNKNOWN alone does not delay the retry. It is normal during a leader election,
     * and the retried request waits in the node until there is a new leader. */
    response->delays_retry =
        is_retried && (response->is_behind ||
                       (request->code != ERR_OUTCOME_UNKNOWN && fails_health_check(service)));
    /* A balancer then sends the retry to another member. Under overload, more handshakes would
     * hurt. */
    if (is_retried && response->is_behind && request->from == FROM_CLIENT) {
        exchange_close_after(exchange);
    }
    response_send(exchange, request->from != FROM_CLIENT, service->world, response);
}

/* Returns true if the region that the client signed for is unreachable. This includes a request
 * that this region then tried to answer in its place, and could not. */
static bool has_lost_region(const struct request *request) {
    return request->has_lost_region ||
           (request->code == ERR_REGION_UNREACHABLE && request->has_asked_member);
}

static void send_error(struct request *request, struct exchange *exchange) {
    const char *message;
    enum errc code = request_public_error(request, &message);
    enum aws_service_id service = request->wire.service;
    char outcome[GROUP_OUTCOME];
    struct response response = {
        .status = errc_http_status(code),
        .request_id = request->id,
        .region = answering_region(request),
        .consistency = may_describe_route(request) ? request_consistency_header(request) : NULL,
        .group_outcome = request_group_outcome(request, outcome)};

    check_declared(request, code);
    buf_reset(&request->body);
    if (aws_service_speaks_xml(service)) {
        response.is_plain_json = request->wire.wants_json;
        response.is_xml = !response.is_plain_json;
        response.status = xml_error_status(code);
        if (response.is_xml) {
            xml_error_write(&request->body, service, code, message, request->id);
        } else {
            xml_error_write_json(&request->body, code, message, request->id);
        }
    } else if (request->wire.route != NULL) {
        response.status = rest_error_status(code);
        response.error_type = errc_name(code);
        response.is_plain_json = true;
        rest_error_write(&request->body, message, request->context.error_detail);
    } else {
        response.error_type = errc_name(code);
        error_body_write(&request->body, code, message);
    }
    /* AWS's error names do not show whether a change may have happened, so add Redoubt's own. */
    if (request_is_administration(request) && !request->body.failed) {
        request->body.len--; /* the closing brace */
        cure_write_advice(&request->body, &request->err.advice);
        buf_printf(&request->body, ",\"error\":\"%s\"}", admin_error_name(request->code));
    }
    if (has_lost_region(request) && !aws_service_speaks_xml(service) && !request->body.failed) {
        request->body.len--;
        buf_printf(&request->body, ",\"" MEMBER_ALTERNATIVE "\":\"%s\"}", request->service->region);
    }
    if (request->body.failed) {
        response_send_no_memory(exchange);
        return;
    }
    response.body = request->body.data;
    response.body_len = request->body.len;
    send_response(request, exchange, &response);
}

static void send_success(const struct request *request, struct exchange *exchange) {
    const bool is_query = aws_service_speaks_xml(request->wire.service);
    char outcome[GROUP_OUTCOME];
    struct response response = {
        .status = request->op->rest.status != 0 ? request->op->rest.status : 200,
        .request_id = request->id,
        .region = answering_region(request),
        .group_outcome = request_group_outcome(request, outcome),
        .consistency = request_consistency_header(request),
        .position = request->position,
        .same_as = request->same_as,
        .is_stale = request->is_stale,
        .applied = request->applied,
        .age_ms = request->age_ms,
        .is_xml = is_query && !request->wire.wants_json,
        .is_plain_json = is_query ? request->wire.wants_json : request->wire.route != NULL,
        .body = request->body.data,
        .body_len = request->body.len};

    send_response(request, exchange, &response);
}

/* Relays another node's response unchanged. */
static void send_answer(const struct request *request, struct exchange *exchange) {
    const struct buf *response = &request->call->response;

    if (request->from == FROM_CLIENT) {
        exchange_reply_raw(exchange, response->data, response->len);
    } else {
        response_send_raw(exchange, response->data, response->len);
    }
}

static void send_plain(struct request *request, struct exchange *exchange) {
    if (request->code != OK) {
        buf_reset(&request->body);
        admin_error_write(&request->body, request->code, request->err.message,
                          &request->err.advice);
    }
    const int status = request->code == OK ? 200 : admin_status_of(request->code);
    const size_t len = request->body.failed ? 0 : request->body.len;

    if (request->task->via == VIA_PEER && request->task->peer_region[0] != '\0') {
        response_send_terse(exchange, status, request->body.data, len);
    } else {
        response_send_bytes(exchange, status, "application/json", request->body.data, len);
    }
}

static void answer(struct request *request, struct exchange *exchange) {
    if (request_is_plain(request)) {
        send_plain(request, exchange);
    } else if (request->code == ERR_NOT_LEADER && request->from == FROM_NODE) {
        response_send_text(exchange, PEER_MISDIRECTED, "not the leader");
    } else if (request->code != OK) {
        if (!send_unserved(request, exchange)) {
            send_error(request, exchange);
        }
    } else if (request->call != NULL) {
        send_answer(request, exchange);
    } else {
        send_success(request, exchange);
    }
}

enum step_result step_reply(struct request *request) {
    uint64_t us = metric_clock_us() - request->start_us;

    if (request->is_deactivation) {
        request_doubt_deactivation(request);
    }
    log_outcome(request, us / 1000);
    if (!request_is_plain(request)) {
        request_count(request, us);
    }
    answer(request, waiter_end(&request->waiter));
    request->http = NULL;
    request->step = AT_DONE;
    return STEP_DONE;
}

/* --- the listener --- */

int64_t request_clock_ms(const struct service *service) {
    return service->clock != NULL ? region_clock_date_ms(service->clock)
                                  : world_wall_ms(service->world);
}

struct request *request_new(struct exchange *exchange, const struct service *service,
                            enum request_from from, struct http_request *forwarded) {
    static const struct waiter_kind kind = {.resume = request_run,
                                            .overdue = request_overdue,
                                            .late = request_late,
                                            .fini = request_fini,
                                            .limit_ms = LIMIT_REQUEST_MS};
    struct request *request = waiter_new(sizeof(*request), &kind, exchange, service);

    if (request == NULL) {
        if (forwarded != NULL) {
            http_request_fini(forwarded);
        }
        return NULL;
    }
    request->step = AT_ROUTE;
    request->service = service;
    request->http = exchange_request(exchange);
    request->start_us = metric_clock_us();
    request->origin.taken_ms = world_real_ms(service->world);
    request->now_ms = request_clock_ms(service);
    world_uuid(service->world, request->id);
    arena_init(&request->arena, LIMIT_REQUEST_ARENA);
    buf_init(&request->body, LIMIT_REPLY_BODY);
    if (forwarded != NULL) {
        request->own_http = *forwarded;
        request->http = &request->own_http;
        request->from = from;
    }
    return request;
}

void request_start(struct exchange *exchange, const struct service *service, enum request_from from,
                   struct http_request *forwarded) {
    /* Policies rely on the time and the client address that a forwarding node reports. */
    if (from == FROM_NODE && !node_trust_admit(exchange, service)) {
        http_request_fini(forwarded);
        return;
    }
    struct request *request = request_new(exchange, service, from, forwarded);
    if (request == NULL) {
        return;
    }
    metric_add(METRIC_REQUESTS_RUNNING, 1);
    if (service->calls != NULL) {
        atomic_fetch_add_explicit(service->calls, 1, memory_order_relaxed);
    }
    if (from == FROM_CLIENT) {
        exchange_client(exchange, request->origin.client, sizeof(request->origin.client));
        request->origin.is_encrypted = exchange_is_encrypted(exchange);
    } else if (from == FROM_REGION &&
               peer_regions_is_isolated(service->regions, exchange_peer_region(exchange))) {
        /* Policies must not rely on what an isolated region says about its client. */
        exchange_client(exchange, request->origin.client, sizeof(request->origin.client));
    } else {
        int64_t taken_ms = request->origin.taken_ms;

        forward_path_read(exchange_request(exchange), &request->origin);
        if (from != FROM_NODE) {
            request->origin.taken_ms = taken_ms; /* do not trust another region's clock */
        }
    }
    waiter_start(&request->waiter, request_run);
}

static void drop_without_memory(struct waiter *waiter) {
    response_send_no_memory(waiter_end(waiter));
}

void request_start_admin(struct exchange *exchange, const struct service *service,
                         const struct op *op, enum op_via via, struct http_request *forwarded) {
    struct request *request =
        request_new(exchange, service, via == VIA_NODE ? FROM_NODE : FROM_CLIENT, forwarded);

    if (request != NULL) {
        request->op = op;
        request->wire.service = op->service;
        (void)snprintf(request->wire.op_name, sizeof(request->wire.op_name), "%s", op->name);
        request->step = AT_AUTHENTICATE;
        waiter_start(&request->waiter,
                     request_task_new(request, via) == OK ? request_run : drop_without_memory);
    }
}

void api_handle(struct exchange *exchange, void *service) {
    if (!health_handle(exchange, service, false)) {
        request_start(exchange, service, FROM_CLIENT, NULL);
    }
}
