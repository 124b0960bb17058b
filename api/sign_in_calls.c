#include "api/sign_in_calls.h"

#include "base/ticker.h"
#include "base/world.h"

#include <stdlib.h>
#include <string.h>

enum { IDLE_MS = 3600 * 1000 };

struct sign_in_calls {
    struct ticker threads[SIGN_IN_THREADS];
    atomic_bool is_stopping; /* changes under the lock */
    pthread_mutex_t lock;
    struct sign_in_call *items[SIGN_IN_CALLS_MAX]; /* waiting and running, the oldest first */
    size_t n;
};

/* Marks the oldest waiting call as running. Returns NULL if no call waits. */
static struct sign_in_call *take(struct sign_in_calls *calls) {
    struct sign_in_call *call = NULL;

    CHECK(pthread_mutex_lock(&calls->lock) == 0);
    for (size_t i = 0; call == NULL && i < calls->n; i++) {
        if (!calls->items[i]->is_running) {
            call = calls->items[i];
            call->is_running = true;
        }
    }
    CHECK(pthread_mutex_unlock(&calls->lock) == 0);
    return call;
}

static void finish(struct sign_in_calls *calls, struct sign_in_call *call, enum errc code) {
    size_t kept = 0;

    CHECK(pthread_mutex_lock(&calls->lock) == 0);
    for (size_t i = 0; i < calls->n; i++) {
        if (calls->items[i] != call) {
            calls->items[kept++] = calls->items[i];
        }
    }
    calls->n = kept;
    CHECK(pthread_mutex_unlock(&calls->lock) == 0);
    call->code = code;
    call->done_cb(call);
}

static enum errc perform(struct sign_in_calls *calls, struct sign_in_call *call) {
    if (atomic_load(&calls->is_stopping)) {
        return ERR_UNAVAILABLE;
    }
    if (world_mono_ms(world_system()) - call->queued_ms > SIGN_IN_QUEUE_MS) {
        return ERR_BUSY;
    }
    return call->flow.code == NULL
               ? code_flow_discover(call->providers, call->flow.provider, &calls->is_stopping,
                                    &call->endpoints, &call->err)
               : code_flow_redeem(call->providers, &call->flow, &calls->is_stopping, &call->claims,
                                  &call->err);
}

static uint64_t serve(void *arg) {
    struct sign_in_calls *calls = arg;

    for (struct sign_in_call *call = take(calls); call != NULL; call = take(calls)) {
        finish(calls, call, perform(calls, call));
    }
    return IDLE_MS;
}

struct sign_in_calls *sign_in_calls_new(void) {
    struct sign_in_calls *calls = calloc(1, sizeof(*calls));

    if (calls == NULL) {
        return NULL;
    }
    CHECK(pthread_mutex_init(&calls->lock, NULL) == 0);
    for (size_t i = 0; i < SIGN_IN_THREADS; i++) {
        ticker_start(&calls->threads[i], "sign-in", IDLE_MS, serve, calls);
    }
    return calls;
}

enum errc sign_in_calls_submit(struct sign_in_calls *calls, struct sign_in_call *call) {
    enum errc code = OK;
    size_t same = 0;

    call->queued_ms = world_mono_ms(world_system());
    call->is_running = false;
    CHECK(pthread_mutex_lock(&calls->lock) == 0);
    for (size_t i = 0; i < calls->n; i++) {
        same += strcmp(calls->items[i]->client, call->client) == 0 ? 1 : 0;
    }
    if (atomic_load(&calls->is_stopping)) {
        code = ERR_UNAVAILABLE;
    } else if (calls->n == SIGN_IN_CALLS_MAX || same == SIGN_IN_CALLS_PER_CLIENT) {
        code = ERR_BUSY;
    } else {
        calls->items[calls->n++] = call;
    }
    CHECK(pthread_mutex_unlock(&calls->lock) == 0);
    for (size_t i = 0; code == OK && i < SIGN_IN_THREADS; i++) {
        ticker_wake(&calls->threads[i]);
    }
    return code;
}

void sign_in_calls_stop(struct sign_in_calls *calls) {
    if (calls == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&calls->lock) == 0);
    atomic_store(&calls->is_stopping, true);
    CHECK(pthread_mutex_unlock(&calls->lock) == 0);
    (void)serve(calls); /* fails the calls that still wait */
}

void sign_in_calls_free(struct sign_in_calls *calls) {
    if (calls == NULL) {
        return;
    }
    sign_in_calls_stop(calls);
    for (size_t i = 0; i < SIGN_IN_THREADS; i++) {
        ticker_join(&calls->threads[i]);
    }
    CHECK(pthread_mutex_destroy(&calls->lock) == 0);
    free(calls);
}
