/* Small documents from an https server whose certificate somebody vouches for. Waits; for
 * threads that may. */
#ifndef NET_WEB_FETCH_H
#define NET_WEB_FETCH_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* Borrowed. */
struct web_place {
    const char *url;
    const char *ca_path; /* certificates of the authorities that are believed; NULL: the system's */
    /* SHA-1 of certificates in hexadecimal digits. Where no authority vouches for the server, one
     * of these in the chain that it shows does. */
    char *const *thumbprints;
    size_t n_thumbprints;
    /* Sent as "Authorization: Bearer"; NULL: none. Never together with thumbprints, which users of
     * the API choose. */
    const char *bearer_token;
    bool is_public; /* only addresses that everybody can reach are called (outbound.h) */
};

/* Appends what lies there, as much as `out` may hold. No redirects; the proxy of proxy.h; for
 * LIMIT_WEB_FETCH_MS at most, or twice that with thumbprints, or until `is_cancelled` (may be NULL)
 * is set. ERR_UNAVAILABLE with the reason. */
MUSTCHECK enum errc web_fetch(const struct web_place *place, const atomic_bool *is_cancelled,
                              struct buf *out, struct err *err);

#endif
