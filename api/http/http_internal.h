/* What the files of the HTTP server share: servers, workers, connections and exchanges from inside.
 *
 * Everything below a worker belongs to the thread that has its seat (http_aside.c). libevent
 * objects are never touched from another thread (no locks are compiled into them); other threads
 * post tasks. */
#ifndef API_HTTP_HTTP_INTERNAL_H
#define API_HTTP_HTTP_INTERNAL_H

#include "api/http/http_proxied.h"
#include "api/http/http_server.h"
#include "api/http/http_socket.h"
#include "base/ticker.h"
#include "net/resolver.h"

#include <event2/event.h>
#include <event2/event_struct.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "api/http/http_response.h"

enum {
    LISTENERS_MAX = 8,
    DEADLINE_NONE = -1,
};

struct listener {
    struct listener_options options; /* with all timeouts and limits set */
    int fds[RESOLVED_MAX];
    size_t n_fds;
    unsigned port;
    char *local; /* owned: the path of a unix socket; NULL: of the network */
};

struct http_server {
    struct worker *workers; /* owned */
    size_t n_workers;
    struct listener *listeners[LISTENERS_MAX]; /* owned */
    size_t n_listeners;
    struct ticker stand_in;
    bool started;
    bool drained;
    pthread_mutex_t lock; /* guards n_drained */
    pthread_cond_t drained_cond;
    size_t n_drained; /* workers without a connection */
};

/* One listening socket as seen by one worker. Whoever accepts a connection gives it to the worker
 * that has the fewest. */
struct acceptor {
    struct worker *worker;
    size_t listener_index;
    int fd;
    struct event ready;
    struct event pause; /* after the process ran out of descriptors */
};

LIST_HEAD(connection_list, connection);
LIST_HEAD(exchange_list, exchange);
TAILQ_HEAD(timer_list, worker_timer);
LIST_HEAD(relay_list, relay);

struct connection_queue {
    TAILQ_HEAD(connection_tailq, connection) connections; /* oldest first */
    size_t n;
    uint64_t filled_us; /* when the queue was last empty */
};

/* The work that waits for a later turn of a worker (http_admission.c). */
struct admission {
    struct connection_queue requests;
    struct connection_queue hellos, urgent_hellos;
    size_t n_begun;        /* requests in this turn */
    uint64_t postponed_us; /* when the last turn left hellos waiting; 0 if it left none */
};

/* What a turn has gathered for worker_aside. */
struct aside {
    struct message *first, **last;
    size_t n;
    worker_aside_fn *run;
    void *arg;
};

struct worker {
    struct http_server *server;
    pthread_t thread;
    pthread_mutex_t seat;
    _Atomic uint64_t absences; /* counts leaving the seat and coming back: odd while it is away */
    uint64_t absence_seen;     /* the stand-in's: at its last look */
    struct aside aside;
    struct admission admission;
    struct event_base *base;
    struct mailbox *mailbox;
    struct event mailbox_event;
    struct event sweep_event; /* the end of the turn: deferred freeing */
    struct event grace_event;
    struct event beat_event;
    _Atomic uint64_t beat_ms;   /* monotonic; when the loop last ran that timer, or 0 */
    struct acceptor *acceptors; /* owned */
    size_t n_acceptors;
    size_t n_connections[LISTENERS_MAX];
    size_t n_anonymous[LISTENERS_MAX]; /* of the connections */
    size_t body_bytes[LISTENERS_MAX];  /* of requests that are being read or handled */
    _Atomic size_t load; /* connections, with those on their way here; read by all workers */
    struct connection_list open;   /* by `link` */
    struct connection_list closed; /* by `link`; freed by the sweep */
    struct exchange_list exchanges;
    struct timer_list timers;
    struct relay_list busy_relays;
    struct relay_list idle_relays; /* connections that are kept for later requests */
    size_t n_idle_relays;
    struct buf head; /* where heads of responses are written */
    int64_t date_s;
    char date_line[HTTP_DATE_LINE];
    int64_t warned_s; /* when the log last told of refused connections */
    bool draining;
    bool forced; /* the grace is over */
    bool drain_signalled;
    bool stopped;
    struct worker_task drain_task;
    struct worker_task stop_task;
    unsigned grace_ms;
};

enum connection_state {
    CONNECTION_HANDSHAKE,
    CONNECTION_READING, /* a request, or waiting for one */
    CONNECTION_BUSY,    /* a handler has the exchange */
    CONNECTION_WRITING, /* the answer, as far as the socket did not take it at once */
    CONNECTION_LINGERING,
    CONNECTION_CLOSED,
};

/* What is being read; each has its deadline, counted from its beginning. */
enum reading_phase { PHASE_NONE, PHASE_IDLE, PHASE_HEAD, PHASE_BODY };

/* What comes after the answer. */
enum connection_next { NEXT_REQUEST, NEXT_CLOSE, NEXT_LINGER };

struct connection {
    LIST_ENTRY(connection) link;
    TAILQ_ENTRY(connection) queue_link;
    struct connection_queue *queue; /* NULL unless the connection is queued */
    uint64_t queued_us;
    struct worker *worker;
    const struct listener *listener;
    size_t listener_index;
    struct http_socket socket;
    struct event readable, writable;
    struct http_parser *parser; /* owned */
    struct exchange *exchange;  /* while BUSY */
    struct event timer;         /* armed lazily, see connection_set_deadline */
    int64_t deadline_ms;        /* DEADLINE_NONE, or on the monotonic clock */
    int64_t armed_ms;           /* when the timer fires; DEADLINE_NONE when it is not armed */
    size_t lingered;            /* bytes read and dropped */
    size_t body_bytes;          /* of the request that is being read, as the worker counts them */
    enum connection_state state;
    enum reading_phase phase;
    enum connection_next next;
    bool in_body;             /* the head of the request that is being read is complete */
    bool running;             /* connection_run is on the stack */
    bool is_overdue;          /* the request that is being read has waited too long */
    bool half_closed;         /* the client will send no more */
    bool is_watched;          /* the event `readable` is pending */
    bool awaits_proxy_header; /* the input begins with a header of the PROXY protocol */
    bool has_proxy_header;    /* the connection began with such a header */
    bool is_from_balancer;    /* X-Forwarded-For names the client */
    const char *balancers;    /* the list from which `is_from_balancer` was derived */
    int64_t opened_ms;        /* on the monotonic clock */
    char remote[REMOTE_TEXT];
    char peer_region[LIMIT_REGION_NAME + 1];
    uint64_t peer_node, peer_generation;
    bool is_peer_witness;
    bool is_anonymous; /* counted as such */
};

/* --- http_worker.c --- */

MUSTCHECK enum errc worker_init(struct worker *worker, struct http_server *server, struct err *err);
/* After the thread is joined, or if it never ran. */
void worker_fini(struct worker *worker);
/* Takes up the listeners; before the thread runs. */
MUSTCHECK enum errc worker_prepare(struct worker *worker, struct err *err);
/* The thread. */
void *worker_main(void *worker);
/* With the seat: waits for events, and handles them. */
void worker_turn(struct worker *worker);
/* Any thread, once each. */
void worker_post_drain(struct worker *worker, unsigned grace_ms);
void worker_post_stop(struct worker *worker);
/* Let the sweep run in this turn. */
void worker_wake_sweep(struct worker *worker);
/* Bodies that this worker holds have grown (or shrunk) by so much. */
void worker_count_bodies(struct worker *worker, size_t listener_index, size_t added,
                         size_t removed);
/* The Date header of now. Borrowed until the next call. */
const char *worker_date_line(struct worker *worker);
/* CHECKs that the caller runs on this worker's thread. */
void worker_check_thread(const struct worker *worker);

/* --- http_aside.c --- */

/* The worker's own thread, when the turn has gathered something: does it, away from the seat.
 * Returns the tasks that it has posted meanwhile. */
struct message *aside_run(struct worker *worker);
/* The same where nothing may block. False: there was nothing. */
bool aside_hand_on(struct worker *worker);
/* True: this is that thread, and aside_run returns the task. */
bool aside_takes_task(const struct worker *worker, struct worker_task *task);
/* The stand-in's ticker_fn; arg is the server. */
uint64_t aside_watch(void *arg);

/* --- http_admission.c --- */

void admission_init(struct admission *admission);
/* Returns true if the connection's next request may begin in this turn. */
bool admission_has_room(const struct connection *connection);
/* A later turn calls connection_run, or connection_greet. A queued connection keeps its place. */
void admission_queue_request(struct connection *connection);
void admission_queue_hello(struct connection *connection);
/* Takes the connection out of its queue, if it is in one. */
void admission_leave(struct connection *connection);
/* Begins one turn's share of the queued work. */
void admission_begin_turn(struct admission *admission);
bool admission_is_empty(const struct admission *admission);

/* --- http_connection.c --- */

/* Takes the socket, which is counted in the worker's load already. */
void connection_open(struct worker *worker, size_t listener_index, int fd,
                     const struct sockaddr_storage *remote);
/* Now; the memory goes with the sweep. No-op on a closed one. */
void connection_close(struct connection *connection);
/* Parses the input, and hands each complete request to the listener's handler. */
void connection_run(struct connection *connection);
/* Answers the client's TLS hello. */
void connection_greet(struct connection *connection);
/* Closes a connection whose hello the worker has no time for. */
void connection_turn_away(struct connection *connection);
/* Close unless a request is being read, handled or answered. */
void connection_close_if_idle(struct connection *connection);
/* Returns true if the connection should end, so that a balancer can choose another node for it. */
bool connection_should_move(const struct connection *connection);
/* Closes the idle connections of the listeners that are not fit. */
void connection_close_unfit(struct worker *worker);
/* Of a closed one. */
void connection_free(struct connection *connection);
/* Answer and go on; `pieces` are head and body, copied as far as needed. */
void connection_answer(struct connection *connection, struct iovec pieces[2],
                       enum connection_next next);

/* --- http_exchange.c --- */

/* Takes the complete request out of the connection's parser. NULL without memory. */
struct exchange *exchange_new(struct connection *connection);
/* The connection is gone, the handler may still answer. */
void exchange_lose_connection(struct exchange *exchange);
/* Runs the callback of exchange_on_ending, if there is one. Accepts NULL. */
void exchange_notify_ending(struct exchange *exchange);
/* For the end of the worker: whoever holds it. */
void exchange_free(struct exchange *exchange);
/* Replaces the client's address, which has the form of exchange_remote, and the TLS flag. */
void exchange_set_client(struct exchange *exchange, const char *remote, bool is_encrypted);

/* --- http_relay.c --- */

/* Closes all connections to upstream servers when the worker ends. No callback runs. */
void relay_close_all(struct worker *worker);

#endif
