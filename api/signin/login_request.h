/* The authorization request of `aws login` (RFC 6749, section 4.1.1, with PKCE of RFC 7636): the
 * query of GET /v1/authorize. No error repeats any text of the request. Pure. */
#ifndef API_SIGNIN_LOGIN_REQUEST_H
#define API_SIGNIN_LOGIN_REQUEST_H

#include "base/errc.h"
#include "crypto/digest.h"

#define LOGIN_CLIENT_LOCAL     "arn:aws:signin:::devtools/same-device"
#define LOGIN_CLIENT_REMOTE    "arn:aws:signin:::devtools/cross-device"

/* The unreserved characters of RFC 3986, which need no escaping anywhere in a URL. */
#define LOGIN_PLAIN_CHARACTERS "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-._~"

enum { LOGIN_QUERY_MAX = 2048, LOGIN_STATE_MAX = 128, LOGIN_REDIRECT_MAX = 320 };

struct login_request {
    bool is_remote;
    char state[LOGIN_STATE_MAX + 1];
    char redirect_uri[LOGIN_REDIRECT_MAX + 1];
    uint8_t challenge[DIGEST_SIZE];
};

/* The value of a request's Host header. Borrowed. */
struct login_host {
    const char *text; /* NULL if there is no such header */
    size_t len;
};

/* Fails with ERR_VALIDATION. */
MUSTCHECK enum errc login_request_parse(const char *query, size_t len, struct login_host host,
                                        struct login_request *ret, struct err *err);
/* Returns true if `url` is `path` at `host`. Either scheme passes, because a load balancer may have
 * removed TLS. */
bool login_url_is(const char *url, struct login_host host, const char *path);

#endif
