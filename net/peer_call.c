#include "base/limits.h"
#include "net/peer_client.h"

#include <stdio.h>
#include <stdlib.h>

struct peer_call *peer_call_new(void) {
    struct peer_call *call = calloc(1, sizeof(*call));

    if (call != NULL) {
        buf_init(&call->body, LIMIT_PEER_BODY);
        buf_init(&call->response, LIMIT_PEER_BODY);
    }
    return call;
}

void peer_call_free(struct peer_call *call) {
    if (call == NULL) {
        return;
    }
    buf_fini(&call->body);
    buf_fini(&call->response);
    free(call);
}

void peer_call_refusal(const struct peer_call *call, char *out, size_t size) {
    size_t len = (size_t)snprintf(out, size, "HTTP status %d%s", call->status,
                                  call->response.len > 0 ? ": " : "");

    for (size_t i = 0; i < call->response.len && len + 1 < size; i++) {
        const uint8_t byte = call->response.data[i];
        out[len++] = byte >= ' ' && byte <= '~' ? (char)byte : '?';
    }
    out[len] = '\0';
}
