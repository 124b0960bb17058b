/* Relays the request of an exchange to an upstream server over plain HTTP, without blocking.
 *
 * The request keeps its bytes, so that its signature stays valid. It gains one header, which names
 * the real client. Each worker keeps its connections open for later requests. A request is sent at
 * most once, and both the request and the response stay in wiped memory. The upstream server must
 * frame its responses with Content-Length, as ours do, unless it is foreign. All functions run on
 * the exchange's worker.
 */
#ifndef API_HTTP_HTTP_RELAY_H
#define API_HTTP_HTTP_RELAY_H

#include "api/http/http_server.h"
#include "net/resolver.h"

enum {
    RELAY_RESPONSE_MAX = 64 * 1024 * 1024,
    RELAY_IDLE_MAX = 256, /* idle connections of one worker */
    /* An idle connection is closed long before the upstream server would close it. Otherwise a
     * request could be sent just as the server closes. */
    RELAY_IDLE_MS = LIMIT_HTTP_IDLE_MS / 4,
};

struct relay;

struct relay_target {
    union resolved_address address; /* without a port */
    unsigned port;
    /* Identifies one process at one address. A connection is reused only for the same number. */
    uint64_t incarnation;
    /* Each request has a connection of its own, whose end may also end the response. */
    bool is_foreign;
};

enum relay_outcome {
    RELAY_ANSWERED,
    RELAY_UNSENT, /* no byte of the request was sent, so another server may get it */
    RELAY_BROKEN, /* no complete response arrived, but the server may have acted on the request */
};

struct relay_result {
    enum relay_outcome outcome;
    /* The remaining members are set for RELAY_ANSWERED only. */
    int status;
    const uint8_t *response; /* a whole response, which is borrowed until the callback returns */
    size_t len;
};

typedef void relay_done_fn(void *arg, const struct relay_result *result);

/* Begins to send the request. `done` runs once, in a later turn of the worker, and the relay is
 * gone by then. There is no timeout: the caller cancels a relay that takes too long. Returns NULL
 * if the relay failed at once; nothing was sent in that case, and `done` does not run. */
struct relay *relay_start(struct exchange *exchange, const struct relay_target *target,
                          relay_done_fn *done, void *arg);
/* Closes the connection without running the callback. Accepts NULL. */
void relay_cancel(struct relay *relay);

/* Makes the exchange report the client that a relay has named, and whether that client used TLS.
 * An exchange without the relay's header stays unchanged. Any client can send the header, so only a
 * listener that trusts all its clients may call this function. */
void relay_adopt_client(struct exchange *exchange);

#endif
