/* Which addresses this node calls for others: for rotation functions, webhooks and databases, whose
 * names may come from callers.
 *
 * Public addresses may be called. Loopback, private, link-local, multicast and other special ones
 * only where the configuration lists their network. An address is judged after its name was
 * resolved, and the very address that was judged is connected to. Pure, any thread, but
 * outbound_resolve, which waits. */
#ifndef NET_OUTBOUND_H
#define NET_OUTBOUND_H

#include "base/errc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/socket.h>

/* A list of networks that another thread may replace. Its former texts stay valid. */
typedef const char *_Atomic live_networks;

/* "10.0.0.0/8, fd00::/8": networks, or single addresses. ERR_INVALID_PARAMETER names the wrong one.
 */
MUSTCHECK enum errc outbound_check(const char *networks, struct err *err);
/* `networks` as above, and good; "": none. An IPv4 address inside an IPv6 one (::ffff:0:0/96, and
 * 64:ff9b::/96 of translators) counts as itself. */
bool outbound_may_call(const char *networks, const struct sockaddr *address);
/* Whether `host`, as a URL has it, is an address in one of the networks. Entries of the list that
 * are no networks are skipped. */
bool outbound_lists_host(const char *networks, const char *host);
/* The first address of `host` that may be called, as text for people and libraries. Waits for
 * LIMIT_FUNCTION_CONNECT_MS at most, or until `is_cancelled` (may be NULL) is set.
 * ERR_UNAVAILABLE: no such name; ERR_ACCESS_DENIED: all of its addresses are out of bounds. `err`
 * does not name the host, which may be of a secret's value. */
enum { OUTBOUND_TEXT = 64 };
MUSTCHECK enum errc outbound_resolve(const char *networks, const char *host,
                                     const atomic_bool *is_cancelled, char ret[OUTBOUND_TEXT],
                                     struct err *err);

#endif
