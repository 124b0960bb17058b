#include "api/pipeline/request_watch.h"

#include "api/response.h"
#include "api/watch_hub.h"
#include "base/metrics.h"

#include <stdlib.h>

enum {
    /* Connections between nodes are too few to wait for changes. A forwarded request is therefore
     * answered at once, and the node that forwards it slows the client down by this pause. */
    FORWARD_PAUSE_MS = 400,
    /* Timers follow a coarse clock. One that fired before the time is up would cost a second pass.
     */
    TIMER_SLACK_MS = 20,
    /* If a waiting watch loses its permission, the error is withheld until the wait ends. Each
       change of a watched secret repeats the permission check meanwhile. After this many failed
       checks, changes no longer wake the watch, which bounds the processor time that it can use. */
    HIDDEN_REFUSALS_MAX = 3,
    /* Every pass decodes the body again. The longest list of the longest ARNs has 160 KiB. */
    BODY_MAX = 192 * 1024,
};

/* A request between two passes. */
struct parked {
    struct watcher watcher;
    const struct service *service;
    struct watch_progress progress;
    struct watch_clock clock;
    struct forward_origin origin;
    enum request_from from;
    struct http_request *forwarded; /* owned; NULL for FROM_CLIENT */
};

static uint64_t mono_ms(const struct request *request) {
    return world_mono_ms(request->service->world);
}

enum errc request_watch_begin(struct request *request) {
    request->watch = arena_alloc(&request->arena, sizeof(*request->watch));
    if (request->watch == NULL) {
        return ERR_NO_MEMORY;
    }
    request->watch->pass.is_first = true;
    return OK;
}

/* Long waits end together, up to a tenth early. A worker then answers many of them in one turn,
 * while the processor's caches are warm. */
static uint64_t rounded_end_ms(uint64_t now_ms, unsigned wait_ms) {
    const unsigned unit_ms = wait_ms >= 100 * 1000 ? 10 * 1000 : wait_ms >= 10 * 1000 ? 1000 : 1;

    return (now_ms + wait_ms) / unit_ms * unit_ms;
}

/* A wait ends with the caller's session, so that the client renews its credentials in time. */
static uint64_t due_ms_of(const struct request *request, uint64_t now_ms) {
    const struct caller *caller = request->caller;
    const unsigned wait_ms = request->from == FROM_CLIENT ? watch_wait_ms(request->in) : 0;
    const int64_t session_ms = caller->expires_ms - world_wall_ms(request->service->world);

    if (caller->is_temporary && session_ms < (int64_t)wait_ms) {
        return now_ms + (session_ms > 0 ? (uint64_t)session_ms : 0);
    }
    return rounded_end_ms(now_ms, wait_ms);
}

enum errc request_watch_prepare(struct request *request) {
    struct request_watch *watch = request->watch;
    struct watch_hub *hub = request->service->watch_hub;
    const uint64_t now_ms = mono_ms(request);

    if (request->http->body.len > BODY_MAX) {
        return err_set(&request->err, ERR_INVALID_PARAMETER,
                       "The body of WatchSecrets can have at most %d bytes. Leave out white space "
                       "and unknown members, or watch fewer secrets.",
                       BODY_MAX);
    }
    if (watch->clock.due_ms == 0) {
        watch->clock.due_ms = due_ms_of(request, now_ms);
        watch->clock.caller = caller_hash(request->caller);
    }
    watch->group_changes = watch_hub_group_changes(hub);
    watch->pass.is_due = now_ms >= watch->clock.due_ms;
    watch->pass.must_answer = watch->is_released;
    watch->pass.is_majority_late =
        watch->clock.majority_due_ms != 0 && now_ms >= watch->clock.majority_due_ms;
    watch->pass.suggested_wait_s = watch_hub_suggested_wait_s(hub);
    /* The signature was checked for the time of the request's arrival. */
    if (!watch->pass.is_first && request->caller->is_temporary &&
        world_wall_ms(request->service->world) >= request->caller->expires_ms) {
        watch->is_released = true;
        return ERR_EXPIRED_TOKEN;
    }
    return OK;
}

/* Returns true if a change may have caused this pass, so that a refusal must not be sent yet. */
static bool hides_refusal(const struct request *request) {
    const struct request_watch *watch = request->watch;

    return !watch->pass.is_first && !watch->is_released && mono_ms(request) < watch->clock.due_ms;
}

bool request_watch_stays(struct request *request, enum step_result *ret) {
    struct request_watch *watch = request->watch;

    if (hides_refusal(request)) { /* this region no longer accepts the request */
        *ret = request_fail(request, ERR_ACCESS_DENIED);
        return true;
    }
    if (watch->has_paused || !watch->pass.is_first || request->from != FROM_CLIENT ||
        request_decode(request) != OK || watch_wait_ms(request->in) == 0) {
        return false;
    }
    watch->has_paused = true;
    waiter_pause(&request->waiter, FORWARD_PAUSE_MS);
    *ret = request_wait(request, AT_FORWARD);
    return true;
}

/* --- waiting --- */

static void on_wake(struct watcher *watcher) {
    struct parked *parked = CONTAINER_OF(watcher, struct parked, watcher);
    struct request *request =
        request_new(watcher->exchange, parked->service, parked->from, parked->forwarded);

    free(parked->forwarded);
    if (request != NULL) {
        request->origin = parked->origin;
        if (request_watch_begin(request) == OK) {
            request->watch->pass.is_first = false;
            request->watch->pass.progress = parked->progress;
            request->watch->pass.progress.position = watcher->position;
            request->watch->clock = parked->clock;
            request->watch->is_released = watcher->is_released;
        } else {
            (void)request_fail(request, ERR_NO_MEMORY);
        }
        metric_add(METRIC_REQUESTS_RUNNING, 1);
        waiter_start(&request->waiter, request->waiter.kind->resume);
    }
    free(parked);
}

/* Returns the time at which the request runs again, unless something wakes it earlier. */
static uint64_t next_pass_ms(struct request *request, enum watch_outcome awaits) {
    struct watch_clock *clock = &request->watch->clock;

    if (awaits != WATCH_UNCONFIRMED) {
        return clock->due_ms;
    }
    if (clock->majority_due_ms == 0) {
        clock->majority_due_ms = mono_ms(request) + WATCH_MAJORITY_MS;
    }
    return clock->majority_due_ms;
}

static enum errc park(struct request *request, enum watch_outcome awaits) {
    const struct request_watch *watch = request->watch;
    const uint64_t now_ms = mono_ms(request);
    const uint64_t until_ms = next_pass_ms(request, awaits);
    struct parked *parked = malloc(sizeof(*parked));
    struct http_request *forwarded =
        request->from != FROM_CLIENT ? malloc(sizeof(*forwarded)) : NULL;
    enum errc code = ERR_NO_MEMORY;

    if (parked != NULL && (forwarded != NULL || request->from == FROM_CLIENT)) {
        *parked =
            (struct parked){.watcher = {.exchange = request->waiter.exchange,
                                        .caller = watch->clock.caller,
                                        .wake_cb = on_wake,
                                        .awaits = awaits,
                                        .is_current = request->code == OK && awaits == WATCH_IDLE,
                                        .position = watch->pass.progress.position,
                                        .group_changes = watch->group_changes},
                            .service = request->service,
                            .progress = watch->pass.progress,
                            .clock = watch->clock,
                            .origin = request->origin,
                            .from = request->from,
                            .forwarded = forwarded};
        code = watch_hub_park(
            request->service->watch_hub, &parked->watcher, watch->pass.keys, watch->pass.n_keys,
            until_ms > now_ms ? (unsigned)(until_ms - now_ms) + TIMER_SLACK_MS : 0);
    }
    if (code != OK) {
        free(forwarded);
        free(parked);
        return code;
    }
    if (forwarded != NULL) {
        *forwarded = request->own_http;
        request->from = FROM_CLIENT; /* the request no longer owns `own_http` */
    }
    (void)waiter_end(&request->waiter);
    metric_add(METRIC_REQUESTS_RUNNING, -1);
    request->http = NULL;
    request->step = AT_DONE;
    return OK;
}

/* Only the first pass can be refused, because a later refusal would reveal a hidden change. A
 * request whose time is up only finishes its scan. */
static enum errc park_if_room(struct request *request) {
    const struct watch_pass *pass = &request->watch->pass;

    if (pass->is_first && !pass->is_due &&
        !watch_hub_has_room(request->service->watch_hub, request->waiter.exchange,
                            request->watch->clock.caller, pass->n_keys)) {
        metric_add(METRIC_FEED_REFUSED, 1);
        return err_set(&request->err, ERR_THROTTLING,
                       "This node has too many waiting watchers. Try again later, or call another "
                       "node.");
    }
    return park(request, pass->outcome);
}

/* A server's error tells an authenticated caller nothing that a read would not tell. */
static bool holds_error(const struct request *request) {
    return hides_refusal(request) &&
           (errc_http_status(request->code) < 500 || request->caller == NULL);
}

bool request_watch_skips_record(struct request *request, enum step_result *ret) {
    const enum watch_outcome outcome = request->watch->pass.outcome;

    *ret = STEP_DONE;
    if (request->code != OK) {
        if (++request->watch->clock.n_refusals > HIDDEN_REFUSALS_MAX) {
            request->watch->pass.n_keys = 0;
        }
        return holds_error(request) && park(request, WATCH_IDLE) == OK;
    }
    if (request->call != NULL) { /* another node has answered */
        return false;
    }
    if (outcome >= WATCH_IDLE) {
        const enum errc code = park_if_room(request);

        if (code != OK) {
            (void)request_fail(request, code);
        }
        return code == OK;
    }
    metric_add_at(METRIC_FEED_ANSWERS,
                  outcome == WATCH_CHANGES ? METRIC_FEED_RESULT_CHANGES
                  : outcome == WATCH_RESET ? METRIC_FEED_RESULT_RESET
                                           : METRIC_FEED_RESULT_EMPTY,
                  1);
    if (outcome == WATCH_EMPTY) {
        *ret = request_next(request, AT_REPLY);
    }
    return outcome == WATCH_EMPTY;
}
