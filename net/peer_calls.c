#include "net/peer_calls.h"

#include "base/thread.h"

#include <stdio.h>

static void call_done(struct peer_call *call) {
    bell_ring(call->arg);
}

void peer_call_refuse(struct peer_call *call, enum errc code) {
    call->code = code;
    call->is_unsent = true;
    (void)snprintf(call->error, sizeof(call->error), "%s", errc_sentence(code));
}

static bool start_call(struct peer_client *client, struct peer_call *call, struct bell *done) {
    call->done_cb = call_done;
    call->arg = done;
    const enum errc code = peer_client_call(client, call);

    if (code != OK) {
        peer_call_refuse(call, code);
    }
    return code == OK;
}

void peer_client_call_all(struct peer_client *client, struct peer_call *const *calls, size_t n) {
    size_t running = 0;
    struct bell done;

    bell_init(&done);
    for (size_t i = 0; i < n; i++) {
        running += calls[i] != NULL && start_call(client, calls[i], &done) ? 1 : 0;
    }
    for (; running > 0; running--) {
        (void)bell_wait(&done, BELL_FOREVER);
    }
    bell_fini(&done);
}

struct peer_call *peer_call_to(const char *region, const char *path, const char *content_type) {
    struct peer_call *call = peer_call_new();

    if (call != NULL) {
        call->region = region;
        call->path = path;
        call->content_type = content_type;
    }
    return call;
}

bool peer_call_has_succeeded(const struct peer_call *call) {
    return call != NULL && call->code == OK && call->status == 200;
}
