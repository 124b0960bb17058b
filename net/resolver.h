/* A caching resolver. A name server that does not respond delays only the callers that need the
 * affected name.
 *
 * getaddrinfo cannot be cancelled, and takes half a minute when no name server responds. So each
 * lookup runs on its own detached thread. Fresh addresses are returned from the cache. Older
 * addresses are returned while a new lookup runs, and the last known addresses are returned while
 * no name server responds. LIMIT_RESOLVER_* bound the cache, the threads and the waits. Any thread
 * may call these functions. */
#ifndef NET_RESOLVER_H
#define NET_RESOLVER_H

#include "base/errc.h"

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

enum { RESOLVED_MAX = 8 };

union resolved_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* At least one address, in the order in which to try them. */
struct resolved {
    size_t n;
    union resolved_address addresses[RESOLVED_MAX]; /* without a port */
};

/* Resolves without blocking. `host` is a name or a numeric address; brackets around an IPv6 address
 * are optional. Returns ERR_BUSY while the lookup waits for a thread or has run for less than
 * `patience_ms`; call again after a resolver_watcher callback. Returns ERR_UNAVAILABLE if the name
 * has no address or no name server responded in time; the message says which, without the host. */
MUSTCHECK enum errc resolver_ask(const char *host, unsigned patience_ms, struct resolved *ret,
                                 struct err *err);
/* The blocking form of resolver_ask. It waits for at most `patience_ms`, or until `is_cancelled`
 * (may be NULL) is set, and never returns ERR_BUSY. */
MUSTCHECK enum errc resolver_wait(const char *host, unsigned patience_ms,
                                  const atomic_bool *is_cancelled, struct resolved *ret,
                                  struct err *err);

/* Call this when none of a name's addresses responds, for example because a pod has moved. It
 * starts a new lookup, at most once per LIMIT_RESOLVER_FAILED_MS, and does not block. */
void resolver_doubt(const char *host);

/* Returns the distinct addresses to listen on. An empty `host` yields the wildcard addresses.
 * Blocks for at most LIMIT_LISTEN_NAME_MS. ERR_INVALID_PARAMETER: the name does not exist.
 * ERR_UNAVAILABLE: no name server responded. `err` does not name the host. */
MUSTCHECK enum errc resolver_listen(const char *host, struct resolved *ret, struct err *err);

/* While the process is stopping, resolver_wait returns cached addresses or fails immediately. */
void resolver_set_stopping(bool is_stopping);

/* Copies the address and sets its port. Returns the length to pass to connect or bind. */
socklen_t resolved_with_port(const union resolved_address *address, unsigned port,
                             union resolved_address *ret);

/* changed_cb(arg) is called after each lookup, on a resolver thread and with the resolver's lock
 * held, so it may only wake another thread. The caller owns the struct. */
struct resolver_watcher {
    struct resolver_watcher *next; /* private to the resolver */
    void (*changed_cb)(void *arg);
    void *arg;
};
void resolver_watch(struct resolver_watcher *watcher);
/* After this returns, changed_cb is not called again. Accepts a watcher that was never
 * registered. */
void resolver_unwatch(struct resolver_watcher *watcher);

#endif
