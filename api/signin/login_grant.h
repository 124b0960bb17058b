/* Authorization codes and refresh tokens. Neither is stored: each is a LoginGrant (session.proto),
 * encrypted under a session key, so every region that shares the identities can read it.
 *
 * A code is "REGION.BASE64URL". Only that region redeems the code, and it remembers having done so.
 * A refresh token is "ASOR" and base64url. Results live in the request's arena. Worker threads. */
#ifndef API_SIGNIN_LOGIN_GRANT_H
#define API_SIGNIN_LOGIN_GRANT_H

#include "api/access/session.h"
#include "api/signin/login_request.h"

enum {
    LOGIN_CODE_MS = 5 * 60 * 1000,
    LOGIN_CREDENTIALS_S = 15 * 60,
    /* A code or a refresh token is a little longer than the token of its session. */
    LOGIN_TEXT_MAX = SIGV4_TOKEN_MAX + 512,
    LOGIN_REDIRECT_DIGEST = 16,
};

enum login_grant_kind { LOGIN_CODE, LOGIN_REFRESH_TOKEN };

/* Refuses with ERR_UNAVAILABLE while the region could not record that a login has ended. */
MUSTCHECK enum errc login_check_level(struct op_context *context);
/* `http` may be NULL. */
struct login_host login_host_of(const struct http_request *http);
/* Returns the resource that policies see, or NULL if memory runs out. */
const char *login_client_arn(struct op_context *context, const char *account, bool is_remote);
/* Returns ERR_ACCESS_DENIED. `detail` is the OAuth2ErrorCode by which SDKs choose their message. */
enum errc login_refuse(struct op_context *context, const char *detail, const char *message);

MUSTCHECK enum errc login_grant_seal(struct op_context *context, enum login_grant_kind kind,
                                     const Redoubt__LoginGrant *grant, const char **ret);
/* Refuses a text that is no grant of this kind, and a code of another region. The caller must check
 * whether the grant has expired. */
MUSTCHECK enum errc login_grant_open(struct op_context *context, enum login_grant_kind kind,
                                     const struct secret *text, Redoubt__LoginGrant **ret);
/* Finds the region that a code names. Returns false if the code names none. Pure. */
MUSTCHECK bool login_code_region(const struct secret *code, char ret[LIMIT_REGION_NAME + 1]);

#endif
