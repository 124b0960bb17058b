/* The HTTP server: worker threads with an event base each, listeners, connections, timers, and the
 * life of one exchange.
 *
 * A complete request becomes a `struct exchange` and goes to the listener's handler on the worker's
 * thread. The handler answers once, then or later, on the same thread, with exchange_reply; other
 * threads come back through worker_post. A client that went away in between changes nothing for the
 * handler: the reply is dropped. Pipelined requests of one connection are handled one after
 * another. */
#ifndef API_HTTP_HTTP_SERVER_H
#define API_HTTP_HTTP_SERVER_H

#include "api/http/http_parse.h"
#include "base/errc.h"
#include "base/mailbox.h"
#include "crypto/tls/tls.h"

#include <stdatomic.h>

struct http_server;
struct worker;
struct exchange;

typedef void exchange_handler_fn(struct exchange *exchange, void *arg);

/* In milliseconds; 0 stands for the limit of base/limits.h. They are absolute: bytes that trickle
 * in do not extend them. */
struct http_timeouts {
    unsigned head_ms;  /* from the first byte of a request to the end of its head; handshakes too */
    unsigned body_ms;  /* from there to the end of its body */
    unsigned idle_ms;  /* between requests */
    unsigned write_ms; /* for an answer that the client does not fetch */
    unsigned queue_ms; /* for a busy worker to begin a request, see `sheds_load` */
};

struct listener_options {
    /* "host:port", "[v6]:port"; without a host all addresses. Every address that a name stands for
       is bound. Port 0: the system chooses, see http_server_port. "unix:PATH": a socket of this
       machine, for our own user and root alone; the file goes with the server. */
    const char *address;
    struct tls_context *tls; /* borrowed; NULL: plain */
    size_t body_max;
    bool need_peer_region; /* refuse connections whose certificate names no region */
    /* With it, and a context of tls_server_new_open: clients without any certificate are let in
       too, for one request each, with a body of at most so many bytes; they take no more than
       LIMIT_HTTP_ANONYMOUS of a worker's connections. 0: they are not. */
    size_t anonymous_body_max;
    /* If true, a busy worker serves listeners without this flag first, and queues this listener's
       requests. Under lasting overload, a request that has waited for `queue_ms` gets a 503,
       without its handler. */
    bool sheds_load;
    /* If set, this is the monotonic time until which the node is a good choice for clients. After
       that time, the listener keeps no connection for longer than a few seconds. */
    const _Atomic uint64_t *fit_until_ms;
    /* These are the networks of trusted balancers (http_proxied.h). Each is borrowed, or NULL. */
    const char *_Atomic proxy_protocol_from, *_Atomic forwarded_for_from;
    exchange_handler_fn *handler;
    void *arg;
    struct http_timeouts timeouts;
    unsigned label;           /* METRIC_DOOR_...: what it is counted as */
    unsigned connections_max; /* per worker; 0: LIMIT_HTTP_CONNECTIONS */
    size_t bodies_max;        /* bytes of bodies, per worker; 0: LIMIT_HTTP_BODIES */
};

/* `workers` threads; 0: one a core, or fewer where few files may be open. Returns owned. */
MUSTCHECK enum errc http_server_new(unsigned workers, struct http_server **ret, struct err *err);
/* How many threads there will be. */
size_t http_server_workers(const struct http_server *server);
/* Before start. Binds at once; errors are those of net/listening.h. */
MUSTCHECK enum errc http_server_listen(struct http_server *server,
                                       const struct listener_options *options, struct err *err);
/* The port that the n-th listener (from 0, in the order of http_server_listen) is bound to. */
unsigned http_server_port(const struct http_server *server, size_t listener);
/* Gives the n-th listener a TLS context that did not yet exist when the port was bound. Call this
 * before the start. Borrows the context. */
void http_server_set_tls(struct http_server *server, size_t listener, struct tls_context *tls);
/* Replaces the n-th listener's trusted balancers. Both texts are borrowed until the server ends.
 * Open connections keep the client that the PROXY protocol has named. Any thread. */
void http_server_set_balancers(struct http_server *server, size_t listener,
                               const char *proxy_protocol_from, const char *forwarded_for_from);
/* Frees the ports of the listeners with this label. Their open connections stay. */
void http_server_stop_listening(struct http_server *server, unsigned label);
MUSTCHECK enum errc http_server_start(struct http_server *server, struct err *err);
/* Stop accepting, let exchanges in flight be answered for up to `grace_ms`, then close all
 * connections. The threads stay and run what is posted: between this and http_server_stop the
 * caller ends whatever still posts to workers. Once. */
void http_server_drain(struct http_server *server, unsigned grace_ms);
/* Returns for how long the slowest worker has not run its event loop. Any thread. */
uint64_t http_server_stalled_ms(const struct http_server *server);
/* Drains, unless that was done; then joins the threads and frees. Nobody may post any more.
 * Timers that are still set run then, early, and must not set others for ever. Exchanges without
 * an answer are freed; their handlers never run again. Takes NULL too. */
void http_server_stop(struct http_server *server, unsigned grace_ms);

/* --- worker's thread only, but for worker_post --- */

/* Borrowed until the reply; the texts below likewise. */
const struct http_request *exchange_request(const struct exchange *exchange);
struct worker *exchange_worker(const struct exchange *exchange);
/* The region of the peer's certificate; "" on listeners without one. */
const char *exchange_peer_region(const struct exchange *exchange);
bool exchange_peer_is_witness(const struct exchange *exchange);
/* The node that it names; 0: none. */
uint64_t exchange_peer_node(const struct exchange *exchange);
uint64_t exchange_peer_generation(const struct exchange *exchange);
/* Text of the client's address; "uid N" of who is at the other end of a local socket. */
const char *exchange_remote(const struct exchange *exchange);
/* The same address without its port, "" of a local socket. Appends nothing that does not fit. */
void exchange_client(const struct exchange *exchange, char *out, size_t size);
/* Returns true if the request has come through a balancer that the listener trusts. */
bool exchange_is_balanced(const struct exchange *exchange);
/* It came over TLS. */
bool exchange_is_encrypted(const struct exchange *exchange);
/* The client is still there. False too when it has closed its sending side only, which is how a
 * client that gave up looks; an answer is sent all the same. */
bool exchange_is_connected(const struct exchange *exchange);
/* Returns true if the client has left or the server is shutting down. */
bool exchange_is_ending(const struct exchange *exchange);
/* Calls `run` once when exchange_is_ending becomes true, for a handler that waits long. `run` must
 * not answer any exchange, but may post a task that does. NULL removes the callback. */
void exchange_on_ending(struct exchange *exchange, void (*run)(void *arg), void *arg);

struct http_response {
    int status;
    const char *content_type; /* NULL: no such header */
    const char *headers;      /* further header lines, each ended by CRLF; NULL: none */
    const uint8_t *body;
    size_t body_len;
    bool close;    /* close the connection afterwards */
    bool is_terse; /* for another node, which needs neither Date nor "Connection: keep-alive" */
};

/* Answers and ends the exchange, which must not be touched again. Borrows the response. Adds Date,
 * Content-Length, Connection. */
void exchange_reply(struct exchange *exchange, const struct http_response *response);
/* The same with bytes that are a complete HTTP response already (a forwarded request's). Keeps the
 * connection if its framing is sound. */
void exchange_reply_raw(struct exchange *exchange, const uint8_t *data, size_t len);
/* Answers with the error ServiceUnavailable in the request's protocol, so that SDKs retry.
 * `message` is a short literal that needs no escaping. */
void exchange_reply_unavailable(struct exchange *exchange, int status, const char *message);
/* Makes the answer that follows close the connection. */
void exchange_close_after(struct exchange *exchange);
/* Ends the exchange without an answer, and resets the client's connection. */
void exchange_abort(struct exchange *exchange);

/* Runs on the worker's thread. Embed and recover with CONTAINER_OF. */
struct worker_task {
    struct message message;
    void (*run)(struct worker_task *task);
};
/* Any thread. Takes the task. Unbounded on purpose: only for answers to what the worker itself
 * asked for. */
void worker_post(struct worker *worker, struct worker_task *task);

/* Work that may block for a moment, and is cheaper for many items at once. When the worker has
 * looked after all connections that were ready, `run` gets the items of that turn, in order. It
 * must not touch the worker but by worker_post. With `may_block` it runs on the worker's thread,
 * and another thread serves the connections if it takes long; without, it has to hand the items on.
 * One kind of work a server, which blocks one thread at a time. Takes the item. */
typedef void worker_aside_fn(void *arg, struct message *items, bool may_block);
void worker_aside(struct worker *worker, struct message *item, worker_aside_fn *run, void *arg);

/* A one-shot timer on the worker's thread; run(arg) unless cancelled. It is gone when run is
 * called. NULL without memory. Cancel takes NULL too. */
struct worker_timer;
struct worker_timer *worker_timer_start(struct worker *worker, unsigned ms, void (*run)(void *arg),
                                        void *arg);
void worker_timer_cancel(struct worker_timer *timer);

#endif
