#include "jobs/document_call.h"

#include "base/limits.h"

struct peer_call *document_call_new(const char *region, const char *path, const char *document) {
    struct peer_call *call = peer_call_to(region, path, "application/json");

    if (call != NULL) {
        buf_append_str(&call->body, "{\"document\":\"");
        buf_append_str(&call->body, document);
        buf_append_str(&call->body, "\"}");
        call->timeout_ms = LIMIT_KEY_CALL_MS + (unsigned)(call->body.len / DOCUMENT_BYTES_PER_MS);
    }
    return call;
}
