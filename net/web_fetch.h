/* Downloads a small document over https. The call blocks. Any thread. */
#ifndef NET_WEB_FETCH_H
#define NET_WEB_FETCH_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

/* All members are borrowed. */
struct web_place {
    const char *url;
    const char *ca_path; /* file of trusted CA certificates; NULL: the system's CAs */
    /* SHA-1 hashes of certificates, in hexadecimal. If no trusted CA has signed the server's
     * certificate, a certificate in its chain with one of these hashes is trusted instead. */
    char *const *thumbprints;
    size_t n_thumbprints;
    /* Sent as "Authorization: Bearer" unless NULL. Never combine it with `thumbprints`, because
     * API users choose the thumbprints and would then control which server is trusted. */
    const char *bearer_token;
    bool is_public; /* refuse addresses that are not public (outbound.h) */
};

/* Appends the document to `out`, whose cap limits its size. Follows no redirects and uses the proxy
 * of proxy.h. Each connection may take LIMIT_WEB_FETCH_MS, and trust by thumbprint needs two more
 * connections. `is_cancelled` may be NULL. ERR_UNAVAILABLE gives the reason for a failure. */
MUSTCHECK enum errc web_fetch(const struct web_place *place, const atomic_bool *is_cancelled,
                              struct buf *out, struct err *err);

#endif
