/* SignOut ends the session that signs the request. RevokeOAuth2Token ends the login of a refresh
 * token (RFC 7009), which works even after the login's credentials have expired. Any region accepts
 * both operations, and no policy can refuse them. */
#include "api/access/lineage.h"
#include "api/access/signer.h"
#include "api/signin/login_grant.h"

#define IN(X) X(SECRET, token, "token", F_REQ, 1, LOGIN_TEXT_MAX, NULL)

OP_IN(IN)

static enum errc sign_out(struct op_context *context, const void *in, struct op_command *ret) {
    const Redoubt__Session *session = context->caller->session;

    if (session == NULL) {
        return err_set(context->err, ERR_VALIDATION,
                       "Only a session can be signed out, and this access key is not one. To stop "
                       "an access key from working, deactivate it.");
    }
    const enum errc code = login_check_level(context);

    if (code != OK) {
        return code;
    }
    /* A login's credentials do not say when its refresh token expires. */
    return lineage_end(context, session,
                       session->has_login ? session->issued_ms + (int64_t)LIMIT_SESSION_S * 1000
                                          : session->expires_ms,
                       ret);
}

const struct op op_signin_sign_out = {
    OP_NAMED(signin, "SignOut"),
    .summary = "End the caller's session, and the sessions that were derived from it",
    .rest.route = "POST /v1/sign-out",
    .rest.skips_home = true,
    .class = OP_WRITE,
    .is_free = true,
    .in = &op_nothing_shape,
    .errors = ERRS_NONE,
    .prepare = sign_out,
};

static enum errc revoke_token(struct op_context *context, const void *in_any,
                              struct op_command *ret) {
    const struct in *in = in_any;
    Redoubt__LoginGrant *grant = NULL;
    enum errc code = login_check_level(context);

    code = code == OK ? login_grant_open(context, LOGIN_REFRESH_TOKEN, in->token, &grant) : code;
    if (code != OK) {
        return code;
    }
    /* This only names the person for the audit trail. A login that does not work now must be ended
     * too, because its access key can be activated again. */
    code = signer_resume(context, grant->session, &context->proven);
    if (code != OK && code != ERR_EXPIRED_TOKEN && code != ERR_UNRECOGNIZED_CLIENT) {
        return err_default(context->err, code);
    }
    return lineage_end(context, grant->session, grant->session->expires_ms, ret);
}

const struct op op_signin_revoke_o_auth2_token = {
    OP_NAMED(signin, "RevokeOAuth2Token"),
    .summary = "End the login of a refresh token",
    .rest.route = "POST /v1/revoke",
    .rest.skips_home = true,
    .class = OP_WRITE,
    .is_unsigned = true,
    .is_free = true,
    .in = &in_shape,
    .errors = ERRS_NONE,
    .prepare = revoke_token,
};
