/* A blocking HTTP client for outside services. Any thread.
 *
 * It follows no redirects. The host's addresses are checked after name resolution (net/outbound.h),
 * and the connection goes to an address that was checked. A proxy (net/proxy.h) resolves the name
 * again, and may know names that this node does not. */
#ifndef NET_HTTP_CALL_H
#define NET_HTTP_CALL_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "net/proxy.h"

#include <stdatomic.h>
#include <stdbool.h>

enum { HTTP_PATH = 1024, HTTP_ASKED = 128, HTTP_ASKED_MAX = 3 };

struct http_url {
    bool is_https;
    bool is_address;  /* the host is a numeric address or localhost */
    bool is_loopback; /* the host is a loopback address or localhost */
    bool has_query;
    char host[LIMIT_ADDRESS + 1]; /* for the Host header; omits a default port */
    char path[HTTP_PATH + 1];     /* without a trailing '/'; "" for the root */
};
/* ERR_INVALID_PARAMETER: the URL is not http or https, has no host, or has a user or fragment. */
MUSTCHECK enum errc http_url_read(const char *url, struct http_url *ret, struct err *err);

/* Connections that stay open for the next call. One thread at a time. */
struct http_connections;
/* Returns owned; NULL without memory. */
struct http_connections *http_connections_new(void);
/* Accepts NULL. */
void http_connections_free(struct http_connections *connections);

/* Optional TLS settings. The buffers hold PEM text. Empty members are ignored. */
struct http_tls {
    struct buf authorities; /* replace the system's CAs */
    struct buf cert, key;   /* the client's certificate and key */
    /* Used for SNI and to check the certificate, instead of the URL's host. */
    char server_name[LIMIT_ADDRESS + 1];
    bool skips_verification;
};

#define HTTP_ANY_NETWORK "0.0.0.0/0, ::/0"

/* All members are borrowed. */
struct http_call {
    const char *method; /* NULL: POST */
    const char *url;
    const char *const *headers; /* NULL-terminated list of "Name: value"; may be NULL */
    /* If `len` is 0, an empty body is sent only when `method` is NULL. */
    const void *body;
    size_t len;
    /* Non-public networks that may be called. Public addresses are always allowed, and so is a
     * numeric address in the URL itself. */
    const char *networks;
    const char *ca; /* file of trusted CA certificates; NULL: the system's CAs */
    unsigned timeout_ms;
    unsigned connect_ms; /* 0: LIMIT_FUNCTION_CONNECT_MS */
    /* The URL goes to libcurl unchecked, so it may contain USER:PASSWORD@ and name any address.
     * `networks`, `ca` and `tls` are then ignored. Only for URLs from the configuration. */
    bool is_url_trusted;
    const atomic_bool *is_cancelled;      /* may be NULL */
    const char *asked[HTTP_ASKED_MAX];    /* names of response headers to return, or NULL */
    struct http_connections *connections; /* NULL: the connection is not kept */
    const struct http_tls *tls;           /* may be NULL */
    const struct proxy *proxy;            /* NULL: the process's proxy for the URL, if it has one */
    bool is_direct;                       /* no proxy is used, whatever the process has */
    bool is_long_poll; /* TCP probes notice within half a minute that the server's host is gone */
};

struct http_answer {
    long status;
    char asked[HTTP_ASKED_MAX][HTTP_ASKED]; /* the requested headers' values, truncated, or "" */
    struct buf body; /* initialized by the caller; a longer body is cut at its cap */
};

/* Returns OK for any HTTP status. ERR_ACCESS_DENIED: none of the host's addresses may be called.
 * ERR_UNAVAILABLE: the call failed, timed out or was cancelled, or the response exceeds
 * LIMIT_FUNCTION_ANSWER. `err` says which, and never quotes the server. */
MUSTCHECK enum errc http_call(const struct http_call *call, struct http_answer *ret,
                              struct err *err);
/* Makes all later calls of this process for `place` connect to `address` instead. `place` has the
 * form of http_url.host, and `address` is HOST:PORT. A command calls this before it starts a
 * thread, to reach the node on its own machine by a name that the node's certificate has. */
void http_call_divert(const char *place, const char *address);
/* Sends a GET without a proxy, to any network. The URL must come from the operator, as that of a
 * node's health check does. */
MUSTCHECK enum errc http_get_direct(const char *url, unsigned timeout_ms, struct http_answer *ret,
                                    struct err *err);

#endif
