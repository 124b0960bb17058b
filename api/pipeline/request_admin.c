/* The parts of the pipeline that only administrative operations need. They identify callers who do
 * not sign, admit the caller, and choose the node that runs the operation. */
#include "api/admin_effects.h"
#include "api/node_trust.h"
#include "api/pipeline/request_serving.h"
#include "api/pipeline/request_state.h"
#include "api/request_audit.h"
#include "api/task.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/node_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static void free_record(void *arg) {
    struct task_record *record = arg;

    buf_fini(&record->results);
    buf_fini(&record->events);
}

enum errc request_task_new(struct request *request, enum op_via via) {
    struct task *task = arena_alloc(&request->arena, sizeof(*task));

    if (task == NULL || !arena_at_end(&request->arena, free_record, &task->record)) {
        return ERR_NO_MEMORY;
    }
    task->request = request;
    task->service = request->service;
    task->context = &request->context;
    task->arena = &request->arena;
    task->err = &request->err;
    task->http = request->http;
    task->body = &request->body;
    task->via = via;
    task->site = request->op->admin.site;
    task->peer_region = "";
    buf_init(&task->record.results, LIMIT_AUDIT_EVENTS);
    buf_init(&task->record.events, LIMIT_AUDIT_EVENTS);
    request->task = task;
    request->arena.cap = LIMIT_ADMIN_ARENA;
    request->body.cap = LIMIT_ADMIN_REPLY;
    request->waiter.limit_ms = LIMIT_ADMIN_MS;
    return OK;
}

/* --- Callers who do not sign --- */

/* A node or region that forwards a request adds these members to identify the original caller. */
#define IN(X)                                                                                      \
    X(STR, by, "by", F_NONE, 0, ADMIN_BY_TEXT, NULL)                                               \
    X(STR, signer, "signer", F_UNTOLD, 0, LIMIT_SIGNER, NULL)                                      \
    X(STR, region, "region", F_NONE, 0, LIMIT_REGION_NAME, NULL)
OP_IN(IN)

static enum errc decode_plain(struct request *request, const struct shape *shape, void *in) {
    const struct buf *body = &request->http->body;
    const enum errc code = shape_decode(shape, body->data, body->len, &quotas_default,
                                        &request->arena, in, &request->err);

    if (code == ERR_SERIALIZATION && request->err.message[0] == '\0') {
        return err_set(&request->err, ERR_MALFORMED, "The body is not one JSON object.");
    }
    if (code == ERR_SERIALIZATION || code == ERR_VALIDATION) {
        return request->err.code = ERR_MALFORMED;
    }
    return code;
}

/* The plain protocol treats a missing string as an empty string. F_REQ is therefore ignored here,
 * and the operation itself refuses "". */
enum errc request_decode_plain(struct request *request) {
    struct shape shape = *request->op->in;
    struct field *fields = arena_alloc(&request->arena, (shape.n_fields + 1) * sizeof(*fields));

    if (fields == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < shape.n_fields; i++) {
        fields[i] = shape.fields[i];
        fields[i].flags &= ~(unsigned)F_REQ;
    }
    shape.fields = fields;
    return decode_plain(request, &shape, request->in);
}

/* Sets task->by. The address or uid comes from the kernel; the user name is not verified. */
static void identify_connection(struct task *task, const struct exchange *exchange) {
    char address[ADMIN_BY_TEXT - ADMIN_USER_TEXT];
    size_t len = 0;
    const char *user = http_header(task->http, ADMIN_USER_HEADER, &len);

    exchange_client(exchange, address, sizeof(address));
    task->by = arena_printf(
        task->arena, "%s/%.*s", address[0] != '\0' ? address : exchange_remote(exchange),
        (int)(len < ADMIN_USER_TEXT ? len : ADMIN_USER_TEXT - 1), user != NULL ? user : "");
}

static enum errc identify_passed_on(struct task *task) {
    const char *region = task->service->region;
    struct in envelope = {.by = NULL};
    const enum errc code = decode_plain(task->request, &in_shape, &envelope);

    task->by = envelope.by != NULL ? envelope.by : "";
    if (task->via == VIA_NODE) {
        task->signer = envelope.signer;
        task->from_region = task->site == RUNS_AT_HOME ? envelope.region : NULL;
        return code;
    }
    task->from_region = task->peer_region;
    if (code == OK && envelope.signer != NULL) {
        return err_set(
            task->err, ERR_ACCESS_DENIED,
            "Identities are managed in the home region %s. The region %s runs an earlier release, "
            "which does not forward the request's signature. Sign the request for %s.",
            region, task->peer_region, region);
    }
    return code;
}

/* Some paths of the peer listener are open to anybody, so the body limit is small unless the
 * operation has a member that needs more room. */
static size_t peer_body_max(const struct op *op) {
    for (size_t i = 0; op->in != NULL && i < op->in->n_fields; i++) {
        const size_t max = op->in->fields[i].kind == FIELD_STR ? (size_t)op->in->fields[i].max : 0;

        if (max >= LIMIT_ADMIN_BODY) {
            return max < LIMIT_HTTP_BODY ? LIMIT_HTTP_BODY : max + LIMIT_ADMIN_BODY;
        }
    }
    return LIMIT_ADMIN_BODY;
}

enum errc request_identify(struct request *request) {
    const struct exchange *exchange = request->waiter.exchange;
    struct task *task = request->task;

    if (task->via != VIA_SOCKET) {
        task->peer_region = arena_strdup(task->arena, exchange_peer_region(exchange));
        task->peer_node = exchange_peer_node(exchange);
        task->peer_generation = exchange_peer_generation(exchange);
    }
    if (task->peer_region == NULL) {
        return ERR_NO_MEMORY;
    }
    if (task->via == VIA_PEER && task->http->body.len > peer_body_max(request->op)) {
        return err_set(task->err, ERR_MALFORMED, "The body is too long.");
    }
    if (task->via == VIA_NODE || (task->via == VIA_PEER && task->site == RUNS_AT_HOME)) {
        return identify_passed_on(task);
    }
    identify_connection(task, exchange);
    return task->by != NULL ? OK : ERR_NO_MEMORY;
}

enum errc task_require_unsealed_sender(struct task *task) {
    const struct op *op = task->request->op;
    const enum node_trust trust = task->via == VIA_NODE
                                      ? node_trust_of(task->request->waiter.exchange, task->service)
                                      : NODE_TRUSTED;

    if (trust == NODE_TRUSTED) {
        return OK;
    }
    task->signer = NULL;
    if (trust == NODE_UNVERIFIABLE) {
        /* A sealed leader gives up its leadership, so the sender should try the next leader. */
        return err_set(task->err, task_runs_at_leader(task) ? ERR_NOT_LEADER : ERR_UNAVAILABLE,
                       "The node that has to answer is sealed, so it cannot verify a request from "
                       "another node. Unseal it (redoubt key unseal), or run the command on that "
                       "node.");
    }
    /* A rejoining node gets ERR_UNAVAILABLE, which makes it try another member. */
    return err_set(
        task->err, (op->admin.via & VIA_SOCKET) != 0 ? ERR_ACCESS_DENIED : ERR_UNAVAILABLE,
        "Node %016" PRIx64 " is sealed, so the leader refuses the changes that it forwards. Unseal "
        "that node (redoubt key unseal), or run the command on the leader or an "
        "unsealed node.",
        task->peer_node);
}

/* --- ADMIT --- */

/* No policy applies to a task with `is_unsigned`. Its `read` function authenticates the caller. */
static enum errc check_signer(struct request *request, const struct view *view) {
    if (request->op->is_unsigned) {
        request_context_fill(request, view);
        return request->op->read(&request->context, request->in, NULL);
    }
    const enum errc code = request_admit(request, view);

    return code == OK ? admin_effects_check(&request->context, request->service, request->in)
                      : code;
}

static enum errc admit_signer(struct request *request) {
    struct view *view = view_new(request->service->engine);
    const enum errc code = view != NULL ? check_signer(request, view) : ERR_NO_MEMORY;

    view_free(view);
    request->context.view = NULL;
    if (code != OK) {
        return code;
    }
    request->task->signer = request_audit_signer(request);
    return request->task->signer != NULL ? OK : ERR_NO_MEMORY;
}

/* Turns missing texts into "", clears the members that the caller may not set, and checks ids. */
static enum errc complete_members(struct task *task, const struct shape *shape) {
    const bool is_local = task->via == VIA_SOCKET || task->via == VIA_NODE;
    enum errc code = OK;

    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const char **text = (void *)((char *)task->in + field->offset);

        if ((field->flags & F_HEX_ID) != 0 &&
            (*text != NULL ? !node_id_read(*text, &(uint64_t){0}) : (field->flags & F_REQ) != 0)) {
            task->record.is_skipped = task->record.is_quiet = task->via == VIA_PEER;
            code = err_set(task->err, ERR_MALFORMED, "\"%s\" must be 16 hexadecimal digits.",
                           field->wire);
        }
        if (field->kind == FIELD_STR &&
            (*text == NULL || ((field->flags & F_LOCAL) != 0 && !is_local))) {
            *text = "";
        }
    }
    return code;
}

/* A sealed node may forward unsigned reads, so that its administrator can diagnose it. Changes and
 * signed requests are accepted only from an unsealed node, because the audit trail records the
 * caller's identity as the forwarding node reports it. */
static enum errc admit(struct request *request) {
    const struct op *op = request->op;
    struct task *task = request->task;
    enum errc code = task->via == VIA_SIGNATURE ? admit_signer(request) : OK;

    if (code != OK) {
        return code;
    }
    request_context_fill(request, NULL);
    task->is_admitted = true;
    task->in = request->in;
    if (task->signer != NULL || (op->class == OP_WRITE && !op->admin.allows_sealed_sender)) {
        code = task_require_unsealed_sender(task);
    }
    code = code == OK ? complete_members(task, op->in) : code;
    return code == OK && op->admin.check != NULL ? op->admin.check(task) : code;
}

static enum step_result go_to_node(struct request *request, uint64_t node) {
    const struct node_status *status = task_status(request->task);

    if (node == 0 || node == status->id || request->task->via == VIA_NODE) {
        return request_next(request, AT_BARRIER);
    }
    if (node_status_member(status, node) == NULL) {
        return request_fail(request, err_set(&request->err, ERR_RESOURCE_NOT_FOUND,
                                             "Node %016" PRIx64 " is not a member of %s.", node,
                                             request->service->region));
    }
    return request_forward(request, route_to_node(node));
}

/* Finds the home region, which manages identities. A sealed node refuses the change instead of
 * forwarding it, because the home region cannot tell that the sender is sealed. A request that was
 * already forwarded is not sent on to another region. */
static enum errc find_home(struct request *request) {
    const bool is_passed_on = (request->task->via & (VIA_NODE | VIA_PEER)) != 0;

    if (keyring_is_sealed(request->service->keyring)) {
        return err_set(&request->err, is_passed_on ? ERR_UNAVAILABLE : ERR_ACCESS_DENIED,
                       "Identities cannot be changed through a sealed node of %s. Unseal the node "
                       "(redoubt key unseal), or run the command on an unsealed node.",
                       request->service->region);
    }
    return request_find_home(request);
}

enum step_result step_admit(struct request *request) {
    const struct task *task = request->task;
    enum errc code = admit(request);
    uint64_t node = 0;

    if (code == OK && task->site == RUNS_AT_HOME) {
        code = find_home(request);
    }
    if (code != OK) {
        return request_fail(request, code);
    }
    if (task->site == RUNS_AT_HOME && !route_leaves_region(&request->route) &&
        request_waits_for_regions(request)) {
        return request_await_regions(request, AT_ADMIT);
    }
    switch (task->site) {
    case RUNS_HERE:
        return request_next(request, AT_BARRIER);
    case RUNS_AT_NAMED_NODE:
        return go_to_node(
            request,
            node_id_read(*shape_member(request->op->in, request->in, "id"), &node) ? node : 0);
    case RUNS_AT_LEADER_IF_ANY:
        node = task_status(request->task)->leader;
        return go_to_node(request, node_status_member(&task->status, node) != NULL ? node : 0);
    case RUNS_AT_LEADER:
    case RUNS_AT_HOME:
        break;
    }
    if (task->via == VIA_NODE) { /* do not wait for an election: the forwarding node does that */
        request->search_until_ms = world_mono_ms(request->service->world);
    }
    return request_next(request, route_leaves_region(&request->route) ? AT_FORWARD : AT_ASK_LEADER);
}

/* --- The outcome --- */

void request_settle_error(struct request *request) {
    const struct task *task = request->task;
    struct err *err = &request->err;

    if (request->code == ERR_NO_MEMORY && task->is_committed) {
        (void)err_set(err, ERR_OUTCOME_UNKNOWN,
                      "The node ran out of memory after it had made a change. " TASK_CHECK_FIRST);
    } else if (request->code == ERR_NOT_LEADER && task->via != VIA_NODE) {
        err->code = ERR_UNAVAILABLE;
    } else {
        err->code = admin_error_of(request->code);
    }
    request->code = err->code;
    if (!task->is_relayed && !task->record.is_quiet && err->code != ERR_NOT_LEADER &&
        (task->is_admitted || task->from_region != NULL)) {
        LOG_INFO("admin.refused", F_STR("path", op_admin_path(request->op)),
                 F_STR("error", admin_error_name(err->code)), F_STR("reason", err->message));
    }
}
