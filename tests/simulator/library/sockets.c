/* TCP, carried by Unix sockets. The kernel's TCP has timers on real time, whereas a Unix socket
 * delivers its bytes before the write returns. A port is an abstract socket name, and every address
 * means 127.0.0.1. A connection from one host to another goes through network.c. */
#include "library.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { EPHEMERAL_FIRST = 32768, EPHEMERAL_COUNT = 28000 };

/* The layout of a `struct sockaddr_un` with an abstract name. */
struct port_name {
    sa_family_t family;
    char prefix[4];
    uint16_t port;
};

static struct port_name name_of(uint16_t port) {
    return (struct port_name){.family = AF_UNIX, .prefix = {'\0', 't', 'c', 'p'}, .port = port};
}

/* Returns 0 if the address is not the name of a port. */
static uint16_t port_of(const struct sockaddr_storage *address, socklen_t len) {
    struct port_name name = name_of(0);

    if (len != sizeof(name) || memcmp(address, &name, offsetof(struct port_name, port)) != 0) {
        return 0;
    }
    memcpy(&name, address, sizeof(name));
    return name.port;
}

static uint16_t local_port(int fd) {
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);

    return REAL(getsockname)(fd, (struct sockaddr *)&address, &len) == 0 ? port_of(&address, len)
                                                                         : 0;
}

/* Returns true for an Internet address and a socket that socket() has replaced. */
static bool is_tcp(int fd, const struct sockaddr *address) {
    int domain;
    socklen_t len = sizeof(domain);

    return address->sa_family == AF_INET &&
           REAL(getsockopt)(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len) == 0 && domain == AF_UNIX;
}

/* Copies an address for the caller, who must see a port's name as an Internet address. */
static void export_address(const struct sockaddr_storage *address, socklen_t len,
                           struct sockaddr *ret, socklen_t *ret_len) {
    const struct sockaddr_in internet = {.sin_family = AF_INET,
                                         .sin_port = htons(port_of(address, len)),
                                         .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const bool is_port = internet.sin_port != 0;

    if (ret != NULL) {
        len = is_port ? sizeof(internet) : len;
        memcpy(ret, is_port ? (const void *)&internet : address, len < *ret_len ? len : *ret_len);
        *ret_len = len;
    }
}

/* ---- connections ---- */

EXPORT int socket(int domain, int type, int protocol) {
    const bool is_stream = (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM;

    if (domain == AF_INET6) {
        return fail(EAFNOSUPPORT);
    }
    return domain == AF_INET && is_stream ? REAL(socket)(AF_UNIX, type, 0)
                                          : REAL(socket)(domain, type, protocol);
}

static int bind_port(int fd, uint16_t port) {
    for (;;) {
        const struct port_name name =
            name_of(port != 0 ? port : EPHEMERAL_FIRST + sim->ephemeral_port++ % EPHEMERAL_COUNT);
        const int result = REAL(bind)(fd, (const struct sockaddr *)&name, sizeof(name));
        if (result == 0 || port != 0 || errno != EADDRINUSE) {
            return result;
        }
    }
}

EXPORT int bind(int fd, const struct sockaddr *address, socklen_t len) {
    return is_tcp(fd, address)
               ? bind_port(fd, ntohs(((const struct sockaddr_in *)address)->sin_port))
               : REAL(bind)(fd, address, len);
}

/* A full backlog would make connect() wait for real, so every listener gets the largest one. */
EXPORT int listen(int fd, int backlog) {
    sim->ports[local_port(fd)] = (struct port){.listener = getpid(), .host = own_process()->host};
    return REAL(listen)(fd, SOMAXCONN);
}

static int connect_port(int fd, uint16_t port) {
    const struct port_name name = name_of(port);

    return REAL(connect)(fd, (const struct sockaddr *)&name, sizeof(name));
}

static int connect_host(int fd, uint16_t port) {
    const unsigned source = own_process()->host, target = sim->ports[port].host;
    const int buffer = SEND_BUFFER / 2; /* the kernel doubles this value */
    static struct connection_request request;

    if (source == 0 || target == 0 || source == target) {
        return connect_port(fd, port);
    }
    if (sim->ports[port].listener == 0 && !sim->hosts[source].to[target].is_cut &&
        !sim->hosts[target].to[source].is_cut) {
        return fail(ECONNREFUSED);
    }
    request.source_host = (uint16_t)source;
    request.port = port;
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof(buffer)) != 0 ||
        connect_port(fd, NETWORK_PORT) != 0 || write(fd, &request, sizeof(request)) < 0) {
        return -1;
    }
    return (fcntl(fd, F_GETFL) & O_NONBLOCK) != 0 ? fail(EINPROGRESS) : 0;
}

EXPORT int connect(int fd, const struct sockaddr *address, socklen_t len) {
    if (!is_tcp(fd, address)) {
        return REAL(connect)(fd, address, len);
    }
    if (local_port(fd) == 0 && bind_port(fd, 0) != 0) {
        return -1;
    }
    return connect_host(fd, ntohs(((const struct sockaddr_in *)address)->sin_port));
}

EXPORT int accept4(int fd, struct sockaddr *restrict ret, socklen_t *restrict ret_len, int flags) {
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    const int connection = await_descriptor(fd, POLLIN)
                               ? REAL(accept4)(fd, (struct sockaddr *)&address, &len, flags)
                               : -1;

    if (connection >= 0) {
        export_address(&address, len, ret, ret_len);
    }
    return connection;
}

EXPORT int accept(int fd, struct sockaddr *restrict ret, socklen_t *restrict ret_len) {
    return accept4(fd, ret, ret_len, 0);
}

/* ---- addresses and options ---- */

static int query_address(__typeof__(getsockname) *query, int fd, struct sockaddr *ret,
                         socklen_t *ret_len) {
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);

    if (query(fd, (struct sockaddr *)&address, &len) != 0) {
        return -1;
    }
    export_address(&address, len, ret, ret_len);
    return 0;
}

EXPORT int getsockname(int fd, struct sockaddr *restrict ret, socklen_t *restrict ret_len) {
    return query_address(REAL(getsockname), fd, ret, ret_len);
}

EXPORT int getpeername(int fd, struct sockaddr *restrict ret, socklen_t *restrict ret_len) {
    return query_address(REAL(getpeername), fd, ret, ret_len);
}

EXPORT int setsockopt(int fd, int level, int name, const void *value, socklen_t len) {
    return level == SOL_SOCKET ? REAL(setsockopt)(fd, level, name, value, len) : 0;
}

/* A server must not learn the user of a TCP client, as it does for a client of its admin socket. */
EXPORT int getsockopt(int fd, int level, int name, void *restrict ret,
                      socklen_t *restrict ret_len) {
    if (level == SOL_SOCKET && name == SO_PEERCRED && local_port(fd) != 0) {
        return fail(ENOPROTOOPT);
    }
    return REAL(getsockopt)(fd, level, name, ret, ret_len);
}

/* ---- receiving and sending ---- */

static bool await_socket(int fd, short events, int flags) {
    return (flags & MSG_DONTWAIT) != 0 || await_descriptor(fd, events);
}

EXPORT ssize_t recv(int fd, void *bytes, size_t len, int flags) {
    return await_socket(fd, POLLIN, flags) ? REAL(recv)(fd, bytes, len, flags | MSG_DONTWAIT) : -1;
}

EXPORT ssize_t __recv_chk(int fd, void *bytes, size_t len, size_t size, int flags) {
    return recv(fd, bytes, len, flags);
}

/* Unlike the real function, this one may send only a part on a blocking socket. */
EXPORT ssize_t send(int fd, const void *bytes, size_t len, int flags) {
    return await_socket(fd, POLLOUT, flags) ? REAL(send)(fd, bytes, len, flags | MSG_DONTWAIT) : -1;
}
