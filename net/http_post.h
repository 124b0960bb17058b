/* Calls to somebody else's web server: one after another, on the caller's thread.
 *
 * TLS by the machine's authorities, no redirections, the proxy of proxy.h; the connection is kept.
 * For calls between nodes there is net/peer_client.h. One thread at a time. */
#ifndef NET_HTTP_POST_H
#define NET_HTTP_POST_H

#include "base/errc.h"

#include <stdatomic.h>
#include <stddef.h>

struct http_post;

/* `url` begins with https:// or http://; copied. Returns owned. ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc http_post_new(const char *url, struct http_post **ret, struct err *err);
/* Takes NULL too. */
void http_post_free(struct http_post *post);
/* OK for an answer of 2xx, whose body is not looked at. ERR_UNAVAILABLE for any other, or none: the
 * other side may have taken it. `is_cancelled` (may be NULL) ends the call soon. */
MUSTCHECK enum errc http_post_send(struct http_post *post, const char *content_type,
                                   const void *data, size_t len, unsigned timeout_ms,
                                   const atomic_bool *is_cancelled, struct err *err);

#endif
