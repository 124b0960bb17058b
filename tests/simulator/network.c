/* The network between the hosts. It is a simulated process that relays every connection from one
 * host to another. As with TCP, bytes arrive in order, and a cut holds them back until it ends. */
#include "scheduler.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SEGMENT_MAX = 64 * 1024, WINDOW = 4 << 20, EVENTS_AT_ONCE = 64 };
#define RETRANSMIT (50 * MS)

struct segment {
    struct segment *next;
    uint64_t arrival;
    size_t len, delivered; /* a length of 0 marks the end of the stream */
    char bytes[];
};

/* One end of a connection, and the bytes that are on their way from that end to the other. */
struct end {
    int fd;
    unsigned host;
    struct segment *first, *last;
    size_t queued;
    bool is_watched, is_read_out, is_done;
};

struct connection {
    struct connection *next;
    struct end client, server; /* server.fd is -1 until the handshake has ended */
    uint16_t port;
    uint64_t due; /* when the connection next needs attention */
};

static struct connection *connections;
static int events;

static const struct link *link_between(const struct end *from, const struct end *to) {
    return &sim->hosts[from->host].to[to->host];
}

static struct sockaddr_in address_of(uint16_t port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
}

static void watch(struct end *end) {
    const bool wants_bytes = !end->is_read_out && end->queued < WINDOW;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = end};

    if (wants_bytes != end->is_watched) {
        (void)epoll_ctl(events, wants_bytes ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, end->fd, &event);
        end->is_watched = wants_bytes;
    }
}

static void drop_first(struct end *end) {
    struct segment *segment = end->first;

    end->first = segment->next;
    end->queued -= segment->len;
    free(segment);
}

/* A segment takes the link's delay, and up to a quarter more. */
static void receive(struct end *from, const struct end *to) {
    static char bytes[SEGMENT_MAX];
    const uint64_t delay = link_between(from, to)->delay;
    const ssize_t n = recv(from->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    const size_t len = n > 0 ? (size_t)n : 0;
    struct segment *segment;

    if (n < 0 && errno == EAGAIN) {
        return;
    }
    segment = calloc(1, sizeof(*segment) + len);
    if (segment == NULL) {
        die("out of memory");
    }
    segment->arrival = sim->now + delay + random_next(&sim->random) % (delay / 4 + 1);
    segment->len = len;
    memcpy(segment->bytes, bytes, len);
    *(from->first == NULL ? &from->first : &from->last->next) = segment;
    from->last = segment;
    from->queued += len;
    from->is_read_out = len == 0;
}

/* Delivers the segments that have arrived. Returns when to try again. */
static uint64_t deliver(struct end *from, const struct end *to) {
    for (struct segment *segment; (segment = from->first) != NULL; drop_first(from)) {
        const size_t left = segment->len - segment->delivered;
        ssize_t n;
        if (segment->arrival > sim->now) {
            return segment->arrival;
        }
        if (link_between(from, to)->is_cut) {
            return sim->now + RETRANSMIT;
        }
        if (left == 0) {
            (void)shutdown(to->fd, SHUT_WR);
            from->is_done = true;
            continue;
        }
        n = send(to->fd, segment->bytes + segment->delivered, left, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN) {
            (void)shutdown(from->fd, SHUT_RD); /* the sender's next write fails, as after a reset */
        } else if (n < (ssize_t)left) {
            segment->delivered += n > 0 ? (size_t)n : 0;
            return sim->now + RETRANSMIT;
        }
    }
    return NEVER;
}

/* Connects to the server once both directions work. Returns false if the connection has failed. */
static bool shake_hands(struct connection *connection) {
    struct end *client = &connection->client, *server = &connection->server;
    const struct sockaddr_in address = address_of(connection->port);
    static struct connection_request request;

    if (poll(&(struct pollfd){.fd = client->fd, .events = POLLRDHUP}, 1, 0) > 0) {
        return false;
    }
    if (link_between(client, server)->is_cut || link_between(server, client)->is_cut) {
        connection->due = sim->now + RETRANSMIT;
        return true;
    }
    server->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    return connect(server->fd, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
           recv(client->fd, &request, sizeof(request), 0) == sizeof(request);
}

/* Returns false if the connection is over. */
static bool advance(struct connection *connection) {
    struct end *client = &connection->client, *server = &connection->server;

    if (server->fd < 0 && connection->due <= sim->now && !shake_hands(connection)) {
        return false;
    }
    if (server->fd >= 0) {
        const uint64_t forth = deliver(client, server), back = deliver(server, client);
        connection->due = forth < back ? forth : back;
        watch(server);
        watch(client);
    }
    return !client->is_done || !server->is_done;
}

static void close_end(struct end *end) {
    while (end->first != NULL) {
        drop_first(end);
    }
    if (end->fd >= 0) {
        (void)close(end->fd);
    }
}

/* The library has sent the request in the same turn in which it connected. */
static void accept_connection(int listener) {
    struct connection *connection = calloc(1, sizeof(*connection));
    const int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    static struct connection_request request;

    if (connection == NULL ||
        recv(fd, &request, offsetof(struct connection_request, padding), MSG_PEEK) <= 0) {
        die("cannot accept a connection: %s", strerror(errno));
    }
    *connection = (struct connection){.next = connections,
                                      .client = {.fd = fd, .host = request.source_host},
                                      .server = {.fd = -1, .host = sim->ports[request.port].host},
                                      .port = request.port};
    connection->due = sim->now + link_between(&connection->client, &connection->server)->delay +
                      link_between(&connection->server, &connection->client)->delay;
    connections = connection;
}

static bool is_among(const struct end *end, const struct epoll_event *ready, int n) {
    for (int i = 0; i < n; i++) {
        if (ready[i].data.ptr == end) {
            return true;
        }
    }
    return false;
}

/* Serves all connections. Returns the timeout for the next wait, in milliseconds. */
static int relay(const struct epoll_event *ready, int n) {
    uint64_t due = NEVER;

    for (struct connection **at = &connections, *connection; (connection = *at) != NULL;) {
        if (is_among(&connection->client, ready, n)) {
            receive(&connection->client, &connection->server);
        }
        if (is_among(&connection->server, ready, n)) {
            receive(&connection->server, &connection->client);
        }
        if (advance(connection)) {
            due = connection->due < due ? connection->due : due;
            at = &connection->next;
        } else {
            *at = connection->next;
            close_end(&connection->client);
            close_end(&connection->server);
            free(connection);
        }
    }
    return due == NEVER ? -1 : due <= sim->now ? 0 : (int)((due - sim->now + MS - 1) / MS);
}

int main(void) {
    const struct sockaddr_in address = address_of(NETWORK_PORT);
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct epoll_event ready[EVENTS_AT_ONCE] = {{.events = EPOLLIN, .data.ptr = NULL}};

    scheduler_attach();
    events = epoll_create1(0);
    if (bind(listener, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(listener, SOMAXCONN) != 0 ||
        epoll_ctl(events, EPOLL_CTL_ADD, listener, ready) != 0) {
        die("cannot listen: %s", strerror(errno));
    }
    for (int timeout = -1;;) {
        const int n = epoll_wait(events, ready, EVENTS_AT_ONCE, timeout);
        if (is_among(NULL, ready, n)) {
            accept_connection(listener);
        }
        timeout = relay(ready, n);
    }
}
