#include "api/task.h"

#include "api/pipeline/request_state.h"
#include "api/routing/request_majority.h"
#include "model/json_struct.h"
#include "model/json_text.h"

#include <stdio.h>
#include <string.h>

void *task_work_new(struct task *task, size_t size, void (*fini)(void *work)) {
    void *work = arena_alloc(task->arena, size);

    task->work =
        work != NULL && (fini == NULL || arena_at_end(task->arena, fini, work)) ? work : NULL;
    return task->work;
}

char *task_keep_text(struct task *task, struct buf *text) {
    char *kept =
        text->failed
            ? NULL
            : arena_strndup(task->arena, text->len > 0 ? (const char *)text->data : "", text->len);

    buf_fini(text);
    return kept;
}

const struct node_status *task_status(struct task *task) {
    unsigned level = 0;

    node_status(task->service->node, &task->status);
    /* The Raft thread updates the status a moment after the store. Just after `node raise-level`,
     * only the store has the new feature level. */
    if (task->view != NULL && task->service->engine != NULL &&
        view_level(task->view, &level) == OK && level > task->status.level) {
        task->status.level = (uint16_t)level;
    }
    return &task->status;
}

enum errc task_require_level(struct task *task, unsigned level, const char *feature) {
    const unsigned current = task_status(task)->level;

    if (current >= level) {
        return OK;
    }
    (void)err_set(task->err, ERR_LEVEL, "%s needs level %u, and %s is at level %u.", feature, level,
                  task->service->region, current);
    return task_advise_level(task, task->service->region);
}

enum errc task_depend_on(struct task *task, const struct view *view, const char *account,
                         const char *name) {
    struct group_lookup lookup;

    if (task->request->op->class != OP_WRITE || task->record.is_skipped) {
        return OK;
    }
    enum errc code = view_group_of(view, account, name, &lookup);
    if (code == OK && lookup.role == GROUP_PRIMARY) {
        code = request_depend_on(task->request, lookup.group, name);
    }
    group_lookup_fini(&lookup);
    return code;
}

enum errc task_depend_on_group(struct task *task, const Redoubt__Group *group) {
    return task->site == RUNS_AT_HOME ? request_depend_on_home(task->request)
           : group != NULL            ? request_depend_on(task->request, group, NULL)
                                      : OK;
}

/* --- Waits --- */

static struct waiter *wait_for(struct task *task, task_fn *back, task_fn *then) {
    task->is_waiting = true;
    task->back = back;
    task->then = then;
    return &task->request->waiter;
}

enum errc task_done(struct task *task) {
    return OK;
}

static enum errc read_back(struct task *task) {
    const enum errc code = task->request->waiter.ticket.code;

    return code == OK || code == ERR_BUSY
               ? code
               : err_set(task->err, ERR_UNAVAILABLE, "%s", errc_sentence(code));
}

enum errc task_read(struct task *task, task_fn *then) {
    waiter_read(wait_for(task, read_back, then));
    return OK;
}

enum errc task_pause(struct task *task, unsigned ms, task_fn *then) {
    waiter_pause(wait_for(task, NULL, then), ms);
    return OK;
}

static enum errc note_committed(struct task *task, const Redoubt__Result *result) {
    task->is_committed = true;
    return request_depend_on_result(task->request, result);
}

static enum errc proposals_back(struct task *task) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < task->n_proposals; i++) {
        if (task->proposals[i]->code == OK && task->proposals[i]->result->code == OK) {
            code = note_committed(task, task->proposals[i]->result);
        }
    }
    return code;
}

enum errc task_submit_all(struct task *task, struct proposal **proposals, size_t n, task_fn *then) {
    task->proposals = proposals;
    task->n_proposals = n;
    waiter_propose(wait_for(task, proposals_back, then), proposals, n);
    return OK;
}

static enum errc proposal_back(struct task *task) {
    const struct proposal *proposal = task->request->proposal;

    if (proposal->code == ERR_OUTCOME_UNKNOWN) {
        return err_set(task->err, ERR_OUTCOME_UNKNOWN,
                       "The region did not confirm the change. " TASK_CHECK_FIRST);
    }
    if (proposal->code != OK) {
        return proposal->code;
    }
    task->result = proposal->result;
    return task->result->code == OK ? note_committed(task, task->result)
                                    : request_refusal(task->request, task->result);
}

enum errc task_submit(struct task *task, struct proposal *proposal, task_fn *then) {
    struct request *request = task->request;

    proposal_free(request->proposal);
    request->proposal = proposal;
    task->result = NULL;
    if (proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    struct waiter *waiter = wait_for(task, proposal_back, then);

    /* A task starts again after it has waited for its turn, so it must not have changed anything.
     */
    if (task->is_committed) {
        waiter_propose(waiter, &request->proposal, 1);
    } else {
        waiter_propose_in_turn(waiter, proposal);
    }
    return OK;
}

enum errc task_propose(struct task *task, enum command_type type, const ProtobufCMessage *command,
                       task_fn *then) {
    const unsigned level = command_kind_find((uint16_t)type)->level;
    const enum errc code =
        level > command_levels.oldest ? task_require_level(task, level, "This operation") : OK;

    return code == OK ? task_submit(task, proposal_new(type, command), then) : code;
}

static enum errc change_back(struct task *task) {
    const struct node_change *change = &task->change;

    task->is_committed = task->is_committed || change->code == OK;
    return change->code != OK && change->reason[0] != '\0'
               ? err_set(task->err, change->code, "%s", change->reason)
               : change->code;
}

enum errc task_change(struct task *task, enum node_change_kind kind, uint64_t id,
                      const char *address, task_fn *then) {
    task->change = (struct node_change){.kind = kind, .id = id};
    if (address != NULL) {
        (void)snprintf(task->change.address, sizeof(task->change.address), "%s", address);
    }
    waiter_change(wait_for(task, change_back, then), &task->change);
    return OK;
}

static enum errc root_back(struct task *task) {
    if (task->root.code == OK && task->root.kind != ROOT_LOOK) {
        task->is_committed = true;
    }
    return task->root.code == ERR_BUSY ? ERR_BUSY : OK;
}

enum errc task_root(struct task *task, enum root_ask_kind kind, const char *typed, task_fn *then) {
    task->root = (struct root_ask){.kind = kind, .typed = typed};
    waiter_root(wait_for(task, root_back, then), &task->root);
    return OK;
}

static enum errc probe_back(struct task *task) {
    return task->probe.code == ERR_BUSY ? ERR_BUSY : OK;
}

enum errc task_probe(struct task *task, const char *account, const char *function, task_fn *then) {
    const char *arn = arena_strdup(task->arena, function);

    if (arn == NULL) {
        return ERR_NO_MEMORY;
    }
    task->probe = (struct function_probe){
        .name = {.arn = arn, .region = task->service->region, .account = account}};
    waiter_probe(wait_for(task, probe_back, then), &task->probe);
    return OK;
}

enum errc task_probe_database(struct task *task, const char *account, struct database_probe *probe,
                              task_fn *then) {
    task->probe = (struct function_probe){.name = {.account = account}, .database = probe};
    waiter_probe(wait_for(task, probe_back, then), &task->probe);
    return OK;
}

enum errc task_sign_in(struct task *task, struct sign_in_call *call, task_fn *then) {
    waiter_sign_in(wait_for(task, NULL, then), call);
    return OK;
}

/* --- Calls --- */

static void write_member(struct buf *out, const char **comma, const char *name, const char *text) {
    if (text != NULL && text[0] != '\0') {
        buf_printf(out, "%s\"%s\":", *comma, name);
        json_text_string(out, text, strlen(text));
        *comma = ",";
    }
}

/* Another node of this region gets a whole HTTP request. Another region gets only the JSON body. */
static void write_request(struct buf *out, const struct task *task, const struct task_call *spec) {
    struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    buf_append_u8(&body, '{');
    const char *comma = admin_members_write(&body, spec->op->in, spec->in, F_NONE);
    if (spec->names_caller) {
        write_member(&body, &comma, "by", task->by);
        write_member(&body, &comma, "signer", task->signer);
        write_member(&body, &comma, "region", task->from_region);
    }
    buf_append_u8(&body, '}');
    buf_init(out, LIMIT_HTTP_BODY + LIMIT_HTTP_HEAD);
    if (spec->region == NULL) {
        buf_printf(out, "%s HTTP/1.1\r\nHost: node\r\nContent-Length: %zu\r\n\r\n",
                   spec->op->admin.route, body.len);
    }
    buf_append(out, body.data, body.len);
    out->failed = out->failed || body.failed;
    buf_fini(&body);
}

static void free_call(void *call) {
    peer_call_free(call);
}

struct peer_call *task_call_new(struct task *task, const struct task_call *spec) {
    struct peer_call *call = peer_call_new();

    if (call == NULL || !arena_at_end(task->arena, free_call, call)) {
        if (spec->body != NULL) {
            buf_fini(spec->body);
        }
        return NULL;
    }
    if (spec->body != NULL) {
        call->body = *spec->body;
        buf_init(spec->body, 0);
    } else {
        write_request(&call->body, task, spec);
    }
    if (spec->region == NULL) {
        call->region = task->service->region;
        call->node = spec->node;
        call->path = ADMIN_FORWARD_PATH;
    } else {
        call->region = arena_strdup(task->arena, spec->region);
        call->path = spec->path != NULL ? spec->path : op_admin_path(spec->op);
    }
    call->timeout_ms = spec->timeout_ms;
    call->may_be_to_witness = spec->may_be_to_witness;
    call->send_once = spec->names_caller && spec->op->class == OP_WRITE;
    call->content_type = "application/octet-stream";
    return call->body.failed || call->region == NULL ? NULL : call;
}

enum errc task_call(struct task *task, const struct task_call *spec, task_fn *then) {
    task->call = task_call_new(task, spec);
    return task_call_all(task, &task->call, 1, then);
}

enum errc task_call_all(struct task *task, struct peer_call **calls, size_t n, task_fn *then) {
    for (size_t i = 0; i < n; i++) {
        if (calls[i] == NULL) {
            return ERR_NO_MEMORY;
        }
    }
    waiter_calls(wait_for(task, NULL, then), calls, n);
    return OK;
}

bool task_call_read(const struct peer_call *call, const struct json_struct *table, void *ret) {
    return call->code == OK && call->status == 200 &&
           json_struct_read(table, call->response.data, call->response.len, ret, NULL) == OK;
}

/* --- The step --- */

static enum errc start(struct task *task) {
    const struct op *op = task->request->op;
    const size_t size = op->admin.report != NULL ? op->admin.report->size
                        : op->out != NULL        ? op->out->size
                                                 : 1;

    task->work = NULL;
    task->call = NULL;
    task->out = arena_alloc(task->arena, size);
    buf_reset(task->body);
    buf_reset(&task->record.results);
    buf_reset(&task->record.events);
    const bool changes_identities =
        task->site == RUNS_AT_HOME && op->class == OP_WRITE && !task->record.is_skipped;
    const enum errc code = task->out == NULL    ? ERR_NO_MEMORY
                           : changes_identities ? request_depend_on_home(task->request)
                                                : OK;

    return code == OK ? op->admin.run(task) : code;
}

static enum errc resume(struct task *task) {
    const enum errc code = task->back != NULL ? task->back(task) : OK;

    return code == OK ? task->then(task) : code;
}

static enum errc encode_answer(struct task *task) {
    const struct op *op = task->request->op;

    if (task->body->len == 0 && op->admin.report != NULL) {
        json_struct_write(task->body, op->admin.report, task->out);
    } else if (task->body->len == 0 && op->out != NULL) {
        shape_encode(op->out, task->out, task->body);
    } else if (task->body->len == 0) {
        buf_append_str(task->body, "{\"done\":true}");
    }
    return task->body->failed || task->arena->failed ? ERR_NO_MEMORY : OK;
}

enum step_result request_end_task(struct request *request) {
    const enum errc code = encode_answer(request->task);

    return code == OK ? request_next(request, AT_RECORD) : request_fail(request, code);
}

enum step_result step_task(struct request *request) {
    struct task *task = request->task;
    const bool has_waited = task->is_waiting;
    struct view *view = view_new(request->service->engine);
    enum errc code = ERR_NO_MEMORY;

    task->is_waiting = false;
    if (view != NULL) {
        request->now_ms = request_clock_ms(request->service);
        request_context_fill(request, view);
        task->view = view;
        code = has_waited ? resume(task) : start(task);
        request->context.view = task->view = NULL;
    }
    view_free(view);
    if (task->is_waiting) {
        CHECK(code == OK);
        return request_wait(request, AT_TASK);
    }
    if (code == ERR_NOT_LEADER && task_runs_at_leader(task)) {
        return request_next(request, AT_FIND_LEADER);
    }
    if (code == ERR_OUTDATED && ++request->outdated < LIMIT_OUTDATED) {
        return request_next(request, AT_BARRIER);
    }
    request->is_authorized = true; /* a task runs only for a caller that ADMIT has let in */
    if (request_needs_majority(request, code)) {
        return request_confirm(request, code);
    }
    return code == OK ? request_end_task(request) : request_fail(request, code);
}
