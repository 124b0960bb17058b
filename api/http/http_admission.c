/* Decides when a busy worker begins the requests and the TLS handshakes of clients.
 *
 * The worker reads every socket as soon as it is readable, and queues the work that does not fit
 * into the current turn. So the worker knows how long each request has waited, and it spends no
 * handshake on a client that has left.
 *
 * A listener without `sheds_load`, such as that for other nodes, has priority and is never refused.
 * Its requests begin at once, and its handshakes go before those of clients. */
#include "api/http/http_internal.h"

#include "base/metrics.h"

/* A burst may keep the queue of requests filled for so many times `queue_ms`. */
enum { BURST_WAITS = 5 };

static void enqueue(struct connection_queue *queue, struct connection *connection) {
    if (connection->queue == NULL) {
        connection->queue = queue;
        connection->queued_us = metric_clock_us();
        TAILQ_INSERT_TAIL(&queue->connections, connection, queue_link);
        if (queue->n++ == 0) {
            queue->filled_us = connection->queued_us;
        }
    }
}

void admission_leave(struct connection *connection) {
    struct connection_queue *queue = connection->queue;

    if (queue != NULL) {
        TAILQ_REMOVE(&queue->connections, connection, queue_link);
        queue->n--;
        connection->queue = NULL;
    }
}

static struct connection *oldest_of(const struct connection_queue *queue) {
    return TAILQ_FIRST(&queue->connections);
}

static uint64_t wait_max_us(const struct connection *connection) {
    return (uint64_t)connection->listener->options.timeouts.queue_ms * 1000;
}

static bool is_overdue(const struct connection *connection, uint64_t now_us) {
    return connection->listener->options.sheds_load &&
           now_us > connection->queued_us + wait_max_us(connection);
}

void admission_init(struct admission *admission) {
    TAILQ_INIT(&admission->requests.connections);
    TAILQ_INIT(&admission->hellos.connections);
    TAILQ_INIT(&admission->urgent_hellos.connections);
}

static bool has_hellos(const struct admission *admission) {
    return admission->hellos.n + admission->urgent_hellos.n > 0;
}

bool admission_is_empty(const struct admission *admission) {
    return admission->requests.n == 0 && !has_hellos(admission);
}

/* --- requests --- */

void admission_queue_request(struct connection *connection) {
    enqueue(&connection->worker->admission.requests, connection);
}

bool admission_has_room(const struct connection *connection) {
    const struct admission *admission = &connection->worker->admission;

    return !connection->listener->options.sheds_load ||
           (admission->requests.n == 0 && admission->n_begun < LIMIT_HTTP_ASIDE);
}

/* Only a standing queue leads to refusals, as in CoDel (RFC 8289). The requests of a burst are
 * served late, which is cheaper for both sides than a refusal and a retry. */
static bool is_refused(const struct connection_queue *requests, const struct connection *connection,
                       uint64_t now_us) {
    return is_overdue(connection, now_us) &&
           now_us > requests->filled_us + BURST_WAITS * wait_max_us(connection);
}

static void begin_requests(struct admission *admission) {
    const uint64_t now_us = metric_clock_us();

    for (size_t i = 0; i < LIMIT_HTTP_ASIDE && admission->requests.n > 0; i++) {
        struct connection *connection = oldest_of(&admission->requests);
        admission_leave(connection);
        connection->is_overdue = is_refused(&admission->requests, connection, now_us);
        connection_run(connection);
    }
}

/* --- handshakes --- */

void admission_queue_hello(struct connection *connection) {
    struct admission *admission = &connection->worker->admission;
    struct connection_queue *hellos = &admission->hellos;

    enqueue(connection->listener->options.sheds_load ? hellos : &admission->urgent_hellos,
            connection);
    if (hellos->n > LIMIT_HTTP_HELLOS) {
        connection_turn_away(oldest_of(hellos));
    }
}

/* Once the oldest hello is overdue, the newest one goes first. In a queue that keeps growing, each
 * client would otherwise get its handshake just before it gives up. This is the "adaptive LIFO" of
 * Maurer, Fail at Scale, ACM Queue 13(8). */
static struct connection *next_hello(const struct connection_queue *hellos, uint64_t now_us) {
    struct connection *oldest = oldest_of(hellos);

    return is_overdue(oldest, now_us) ? TAILQ_LAST(&hellos->connections, connection_tailq) : oldest;
}

/* A turn has at least one handshake. After a long turn it has more, so that handshakes get up to a
 * third of the time however expensive the requests are. */
static void begin_handshakes(struct admission *admission) {
    uint64_t now_us = metric_clock_us();
    const uint64_t share_us =
        admission->postponed_us != 0 ? (now_us - admission->postponed_us) / 2 : 0;
    const uint64_t until_us =
        now_us + (share_us < LIMIT_HTTP_HELLOS_US ? share_us : LIMIT_HTTP_HELLOS_US);

    do {
        struct connection *connection = admission->urgent_hellos.n > 0
                                            ? oldest_of(&admission->urgent_hellos)
                                            : next_hello(&admission->hellos, now_us);
        admission_leave(connection);
        connection_greet(connection);
        now_us = metric_clock_us();
    } while (has_hellos(admission) && now_us < until_us);
    admission->postponed_us = has_hellos(admission) ? now_us : 0;
}

void admission_begin_turn(struct admission *admission) {
    admission->n_begun = 0;
    if (has_hellos(admission)) {
        begin_handshakes(admission);
    } else {
        admission->postponed_us = 0;
    }
    if (admission->requests.n > 0) {
        begin_requests(admission);
    }
}
