#include "api/pipeline/request_keys.h"

#include "api/protocol/admin_wire.h"

#include <string.h>

enum {
    ASK_MS = LIMIT_PEER_CONNECT_MS,
    /* After a timeout, only one request in this time waits for the region. Without that rule, a
     * lost region would delay every read of the clients that sign for it. */
    QUIET_MS = 2 * ASK_MS,
};

static void free_call(void *call) {
    peer_call_free(call);
}

static struct peer_call *new_call(struct request *request, const char *region) {
    const char *body = key_questions_encode(&request->context, region);
    struct peer_call *call = body != NULL ? peer_call_new() : NULL;

    if (call == NULL || !arena_at_end(&request->arena, free_call, call)) {
        return NULL;
    }
    buf_append_str(&call->body, body);
    call->region = region;
    call->path = KEY_QUESTIONS_PATH;
    call->content_type = "application/json";
    call->timeout_ms = ASK_MS;
    call->is_forward = true;
    return call->body.failed ? NULL : call;
}

static bool has_call(const struct request *request, const char *region) {
    for (size_t i = 0; i < request->n_key_calls; i++) {
        if (strcmp(request->key_calls[i]->region, region) == 0) {
            return true;
        }
    }
    return false;
}

enum step_result request_ask_about_keys(struct request *request) {
    struct key_questions *questions = &request->key_questions;
    const uint64_t now_ms = world_mono_ms(request->service->world);

    request->n_key_calls = 0;
    request->key_calls = arena_alloc(&request->arena, questions->n * sizeof(struct peer_call *));
    if (request->key_calls == NULL) {
        return request_fail(request, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < questions->n; i++) {
        const char *region = questions->items[i].region;

        if (questions->items[i].answer != KEY_UNASKED || has_call(request, region)) {
            continue;
        }
        if (!peer_regions_may_wait_for(request->service->regions, region, now_ms, QUIET_MS)) {
            key_questions_settle(questions, region, NULL);
            continue;
        }
        struct peer_call *call = new_call(request, region);
        if (call == NULL) {
            return request_fail(request, ERR_NO_MEMORY);
        }
        request->key_calls[request->n_key_calls++] = call;
    }
    request->keys_asked_ms = now_ms;
    if (request->n_key_calls == 0) {
        return request_next(request, AT_AWAIT_KEYS);
    }
    waiter_calls(&request->waiter, request->key_calls, request->n_key_calls);
    return request_wait(request, AT_AWAIT_KEYS);
}

enum step_result step_await_keys(struct request *request) {
    const uint64_t now_ms = world_mono_ms(request->service->world);
    const bool was_slow = now_ms - request->keys_asked_ms >= ASK_MS / 2;

    for (size_t i = 0; i < request->n_key_calls; i++) {
        const struct peer_call *call = request->key_calls[i];
        struct key_answers reply = {.answers = NULL};
        struct err ignored = {.code = OK};

        /* Overload on either side must not make the weaker check of a silent region apply. */
        if (call->code == ERR_BUSY ||
            (call->code == OK && call->status != 200 &&
             admin_error_read(call->status, &call->response, &ignored) == ERR_BUSY)) {
            return request_fail(request, ERR_BUSY);
        }
        const bool has_answered =
            call->code == OK && call->status == 200 &&
            shape_decode(&key_answers_shape, call->response.data, call->response.len,
                         &quotas_default, &request->arena, &reply, &ignored) == OK;

        key_questions_settle(&request->key_questions, call->region,
                             has_answered ? reply.answers : NULL);
        peer_regions_note_quiet(request->service->regions, call->region,
                                has_answered || !was_slow ? 0 : now_ms + QUIET_MS);
    }
    return request_next(request, request->op->class == OP_READ ? AT_RUN : AT_PREPARE);
}
