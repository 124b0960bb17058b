/* libcurl, set up once for the process, before its first handle. Any thread. */
#ifndef NET_CURL_LIBRARY_H
#define NET_CURL_LIBRARY_H

#include "base/buf.h"
#include "base/check.h"
#include "net/proxy.h"
#include "net/resolver.h"

#include <curl/curl.h>
#include <stdatomic.h>
#include <stdbool.h>

/* What passes through curl's buffers is wiped when it is freed: tokens do, and secrets. CURLE_OK,
 * or why it cannot be used. */
MUSTCHECK CURLcode curl_library_setup(void);
/* What holds for all calls to servers that are not ours: http and https alone, TLS 1.2 or more by
 * the machine's authorities, no redirections, and no proxy but that of struct curl_wait. False: the
 * URL cannot be called. */
MUSTCHECK bool curl_library_set_up_call(CURL *easy, const char *url);

/* One of the options CURLOPT_..._BLOB. Borrows. */
MUSTCHECK bool curl_library_set_blob(CURL *easy, CURLoption option, const struct buf *bytes);
/* A file of certificates or a key, however it was saved (tls_file_read), as such an option;
 * libcurl by itself would miss the first certificate behind a byte order mark.
 * `path` NULL: none. ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc curl_library_set_file(CURL *easy, CURLoption option, const char *path,
                                          struct err *err);

/* The handle trusts the certificates in `pem` and no others. Setting a CA file or blob alone is not
 * enough, because libcurl would still search its built-in folder of the system's authorities. An
 * empty `pem` trusts nobody. No other code may set these options (tests/lint/house.py). Borrows. */
MUSTCHECK bool curl_library_trust_only(CURL *easy, const struct buf *pem);
/* Reads the certificates from a file, as curl_library_set_file does. With `path` NULL the handle
 * keeps the system's authorities. ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc curl_library_trust_only_file(CURL *easy, const char *path, struct err *err);

/* Splits a URL or "host:port". False: libcurl cannot read it either, and says so in the call. */
MUSTCHECK bool curl_library_split_place(const char *place, char host[LIMIT_ADDRESS + 1],
                                        unsigned *ret_port);
/* Makes connections to `host` and `port` go to these addresses, so that libcurl looks nothing up:
 * its look-up has a thread that libcurl joins when the call ends, answered or not. `list` is owned
 * by the caller: this frees the former one, and the caller frees the last one after the handle. */
MUSTCHECK bool curl_library_set_addresses(CURL *easy, const char *host, unsigned port,
                                          const struct resolved *addresses,
                                          struct curl_slist **list);
/* curl_easy_perform, for threads that may wait, with an end at any time. The resolver looks the
 * name up first; the look-up's time is part of the call's. CURLE_ABORTED_BY_CALLBACK: cancelled.
 * CURLE_PROXY: the proxy is invalid, cannot be reached, or has refused; `error` says which. */
struct curl_wait {
    const char *place; /* that the call connects to: a URL or "host:port" */
    unsigned timeout_ms;
    unsigned connect_ms;             /* for the look-up, and again for the connection */
    const atomic_bool *is_cancelled; /* looked at every LIMIT_CANCEL_LOOK_MS; may be NULL */
    char *error;                     /* the handle's CURLOPT_ERRORBUFFER; may be NULL */
    CURLM *connections;        /* that the next call may use again; NULL: none is kept. Borrowed */
    const struct proxy *proxy; /* usually proxy_for(place); NULL: the call is direct. Borrowed */
};
MUSTCHECK CURLcode curl_library_perform(CURL *easy, const struct curl_wait *wait);

#endif
