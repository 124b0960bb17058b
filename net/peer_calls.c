#include "net/peer_calls.h"

#include <semaphore.h>
#include <stdio.h>

static void call_done(struct peer_call *call) {
    CHECK(sem_post(call->arg) == 0);
}

static bool start_call(struct peer_client *client, struct peer_call *call, sem_t *done) {
    call->done_cb = call_done;
    call->arg = done;
    const enum errc code = peer_client_call(client, call);

    if (code != OK) {
        call->code = code;
        call->is_unsent = true;
        (void)snprintf(call->error, sizeof(call->error), "%s", errc_sentence(code));
    }
    return code == OK;
}

void peer_client_call_all(struct peer_client *client, struct peer_call *const *calls, size_t n) {
    size_t running = 0;
    sem_t done;

    CHECK(sem_init(&done, 0, 0) == 0);
    for (size_t i = 0; i < n; i++) {
        running += calls[i] != NULL && start_call(client, calls[i], &done) ? 1 : 0;
    }
    while (running > 0) {
        running -= sem_wait(&done) == 0 ? 1 : 0; /* a signal can interrupt the wait */
    }
    CHECK(sem_destroy(&done) == 0);
}

bool peer_call_has_succeeded(const struct peer_call *call) {
    return call != NULL && call->code == OK && call->status == 200;
}
