/* The steps that all requests share, from ROUTE to AWAIT_READ except AUTHENTICATE, and the steps of
 * a read. Each step does one thing and names the next. */
#include "api/access/authorize.h"
#include "api/access/group_access.h"
#include "api/operations/op_route.h"
#include "api/pipeline/request_keys.h"
#include "api/pipeline/request_serving.h"
#include "api/pipeline/request_state.h"
#include "api/pipeline/request_watch.h"
#include "api/protocol/xml_reply.h"
#include "api/request_audit.h"
#include "api/routing/request_coverage.h"
#include "api/routing/request_current.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_majority.h"
#include "api/routing/request_member.h"
#include "api/routing/request_namesake.h"
#include "base/metrics.h"
#include "net/test_controls.h"
#include "replication/identities/directory_news.h"

#include <stdio.h>
#include <string.h>

enum { USUAL_REPLY = 768 };

enum step_result request_next(struct request *request, enum step step) {
    request->step = step;
    return STEP_MORE;
}

enum step_result request_forward(struct request *request, struct route route) {
    request->route = route;
    return request_next(request, AT_FORWARD);
}

void request_forget_attempt(struct request *request) {
    proposal_free(request->proposal);
    request->proposal = NULL;
    peer_call_free(request->call);
    request->call = NULL;
    request->route = route_here();
    request->err.code = OK;
}

enum step_result request_wait(struct request *request, enum step step) {
    request->step = step;
    return STEP_WAIT;
}

enum step_result request_fail(struct request *request, enum errc code) {
    CHECK(code != OK);
    if (request->arena.failed && errc_http_status(code) < 500) {
        code = ERR_NO_MEMORY; /* the refusal may only be the result of a failed allocation */
    }
    if (request->err.code != code) {
        (void)err_default(&request->err, code);
    }
    request->code = code;
    return request_next(request, AT_RECORD);
}

static bool text_is(const char *text, size_t len, const char *word) {
    return len == strlen(word) && memcmp(text, word, len) == 0;
}

/* --- ROUTE --- */

/* Query protocol services repeat the operation's name in the error, as AWS does. */
static enum errc unknown_operation(const struct wire *wire, struct err *err) {
    if (aws_service_speaks_xml(wire->service)) {
        return err_set(err, ERR_INVALID_ACTION, "Could not find operation %s for version %s",
                       wire->op_name, aws_services[wire->service].version);
    }
    const enum errc code = wire->is_action ? ERR_INVALID_ACTION : ERR_UNKNOWN_OPERATION;

    /* KMS and SSM are served only in part, so the name is probably no mistake. */
    if (wire->service == AWS_SSM) {
        return err_set(err, code,
                       "This server stores no parameters. Of the service ssm it has only "
                       "GetParameter and GetParameters, for /aws/reference/secretsmanager/NAME.");
    }
    if (wire->service == AWS_KMS && op_is_made_of(wire->op_name, LETTERS_AND_DIGITS)) {
        return err_set(err, code,
                       "This server does not have the KMS operation %s. It supports only some "
                       "operations on symmetric keys. To list them: redoubt operations --markdown",
                       wire->op_name);
    }
    return code;
}

/* Returns NULL if the operation is unknown, or is administrative while administration is off. */
static const struct op *operation_of(const struct request *request) {
    const struct wire *wire = &request->wire;

    return wire->service != AWS_REDOUBT
               ? op_find(wire->service, wire->op_name)
               : op_find_signed(request->service->admin_ops, wire->op_name, false);
}

/* Returns true for a write that the leader's log, or a follower's calls to the leader, have no room
 * for. Refusing it before its signature is checked saves most of the refusal's cost. */
static bool is_write_in_vain(const struct request *request) {
    const struct service *service = request->service;

    if (request->op->class != OP_WRITE || request->task != NULL) {
        return false;
    }
    return node_is_leader(service->node)
               ? node_is_overloaded(service->node)
               : request->from != FROM_NODE && peer_client_is_overloaded(service->peers);
}

enum step_result step_route(struct request *request) {
    struct wire *wire = &request->wire;
    enum errc code = wire_read(request->http, wire, &request->err);

    if (code == OK) {
        request->op = operation_of(request);
        if (request->op == NULL) {
            code = unknown_operation(wire, &request->err);
        }
    } else if (code == ERR_UNKNOWN_PROTOCOL) {
        request->op = op_find_route(request->http, wire);
        code = request->op != NULL ? OK : code;
    }
    if (code != OK) {
        wire->op_name[0] = '\0'; /* the name is arbitrary client input, so it is not logged */
        return request_fail(request, code);
    }
    if (request_needs_other_member(request)) {
        return request_meets_start(request) ? request_pause(request, AT_ROUTE)
                                            : request_fail(request, ERR_NOT_CURRENT);
    }
    const struct obstacle *obstacle =
        serving_verdict(request->service, NULL, STOPS_ALL | HOLDS_CLIENTS);

    if (obstacle != NULL && obstacle->reason != REASON_UNAUDITED &&
        request->op->admin.run == NULL) {
        return request_await_regions(request, AT_ROUTE);
    }
    if (request->op->admin.run != NULL && request_task_new(request, VIA_SIGNATURE) != OK) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    if (request->op->is_watch && request->watch == NULL && request_watch_begin(request) != OK) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    /* If the audit trail is down, refuse before the request has any effect. A leader in that state
     * gives up its leadership, so a forwarding node should look for the next leader. */
    if (obstacle != NULL && obstacle->reason == REASON_UNAUDITED) {
        return request_fail(request, request->from == FROM_NODE ? ERR_NOT_LEADER : ERR_UNRECORDED);
    }
    if (is_write_in_vain(request)) {
        metric_add(METRIC_PROPOSALS_REFUSED, 1);
        return request_fail(request, ERR_BUSY);
    }
    return request_next(request, AT_AUTHENTICATE);
}

/* --- THROTTLE --- */

/* Throttling follows authentication, so that nobody can use up another account's rate. It precedes
 * validation, because invalid requests count too. */
enum step_result step_throttle(struct request *request) {
    const struct service *service = request->service;
    struct throttle *throttle = service->throttle;
    const char *payer = request->caller->account;
    char other[LIMIT_ACCOUNT + 1];
    enum throttle_group group;

    if (throttle == NULL || request_is_resumed(request)) {
        return request_next(request, AT_DECODE);
    }
    group = throttle_group_of(request->wire.service, request->wire.op_name);
    if (request->caller->kind == CALLER_NOBODY) {
        throttle_payer(request->origin.client, other);
        payer = other;
    } else if (throttle_is_by_caller(group)) {
        throttle_caller(caller_hash(request->caller), other);
        payer = other;
    }
    if (group != THROTTLE_NONE &&
        !throttle_admits(throttle, payer, group, world_mono_ms(service->world))) {
        return request_fail(request, ERR_THROTTLING);
    }
    return request_next(request, AT_DECODE);
}

/* --- DECODE --- */

static enum errc decode_consistency(struct request *request) {
    size_t len;
    const char *text = http_header(request->http, "x-redoubt-consistency", &len);

    request->consistency = text == NULL                         ? CONSISTENCY_DEFAULT
                           : text_is(text, len, "linearizable") ? CONSISTENCY_LINEARIZABLE
                           : text_is(text, len, "local")        ? CONSISTENCY_LOCAL
                           : text_is(text, len, "stale")        ? CONSISTENCY_STALE
                                                                : CONSISTENCY_DEFAULT;
    if (text != NULL && request->consistency == CONSISTENCY_DEFAULT) {
        return err_set(&request->err, ERR_VALIDATION,
                       "1 validation error detected: Value at 'x-redoubt-consistency' failed to "
                       "satisfy constraint: Member must satisfy enum value set: [linearizable, "
                       "local, stale]");
    }
    /* Never issue credentials from stale state, in which a revoked permission may still exist. */
    request->context.stale =
        !request->op->gives_credentials && !request->op->is_watch &&
        (text != NULL ? request->consistency == CONSISTENCY_STALE : request->service->stale_reads);
    return OK;
}

static const char *header_text(struct request *request, const char *name) {
    size_t len;
    const char *text = http_header(request->http, name, &len);

    return text != NULL ? arena_strndup(&request->arena, text, len) : NULL;
}

static void fill_sender(struct request *request) {
    request->sender = (struct op_origin){
        .client = request->origin.client,
        .is_encrypted = request->origin.is_encrypted,
        .user_agent = header_text(request, "user-agent"),
        .referer = header_text(request, "referer"),
    };
}

static const struct quotas *quotas_in_force(const struct request *request) {
    return request->service->quotas != NULL ? request->service->quotas : &quotas_default;
}

static enum errc decode_members(struct request *request) {
    if (request->op->in == NULL) {
        return OK; /* the operation reads the body itself */
    }
    request->in = arena_alloc(&request->arena, request->op->in->size);
    if (request->in == NULL) {
        return ERR_NO_MEMORY;
    }
    return request_is_plain(request)
               ? request_decode_plain(request)
               : wire_decode(&request->wire, request->http, request->op->in,
                             quotas_in_force(request), &request->arena, request->in, &request->err);
}

enum errc request_decode(struct request *request) {
    enum errc code = decode_consistency(request);

    if (code == OK && !request->is_decoded) {
        code = decode_members(request);
        request->is_decoded = code == OK;
    }
    return code;
}

/* Lets the decoded request choose its operation. Returns true if that has set a route. */
static bool dispatch(struct request *request) {
    const struct service *service = request->service;
    char region[LIMIT_REGION_NAME + 1] = "";

    request->op = request->op->rest.dispatch(request->in, region);
    if (region[0] == '\0' || strcmp(region, service->region) == 0 || request->from != FROM_CLIENT ||
        service->identity_home == NULL ||
        !directory_is_shared_with(service->regions, service->region, region)) {
        return false;
    }
    request->route = route_to_region(ROUTE_REGION, region);
    return true;
}

enum step_result step_decode(struct request *request) {
    const enum errc code = request_decode(request);

    if (code != OK) {
        return request_fail(request, code);
    }
    if (request->op->rest.dispatch != NULL && dispatch(request)) {
        return request_next(request, AT_FORWARD);
    }
    fill_sender(request);
    return request->arena.failed ? request_fail(request, ERR_NO_MEMORY)
                                 : request_next(request, AT_BARRIER);
}

/* --- BARRIER, AWAIT_READ --- */

/* A primary without a quorum is about to be replaced in a group that fails over by itself. The
 * member that has forwarded the request then goes on to the next primary. */
static bool awaits_failover(const struct request *request) {
    return request->origin.is_for_primary && request->has_automatic_failover;
}

enum step_result request_unavailable(struct request *request) {
    if (awaits_failover(request)) {
        return request_fail(request, ERR_NOT_PRIMARY);
    }
    if (request->task != NULL) {
        (void)err_set(&request->err, ERR_UNAVAILABLE,
                      "This node cannot reach the leader of %s. Try again.",
                      request->service->region);
    } else if (request->op != NULL && request->op->class == OP_READ &&
               !request->op->gives_credentials && !request->op->is_watch) {
        (void)err_set(&request->err, ERR_UNAVAILABLE,
                      "This node cannot confirm that its data is up to date. Try again, or allow a "
                      "stale read with the header x-redoubt-consistency: stale.");
    } else {
        (void)err_default(&request->err, ERR_UNAVAILABLE);
    }
    return request_fail(request, ERR_UNAVAILABLE);
}

enum step_result request_unanswered(struct request *request) {
    enum errc code = request->waiter.ticket.code;
    const bool needs_leader =
        request->task != NULL ? request->step == AT_AWAIT_LEADER : request->op->class == OP_WRITE;
    bool is_plain =
        code == ERR_BUSY || (code == ERR_NO_QUORUM && needs_leader && !awaits_failover(request));

    return is_plain ? request_fail(request, code) : request_unavailable(request);
}

enum step_result request_ask_to_read(struct request *request) {
    waiter_read(&request->waiter);
    return request_wait(request, AT_AWAIT_READ);
}

/* An administrative request can need two read barriers. The node that receives a signed request
 * needs current policies to authorize it, and the node that runs the task needs current state. */
static enum step_result admin_barrier(struct request *request) {
    const struct op *op = request->op;

    if (!request->task->is_admitted) {
        return request_is_plain(request) || (op->admin.skips_barrier && op->class == OP_READ)
                   ? request_next(request, AT_ADMIT)
                   : request_ask_to_read(request);
    }
    if (request_needs_record(request) &&
        serving_verdict(request->service, NULL, STOPS_ALL) != NULL) {
        return request_fail(request, ERR_UNRECORDED);
    }
    return op->admin.skips_barrier ? request_next(request, AT_TASK) : request_ask_to_read(request);
}

/* A write needs no read barrier, because the state machine validates its command. If PREPARE
 * refuses the write, not_prepared() passes a barrier and tries again before it reports the
 * error. */
enum step_result step_barrier(struct request *request) {
    enum step_result result;

    if (request->task != NULL) {
        return admin_barrier(request);
    }
    if (request->op->class == OP_WRITE) {
        return request_next(request, AT_PREPARE);
    }
    if (request_may_be_current(request) && !request_is_read_here(request, &result)) {
        return result;
    }
    if (request->context.stale || request->op->stateless || request_is_resumed(request) ||
        node_read_barrier(request->service->node) == OK) {
        return request_next(request, AT_RUN);
    }
    if (request->from != FROM_NODE && node_lacks_room(request->service->node) &&
        !node_is_leader(request->service->node)) {
        return request_next(request, AT_FIND_LEADER); /* a follower with a full disk falls behind */
    }
    return request_ask_to_read(request);
}

enum step_result step_await_read(struct request *request) {
    if (request->waiter.ticket.code != OK) {
        return request_unanswered(request);
    }
    request->is_confirmed = true;
    if (request->is_placing) {
        request->is_placing = false;
        return request_next(request, AT_PLACE);
    }
    if (request->task != NULL) {
        return request_next(request, request->task->is_admitted ? AT_TASK : AT_ADMIT);
    }
    return request_next(request, request->op->class == OP_READ ? AT_RUN : AT_PREPARE);
}

/* --- RUN --- */

/* The context is rebuilt for every attempt, so that nothing remains of a failed attempt. */
void request_context_fill(struct request *request, const struct view *view) {
    const struct service *service = request->service;

    request->err.code = OK;
    request->context = (struct op_context){
        .op = request->op,
        .arena = &request->arena,
        .world = service->world,
        .caller = request->caller,
        .origin = &request->sender,
        .policies = service->policies,
        .account = request->caller->account,
        .region = service->region,
        .signed_region = request->signed_region != NULL ? request->signed_region : service->region,
        .regions = service->regions,
        .holds = service->test != NULL ? &service->test->holds : NULL,
        .view = view,
        .keyring = service->keyring,
        .quotas = quotas_in_force(request),
        .web_providers = service->web_providers,
        .administration = {.accounts = service->administrators, .ops = service->admin_ops},
        .now_ms = request->now_ms,
        .lacks_identities = serving_verdict(request->service, NULL, LACKS_IDENTITIES) != NULL,
        .is_early =
            service->clock != NULL && !region_clock_may_remove(service->clock, request->now_ms),
        .err = &request->err,
        .stale = request->context.stale,
        .probed = request->probe.name.arn,
        .probe_code = request->probe.code,
        .request_id = request->id,
        .key_questions = request->task == NULL ? &request->key_questions : NULL,
        .watch = request->watch != NULL ? &request->watch->pass : NULL,
        .shares_identities = service->identity_home != NULL,
        .used_keys = service->used_keys,
        .credentials = service->credentials,
        .claimed_region = request->context.claimed_region,
        .http = request->http,
    };
}

enum errc request_encode_reply(struct request *request, const void *out) {
    const struct wire *wire = &request->wire;

    request_audit_reply(request, out);
    buf_expect(&request->body, USUAL_REPLY);
    if (aws_service_speaks_xml(wire->service) && wire->wants_json) {
        xml_reply_write_json(&request->body, wire->op_name, request->op->out, out, request->id);
    } else if (aws_service_speaks_xml(wire->service)) {
        xml_reply_write(&request->body, wire->service, wire->op_name, request->op->out, out,
                        request->id);
    } else if (request->op->out == NULL) {
        buf_append_str(&request->body, "{}");
    } else {
        shape_encode(request->op->out, out, &request->body);
    }
    return request->body.failed ? ERR_NO_MEMORY : OK;
}

enum errc request_admit(struct request *request, const struct view *view) {
    enum errc code = request_authenticate_again(request, view);

    if (code == OK) {
        request_context_fill(request, view);
        code = authorize_operation(&request->context, request->op, request->in);
    }
    request->is_authorized = code == OK;
    return code;
}

void *request_new_out(struct request *request) {
    return arena_alloc(&request->arena, request->op->out != NULL ? request->op->out->size : 1);
}

static enum errc run_in_view(struct request *request, const struct view *view) {
    enum errc code;

    request->out = request_new_out(request);
    if (request->out == NULL) {
        return ERR_NO_MEMORY;
    }
    if (request->is_stale) {
        code = view_applied(view, &request->applied);
        if (code != OK) {
            return code;
        }
    }
    code = request_admit(request, view);
    if (request->context.secret != NULL && request->context.secret->group != NULL) {
        request->is_in_group = true;
    }
    code = code == OK && request->reach == REACH_REFUSED ? request_refuse_read(request) : code;
    code = code == OK ? request_check_list(request, view) : code;
    code = code == OK ? request_refuse_namesake(request, view) : code;
    code = code == OK ? request->op->read(&request->context, request->in, request->out) : code;
    if (code == OK && request->is_in_group) {
        code = request_find_position(request, view);
    }
    return code == ERR_RESOURCE_NOT_FOUND ? group_access_not_found(&request->context) : code;
}

/* Returns true if LastAccessedDate must be updated. A stale read skips the update, because it must
 * not wait for the leader. A node whose disk is full skips it too. */
static bool is_to_be_noted(const struct request *request) {
    return request->context.first_reads != NULL && !request->is_stale &&
           !node_lacks_room(request->service->node);
}

enum step_result request_end_read(struct request *request) {
    return request_next(request, is_to_be_noted(request) ? AT_NOTE_READ : AT_RECORD);
}

/* Ends a turn of a read that has returned `code`, and frees its view. */
static enum step_result end_turn(struct request *request, struct view *view, enum errc code) {
    const bool goes_on = request->context.next_turn.run != NULL;
    enum step_result result;

    /* Even an error could tell something that a refused caller must not learn. */
    if ((code != OK || !goes_on) && key_questions_are_open(&request->key_questions)) {
        view_free(view);
        request->context.view = NULL;
        request->context.key_uses = NULL;
        return request_ask_about_keys(request);
    }
    if (code == OK && !goes_on) {
        code = request->dependencies != NULL ? request_depend_on_batch(request, view) : OK;
        code = code == OK ? request_encode_reply(request, request->out) : code;
    }
    view_free(view);
    request->context.view = NULL;
    if ((code != OK || !goes_on) && request_needs_majority(request, code)) {
        return request_confirm(request, code);
    }
    if (code != OK && !request_is_refused_here(request, code, &result)) {
        return result;
    }
    if (code != OK) {
        return request_awaits_state(request, code) ? request_pause(request, AT_RUN)
                                                   : request_fail(request, code);
    }
    if (goes_on) {
        waiter_stop_timer(&request->waiter); /* last_turn_ms bounds the read instead */
        waiter_pause(&request->waiter, 0);
        return request_wait(request, AT_RUN_ON);
    }
    return request_end_read(request);
}

enum step_result step_run(struct request *request) {
    enum step_result result;
    struct view *view;

    if (request_waits_for_regions(request)) {
        return request_await_regions(request, AT_RUN);
    }
    /* The groups may have changed while the request has waited for its read barrier. */
    if (request->is_confirmed && request_may_be_current(request) &&
        !request_is_read_here(request, &result)) {
        return result;
    }
    const enum errc code = request->watch != NULL ? request_watch_prepare(request) : OK;
    if (code != OK) {
        return request_fail(request, code);
    }
    request->is_stale = request->context.stale && !request->op->stateless;
    if (request->is_stale) {
        /* Take the age before the view, so that the view is no older than reported. */
        request->age_ms = node_age_ms(request->service->node);
    }
    view = view_new(request->service->engine);
    if (view == NULL) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    return end_turn(request, view, run_in_view(request, view));
}

/* Each turn of a long read takes a new view, because an open view pins obsolete storage files. */
enum step_result step_run_on(struct request *request) {
    struct op_context *context = &request->context;
    const struct op_turn turn = context->next_turn;
    const uint64_t now_ms = world_mono_ms(request->service->world);
    struct view *view = view_new(request->service->engine);

    if (view == NULL) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    if (request->last_turn_ms == 0) {
        request->last_turn_ms =
            now_ms + (request->from == FROM_CLIENT ? LIMIT_SEARCH_MS : LIMIT_FORWARDED_SEARCH_MS);
    }
    context->view = view;
    context->next_turn = (struct op_turn){.run = NULL};
    context->is_last_turn =
        now_ms >= request->last_turn_ms || !exchange_is_connected(request->waiter.exchange);
    return end_turn(request, view, turn.run(context, turn.arg));
}
