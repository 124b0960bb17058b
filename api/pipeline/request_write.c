/* The steps of a write: PREPARE, AWAIT_PROBE, AWAIT_REGION, AWAIT_COMMIT and WORD. */
#include "api/access/authorize.h"
#include "api/access/copy_access.h"
#include "api/identity_home.h"
#include "api/pipeline/request_keys.h"
#include "api/pipeline/request_serving.h"
#include "api/pipeline/request_state.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_majority.h"
#include "base/log.h"

/* A second probe means that the rotation function has changed. LIMIT_OUTDATED bounds the probes. */
static enum errc name_probe(struct request *request, const char *function) {
    if (request->probe.name.arn != NULL && ++request->outdated > LIMIT_OUTDATED) {
        return ERR_OUTDATED;
    }
    request->probe = (struct function_probe){.name = {.arn = function,
                                                      .region = request->service->region,
                                                      .account = request->context.account}};
    return OK;
}

/* During a rolling upgrade, the region refuses commands that the former release cannot apply. */
static enum errc check_level(struct request *request, const struct view *view,
                             enum command_type type) {
    const unsigned needed = command_kind_find((uint16_t)type)->level;
    unsigned level = command_levels.oldest; /* the region has at least this level */
    enum errc code = needed > level ? view_level(view, &level) : OK;

    if (code != OK || level >= needed) {
        return code;
    }
    return err_set(&request->err, ERR_UNAVAILABLE,
                   "The region is at level %u, but this operation needs level %u. Upgrade all "
                   "nodes of the region, then run: redoubt node raise-level",
                   level, needed);
}

/* After another region has done its part, the write must be completed even if the caller has lost
 * the permission meanwhile, possibly by that very part. */
static enum errc admit_write(struct request *request, const struct view *view) {
    if (request->n_answers == 0) {
        return request_admit(request, view);
    }
    request_context_fill(request, view);
    request->context.answer = request->answer;
    request->context.n_answers = request->n_answers;
    return OK;
}

/* Lets the operation build its command in request->proposal. The operation may first need a call to
 * another region (request->region_call), answers about the keys of other regions
 * (request->key_questions), or a test of a rotation function (request->probe). */
static enum errc prepare_proposal(struct request *request) {
    struct op_command command = {.message = NULL};
    struct view *view = view_new(request->service->engine);
    enum errc code;

    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    code = admit_write(request, view);
    if (code == OK) {
        code = request->op->prepare(&request->context, request->in, &command);
    }
    if (code == OK && request->signed_region != NULL) {
        code = authorize_as_primary(&request->context, request->op, request->in,
                                    request->op->service == AWS_KMS ? NULL : request->secret_name);
    }
    if (code == OK && command.message != NULL) {
        code = check_level(request, view, command.type);
    }
    if (code == OK) {
        code = copy_access_note(&request->context, &command);
    }
    view_free(view);
    request->context.view = NULL; /* the reply function uses the rest of the context */
    request->context.secret = NULL;
    request->region_call = command.call;
    if (code != OK || command.call != NULL || key_questions_are_open(&request->key_questions)) {
        return code;
    }
    if (command.probe != NULL) {
        return name_probe(request, command.probe);
    }
    request->is_prerequisite = command.prerequisite;
    request->context.made = command.made;
    request->begins = command.begins;
    if (command.prerequisite && request->prerequisites == LIMIT_PREREQUISITES) {
        return err_set(&request->err, ERR_INTERNAL_SERVICE, "prerequisites without end");
    }
    request->proposal = proposal_new(command.type, command.message);
    return request->proposal != NULL ? OK : ERR_NO_MEMORY;
}

/* The operation decides whether a failed probe fails the request. */
enum step_result step_await_probe(struct request *request) {
    return request->probe.code == ERR_BUSY ? request_fail(request, ERR_BUSY)
                                           : request_next(request, AT_PREPARE);
}

static void free_call(void *call) {
    peer_call_free(call);
}

static enum step_result call_region(struct request *request) {
    const struct op_call *wanted = request->region_call;
    struct peer_call *call = peer_call_new();

    if (call == NULL || !arena_at_end(&request->arena, free_call, call)) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    buf_append_str(&call->body, wanted->body);
    if (call->body.failed) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    call->region = wanted->region;
    call->path = wanted->path;
    call->content_type = "application/octet-stream";
    call->timeout_ms = wanted->timeout_ms;
    call->is_forward = call->send_once = true;
    request->answer = call;
    request->n_answers++;
    waiter_call(&request->waiter, call);
    return request_wait(request, AT_AWAIT_REGION);
}

/* The operation decides whether a failed call fails the request. */
enum step_result step_await_region(struct request *request) {
    return request_next(request, AT_PREPARE);
}

/* The client may just have created the missing principal in the identities' home region. The leader
 * polls that region every LIMIT_DIRECTORY_ASK_MS, so the request waits for two polls. */
static bool waits_for_home(struct request *request) {
    uint64_t now_ms = world_mono_ms(request->service->world);
    char home[LIMIT_REGION_NAME + 1];

    if (!request->context.lacks_principal ||
        identity_home_elsewhere(request->service, home, sizeof(home)) != OK || home[0] == '\0') {
        return false;
    }
    if (request->copy_until_ms == 0) {
        request->copy_until_ms = now_ms + 2 * LIMIT_DIRECTORY_ASK_MS;
    }
    return now_ms < request->copy_until_ms;
}

/* In a group that needs a majority, a refusal must not come from a deposed primary, or from a
 * change that a failover can still lose. */
static enum step_result refuse(struct request *request, enum errc code) {
    return request_needs_majority(request, code) ? request_confirm(request, code)
                                                 : request_fail(request, code);
}

/* A deposed leader may refuse a request because its state is old. Unless the state was known to be
 * current, pass a read barrier and prepare again. */
static enum step_result not_prepared(struct request *request, enum errc code, bool was_current) {
    if (code == ERR_NOT_PRIMARY) {
        return request_await_primary(request);
    }
    if (errc_http_status(code) < 500 && waits_for_home(request)) {
        return request_pause(request, AT_PREPARE);
    }
    return was_current || errc_http_status(code) >= 500 ? refuse(request, code)
                                                        : request_ask_to_read(request);
}

enum step_result step_prepare(struct request *request) {
    struct node *node = request->service->node;
    bool is_current = request->is_confirmed || node_read_barrier(node) == OK;
    enum step_result result;
    enum errc code;

    if (request_waits_for_regions(request)) {
        return request_await_regions(request, AT_PREPARE);
    }
    if (!request_is_written_here(request, &result)) {
        return result;
    }
    /* A new leader may not have applied all acknowledged writes yet, such as a policy that forbids
     * this request. */
    if (!node_is_current_leader(node)) {
        return request_next(request, AT_FIND_LEADER);
    }
    code = prepare_proposal(request);
    if (code != OK) {
        return not_prepared(request, code, is_current);
    }
    if (key_questions_are_open(&request->key_questions)) {
        request->context.key_uses = NULL;
        return request_ask_about_keys(request);
    }
    /* No command confirms this node's state before the other region acts on it. */
    if (request->region_call != NULL) {
        return is_current || request->n_answers > 0 ? call_region(request)
                                                    : request_ask_to_read(request);
    }
    if (request->proposal == NULL) {
        waiter_probe(&request->waiter, &request->probe);
        return request_wait(request, AT_AWAIT_PROBE);
    }
    waiter_propose_in_turn(&request->waiter, request->proposal);
    return request_wait(request, AT_AWAIT_COMMIT);
}

enum errc request_refusal(struct request *request, const Redoubt__Result *result) {
    enum errc code =
        errc_is_known((int)result->code) ? (enum errc)result->code : ERR_INTERNAL_SERVICE;

    if (result->message != NULL && result->message[0] != '\0') {
        return err_set(&request->err, code, "%s", result->message);
    }
    return err_default(&request->err, code);
}

/* Returns true if the write itself has not happened, and can be retried at the current leader. */
static bool is_elsewhere(const struct request *request, enum errc code) {
    if (code == ERR_OUTCOME_UNKNOWN) {
        return request->is_prerequisite; /* a prerequisite is safe to repeat */
    }
    return code == ERR_NOT_LEADER || code == ERR_UNAVAILABLE; /* deposed, or stopping */
}

static enum step_result not_committed(struct request *request, enum errc code) {
    if (is_elsewhere(request, code)) {
        return request_next(request, AT_FIND_LEADER);
    }
    request->err.code = OK;
    return request_fail(request, code);
}

static enum step_result prepare_again(struct request *request) {
    proposal_free(request->proposal);
    request->proposal = NULL;
    return request_next(request, AT_PREPARE);
}

static enum step_result prerequisite_applied(struct request *request, enum errc code) {
    if (code != OK) {
        /* The caller is not at fault, and the operation does not declare this error. */
        (void)err_set(&request->err, ERR_INTERNAL_SERVICE, "a prerequisite was refused: %s",
                      errc_name(code));
        return request_fail(request, ERR_INTERNAL_SERVICE);
    }
    request->prerequisites++;
    return prepare_again(request);
}

static bool is_outdated(const struct request *request, enum errc code) {
    return code == ERR_OUTDATED || (code != OK && code == request->context.outdated_code);
}

enum step_result step_await_commit(struct request *request) {
    const struct proposal *proposal = request->proposal;

    if (proposal->code == ERR_OUTDATED) { /* the request has waited for its turn */
        return prepare_again(request);
    }
    if (proposal->code != OK) {
        return not_committed(request, proposal->code);
    }
    if (proposal->result->code == ERR_NOT_PRIMARY) {
        request->has_passed_checks = !request->is_prerequisite;
        return request_await_primary(request);
    }
    if (is_outdated(request, (enum errc)proposal->result->code) &&
        request->outdated < LIMIT_OUTDATED) {
        request->outdated++;
        return prepare_again(request);
    }
    if (request->is_prerequisite) {
        return prerequisite_applied(request, (enum errc)proposal->result->code);
    }
    if (proposal->result->code != OK) {
        return refuse(request, request_refusal(request, proposal->result));
    }
    if (request->op->service == AWS_KMS) {
        scheduler_wake(request->service->scheduler, JOB_KEY_COPIES, NULL);
    }
    if (proposal->result->group_ticket == NULL) {
        request->dependencies = NULL;
        return request_next(request, AT_WORD);
    }
    return request_depend_on_result(request, proposal->result) == OK
               ? request_confirm(request, OK)
               : request_fail(request, ERR_OUTCOME_UNKNOWN);
}

static enum errc word_reply(struct request *request) {
    void *out = request_new_out(request);
    enum errc code;

    if (out == NULL) {
        return ERR_NO_MEMORY;
    }
    request->err.code = OK;
    code = request->op->reply != NULL
               ? request->op->reply(&request->context, request->in, request->proposal->result, out)
               : OK;
    return code == OK ? request_encode_reply(request, out) : code;
}

/* Builds the reply. The write is committed, so a failure here must not look like a refusal. */
enum step_result step_word(struct request *request) {
    enum errc code = word_reply(request);

    if (request->begins != NULL) {
        scheduler_wake(request->service->scheduler, JOB_ROTATIONS, NULL);
    }
    if (request->context.skips_event && request->op->service == AWS_KMS) {
        scheduler_wake(request->service->scheduler, JOB_EXPIRY, NULL); /* it completes a rotation */
    }
    if (code != OK) {
        LOG_WARN("request.unworded", F_STR("request", request->id),
                 F_STR("op", request->wire.op_name), F_STR("error", errc_name(code)));
        return request_fail(request, ERR_OUTCOME_UNKNOWN);
    }
    return request_next(request, AT_RECORD);
}
