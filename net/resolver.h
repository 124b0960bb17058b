/* Looks up the names of other machines, so that a name server that does not answer delays only
 * those who need that name.
 *
 * getaddrinfo cannot be cancelled and takes half a minute when no name server answers. So each name
 * has a thread of its own while it is looked up, and nobody joins that thread, not even at exit.
 * Addresses that were found are kept: young ones are used at once, older ones while they are looked
 * up again, and the last known ones for as long as no name server answers. Names, look-ups and
 * waits are bounded (LIMIT_RESOLVER_...). Any thread. */
#ifndef NET_RESOLVER_H
#define NET_RESOLVER_H

#include "base/errc.h"

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

enum { RESOLVED_MAX = 8 };

/* Of IPv4 or IPv6, by any.sa_family. */
union resolved_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* In the order in which they are to be tried; at least one. */
struct resolved {
    size_t n;
    union resolved_address addresses[RESOLVED_MAX]; /* without a port */
};

/* Does not wait. `host` is a name or an address, an IPv6 address with or without brackets.
 * ERR_BUSY: the look-up has run for less than `patience_ms`, or waits for a free thread; ask again
 * when the watchers are called. ERR_UNAVAILABLE: the name has no address, or no name server has
 * answered in that time; `err` says which and does not name the host. */
MUSTCHECK enum errc resolver_ask(const char *host, unsigned patience_ms, struct resolved *ret,
                                 struct err *err);
/* The same for a thread that may wait: for `patience_ms` at most, or until `is_cancelled` (may be
 * NULL) is set. Never ERR_BUSY. */
MUSTCHECK enum errc resolver_wait(const char *host, unsigned patience_ms,
                                  const atomic_bool *is_cancelled, struct resolved *ret,
                                  struct err *err);

/* None of the name's addresses has answered: it is looked up again, at most once in
 * LIMIT_RESOLVER_FAILED_MS. A pod comes back at another address under its name. Does not wait. */
void resolver_doubt(const char *host);

/* The addresses to listen on, each once; "": all of this machine's. Waits for LIMIT_LISTEN_NAME_MS
 * at most. ERR_INVALID_PARAMETER: there is no such name; ERR_UNAVAILABLE: no name server has
 * answered. `err` does not name the host. */
MUSTCHECK enum errc resolver_listen(const char *host, struct resolved *ret, struct err *err);

/* While the process stops, resolver_wait does not wait: what is known is answered, and the rest
 * fails at once. */
void resolver_set_stopping(bool is_stopping);

/* A copy with this port; the length is for connect. */
socklen_t resolved_with_port(const union resolved_address *address, unsigned port,
                             union resolved_address *ret);

/* changed_cb(arg) is called after each look-up, on one of the resolver's threads and under its
 * lock: it may only wake somebody. Embedded in its owner. */
struct resolver_watcher {
    struct resolver_watcher *next; /* the resolver's */
    void (*changed_cb)(void *arg);
    void *arg;
};
void resolver_watch(struct resolver_watcher *watcher);
/* When this returns, changed_cb is not called any more. Takes a watcher that never watched, too. */
void resolver_unwatch(struct resolver_watcher *watcher);

#endif
