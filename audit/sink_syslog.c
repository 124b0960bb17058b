/* Records as messages of RFC 5424: datagrams to a socket of this machine or by UDP, or counted
 * octets (RFC 6587) by TCP. */
#include "audit/sinks.h"
#include "base/iso_time.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/resolver.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum {
    PRIORITY = 13 * 8 + 6, /* log audit, informational */
    HEAD_MAX = 512,
    PLACE_MAX = 1024,
    /* What a datagram holds by UDP, with the head. Who did what stands at the front of a record: of
       a longer one that much arrives. */
    DATAGRAM_MAX = 60000,
};

struct syslog_sink {
    const struct sink_owner *owner;
    char place[PLACE_MAX]; /* behind its scheme; of a host and a port with a NUL between them */
    const char *port;      /* NULL: a socket of this machine */
    int type;              /* SOCK_... */
    int fd;                /* does not block; -1: to be connected */
    const atomic_bool *is_cancelled; /* of the batch that is taken */
    char host[HOST_NAME_MAX + 1];
};

static void hang_up(struct syslog_sink *sink) {
    if (sink->fd >= 0) {
        (void)close(sink->fd);
    }
    sink->fd = -1;
}

/* Until the other side takes more. False: it has not for LIMIT_AUDIT_SEND_MS, or nobody waits for
 * it any more; errno says which. */
static bool wait_to_send(const struct syslog_sink *sink) {
    struct pollfd fd = {.fd = sink->fd, .events = POLLOUT};

    for (int left_ms = LIMIT_AUDIT_SEND_MS; left_ms > 0; left_ms -= LIMIT_CANCEL_LOOK_MS) {
        if (atomic_load(sink->is_cancelled)) {
            errno = ECANCELED;
            return false;
        }
        if (poll(&fd, 1, LIMIT_CANCEL_LOOK_MS) > 0) {
            return true;
        }
    }
    errno = ETIMEDOUT;
    return false;
}

static bool has_connected(const struct syslog_sink *sink) {
    socklen_t len = sizeof(errno);

    return errno == EINPROGRESS && wait_to_send(sink) &&
           getsockopt(sink->fd, SOL_SOCKET, SO_ERROR, &errno, &len) == 0 && errno == 0;
}

static bool connect_to(struct syslog_sink *sink, int family, const struct sockaddr *address,
                       socklen_t len) {
    int error;

    sink->fd = socket(family, sink->type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (sink->fd >= 0 && (connect(sink->fd, address, len) == 0 || has_connected(sink))) {
        return true;
    }
    error = errno;
    hang_up(sink);
    errno = error;
    return false;
}

static enum errc connect_local(struct syslog_sink *sink, struct err *err) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    memcpy(address.sun_path, sink->place, strlen(sink->place)); /* read_place saw that it fits */
    if (!connect_to(sink, AF_UNIX, (const struct sockaddr *)&address, sizeof(address))) {
        return err_set(err, ERR_IO, "cannot connect to %s: %s", sink->place,
                       strerrordesc_np(errno));
    }
    return OK;
}

/* A number, or the name of a service. 0: there is none. */
static unsigned read_port(const struct syslog_sink *sink) {
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = sink->type};
    struct addrinfo *found = NULL;
    unsigned port = 0;

    if (getaddrinfo(NULL, sink->port, &hints, &found) == 0) {
        port = ntohs(((const struct sockaddr_in *)(const void *)found->ai_addr)->sin_port);
        freeaddrinfo(found);
    }
    return port;
}

static enum errc connect_remote(struct syslog_sink *sink, struct err *err) {
    const unsigned port = read_port(sink);
    struct resolved found;
    struct err reason;

    if (port == 0) {
        return err_set(err, ERR_IO, "%s: unknown port %s", sink->place, sink->port);
    }
    if (resolver_wait(sink->place, LIMIT_AUDIT_SEND_MS, sink->is_cancelled, &found, &reason) !=
        OK) {
        return err_set(err, ERR_IO, "cannot resolve %s: %s", sink->place, reason.message);
    }
    for (size_t i = 0; i < found.n && sink->fd < 0; i++) {
        union resolved_address address;
        const socklen_t len = resolved_with_port(&found.addresses[i], port, &address);
        (void)connect_to(sink, address.any.sa_family, &address.any, len);
    }
    return sink->fd >= 0
               ? OK
               : err_set(err, ERR_IO, "cannot connect to %s port %s", sink->place, sink->port);
}

/* The other side of a stream has closed it: what is sent now would be lost without an error. */
static bool is_closed(const struct syslog_sink *sink) {
    char byte;

    return sink->type == SOCK_STREAM && recv(sink->fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) == 0;
}

static bool send_all(const struct syslog_sink *sink, struct iovec *parts, size_t n) {
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = n};

    while (message.msg_iovlen > 0) {
        ssize_t sent = sendmsg(sink->fd, &message, MSG_NOSIGNAL);
        if (sent < 0 && (errno == EINTR || (errno == EAGAIN && wait_to_send(sink)))) {
            continue;
        }
        if (sent <= 0) {
            return false;
        }
        while (message.msg_iovlen > 0 && (size_t)sent >= message.msg_iov->iov_len) {
            sent -= (ssize_t)message.msg_iov->iov_len;
            message.msg_iov++;
            message.msg_iovlen--;
        }
        if (message.msg_iovlen > 0) {
            message.msg_iov->iov_base = (char *)message.msg_iov->iov_base + sent;
            message.msg_iov->iov_len -= (size_t)sent;
        }
    }
    return true;
}

static bool send_record(const struct syslog_sink *sink, const uint8_t *line, size_t len) {
    char time[ISO_TIME], head[HEAD_MAX], count[32];
    size_t head_len;
    struct iovec parts[3];

    iso_time(world_wall_ms(sink->owner->world), time);
    head_len = (size_t)snprintf(head, sizeof(head), "<%d>1 %s %s redoubt %d audit - ", PRIORITY,
                                time, sink->host, (int)getpid());
    if (sink->type == SOCK_DGRAM && head_len + len > DATAGRAM_MAX) {
        len = DATAGRAM_MAX - head_len;
    }
    (void)snprintf(count, sizeof(count), "%zu ", head_len + len);
    parts[0] = (struct iovec){count, strlen(count)};
    parts[1] = (struct iovec){head, head_len};
    parts[2] = (struct iovec){(void *)(uintptr_t)line, len};
    return sink->type == SOCK_STREAM ? send_all(sink, parts, 3) : send_all(sink, parts + 1, 2);
}

static enum errc syslog_take(void *self, const uint8_t *lines, size_t len,
                             const atomic_bool *is_cancelled, struct err *err) {
    struct syslog_sink *sink = self;
    const uint8_t *end = lines + len;
    enum errc code = OK;

    sink->is_cancelled = is_cancelled;
    if (sink->fd >= 0 && is_closed(sink)) {
        hang_up(sink);
    }
    if (sink->fd < 0) {
        code = sink->port != NULL ? connect_remote(sink, err) : connect_local(sink, err);
    }
    while (code == OK && lines < end) {
        const uint8_t *newline = memchr(lines, '\n', (size_t)(end - lines));
        if (!send_record(sink, lines, (size_t)(newline - lines))) {
            code =
                err_set(err, ERR_IO, "cannot send to %s: %s", sink->place, strerrordesc_np(errno));
            hang_up(sink);
        }
        lines = newline + 1;
    }
    return code;
}

static void syslog_reopen(void *self) {
    hang_up(self);
}

static void syslog_free(void *self) {
    hang_up(self);
    free(self);
}

static const struct sink_kind syslog_kind = {.name = "syslog",
                                             .place = METRIC_SINK_SYSLOG,
                                             .take = syslog_take,
                                             .reopen = syslog_reopen,
                                             .free = syslog_free};

/* False: it is none of the forms. */
static bool read_place(struct syslog_sink *sink, const char *text) {
    const char *rest = strchr(text, ':');
    char *colon;

    if (rest == NULL || strlen(rest + 1) >= sizeof(sink->place) || rest[1] == '\0') {
        return false;
    }
    (void)snprintf(sink->place, sizeof(sink->place), "%s", rest + 1);
    if (strncmp(text, "unix:", 5) == 0) {
        return strlen(sink->place) < sizeof(((struct sockaddr_un *)NULL)->sun_path);
    }
    sink->type = strncmp(text, "tcp:", 4) == 0 ? SOCK_STREAM : SOCK_DGRAM;
    colon = strrchr(sink->place, ':');
    if (colon == NULL || colon == sink->place || colon[1] == '\0') {
        return false;
    }
    *colon = '\0';
    sink->port = colon + 1;
    return sink->type == SOCK_STREAM || strncmp(text, "udp:", 4) == 0;
}

static enum errc refuse_place(struct err *err) {
    return err_set(err, ERR_INVALID_PARAMETER,
                   "[audit] syslog: must be unix:PATH, udp:HOST:PORT or tcp:HOST:PORT");
}

enum errc syslog_place_check(const char *place, struct err *err) {
    struct syslog_sink sink = {.type = SOCK_DGRAM};

    return read_place(&sink, place) ? OK : refuse_place(err);
}

struct sink *syslog_sink_new(const char *place, const struct sink_owner *owner, struct err *err) {
    struct syslog_sink *self = calloc(1, sizeof(*self));
    struct sink *sink;

    if (self == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
        return NULL;
    }
    self->owner = owner;
    self->type = SOCK_DGRAM;
    self->fd = -1;
    if (!read_place(self, place)) {
        (void)refuse_place(err);
        free(self);
        return NULL;
    }
    if (gethostname(self->host, sizeof(self->host) - 1) != 0 || self->host[0] == '\0') {
        (void)snprintf(self->host, sizeof(self->host), "-");
    }
    sink = sink_new(&syslog_kind, self, owner);
    if (sink == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
    }
    return sink;
}
