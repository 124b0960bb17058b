/* Initializes libcurl, and provides the settings and the blocking call that its users share. Any
 * thread. */
#ifndef NET_CURL_LIBRARY_H
#define NET_CURL_LIBRARY_H

#include "base/buf.h"
#include "base/check.h"
#include "net/proxy.h"
#include "net/resolver.h"

#include <curl/curl.h>
#include <stdatomic.h>
#include <stdbool.h>

/* Call this before any other use of libcurl. It makes libcurl wipe the memory that it frees,
 * because tokens and secrets pass through its buffers. Only the first call does any work. */
MUSTCHECK CURLcode curl_library_setup(void);
/* Returns an owned handle that trusts the system's CAs, or NULL without memory. */
MUSTCHECK CURL *curl_library_new_handle(void);
/* Gives a handle the options of a new handle. Returns false without memory. */
MUSTCHECK bool curl_library_reset(CURL *easy);
/* Applies the settings for every call to an outside server: only http and https, TLS 1.2 or later
 * with a verified certificate, no redirects, and no proxy except the proxy in struct curl_wait.
 * Returns false if libcurl refuses the URL or an option. */
MUSTCHECK bool curl_library_set_up_call(CURL *easy, const char *url);

/* Makes the handle append the response body to `out`. The call fails if the body does not fit. */
MUSTCHECK bool curl_library_collect(CURL *easy, struct buf *out);
/* Sets a CURLOPT_..._BLOB option to a copy of `bytes`. */
MUSTCHECK bool curl_library_set_blob(CURL *easy, CURLoption option, const struct buf *bytes);
/* Reads a certificate or key file with tls_file_read and sets it as a blob option. libcurl's own
 * reader would miss a certificate after a byte order mark. Does nothing if `path` is NULL. Errors:
 * ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc curl_library_set_file(CURL *easy, CURLoption option, const char *path,
                                          struct err *err);

/* Makes the handle trust only the certificates in `pem`, which may be empty. Setting a CA file or
 * blob alone is not enough, because libcurl would still search the system's CA folder. No other
 * code may set these options (tests/lint/house.py). */
MUSTCHECK bool curl_library_trust_only(CURL *easy, const struct buf *pem);
/* Works like curl_library_trust_only with the certificates of a file. If `path` is NULL, the handle
 * keeps the system's CAs. Errors: ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc curl_library_trust_only_file(CURL *easy, const char *path, struct err *err);

/* Splits a URL or "host:port". Returns false if libcurl cannot parse it. */
MUSTCHECK bool curl_library_split_place(const char *place, char host[LIMIT_ADDRESS + 1],
                                        unsigned *ret_port);
/* Sets the addresses for `host` and `port`, so that libcurl does no lookup. libcurl's own lookup
 * cannot be cancelled, because libcurl joins its resolver thread at the end of a call. This
 * function frees and replaces *list. The caller frees *list after it has freed the handle. */
MUSTCHECK bool curl_library_set_addresses(CURL *easy, const char *host, unsigned port,
                                          const struct resolved *addresses,
                                          struct curl_slist **list);
/* The arguments of curl_library_perform, a cancellable replacement for curl_easy_perform. The name
 * lookup counts toward the timeout. CURLE_ABORTED_BY_CALLBACK means that the call was cancelled.
 * CURLE_PROXY means that the proxy is invalid, unreachable or has refused; `error` says which. */
struct curl_wait {
    const char *place; /* the server, as a URL or "host:port" */
    unsigned timeout_ms;
    unsigned connect_ms;             /* applies to the lookup, and again to connecting */
    const atomic_bool *is_cancelled; /* checked every LIMIT_CANCEL_LOOK_MS; may be NULL */
    char *error;                     /* the handle's CURLOPT_ERRORBUFFER; may be NULL */
    CURLM *connections;              /* borrowed connection cache; NULL: no connection is kept */
    const struct proxy *proxy;       /* borrowed, usually proxy_for(place); NULL: no proxy */
};
MUSTCHECK CURLcode curl_library_perform(CURL *easy, const struct curl_wait *wait);

#endif
