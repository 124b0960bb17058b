/* Opens listening sockets for a configured host and port.
 *
 * A name may resolve to several IPv4 and IPv6 addresses. Each address that this machine has gets
 * its own socket. SO_REUSEADDR lets a restarted server bind while old connections linger. Any
 * thread; the name lookup blocks for at most LIMIT_LISTEN_NAME_MS. */
#ifndef NET_LISTENING_H
#define NET_LISTENING_H

#include "net/resolver.h"

struct listening {
    int fds[RESOLVED_MAX]; /* owned, non-blocking */
    size_t n;              /* at least one */
    unsigned port;         /* the bound port; the system chooses it if 0 was requested */
};

/* An empty `host` means all addresses. Permanent errors: ERR_INVALID_PARAMETER (unknown name) and
 * ERR_ACCESS_DENIED (privileged port). Errors that may be temporary: ERR_UNAVAILABLE (no name
 * server responds) and ERR_IO (the port is in use, or this machine has none of the addresses
 * yet). */
MUSTCHECK enum errc listening_open(const char *host, unsigned port, int backlog,
                                   struct listening *ret, struct err *err);

#endif
