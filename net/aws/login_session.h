/* The client's side of `aws login`: the cache file that the AWS CLI and the SDKs share, and the
 * calls that fill and end it. Calls block. Any thread may call these functions.
 *
 * A login is the JSON object of its cache file. The file's name is the SHA-256 of the session's
 * ARN, which a profile names as login_session. */
#ifndef NET_AWS_LOGIN_SESSION_H
#define NET_AWS_LOGIN_SESSION_H

#include "net/aws/aws_key.h"
#include "net/http_call.h"

#include <jansson.h>

enum { LOGIN_SESSION_ARN = 2048 };

/* The caller owns *ret. Returns ERR_RESOURCE_NOT_FOUND if there is no file, and ERR_CORRUPT if the
 * file is not a login. */
MUSTCHECK enum errc login_cache_read(const char *session, json_t **ret, struct err *err);
MUSTCHECK enum errc login_cache_write(const char *session, const json_t *login, struct err *err);
/* A missing file is not an error. */
MUSTCHECK enum errc login_cache_remove(const char *session, struct err *err);

/* In the functions below, `how` supplies the server's URL, the CA file, the timeout, the
 * connections and the cancellation flag. ERR_UNAVAILABLE means that another attempt may succeed,
 * and ERR_ACCESS_DENIED that the server has refused. */

/* All members are borrowed. */
struct login_code {
    const char *client_id, *code, *verifier, *redirect_uri;
};

/* Creates a key, and exchanges an authorization code for a login, which the caller owns. */
MUSTCHECK enum errc login_redeem(const struct http_call *how, const struct login_code *code,
                                 json_t **ret, char ret_session[LOGIN_SESSION_ARN],
                                 struct err *err);
/* Gets the session's access key from the cache, and refreshes it if it expires within five minutes,
 * or if a server has refused it. Without `how->url` it cannot refresh. *ret must be empty, and is
 * owned by the caller after OK. */
MUSTCHECK enum errc login_key_get(const struct http_call *how, const char *session,
                                  bool was_refused, struct aws_key *ret, struct err *err);
/* Ends the login on the server. Returns ERR_EXPIRED_TOKEN if the server cannot read its token. */
MUSTCHECK enum errc login_revoke(const struct http_call *how, const json_t *login, struct err *err);

#endif
