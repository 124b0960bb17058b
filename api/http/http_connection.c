/* One connection of the HTTP server: reads its requests, one at a time, gives each to its exchange,
 * and gives up on whoever is too slow or sends too much. */
#include "api/http/http_internal.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/world.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int64_t now_ms(void) {
    return (int64_t)world_mono_ms(world_system());
}

/* --- deadlines --- */

static void connection_arm(struct connection *connection, int64_t ms) {
    struct timeval after;

    /* At least one, so that a deadline that is due by a rounding does not spin. */
    ms = ms < 1 ? 1 : ms;
    after = (struct timeval){.tv_sec = ms / 1000, .tv_usec = (suseconds_t)(ms % 1000 * 1000)};
    CHECK(evtimer_add(&connection->timer, &after) == 0);
    connection->armed_ms = now_ms() + ms;
}

/* The timer is only ever moved to an earlier time; a later deadline is seen when it fires. So a
 * connection that goes from request to request costs no timer operation. */
static void connection_set_deadline(struct connection *connection, int64_t ms) {
    connection->deadline_ms = now_ms() + ms;
    if (connection->armed_ms == DEADLINE_NONE || connection->deadline_ms < connection->armed_ms) {
        connection_arm(connection, ms);
    }
}

/* --- states: the one mover --- */

/* Reading goes on while a request waits or is handled, so that a client that leaves is noticed. It
 * pauses while the input is full, which bounds what a client can pipeline. */
static void connection_watch_input(struct connection *connection) {
    const bool is_wanted = connection->state != CONNECTION_CLOSED && !connection->half_closed &&
                           http_socket_unread(&connection->socket) < LIMIT_HTTP_HEAD;

    if (is_wanted == connection->is_watched) {
        return;
    }
    connection->is_watched = is_wanted;
    if (!is_wanted) {
        (void)event_del(&connection->readable);
    } else if (event_add(&connection->readable, NULL) != 0) {
        connection_close(connection);
    }
}

static void connection_move(struct connection *connection, enum connection_state state) {
    const struct http_timeouts *timeouts = &connection->listener->options.timeouts;

    CHECK(connection->state != CONNECTION_CLOSED);
    connection->state = state;
    connection->phase = PHASE_NONE;
    connection->deadline_ms = DEADLINE_NONE;
    switch (state) {
    case CONNECTION_HANDSHAKE:
        connection_set_deadline(connection, timeouts->head_ms);
        break;
    case CONNECTION_WRITING:
        connection_set_deadline(connection, timeouts->write_ms);
        break;
    case CONNECTION_LINGERING:
        connection_set_deadline(connection, LIMIT_HTTP_LINGER_MS);
        break;
    case CONNECTION_READING: /* connection_rest sets the deadline */
    case CONNECTION_BUSY:    /* the handler's matter */
    case CONNECTION_CLOSED:
        break;
    }
}

/* In READING, with all input used: what is awaited now, and until when. */
static void connection_rest(struct connection *connection) {
    const struct http_timeouts *timeouts = &connection->listener->options.timeouts;
    enum reading_phase phase = PHASE_HEAD;

    if (connection->half_closed) {
        connection_close(connection);
        return;
    }
    if (connection->in_body) {
        phase = PHASE_BODY;
    } else if (http_parser_is_idle(connection->parser)) {
        phase = PHASE_IDLE;
    }
    if (phase == PHASE_IDLE && connection->worker->draining) {
        connection_close(connection);
        return;
    }
    if (phase == connection->phase) {
        return;
    }
    connection->phase = phase;
    connection_set_deadline(connection, phase == PHASE_BODY ? timeouts->body_ms
                                        : phase == PHASE_HEAD || connection->is_anonymous
                                            ? timeouts->head_ms
                                            : timeouts->idle_ms);
}

static void load_drop(struct worker *worker) {
    (void)atomic_fetch_sub_explicit(&worker->load, 1, memory_order_relaxed);
}

/* Queues the unparsed request for a later turn. The connection has no deadline while it waits. */
static void connection_postpone(struct connection *connection) {
    connection_move(connection, CONNECTION_READING);
    admission_queue_request(connection);
}

void connection_close(struct connection *connection) {
    struct worker *worker = connection->worker;

    if (connection->state == CONNECTION_CLOSED) {
        return;
    }
    connection_move(connection, CONNECTION_CLOSED);
    http_socket_end_output(&connection->socket);
    if (connection->exchange != NULL) {
        exchange_lose_connection(connection->exchange);
        connection->exchange = NULL;
    }
    (void)evtimer_del(&connection->timer);
    (void)event_del(&connection->readable);
    (void)event_del(&connection->writable);
    admission_leave(connection);
    LIST_REMOVE(connection, link);
    LIST_INSERT_HEAD(&worker->closed, connection, link);
    worker->n_connections[connection->listener_index]--;
    metric_add_at(METRIC_HTTP_CONNECTIONS, connection->listener->options.label, -1);
    worker->n_anonymous[connection->listener_index] -= connection->is_anonymous ? 1 : 0;
    load_drop(worker);
    worker_wake_sweep(worker);
}

void connection_free(struct connection *connection) {
    CHECK(connection->state == CONNECTION_CLOSED && !connection->running);
    worker_count_bodies(connection->worker, connection->listener_index, 0, connection->body_bytes);
    http_socket_fini(&connection->socket);
    http_parser_free(connection->parser);
    free(connection);
}

void connection_close_if_idle(struct connection *connection) {
    bool idle = connection->state == CONNECTION_READING && connection->queue == NULL &&
                !connection->in_body && http_parser_is_idle(connection->parser);

    if (idle || connection->state == CONNECTION_HANDSHAKE) {
        connection_close(connection);
    }
}

static bool is_unfit(const struct listener *listener) {
    const _Atomic uint64_t *fit_until_ms = listener->options.fit_until_ms;
    const uint64_t until_ms = fit_until_ms != NULL ? atomic_load(fit_until_ms) : UINT64_MAX;

    return until_ms != UINT64_MAX && (uint64_t)now_ms() >= until_ms;
}

bool connection_should_move(const struct connection *connection) {
    return is_unfit(connection->listener) &&
           now_ms() - connection->opened_ms >= LIMIT_HTTP_UNFIT_MS;
}

/* A connection in use ends after an answer instead, which cannot race with the next request. */
void connection_close_unfit(struct worker *worker) {
    bool has_unfit = false;

    for (size_t i = 0; i < worker->server->n_listeners; i++) {
        has_unfit = has_unfit || is_unfit(worker->server->listeners[i]);
    }
    for (struct connection *next = has_unfit ? LIST_FIRST(&worker->open) : NULL; next != NULL;) {
        struct connection *connection = next;
        const int64_t idle_since_ms =
            connection->deadline_ms - connection->listener->options.timeouts.idle_ms;

        next = LIST_NEXT(connection, link);
        if (connection->phase == PHASE_IDLE && is_unfit(connection->listener) &&
            now_ms() - idle_since_ms >= LIMIT_HTTP_UNFIT_MS) {
            connection_close_if_idle(connection);
        }
    }
}

/* --- writing --- */

/* If output is unsent, schedules connection_on_writable. Returns false if libevent fails. */
static bool connection_watch_output(struct connection *connection) {
    return !http_socket_has_output(&connection->socket) ||
           event_add(&connection->writable, NULL) == 0;
}

/* Returns false if the client is gone. */
static bool connection_send(struct connection *connection, struct iovec pieces[2]) {
    return http_socket_send(&connection->socket, pieces) && connection_watch_output(connection);
}

static void connection_drop_input(struct connection *connection) {
    http_socket_consume(&connection->socket, http_socket_unread(&connection->socket));
    connection_watch_input(connection);
}

/* The client may still be sending. To close now would make its kernel drop our answer together with
 * the reset, so what it sends is read and dropped for a moment. */
static void connection_linger(struct connection *connection) {
    if (connection->half_closed) {
        connection_close(connection);
        return;
    }
    connection_move(connection, CONNECTION_LINGERING);
    if (connection->listener->options.tls == NULL) {
        (void)shutdown(connection->socket.fd, SHUT_WR);
    }
    http_socket_end_output(&connection->socket);
    connection_drop_input(connection);
}

/* The answer is on its way as far as we can see. */
static void connection_answered(struct connection *connection) {
    switch (connection->next) {
    case NEXT_REQUEST:
        connection_move(connection, CONNECTION_READING);
        if (connection->running) {
            return; /* its loop goes on */
        }
        if (http_socket_unread(&connection->socket) > 0) {
            connection_postpone(connection); /* not from here: our caller is a handler's code */
        } else {
            connection_rest(connection);
        }
        return;
    case NEXT_CLOSE:
        connection_close(connection);
        return;
    case NEXT_LINGER:
        connection_linger(connection);
        return;
    }
}

void connection_answer(struct connection *connection, struct iovec pieces[2],
                       enum connection_next next) {
    connection->next = next;
    if (!connection_send(connection, pieces)) {
        connection_close(connection);
    } else if (http_socket_has_output(&connection->socket)) {
        connection_move(connection, CONNECTION_WRITING);
    } else {
        connection_answered(connection);
    }
}

/* The listener's own answers: `reason` is a literal. */
static void connection_refuse(struct connection *connection, int status, const char *reason) {
    struct worker *worker = connection->worker;
    const bool is_busy = status == 503;
    char headers[256];
    const struct http_response response = {.status = status,
                                           .content_type = is_busy ? NULL : "text/plain",
                                           .headers = is_busy ? headers : NULL,
                                           .body_len = is_busy ? 0 : strlen(reason)};
    struct buf *head = &worker->head;
    struct iovec pieces[2];

    metric_add_at(METRIC_HTTP_BAD, connection->listener->options.label, 1);
    LOG_DEBUG("http.refused", F_STR("remote", connection->remote), F_I64("status", status),
              F_STR("reason", reason));
    (void)snprintf(headers, sizeof(headers), HTTP_UNAVAILABLE_HEADERS("%.128s"), reason);
    buf_reset(head);
    http_response_head(head, &response, worker_date_line(worker), true);
    if (head->failed) {
        connection_close(connection);
        return;
    }
    buf_append(head, reason, response.body_len);
    pieces[0] = (struct iovec){.iov_base = head->data, .iov_len = head->len};
    pieces[1] = (struct iovec){.iov_base = NULL, .iov_len = 0};
    connection_answer(connection, pieces, NEXT_LINGER);
}

/* --- reading --- */

/* A client that waits for it before it sends the body gets its go-ahead. */
static void connection_head_done(struct connection *connection) {
    static char go_ahead[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct iovec pieces[2] = {{.iov_base = go_ahead, .iov_len = sizeof(go_ahead) - 1}};

    connection->in_body = true;
    if (http_parser_request(connection->parser)->expect_continue &&
        http_socket_unread(&connection->socket) == 0 && !connection_send(connection, pieces)) {
        connection_close(connection);
    }
}

/* The connection stays open, because a new handshake would add to the load. */
static void connection_shed(struct connection *connection) {
    connection->is_overdue = false;
    metric_add_at(METRIC_HTTP_SHED, connection->listener->options.label, 1);
    exchange_reply_unavailable(connection->exchange, 503, "This node is overloaded. Try again.");
}

/* The list of balancers can change while a connection is open. */
static bool connection_is_from_balancer(struct connection *connection) {
    const char *balancers = connection->listener->options.forwarded_for_from;

    if (balancers != connection->balancers) {
        connection->balancers = balancers;
        connection->is_from_balancer = proxied_is_listed(balancers, connection->remote);
    }
    return connection->is_from_balancer;
}

/* Returns false if the request has been refused. The balancer's own address must not stand in for
 * a client's, because a policy may trust the balancer's network. */
static bool connection_find_client(struct connection *connection) {
    static const char refusal[] = "The balancer's entry in X-Forwarded-For is not an IP address.\n";
    struct exchange *exchange = connection->exchange;
    bool is_encrypted = exchange_is_encrypted(exchange);
    char remote[REMOTE_TEXT];

    memcpy(remote, connection->remote, sizeof(remote));
    if (proxied_read_forwarded(exchange_request(exchange), connection->balancers, remote,
                               &is_encrypted)) {
        exchange_set_client(exchange, remote, is_encrypted);
        return true;
    }
    metric_add_at(METRIC_HTTP_BAD, connection->listener->options.label, 1);
    exchange_reply(exchange, &(struct http_response){.status = 400,
                                                     .content_type = "text/plain",
                                                     .body = (const uint8_t *)refusal,
                                                     .body_len = strlen(refusal)});
    return false;
}

static void connection_dispatch(struct connection *connection) {
    const struct listener_options *options = &connection->listener->options;

    connection->in_body = false;
    if (options->tls != NULL &&
        !tls_stream_is_still_trusted(connection->socket.tls, options->tls)) {
        LOG_WARN("http.authority_withdrawn", F_STR("remote", connection->remote));
        connection_close(connection);
        return;
    }
    connection->exchange = exchange_new(connection);
    if (connection->exchange == NULL) {
        connection_refuse(connection, 503, "out of memory");
        return;
    }
    connection_move(connection, CONNECTION_BUSY);
    if (connection->is_overdue) {
        connection_shed(connection);
    } else if (!connection_is_from_balancer(connection) || connection_find_client(connection)) {
        connection->worker->admission.n_begun++;
        options->handler(connection->exchange, options->arg);
    }
}

/* What the body has grown to; false and the answer is given when that is too much for the worker.
 */
static bool connection_count_body(struct connection *connection) {
    struct worker *worker = connection->worker;
    size_t others = worker->body_bytes[connection->listener_index] - connection->body_bytes;
    size_t size = http_parser_body_size(connection->parser);

    if (size > 0 && size > connection->listener->options.bodies_max - others) {
        worker_count_bodies(worker, connection->listener_index, 0, connection->body_bytes);
        connection->body_bytes = 0;
        http_parser_drop(connection->parser);
        connection_refuse(connection, 503, "too many requests are being read");
        return false;
    }
    worker_count_bodies(worker, connection->listener_index, size, connection->body_bytes);
    connection->body_bytes = size;
    return true;
}

/* One piece of input; false when there is none. */
static bool connection_step(struct connection *connection) {
    struct http_socket *socket = &connection->socket;
    enum http_parse_status status;
    const char *reason;
    size_t used = 0;
    int code;

    if (http_socket_unread(socket) == 0) {
        return false;
    }
    status = http_parser_feed(connection->parser, http_socket_input(socket),
                              http_socket_unread(socket), &used);
    http_socket_consume(socket, used);
    if (status != HTTP_BAD && !connection_count_body(connection)) {
        return true;
    }
    switch (status) {
    case HTTP_MORE:
        break;
    case HTTP_HEAD_DONE:
        connection_head_done(connection);
        break;
    case HTTP_REQUEST_DONE:
        connection_dispatch(connection);
        break;
    case HTTP_BAD:
        code = http_parser_error(connection->parser, &reason);
        connection_refuse(connection, code, reason);
        break;
    }
    return true;
}

/* Handlers run below this and may answer at once: then the loop takes the next pipelined request,
 * without recursion. The input is bounded (connection_watch_input), so the loop is, too. */
void connection_run(struct connection *connection) {
    if (connection->running) {
        return;
    }
    connection->running = true;
    while (connection->state == CONNECTION_READING && connection_step(connection)) {
    }
    connection->running = false;
    if (connection->state == CONNECTION_READING) {
        connection_rest(connection);
    }
    connection_watch_input(connection);
}

/* Parses the input, unless it begins a new request for which this turn has no room. A request that
 * has begun is never queued. */
static void connection_read_request(struct connection *connection) {
    const bool is_new = !connection->in_body && http_parser_is_idle(connection->parser);

    if (connection->queue != NULL || http_socket_unread(&connection->socket) == 0) {
        return;
    }
    if (is_new && !admission_has_room(connection)) {
        connection_postpone(connection);
    } else {
        connection_run(connection);
    }
}

/* --- the handshake --- */

/* A client that showed nothing: few of them, for little. False when it has to go. */
static bool connection_admit_anonymous(struct connection *connection,
                                       const struct ssl_st *session) {
    const struct listener_options *options = &connection->listener->options;
    size_t *count = &connection->worker->n_anonymous[connection->listener_index];

    if (options->anonymous_body_max == 0 || !tls_peer_is_anonymous(session)) {
        LOG_WARN("http.peer_without_region", F_STR("remote", connection->remote));
        return false;
    }
    if (*count >= LIMIT_HTTP_ANONYMOUS) {
        LOG_DEBUG("http.too_many_anonymous", F_STR("remote", connection->remote));
        return false;
    }
    ++*count;
    connection->is_anonymous = true;
    http_parser_set_body_max(connection->parser, options->anonymous_body_max);
    return true;
}

static void connection_handshake_done(struct connection *connection) {
    const struct listener_options *options = &connection->listener->options;
    const struct ssl_st *session = tls_stream_session(connection->socket.tls);

    /* Elsewhere a certificate makes nobody a region, whatever it says and whoever signed it. */
    if (options->need_peer_region) {
        connection->peer_node = tls_peer_node(session);
        connection->peer_generation = tls_peer_generation(session);
        connection->is_peer_witness = tls_peer_is_witness(session);
        if (!tls_peer_region(session, connection->peer_region, sizeof(connection->peer_region))) {
            connection->peer_region[0] = '\0';
            if (!connection_admit_anonymous(connection, session)) {
                connection_close(connection);
                return;
            }
        }
    }
    connection_move(connection, CONNECTION_READING);
    if (http_socket_unread(&connection->socket) == 0) {
        connection_rest(connection);
    }
}

/* Why clients cannot get in is the first question after a change of versions or certificates. A
 * load balancer that only opens a connection sends nothing, and is no failure. */
static void connection_note_handshake(struct connection *connection, enum errc code,
                                      const struct err *err) {
    if (connection->socket.tls != NULL && (code == ERR_CRYPTO || code == ERR_UNAVAILABLE)) {
        metric_add_at(METRIC_HTTP_HANDSHAKES_FAILED, connection->listener->options.label, 1);
        LOG_DEBUG("http.handshake_failed", F_STR("remote", connection->remote),
                  F_STR("reason", code == ERR_CRYPTO ? err->message : "the client has left"));
    }
}

/* Admits the client if the handshake is complete, and counts the failure if `code` is an error. */
static void connection_handshake_step(struct connection *connection, enum errc code,
                                      const struct err *err) {
    const struct http_socket *socket = &connection->socket;

    if (!socket->awaits_hello && tls_stream_is_established(socket->tls)) {
        connection_handshake_done(connection);
    } else if (code != OK) {
        connection_note_handshake(connection, code, err);
    }
}

void connection_turn_away(struct connection *connection) {
    metric_add_at(METRIC_HTTP_REFUSED, connection->listener->options.label, 1);
    connection_close(connection);
}

/* --- events --- */

/* A plain client may only have finished sending, so its earlier requests are still answered. A TLS
 * stream ends in both directions. */
static void connection_input_ended(struct connection *connection, enum errc code) {
    const bool is_owed = connection->state == CONNECTION_BUSY ||
                         connection->state == CONNECTION_WRITING || connection->queue != NULL;

    if (code == ERR_UNAVAILABLE && is_owed && connection->listener->options.tls == NULL) {
        connection->half_closed = true;
        exchange_notify_ending(connection->exchange);
    } else {
        connection_close(connection);
    }
}

/* Advances the handshake or the current request with newly received input. `code` and `err` are the
 * result of http_socket_receive or http_socket_greet. */
static void connection_received(struct connection *connection, enum errc code,
                                const struct err *err) {
    if (!connection_watch_output(connection)) {
        connection_close(connection);
    }
    if (connection->state == CONNECTION_HANDSHAKE) {
        connection_handshake_step(connection, code, err);
    }
    if (connection->state == CONNECTION_READING) {
        connection_read_request(connection);
    } else if (connection->state == CONNECTION_LINGERING) {
        connection->lingered += http_socket_unread(&connection->socket);
        connection_drop_input(connection);
        if (connection->lingered > LIMIT_HTTP_LINGER_BYTES) {
            connection_close(connection);
        }
    }
    if (code != OK) {
        connection_input_ended(connection, code);
    }
    connection_watch_input(connection);
}

void connection_greet(struct connection *connection) {
    struct err err;
    const enum errc code =
        http_socket_greet(&connection->socket, connection->listener->options.tls, &err);

    connection_received(connection, code, &err);
}

/* Returns true once the header has been consumed. The protocol forbids guessing whether there is a
 * header, because a client could otherwise send one through a balancer that adds none. */
static bool connection_read_proxy_header(struct connection *connection, enum errc code) {
    struct http_socket *socket = &connection->socket;
    struct worker *worker = connection->worker;
    const size_t len = http_socket_unread(socket);
    size_t used = 0;
    const enum proxy_header header = proxied_read_header(len > 0 ? http_socket_input(socket) : NULL,
                                                         len, &used, connection->remote);

    if (header == PROXY_HEADER_READ) {
        http_socket_consume(socket, used);
        connection->awaits_proxy_header = false;
        connection->has_proxy_header = true;
        return true;
    }
    if (header == PROXY_HEADER_INVALID) {
        metric_add_at(METRIC_HTTP_BAD, connection->listener->options.label, 1);
    }
    if (header == PROXY_HEADER_INVALID && now_ms() / 1000 != worker->warned_s) {
        worker->warned_s = now_ms() / 1000;
        LOG_WARN("http.no_proxy_header", F_STR("remote", connection->remote),
                 F_STR("detail", "[api] proxy_protocol_from lists this address, but the connection "
                                 "does not begin with a valid header of the PROXY protocol"));
    }
    if (header == PROXY_HEADER_INVALID || code != OK) {
        connection_close(connection);
    }
    return false;
}

static void connection_on_readable(evutil_socket_t fd, short what, void *arg) {
    struct connection *connection = arg;
    struct http_socket *socket = &connection->socket;
    UNZEROED struct err err;
    const enum errc code = http_socket_receive(socket, &err);

    if (connection->awaits_proxy_header && !connection_read_proxy_header(connection, code)) {
        return;
    }
    if (code != OK || !socket->awaits_hello || http_socket_unread(socket) == 0) {
        connection_received(connection, code, &err);
    } else {
        admission_queue_hello(connection);
        connection_watch_input(connection);
    }
}

static void connection_on_writable(evutil_socket_t fd, short what, void *arg) {
    struct connection *connection = arg;

    if (!http_socket_flush(&connection->socket) || !connection_watch_output(connection)) {
        connection_close(connection);
    } else if (connection->state == CONNECTION_WRITING &&
               !http_socket_has_output(&connection->socket)) {
        connection_answered(connection);
    }
}

static void connection_on_timer(evutil_socket_t fd, short what, void *arg) {
    struct connection *connection = arg;
    int64_t left;

    connection->armed_ms = DEADLINE_NONE;
    if (connection->deadline_ms == DEADLINE_NONE) {
        return;
    }
    left = connection->deadline_ms - now_ms();
    if (left > 0) {
        connection_arm(connection, left);
    } else if (connection->phase == PHASE_HEAD || connection->phase == PHASE_BODY) {
        connection_refuse(connection, 408, "the request arrived too slowly");
    } else {
        connection_close(connection);
    }
}

/* --- opening --- */

/* Of a local socket the kernel says who opened it. */
static void local_text(int fd, char out[REMOTE_TEXT]) {
    struct ucred user;
    socklen_t len = sizeof(user);

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &user, &len) == 0) {
        (void)snprintf(out, REMOTE_TEXT, "uid %u", user.uid);
    } else {
        (void)snprintf(out, REMOTE_TEXT, "local");
    }
}

static void remote_text(int fd, const struct sockaddr_storage *remote, char out[REMOTE_TEXT]) {
    char address[INET6_ADDRSTRLEN] = "?";

    if (remote->ss_family == AF_INET6) {
        struct sockaddr_in6 v6;
        memcpy(&v6, remote, sizeof(v6));
        (void)inet_ntop(AF_INET6, &v6.sin6_addr, address, sizeof(address));
        (void)snprintf(out, REMOTE_TEXT, "[%s]:%u", address, ntohs(v6.sin6_port));
    } else if (remote->ss_family == AF_UNIX) {
        local_text(fd, out);
    } else {
        struct sockaddr_in v4;
        memcpy(&v4, remote, sizeof(v4));
        (void)inet_ntop(AF_INET, &v4.sin_addr, address, sizeof(address));
        (void)snprintf(out, REMOTE_TEXT, "%s:%u", address, ntohs(v4.sin_port));
    }
}

static void refuse_overload(struct worker *worker, const struct listener *listener, int fd) {
    static const char answer[] =
        "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: "
        "close\r\n" HTTP_UNAVAILABLE_HEADERS("this node has too many open connections") "\r\n";
    int64_t now_s = now_ms() / 1000;

    metric_add_at(METRIC_HTTP_REFUSED, listener->options.label, 1);
    if (listener->options.tls == NULL) {
        (void)!send(fd, answer, sizeof(answer) - 1, MSG_NOSIGNAL | MSG_DONTWAIT);
        (void)shutdown(fd, SHUT_WR);
    }
    (void)close(fd);
    if (now_s != worker->warned_s) {
        worker->warned_s = now_s;
        LOG_WARN("http.too_many_connections", F_U64("limit", listener->options.connections_max));
    }
}

void connection_open(struct worker *worker, size_t listener_index, int fd,
                     const struct sockaddr_storage *remote) {
    const struct listener *listener = worker->server->listeners[listener_index];
    struct connection *connection = NULL;
    int on = 1;

    if (worker->n_connections[listener_index] >= listener->options.connections_max) {
        refuse_overload(worker, listener, fd);
        load_drop(worker);
        return;
    }
    if (worker->draining) { /* it came from another worker too late */
        goto fail;
    }
    connection = calloc(1, sizeof(*connection));
    if (connection == NULL) {
        goto fail;
    }
    connection->parser = http_parser_new(listener->options.body_max);
    if (connection->parser == NULL) {
        goto fail;
    }
    http_socket_init(&connection->socket, fd, listener->options.tls != NULL);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    connection->worker = worker;
    connection->listener = listener;
    connection->listener_index = listener_index;
    connection->armed_ms = DEADLINE_NONE;
    connection->opened_ms = now_ms();
    remote_text(fd, remote, connection->remote);
    connection->awaits_proxy_header =
        proxied_is_listed(listener->options.proxy_protocol_from, connection->remote);
    CHECK(evtimer_assign(&connection->timer, worker->base, connection_on_timer, connection) == 0);
    LIST_INSERT_HEAD(&worker->open, connection, link);
    worker->n_connections[listener_index]++;
    metric_add_at(METRIC_HTTP_CONNECTIONS, listener->options.label, 1);
    metric_add_at(METRIC_HTTP_ACCEPTED, listener->options.label, 1);
    CHECK(event_assign(&connection->readable, worker->base, fd, EV_READ | EV_PERSIST,
                       connection_on_readable, connection) == 0);
    CHECK(event_assign(&connection->writable, worker->base, fd, EV_WRITE, connection_on_writable,
                       connection) == 0);
    connection_move(connection,
                    listener->options.tls != NULL ? CONNECTION_HANDSHAKE : CONNECTION_READING);
    connection_watch_input(connection);
    if (connection->state == CONNECTION_READING) {
        connection_rest(connection);
    }
    return;
fail:
    if (connection != NULL) {
        http_parser_free(connection->parser);
        free(connection);
    }
    load_drop(worker);
    (void)close(fd);
}
