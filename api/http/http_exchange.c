/* A request and its one answer. It outlives its connection while a handler still works on it. */
#include "api/http/http_internal.h"

#include <stdlib.h>
#include <string.h>

/* Who still has a pointer to an exchange; it is freed when nobody has. */
enum {
    HOLD_CONNECTION = 1,
    HOLD_HANDLER = 2,
};

struct exchange {
    LIST_ENTRY(exchange) link; /* the worker's list */
    struct worker *worker;
    struct connection *connection; /* while HOLD_CONNECTION */
    unsigned holds;
    size_t listener_index;
    size_t body_bytes; /* as the worker counts them */
    struct http_request request;
    char remote[REMOTE_TEXT];
    char peer_region[LIMIT_REGION_NAME + 1];
    uint64_t peer_node, peer_generation;
    bool is_peer_witness;
    bool is_encrypted;
    bool is_last; /* the connection ends after the answer */
    void (*on_ending)(void *arg);
    void *on_ending_arg;
};

struct exchange *exchange_new(struct connection *connection) {
    /* Not calloc: most of it is the header table, whose unused part nobody reads. */
    struct exchange *exchange = malloc(sizeof(*exchange));

    if (exchange == NULL) {
        return NULL;
    }
    exchange->worker = connection->worker;
    exchange->connection = connection;
    exchange->holds = HOLD_CONNECTION | HOLD_HANDLER;
    exchange->listener_index = connection->listener_index;
    http_parser_take(connection->parser, &exchange->request);
    exchange->body_bytes = connection->body_bytes; /* goes with the request */
    connection->body_bytes = 0;
    memcpy(exchange->remote, connection->remote, sizeof(exchange->remote));
    memcpy(exchange->peer_region, connection->peer_region, sizeof(exchange->peer_region));
    exchange->peer_node = connection->peer_node;
    exchange->peer_generation = connection->peer_generation;
    exchange->is_peer_witness = connection->is_peer_witness;
    exchange->is_encrypted = connection->listener->options.tls != NULL;
    exchange->is_last = connection->is_anonymous;
    exchange->on_ending = NULL;
    LIST_INSERT_HEAD(&exchange->worker->exchanges, exchange, link);
    return exchange;
}

void exchange_free(struct exchange *exchange) {
    LIST_REMOVE(exchange, link);
    http_request_fini(&exchange->request);
    worker_count_bodies(exchange->worker, exchange->listener_index, 0, exchange->body_bytes);
    if (exchange->worker->draining) {
        worker_wake_sweep(exchange->worker);
    }
    free(exchange);
}

static void exchange_release(struct exchange *exchange, unsigned holds) {
    CHECK((exchange->holds & holds) == holds);
    exchange->holds &= ~holds;
    if (exchange->holds == 0) {
        exchange_free(exchange);
    }
}

void exchange_on_ending(struct exchange *exchange, void (*run)(void *arg), void *arg) {
    exchange->on_ending = run;
    exchange->on_ending_arg = arg;
}

void exchange_notify_ending(struct exchange *exchange) {
    void (*run)(void *arg) = exchange != NULL ? exchange->on_ending : NULL;

    if (run != NULL) {
        exchange->on_ending = NULL;
        run(exchange->on_ending_arg);
    }
}

void exchange_lose_connection(struct exchange *exchange) {
    exchange->connection = NULL;
    exchange_notify_ending(exchange);
    exchange_release(exchange, HOLD_CONNECTION);
}

const struct http_request *exchange_request(const struct exchange *exchange) {
    return &exchange->request;
}

struct worker *exchange_worker(const struct exchange *exchange) {
    return exchange->worker;
}

const char *exchange_peer_region(const struct exchange *exchange) {
    return exchange->peer_region;
}

bool exchange_peer_is_witness(const struct exchange *exchange) {
    return exchange->is_peer_witness;
}

uint64_t exchange_peer_generation(const struct exchange *exchange) {
    return exchange->peer_generation;
}

uint64_t exchange_peer_node(const struct exchange *exchange) {
    return exchange->peer_node;
}

const char *exchange_remote(const struct exchange *exchange) {
    return exchange->remote;
}

/* "[address]:port", "address:port" or no address, as http_connection.c writes them. */
void exchange_client(const struct exchange *exchange, char *out, size_t size) {
    static const char mapped[] = "::ffff:"; /* of a socket that takes IPv4 too */
    const char *begin = exchange->remote;
    const char *end = strrchr(begin, ':');

    CHECK(size > 0);
    out[0] = '\0';
    if (end == NULL) {
        return;
    }
    if (begin[0] == '[') {
        begin++;
        end--;
    }
    if (strncmp(begin, mapped, sizeof(mapped) - 1) == 0 &&
        memchr(begin, '.', (size_t)(end - begin)) != NULL) {
        begin += sizeof(mapped) - 1;
    }
    if ((size_t)(end - begin) < size) {
        memcpy(out, begin, (size_t)(end - begin));
        out[end - begin] = '\0';
    }
}

bool exchange_is_encrypted(const struct exchange *exchange) {
    return exchange->is_encrypted;
}

bool exchange_is_balanced(const struct exchange *exchange) {
    const struct connection *connection = exchange->connection;

    return connection != NULL && (connection->has_proxy_header || connection->is_from_balancer);
}

void exchange_set_client(struct exchange *exchange, const char *remote, bool is_encrypted) {
    CHECK(strlen(remote) < sizeof(exchange->remote));
    memcpy(exchange->remote, remote, strlen(remote) + 1);
    exchange->is_encrypted = is_encrypted;
}

bool exchange_is_connected(const struct exchange *exchange) {
    return exchange->connection != NULL && !exchange->connection->half_closed;
}

bool exchange_is_ending(const struct exchange *exchange) {
    return !exchange_is_connected(exchange) || exchange->worker->draining;
}

/* A client that asked for the close has sent all it will; one that did not may be sending its next
 * request. */
static enum connection_next next_after(const struct exchange *exchange, bool close) {
    if (!exchange->request.keep_alive) {
        return NEXT_CLOSE;
    }
    return close || exchange->worker->draining || exchange->is_last ||
                   (exchange->connection != NULL && connection_should_move(exchange->connection))
               ? NEXT_LINGER
               : NEXT_REQUEST;
}

void exchange_close_after(struct exchange *exchange) {
    exchange->is_last = true;
}

/* Sends the worker's head and a body, and gives up both holds. */
static void exchange_finish(struct exchange *exchange, const uint8_t *body, size_t body_len,
                            enum connection_next next) {
    struct connection *connection = exchange->connection;
    struct buf *head = &exchange->worker->head;

    CHECK((exchange->holds & HOLD_HANDLER) != 0);
    if (connection != NULL) {
        struct iovec pieces[2] = {{.iov_base = head->data, .iov_len = head->len},
                                  {.iov_len = body_len}};
        /* sendmsg's structure has no const, but only reads. */
        memcpy(&pieces[1].iov_base, &body, sizeof(body));
        connection->exchange = NULL;
        if (head->failed) {
            connection_close(connection);
        } else {
            connection_answer(connection, pieces, next);
        }
        exchange->connection = NULL;
    }
    exchange_release(exchange, exchange->holds);
}

void exchange_reply(struct exchange *exchange, const struct http_response *response) {
    struct worker *worker = exchange->worker;
    enum connection_next next = next_after(exchange, response->close);
    bool body = http_response_has_body(response->status, exchange->request.method);

    worker_check_thread(worker);
    if (exchange->connection != NULL) {
        buf_reset(&worker->head);
        http_response_head(&worker->head, response, worker_date_line(worker), next != NEXT_REQUEST);
    }
    exchange_finish(exchange, response->body, body ? response->body_len : 0, next);
}

void exchange_abort(struct exchange *exchange) {
    /* With a linger time of zero, close() sends a TCP reset. */
    static const struct linger reset = {.l_onoff = 1, .l_linger = 0};

    worker_check_thread(exchange->worker);
    if (exchange->connection != NULL) {
        (void)setsockopt(exchange->connection->socket.fd, SOL_SOCKET, SO_LINGER, &reset,
                         sizeof(reset));
        connection_close(exchange->connection);
    }
    exchange_release(exchange, HOLD_HANDLER);
}

void exchange_reply_raw(struct exchange *exchange, const uint8_t *data, size_t len) {
    struct buf *head = &exchange->worker->head;
    struct http_raw_response raw = {0};
    enum connection_next next;

    worker_check_thread(exchange->worker);
    buf_reset(head);
    if (!http_raw_begin(head, data, len, exchange->request.method, &raw)) {
        exchange_reply_unavailable(exchange, 502, "The answer of another node is malformed.");
        return;
    }
    next = next_after(exchange, !raw.sound);
    http_raw_end(head, next != NEXT_REQUEST);
    exchange_finish(exchange, raw.body, raw.body_len, next);
}
