#include "api/http/http_relay.h"

#include "api/http/http_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The value is "http ADDRESS:PORT" or "https ADDRESS:PORT". */
#define CLIENT_HEADER "X-Redoubt-Relayed-For"

enum {
    CLIENT_LINE_MAX = sizeof(CLIENT_HEADER ": https \r\n") + REMOTE_TEXT,
    FIRST_READ = 2048,
    CHUNK_FRAMING_MAX = 32, /* the bytes around a body that is written as one chunk */
};

/* A connection to an upstream server, and the request that uses it. */
struct relay {
    LIST_ENTRY(relay) link;
    struct worker *worker;
    uint64_t incarnation;
    int fd;
    struct event readable;
    struct event writable;
    relay_done_fn *done; /* NULL while the connection is idle */
    void *arg;
    const char *method; /* borrowed from the exchange */
    struct buf request;
    size_t sent;
    struct buf response;
    size_t response_len; /* the length that the head announces; 0 until the head has arrived */
    int status;
    bool closes;
    bool is_foreign, ends_at_close;
};

static void relay_free(struct relay *relay) {
    if (relay->done == NULL) {
        relay->worker->n_idle_relays--;
    }
    LIST_REMOVE(relay, link);
    (void)event_del(&relay->readable);
    (void)event_del(&relay->writable);
    (void)close(relay->fd);
    buf_fini(&relay->request);
    buf_fini(&relay->response);
    free(relay);
}

void relay_cancel(struct relay *relay) {
    if (relay != NULL) {
        relay_free(relay);
    }
}

void relay_close_all(struct worker *worker) {
    struct relay_list *lists[] = {&worker->busy_relays, &worker->idle_relays};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        for (struct relay *relay = LIST_FIRST(lists[i]), *next; relay != NULL; relay = next) {
            next = LIST_NEXT(relay, link);
            relay_free(relay);
        }
    }
}

/* ---- the end of a request ---- */

static void fail(struct relay *relay) {
    const struct relay_result result = {.outcome = relay->sent == 0 ? RELAY_UNSENT : RELAY_BROKEN};
    relay_done_fn *done = relay->done;
    void *arg = relay->arg;

    relay_free(relay);
    done(arg, &result);
}

static void keep_or_close(struct relay *relay) {
    struct worker *worker = relay->worker;

    if (relay->closes || relay->is_foreign || relay->sent < relay->request.len ||
        worker->n_idle_relays == RELAY_IDLE_MAX) {
        relay_free(relay);
        return;
    }
    buf_fini(&relay->request);
    relay->done = NULL;
    LIST_REMOVE(relay, link);
    LIST_INSERT_HEAD(&worker->idle_relays, relay, link);
    worker->n_idle_relays++;
}

/* The connection is released before the callback runs, because the callback may start a relay. */
static void complete(struct relay *relay) {
    struct buf response = relay->response;
    const struct relay_result result = {.outcome = RELAY_ANSWERED,
                                        .status = relay->status,
                                        .response = response.data,
                                        .len = response.len};
    relay_done_fn *done = relay->done;
    void *arg = relay->arg;

    buf_init(&relay->response, RELAY_RESPONSE_MAX);
    keep_or_close(relay);
    done(arg, &result);
    buf_fini(&response);
}

/* ---- receiving ---- */

/* Drops "100 Continue" and other interim responses. Returns false if the final response's head is
 * still incomplete. */
static bool find_head(struct buf *response) {
    static const char interim[] = "HTTP/1.1 1";

    for (;;) {
        const uint8_t *end = memmem(response->data, response->len, "\r\n\r\n", 4);
        if (end == NULL) {
            return false;
        }
        const size_t len = (size_t)(end - response->data) + 4;
        if (len < strlen(interim) || memcmp(response->data, interim, strlen(interim)) != 0) {
            return true;
        }
        memmove(response->data, response->data + len, response->len - len);
        response->len -= len;
    }
}

/* Sets response_len once the head has arrived. Returns false if the response is unusable. */
static bool read_head(struct relay *relay) {
    struct buf *response = &relay->response;
    struct buf *scratch = &relay->worker->head;
    struct http_raw_response raw;

    if (!find_head(response)) {
        return response->len <= LIMIT_HTTP_HEAD;
    }
    buf_reset(scratch);
    if (!http_raw_begin(scratch, response->data, response->len, relay->method, &raw)) {
        return false;
    }
    relay->status = raw.status;
    relay->ends_at_close = relay->is_foreign && raw.missing == UINT64_MAX;
    if (relay->ends_at_close) {
        return true;
    }
    if (raw.missing > RELAY_RESPONSE_MAX - response->len || (raw.missing == 0 && !raw.sound)) {
        return false;
    }
    relay->response_len = response->len + (size_t)raw.missing;
    relay->closes = raw.closes;
    return true;
}

static void receive(struct relay *relay) {
    struct buf *response = &relay->response;
    const size_t wanted =
        relay->response_len != 0 ? relay->response_len - response->len : (size_t)FIRST_READ;
    uint8_t *room = buf_reserve(response, wanted);
    const ssize_t n = room != NULL ? recv(relay->fd, room, wanted, 0) : 0;

    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n == 0 && room != NULL && relay->ends_at_close) {
        complete(relay);
        return;
    }
    if (n <= 0) {
        fail(relay);
        return;
    }
    response->len += (size_t)n;
    if (relay->response_len == 0 && !relay->ends_at_close && !read_head(relay)) {
        fail(relay);
    } else if (relay->response_len != 0 && response->len == relay->response_len) {
        complete(relay);
    }
}

/* An idle connection becomes readable only when the server closes it. */
static void on_readable(evutil_socket_t fd, short what, void *arg) {
    struct relay *relay = arg;

    if (relay->done == NULL) {
        relay_free(relay);
    } else if ((what & EV_READ) != 0) {
        receive(relay);
    }
}

/* ---- sending ---- */

/* Returns false if the connection has failed. While the connection is still being established,
 * send() reports EAGAIN. */
static bool send_more(struct relay *relay) {
    const struct buf *request = &relay->request;
    const ssize_t n =
        send(relay->fd, request->data + relay->sent, request->len - relay->sent, MSG_NOSIGNAL);

    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        return false;
    }
    relay->sent += n > 0 ? (size_t)n : 0;
    if (relay->sent < request->len) {
        CHECK(event_add(&relay->writable, NULL) == 0);
    }
    return true;
}

static void on_writable(evutil_socket_t fd, short what, void *arg) {
    if (!send_more(arg)) {
        fail(arg);
    }
}

/* Returns -1 on failure. */
static int connect_to(const struct relay_target *target) {
    union resolved_address address;
    const socklen_t len = resolved_with_port(&target->address, target->port, &address);
    const int fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const int on = 1;

    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (connect(fd, &address.any, len) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* Returns a new idle connection, or NULL. */
static struct relay *open_connection(struct worker *worker, const struct relay_target *target) {
    /* libevent restarts the timeout of a persistent event whenever the event fires. */
    const struct timeval idle = {.tv_sec = RELAY_IDLE_MS / 1000};
    struct relay *relay = calloc(1, sizeof(*relay));

    if (relay == NULL) {
        return NULL;
    }
    relay->fd = connect_to(target);
    if (relay->fd < 0) {
        free(relay);
        return NULL;
    }
    relay->worker = worker;
    relay->incarnation = target->incarnation;
    relay->is_foreign = target->is_foreign;
    buf_init(&relay->response, RELAY_RESPONSE_MAX);
    CHECK(event_assign(&relay->readable, worker->base, relay->fd, EV_READ | EV_PERSIST, on_readable,
                       relay) == 0);
    CHECK(event_assign(&relay->writable, worker->base, relay->fd, EV_WRITE, on_writable, relay) ==
          0);
    LIST_INSERT_HEAD(&worker->idle_relays, relay, link);
    worker->n_idle_relays++;
    if (event_add(&relay->readable, &idle) != 0) {
        relay_free(relay);
        return NULL;
    }
    return relay;
}

static struct relay *find_idle(const struct worker *worker, uint64_t incarnation) {
    struct relay *relay = LIST_FIRST(&worker->idle_relays);

    while (relay != NULL && relay->incarnation != incarnation) {
        relay = LIST_NEXT(relay, link);
    }
    return relay;
}

/* Returns false, and frees the relay, if nothing could be sent. */
static bool begin(struct relay *relay, const struct exchange *exchange, relay_done_fn *done,
                  void *arg) {
    const struct http_request *request = exchange_request(exchange);
    const size_t size = request->head.len + CLIENT_LINE_MAX + request->body.len + CHUNK_FRAMING_MAX;
    char client[CLIENT_LINE_MAX];

    LIST_REMOVE(relay, link);
    LIST_INSERT_HEAD(&relay->worker->busy_relays, relay, link);
    relay->worker->n_idle_relays--;
    relay->done = done;
    relay->arg = arg;
    relay->method = request->method;
    relay->sent = 0;
    relay->response_len = 0;
    (void)snprintf(client, sizeof(client), CLIENT_HEADER ": %s %s\r\n",
                   exchange_is_encrypted(exchange) ? "https" : "http", exchange_remote(exchange));
    buf_init(&relay->request, size);
    buf_expect(&relay->request, size);
    http_request_write(&relay->request, request,
                       relay->is_foreign ? "Connection: close\r\n" : client);
    if (relay->request.failed || !send_more(relay)) {
        relay_free(relay);
        return false;
    }
    return true;
}

struct relay *relay_start(struct exchange *exchange, const struct relay_target *target,
                          relay_done_fn *done, void *arg) {
    struct worker *worker = exchange_worker(exchange);
    struct relay *relay = find_idle(worker, target->incarnation);

    worker_check_thread(worker);
    if (relay != NULL && begin(relay, exchange, done, arg)) {
        return relay;
    }
    relay = open_connection(worker, target);
    return relay != NULL && begin(relay, exchange, done, arg) ? relay : NULL;
}

/* ---- in the upstream server ---- */

/* Returns true for "ADDRESS:PORT" and "[ADDRESS]:PORT". */
static bool is_remote(const char *text) {
    char copy[REMOTE_TEXT];
    struct in6_addr ignored;
    const char *colon = strrchr(text, ':');
    const size_t len = colon != NULL ? (size_t)(colon - text) : 0;
    const bool is_v6 = len > 2 && text[0] == '[' && text[len - 1] == ']';

    if (colon == NULL || colon[1 + strspn(colon + 1, "0123456789")] != '\0') {
        return false;
    }
    (void)snprintf(copy, sizeof(copy), "%.*s", (int)(is_v6 ? len - 2 : len),
                   is_v6 ? text + 1 : text);
    return inet_pton(is_v6 ? AF_INET6 : AF_INET, copy, &ignored) == 1;
}

void relay_adopt_client(struct exchange *exchange) {
    size_t len = 0;
    const char *value = http_header(exchange_request(exchange), CLIENT_HEADER, &len);
    const char *space = value != NULL ? memchr(value, ' ', len) : NULL;
    char remote[REMOTE_TEXT];

    if (space == NULL || (size_t)(value + len - space) > sizeof(remote)) {
        return;
    }
    (void)snprintf(remote, sizeof(remote), "%.*s", (int)(value + len - space - 1), space + 1);
    if (is_remote(remote)) {
        exchange_set_client(exchange, remote, strncmp(value, "https ", strlen("https ")) == 0);
    }
}
