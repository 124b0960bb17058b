#include "server/agent/agent.h"

#include "base/local_socket.h"
#include "base/pause.h"
#include "base/ticker.h"
#include "net/aws/machine_renewal.h"
#include "server/agent/credential_connection.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define ONCE_SUFFIX "-once"

enum {
    LISTENERS_MAX = 8,
    /* Further connections wait in the backlog. FileDescriptorStoreMax= must be larger. */
    WORKERS_MAX = 32,
    BACKLOG = 4096,
    ACCEPT_PAUSE_MS = 100,
};

struct listener {
    int fd;
    bool is_followed;
};

/* A worker keeps its client between connections, and thus its session and the endpoint that works.
 * Only the main thread changes `fd`. */
struct worker {
    struct credential_responder responder;
    int fd; /* owned; negative while the worker is idle */
    bool is_followed;
    pthread_t thread;
    atomic_bool is_done;
    int wakeup;
};

struct agent {
    int signals, wakeup; /* owned */
    struct listener listeners[LISTENERS_MAX];
    size_t n_listeners;
    struct worker workers[WORKERS_MAX];
};

/* --- the sockets --- */

static bool is_once_socket(int fd) {
    struct sockaddr_un address = {.sun_family = AF_UNSPEC};
    socklen_t size = sizeof(address) - 1;
    const size_t suffix = strlen(ONCE_SUFFIX);
    const size_t len =
        getsockname(fd, (struct sockaddr *)&address, &size) == 0 ? strlen(address.sun_path) : 0;

    return len >= suffix && strcmp(address.sun_path + len - suffix, ONCE_SUFFIX) == 0;
}

static int socket_option(int fd, int name) {
    int value = -1;
    socklen_t size = sizeof(value);

    return getsockopt(fd, SOL_SOCKET, name, &value, &size) == 0 ? value : -1;
}

/* systemd passes the listening sockets, and the connections of an agent that was killed. */
static enum errc take_passed(struct agent *agent, int fd, struct err *err) {
    const bool is_listener = socket_option(fd, SO_ACCEPTCONN) == 1;

    if (socket_option(fd, SO_DOMAIN) != AF_UNIX || socket_option(fd, SO_TYPE) != SOCK_STREAM ||
        (is_listener && agent->n_listeners == LISTENERS_MAX)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the agent takes at most %d sockets from systemd, and each must be a "
                       "ListenStream= with a path",
                       LISTENERS_MAX);
    }
    if (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 ||
        fcntl(fd, F_SETFL, is_listener ? O_NONBLOCK : 0) != 0) {
        return err_set(err, ERR_IO, "cannot use a socket from systemd: %s", strerror(errno));
    }
    if (is_listener) {
        agent->listeners[agent->n_listeners++] = (struct listener){fd, !is_once_socket(fd)};
    } else {
        credential_connection_abandon(fd);
        (void)close(fd);
    }
    return OK;
}

static enum errc listen_at(struct agent *agent, const char *path, bool is_followed,
                           struct err *err) {
    struct listener *listener = &agent->listeners[agent->n_listeners];
    char full[PATH_MAX + sizeof(ONCE_SUFFIX)];
    enum errc code;

    (void)snprintf(full, sizeof(full), "%s%s", path, is_followed ? "" : ONCE_SUFFIX);
    listener->is_followed = is_followed;
    code = local_socket_listen(full, BACKLOG, &listener->fd, err);
    agent->n_listeners += code == OK ? 1 : 0;
    return code;
}

static enum errc open_listeners(struct agent *agent, const char *path, struct err *err) {
    const int n_passed = systemd_count_passed();
    enum errc code = OK;

    for (int i = 0; code == OK && i < n_passed; i++) {
        code = take_passed(agent, SYSTEMD_FIRST_FD + i, err);
    }
    if (code != OK || agent->n_listeners > 0) {
        return code;
    }
    if (path == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the agent has no socket. Start it with `systemctl enable --now "
                       "redoubt-agent`, or use --socket");
    }
    code = listen_at(agent, path, true, err);
    return code == OK ? listen_at(agent, path, false, err) : code;
}

/* --- the workers --- */

static void *work(void *arg) {
    struct worker *worker = arg;

    credential_connection_answer(&worker->responder, worker->fd, worker->is_followed);
    atomic_store(&worker->is_done, true);
    (void)eventfd_write(worker->wakeup, 1);
    return NULL;
}

static void collect(struct worker *worker) {
    CHECK(pthread_join(worker->thread, NULL) == 0);
    (void)close(worker->fd);
    worker->fd = -1;
}

/* Returns NULL if all workers are busy. */
static struct worker *find_idle(struct agent *agent) {
    struct worker *idle = NULL;

    for (size_t i = WORKERS_MAX; i-- > 0;) {
        struct worker *worker = &agent->workers[i];

        if (worker->fd >= 0 && atomic_load(&worker->is_done)) {
            collect(worker);
        }
        idle = worker->fd < 0 ? worker : idle;
    }
    return idle;
}

static void accept_connection(const struct listener *listener, struct worker *worker) {
    const int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);

    if (fd < 0) {
        pause_for(ACCEPT_PAUSE_MS, NULL);
        return;
    }
    if (!local_socket_is_trusted(fd)) {
        agent_report(LOG_LEVEL_WARN, NULL,
                     "Refused a connection from a user other than root. Only root may have access "
                     "to the agent's sockets: check their mode.");
        (void)close(fd);
        return;
    }
    /* Otherwise a crash would end the connection, and the unit would get an empty credential. */
    systemd_store_connection(fd);
    worker->fd = fd;
    worker->is_followed = listener->is_followed;
    atomic_store(&worker->is_done, false);
    atomic_store(&worker->responder.is_cancelled, false);
    CHECK(pthread_create(&worker->thread, NULL, work, worker) == 0);
}

/* Waits for one event and handles it. Returns false after a signal. */
static bool serve_once(struct agent *agent) {
    enum { SIGNALS, WAKEUP, LISTENERS, WORKERS = LISTENERS + LISTENERS_MAX };
    struct worker *idle = find_idle(agent);
    struct pollfd fds[WORKERS + WORKERS_MAX] = {
        [SIGNALS] = {agent->signals, POLLIN, 0}, [WAKEUP] = {agent->wakeup, POLLIN, 0}};
    eventfd_t count;

    for (size_t i = 0; i < LISTENERS_MAX; i++) {
        const bool is_open = i < agent->n_listeners && idle != NULL;

        fds[LISTENERS + i] = (struct pollfd){is_open ? agent->listeners[i].fd : -1, POLLIN, 0};
    }
    /* POLLHUP is reported without being requested. It means that the unit has stopped waiting. */
    for (size_t i = 0; i < WORKERS_MAX; i++) {
        const struct worker *worker = &agent->workers[i];

        fds[WORKERS + i].fd = atomic_load(&worker->responder.is_cancelled) ? -1 : worker->fd;
    }
    if (poll(fds, ARRAY_LEN(fds), -1) < 0) {
        return true;
    }
    (void)eventfd_read(agent->wakeup, &count);
    for (size_t i = 0; i < WORKERS_MAX; i++) {
        if (fds[WORKERS + i].revents != 0) {
            atomic_store(&agent->workers[i].responder.is_cancelled, true);
        }
    }
    for (size_t i = 0; i < agent->n_listeners && fds[SIGNALS].revents == 0; i++) {
        if (fds[LISTENERS + i].revents != 0 && idle != NULL) {
            accept_connection(&agent->listeners[i], idle);
            idle = find_idle(agent);
        }
    }
    return fds[SIGNALS].revents == 0;
}

static void serve(struct agent *agent, const struct agent_options *options,
                  struct deliveries *deliveries, struct follower *follower) {
    for (size_t i = 0; i < WORKERS_MAX; i++) {
        struct worker *worker = &agent->workers[i];

        worker->responder.options = options;
        worker->responder.deliveries = deliveries;
        worker->responder.follower = follower;
        worker->fd = -1;
        worker->wakeup = agent->wakeup;
    }
    systemd_notify_ready();
    agent_report(LOG_LEVEL_INFO, NULL, "The agent is ready.");
    while (serve_once(agent)) {
    }
    for (size_t i = 0; i < WORKERS_MAX; i++) {
        atomic_store(&agent->workers[i].responder.is_cancelled, true);
    }
    for (size_t i = 0; i < WORKERS_MAX; i++) {
        if (agent->workers[i].fd >= 0) {
            collect(&agent->workers[i]);
        }
        app_client_release(&agent->workers[i].responder.client);
    }
}

/* --- the process --- */

/* An idle machine makes no request that would renew its certificate. `arg` is the ticker. */
static uint64_t renew_certificate(void *arg) {
    const struct ticker *ticker = arg;
    unsigned wait_ms;
    struct err why;

    /* The function logs its failures, and sets the time of the next attempt. */
    (void)!machine_renew_if_due(NULL, &ticker->is_stopping, &wait_ms, &why);
    return wait_ms;
}

static enum errc open_events(struct agent *agent, struct err *err) {
    sigset_t signals;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0 && sigaddset(&signals, SIGHUP) == 0 &&
          pthread_sigmask(SIG_BLOCK, &signals, NULL) == 0);
    agent->signals = signalfd(-1, &signals, SFD_CLOEXEC);
    agent->wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return agent->signals >= 0 && agent->wakeup >= 0
               ? OK
               : err_set(err, ERR_IO, "the agent cannot start: %s", strerror(errno));
}

enum errc agent_run(const struct agent_options *options, struct err *err) {
    struct agent agent = {.signals = -1, .wakeup = -1};
    struct deliveries *deliveries = NULL;
    struct follower *follower = NULL;
    enum errc code = open_listeners(&agent, options->socket, err);

    log_setup(LOG_LEVEL_INFO, "agent");
    code = code == OK ? open_events(&agent, err) : code;
    code = code == OK ? deliveries_open(options, &deliveries, err) : code;
    code = code == OK ? follower_start(options, deliveries, &follower, err) : code;
    if (code == OK) {
        struct ticker renewal = {.is_there = false};

        ticker_start(&renewal, "renewal", 0, renew_certificate, &renewal);
        serve(&agent, options, deliveries, follower);
        ticker_join(&renewal);
    }
    follower_stop(follower);
    deliveries_close(deliveries);
    for (size_t i = 0; i < agent.n_listeners; i++) {
        (void)close(agent.listeners[i].fd);
    }
    if (agent.signals >= 0) {
        (void)close(agent.signals);
    }
    if (agent.wakeup >= 0) {
        (void)close(agent.wakeup);
    }
    return code;
}
