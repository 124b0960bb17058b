#include "api/http/http_internal.h"

#include "base/local_socket.h"
#include "base/open_files.h"
#include "net/listening.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    WORKERS_MAX = 256,
    FILES_A_WORKER = 128,
    BACKLOG = 16 * 1024, /* the kernel lowers it to net.core.somaxconn */
    HOST_MAX = 255,
};

/* One a core, but where few files may be open not so many that each has only a few connections. */
static size_t default_workers(void) {
    const size_t most = open_files_limit() / FILES_A_WORKER;
    cpu_set_t set;
    size_t count;

    if (sched_getaffinity(0, sizeof(set), &set) != 0) {
        return 1;
    }
    count = (size_t)CPU_COUNT(&set);
    count = count < most ? count : most;
    return count > 0 ? count : 1;
}

static void listener_free(struct listener *listener) {
    for (size_t i = 0; i < listener->n_fds; i++) {
        (void)close(listener->fds[i]);
    }
    if (listener->local != NULL && listener->n_fds > 0) {
        (void)unlink(listener->local);
    }
    free(listener->local);
    free(listener);
}

static void server_free(struct http_server *server) {
    for (size_t i = 0; i < server->n_workers; i++) {
        worker_fini(&server->workers[i]);
    }
    free(server->workers);
    for (size_t i = 0; i < server->n_listeners; i++) {
        listener_free(server->listeners[i]);
    }
    CHECK(pthread_cond_destroy(&server->drained_cond) == 0);
    CHECK(pthread_mutex_destroy(&server->lock) == 0);
    free(server);
}

enum errc http_server_new(unsigned workers, struct http_server **ret, struct err *err) {
    struct http_server *server;
    size_t count = workers != 0 ? workers : default_workers();
    enum errc code;

    count = count > WORKERS_MAX ? WORKERS_MAX : count;
    server = calloc(1, sizeof(*server));
    if (server == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(pthread_mutex_init(&server->lock, NULL) == 0);
    CHECK(pthread_cond_init(&server->drained_cond, NULL) == 0);
    server->workers = calloc(count, sizeof(*server->workers));
    if (server->workers == NULL) {
        server_free(server);
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < count; i++) {
        code = worker_init(&server->workers[i], server, err);
        server->n_workers++;
        if (code != OK) {
            server_free(server);
            return code;
        }
    }
    *ret = server;
    return OK;
}

size_t http_server_workers(const struct http_server *server) {
    return server->n_workers;
}

/* --- listening --- */

/* "host:port", "[v6]:port", ":port". */
static enum errc address_split(const char *address, char host[HOST_MAX + 1], const char **ret_port,
                               struct err *err) {
    const char *colon = strrchr(address, ':');
    const char *begin = address;
    const char *end = colon;
    char *stop = NULL;
    unsigned long port;

    if (colon == NULL || colon[1] < '0' || colon[1] > '9') {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: the address must be host:port", address);
    }
    errno = 0;
    port = strtoul(colon + 1, &stop, 10);
    if (errno != 0 || *stop != '\0' || port > 65535) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: the port must be a number up to 65535",
                       address);
    }
    if (*begin == '[' && end > begin + 1 && end[-1] == ']') {
        begin++;
        end--;
    } else if (memchr(begin, ':', (size_t)(end - begin)) != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: write an IPv6 address as [address]:port",
                       address);
    }
    if ((size_t)(end - begin) > HOST_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: the host name is too long", address);
    }
    memcpy(host, begin, (size_t)(end - begin));
    host[end - begin] = '\0';
    *ret_port = colon + 1;
    return OK;
}

/* One socket for all workers, without SO_REUSEPORT. A socket for each worker would need that
 * option, and then a second process of the same user would share the port silently and take part of
 * the requests; besides, connections that wait in a stopping worker's queue would be lost. The
 * price, that idle workers wake together for a new connection, is small: connections live long and
 * workers are few. */
static enum errc listener_bind(struct listener *listener, const char *address, struct err *err) {
    char host[HOST_MAX + 1];
    const char *port = NULL;
    struct listening listening;
    struct err why;
    enum errc code = address_split(address, host, &port, err);

    if (code != OK) {
        return code;
    }
    code = listening_open(host, (unsigned)strtoul(port, NULL, 10), BACKLOG, &listening, &why);
    if (code != OK) {
        return err_set(err, code, "cannot listen on %s: %s", address, why.message);
    }
    memcpy(listener->fds, listening.fds, sizeof(listener->fds));
    listener->n_fds = listening.n;
    listener->port = listening.port;
    return OK;
}

static const char local_prefix[] = "unix:";

static bool address_is_local(const char *address) {
    return strncmp(address, local_prefix, sizeof(local_prefix) - 1) == 0;
}

static enum errc listener_bind_local(struct listener *listener, const char *address,
                                     struct err *err) {
    enum errc code;

    listener->local = strdup(address + sizeof(local_prefix) - 1);
    if (listener->local == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = local_socket_listen(listener->local, BACKLOG, &listener->fds[0], err);
    listener->n_fds = code == OK ? 1 : 0;
    return code;
}

static unsigned or_default(unsigned value, unsigned limit) {
    return value != 0 ? value : limit;
}

enum errc http_server_listen(struct http_server *server, const struct listener_options *options,
                             struct err *err) {
    struct listener *listener;
    struct http_timeouts *timeouts;
    enum errc code;

    CHECK(!server->started && options->handler != NULL);
    CHECK(!options->need_peer_region || options->tls != NULL);
    if (server->n_listeners == LISTENERS_MAX) {
        return err_set(err, ERR_IO, "too many listeners");
    }
    listener = calloc(1, sizeof(*listener));
    if (listener == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    listener->options = *options;
    listener->options.address = NULL; /* the caller's text is borrowed for this call only */
    listener->options.connections_max =
        or_default(options->connections_max, LIMIT_HTTP_CONNECTIONS);
    listener->options.bodies_max =
        options->bodies_max != 0 ? options->bodies_max : LIMIT_HTTP_BODIES;
    timeouts = &listener->options.timeouts;
    timeouts->head_ms = or_default(timeouts->head_ms, LIMIT_HTTP_HEAD_MS);
    timeouts->body_ms = or_default(timeouts->body_ms, LIMIT_HTTP_BODY_MS);
    timeouts->idle_ms = or_default(timeouts->idle_ms, LIMIT_HTTP_IDLE_MS);
    timeouts->write_ms = or_default(timeouts->write_ms, LIMIT_HTTP_WRITE_MS);
    timeouts->queue_ms = or_default(timeouts->queue_ms, LIMIT_HTTP_QUEUE_MS);
    code = address_is_local(options->address) ? listener_bind_local(listener, options->address, err)
                                              : listener_bind(listener, options->address, err);
    if (code != OK) {
        listener_free(listener);
        return code;
    }
    server->listeners[server->n_listeners++] = listener;
    return OK;
}

unsigned http_server_port(const struct http_server *server, size_t listener) {
    CHECK(listener < server->n_listeners);
    return server->listeners[listener]->port;
}

void http_server_set_tls(struct http_server *server, size_t listener, struct tls_context *tls) {
    CHECK(!server->started && listener < server->n_listeners);
    server->listeners[listener]->options.tls = tls;
}

void http_server_set_balancers(struct http_server *server, size_t listener,
                               const char *proxy_protocol_from, const char *forwarded_for_from) {
    CHECK(listener < server->n_listeners);
    server->listeners[listener]->options.proxy_protocol_from = proxy_protocol_from;
    server->listeners[listener]->options.forwarded_for_from = forwarded_for_from;
}

/* Each worker stops watching a socket when it finds it shut down. */
static void listener_shut_down(const struct listener *listener) {
    for (size_t i = 0; i < listener->n_fds; i++) {
        (void)shutdown(listener->fds[i], SHUT_RD);
    }
}

void http_server_stop_listening(struct http_server *server, unsigned label) {
    for (size_t i = 0; i < server->n_listeners; i++) {
        if (server->listeners[i]->options.label == label) {
            listener_shut_down(server->listeners[i]);
        }
    }
}

/* --- running --- */

/* Ends the threads of the first `count` workers. */
static void join_workers(struct http_server *server, size_t count) {
    for (size_t i = 0; i < count; i++) {
        worker_post_stop(&server->workers[i]);
    }
    for (size_t i = 0; i < count; i++) {
        CHECK(pthread_join(server->workers[i].thread, NULL) == 0);
    }
    ticker_join(&server->stand_in);
}

enum errc http_server_start(struct http_server *server, struct err *err) {
    sigset_t all;
    sigset_t before;
    enum errc code = OK;
    size_t running = 0;

    CHECK(!server->started);
    for (size_t i = 0; i < server->n_workers && code == OK; i++) {
        code = worker_prepare(&server->workers[i], err);
    }
    /* Signals are the main thread's. */
    (void)sigfillset(&all);
    CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    while (running < server->n_workers && code == OK) {
        struct worker *worker = &server->workers[running];
        int rc = pthread_create(&worker->thread, NULL, worker_main, worker);
        if (rc != 0) {
            code = err_set(err, ERR_IO, "cannot start a thread: %s", strerrordesc_np(rc));
            break;
        }
        running++;
        (void)pthread_setname_np(worker->thread, "http");
    }
    ticker_start(&server->stand_in, "http-stand-in", 0, aside_watch, server);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    if (code != OK) {
        join_workers(server, running);
        return code;
    }
    server->started = true;
    return OK;
}

void http_server_drain(struct http_server *server, unsigned grace_ms) {
    CHECK(!server->drained);
    server->drained = true;
    if (!server->started) {
        return;
    }
    for (size_t i = 0; i < server->n_workers; i++) {
        worker_post_drain(&server->workers[i], grace_ms);
    }
    /* New clients are refused from now on, not left waiting in the queue until the sockets close.
     */
    for (size_t i = 0; i < server->n_listeners; i++) {
        listener_shut_down(server->listeners[i]);
    }
    CHECK(pthread_mutex_lock(&server->lock) == 0);
    while (server->n_drained < server->n_workers) {
        CHECK(pthread_cond_wait(&server->drained_cond, &server->lock) == 0);
    }
    CHECK(pthread_mutex_unlock(&server->lock) == 0);
}

void http_server_stop(struct http_server *server, unsigned grace_ms) {
    if (server == NULL) {
        return;
    }
    if (!server->drained) {
        http_server_drain(server, grace_ms);
    }
    if (server->started) {
        join_workers(server, server->n_workers);
    }
    server_free(server);
}
