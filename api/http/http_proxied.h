/* Finds the client behind a load balancer, in a header of the PROXY protocol or in X-Forwarded-For.
 * The caller must have checked that the sender is a trusted balancer. The functions are pure. */
#ifndef API_HTTP_HTTP_PROXIED_H
#define API_HTTP_HTTP_PROXIED_H

#include "api/http/http_parse.h"

#include <netinet/in.h>

enum {
    REMOTE_TEXT = INET6_ADDRSTRLEN + 8, /* "address:port" or "[address]:port" */
    PROXY_HEADER_MAX = 4096,            /* leaves room for the extensions that balancers add */
};

/* Returns true if the address of `remote` is in one of the networks (net/outbound.h). `networks`
 * may be NULL. */
bool proxied_is_listed(const char *networks, const char *remote);

enum proxy_header { PROXY_HEADER_INCOMPLETE, PROXY_HEADER_INVALID, PROXY_HEADER_READ };

/* Reads a header of version 1 or 2 from the first bytes of a connection. `remote` stays unchanged
 * if the header names no client, as in a balancer's own health check. */
enum proxy_header proxied_read_header(const uint8_t *data, size_t len, size_t *ret_used,
                                      char remote[REMOTE_TEXT]);

/* Replaces `remote` by the last address of X-Forwarded-For that is not in `balancers`, and
 * *is_encrypted by the last X-Forwarded-Proto. Addresses further left come from the client, and are
 * not read. Returns false if an entry that counts is no address. */
MUSTCHECK bool proxied_read_forwarded(const struct http_request *request, const char *balancers,
                                      char remote[REMOTE_TEXT], bool *is_encrypted);

#endif
