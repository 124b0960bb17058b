#include "net/listening.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* Returns ERR_IO and sets errno on failure. */
static enum errc open_one(const union resolved_address *address, int backlog,
                          struct listening *listening) {
    const int family = address->any.sa_family;
    union resolved_address at;
    socklen_t len = resolved_with_port(address, listening->port, &at);
    int on = 1, error;
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return ERR_IO;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) != 0) ||
        bind(fd, &at.any, len) != 0 || listen(fd, backlog) != 0 ||
        getsockname(fd, &at.any, &len) != 0) {
        error = errno;
        (void)close(fd);
        errno = error;
        return ERR_IO;
    }
    listening->port = ntohs(family == AF_INET6 ? at.v6.sin6_port : at.v4.sin_port);
    listening->fds[listening->n++] = fd;
    return OK;
}

/* Returns true if `error` means that the address is unavailable on this machine. */
static bool is_elsewhere(int error) {
    return error == EAFNOSUPPORT || error == EADDRNOTAVAIL;
}

enum errc listening_open(const char *host, unsigned port, int backlog, struct listening *ret,
                         struct err *err) {
    struct listening listening = {.port = port};
    struct resolved found;
    int error = EADDRNOTAVAIL;
    enum errc code = resolver_listen(host, &found, err);

    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < found.n && is_elsewhere(error); i++) {
        if (open_one(&found.addresses[i], backlog, &listening) != OK) {
            error = errno;
        }
    }
    if (listening.n > 0 && is_elsewhere(error)) {
        *ret = listening;
        return OK;
    }
    while (listening.n > 0) {
        (void)close(listening.fds[--listening.n]);
    }
    return err_set(err, error == EACCES ? ERR_ACCESS_DENIED : ERR_IO, "%s",
                   error == EADDRINUSE ? "another process is already listening on this address"
                                       : strerrordesc_np(error));
}
