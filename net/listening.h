/* Listening sockets for an address that an operator has written.
 *
 * A name may stand for several addresses: each that this machine has gets a socket, IPv4 and IPv6
 * of their own. SO_REUSEADDR spares a restart the waiting for old connections; two listening
 * sockets of one port it does not allow. Any thread; waits for name servers, LIMIT_LISTEN_NAME_MS
 * at most. */
#ifndef NET_LISTENING_H
#define NET_LISTENING_H

#include "net/resolver.h"

struct listening {
    int fds[RESOLVED_MAX]; /* owned; they do not block */
    size_t n;              /* at least one */
    unsigned port;         /* that the system chose, for port 0 */
};

/* `host` "": all addresses. What somebody has to mend: ERR_INVALID_PARAMETER, there is no such
 * name, and ERR_ACCESS_DENIED, the port is not ours to take. What may pass by itself:
 * ERR_UNAVAILABLE, no name server answers, and ERR_IO, the port is taken, or no address is this
 * machine's yet. */
MUSTCHECK enum errc listening_open(const char *host, unsigned port, int backlog,
                                   struct listening *ret, struct err *err);

#endif
