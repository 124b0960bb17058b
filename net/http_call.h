/* One request to somebody else's web server, and what it answers.
 *
 * TLS by the machine's authorities, no redirections. An address is judged after its
 * name was resolved (net/outbound.h), and the very one that was judged is connected to.
 * A proxy (net/proxy.h) resolves the name again, and may know names that this node does
 * not. Any thread; it waits. For small documents there is net/web_fetch.h, for calls one
 * after another net/http_post.h. */
#ifndef NET_HTTP_CALL_H
#define NET_HTTP_CALL_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/limits.h"
#include "net/proxy.h"

#include <stdatomic.h>
#include <stdbool.h>

enum { HTTP_PATH = 1024 };

/* What an URL says by itself. */
struct http_url {
    bool is_https;
    bool is_address;  /* its host is one: no name that may stand for another */
    bool is_loopback; /* such an address, or localhost */
    bool has_query;
    char host[LIMIT_ADDRESS + 1]; /* as the header has it, with the port where that is unusual */
    char path[HTTP_PATH + 1];     /* without a '/' at its end; "" for the root */
};
/* ERR_INVALID_PARAMETER: not http or https, no host, or a user or fragment. */
MUSTCHECK enum errc http_url_read(const char *url, struct http_url *ret, struct err *err);

/* Connections that stay open for the next call. One thread at a time. */
struct http_connections;
/* Returns owned; NULL without memory. */
struct http_connections *http_connections_new(void);
/* Takes NULL too. */
void http_connections_free(struct http_connections *connections);

/* TLS settings beyond a file of authorities. The buffers hold PEM. Empty members are not used. */
struct http_tls {
    struct buf authorities; /* replace the machine's */
    struct buf cert, key;   /* of the client */
    /* Used for SNI and to check the certificate, instead of the URL's host. */
    char server_name[LIMIT_ADDRESS + 1];
    bool skips_verification;
};

#define HTTP_ANY_NETWORK "0.0.0.0/0, ::/0"

/* All borrowed. */
struct http_call {
    const char *method; /* NULL: POST */
    const char *url;
    const char *const *headers; /* "Name: value" each, and a NULL; NULL: none */
    const void *body;           /* another method than POST has none when len is 0 */
    size_t len;
    /* That may be called besides public addresses, and the one that the URL itself is of. */
    const char *networks;
    const char *ca; /* file of the authorities that are believed; NULL: the machine's */
    unsigned timeout_ms;
    const atomic_bool *is_cancelled; /* ends the call soon; NULL: it never is */
    const char *asked;               /* name of a header of the answer that is wanted; NULL: none */
    struct http_connections *connections; /* NULL: the call has one of its own */
    const struct http_tls *tls;           /* may be NULL */
    const struct proxy *proxy;            /* NULL: the process's proxy for the URL, if it has one */
    bool is_direct;                       /* no proxy is used, whatever the process has */
};

enum { HTTP_ASKED = 128 };
struct http_answer {
    long status;
    char asked[HTTP_ASKED]; /* its value, cut; "" without one */
    struct buf body;        /* the caller's, with its cap: the beginning of what came */
};

/* OK for any answer. ERR_ACCESS_DENIED: none of the addresses may be called. ERR_UNAVAILABLE: no
 * answer, none in time, one beyond LIMIT_FUNCTION_ANSWER, or cancelled. `err` says which in a few
 * words of our own. */
MUSTCHECK enum errc http_call(const struct http_call *call, struct http_answer *ret,
                              struct err *err);

#endif
