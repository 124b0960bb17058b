/* AuthorizeOAuth2Access: a person approves the request of `aws login`, and gets its authorization
 * code. DescribeOAuth2Access tells the console's page what would be approved.
 *
 * A login is a copy of the approver's session, with the same limits and the same end. An approver
 * with a permanent key gets the session that a console link would give. */
#include "api/access/lineage.h"
#include "api/signin/login_grant.h"
#include "api/sts/sts_session.h"

#include <string.h>

#define IN(X) X(STR, query, "query", F_REQ, 1, LOGIN_QUERY_MAX, NULL)

#define DESCRIPTION(X)                                                                             \
    OP_PLAIN(X, BOOL, is_remote, "remote")                                                         \
    OP_PLAIN(X, STR, redirect_uri, "redirectUri")                                                  \
    OP_PLAIN(X, STR, decline_uri, "declineUri")                                                    \
    OP_PLAIN(X, STR, principal, "principal")                                                       \
    X(TIME, expires, "expiresAt", F_ISO, 0, SHAPE_NO_MAX, NULL)

#define OUT(X)                                                                                     \
    DESCRIPTION(X)                                                                                 \
    X(STR, redirect, "redirect", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)                                  \
    X(STR, code, "code", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)

OP_IN(IN)
OP_OUT(OUT)
OP_OUT_SUBSET(description, DESCRIPTION)

static enum errc parse(struct op_context *context, const struct in *in, struct login_request *ret) {
    return login_request_parse(in->query, strlen(in->query), login_host_of(context->http), ret,
                               context->err);
}

static enum errc find_client(struct op_context *context, const void *in, struct op_target *ret) {
    struct login_request request;
    const enum errc code = parse(context, in, &request);

    if (code != OK) {
        return code;
    }
    *ret = (struct op_target){
        .arn = login_client_arn(context, context->caller->account, request.is_remote)};
    return op_done(context);
}

/* The copy keeps the time of issue, so that a Deny on aws:TokenIssueTime still applies to it. */
static enum errc draft_session(struct op_context *context, Redoubt__Session *ret) {
    const struct caller *caller = context->caller;

    if (caller->session != NULL) {
        *ret = *caller->session;
        ret->secret = NULL;
        return lineage_derive(context, ret);
    }
    if (caller->is_temporary) {
        return err_set(context->err, ERR_VALIDATION,
                       "Temporary credentials of the file [api] credentials cannot approve a "
                       "login. Sign in to the console in another way.");
    }
    ret->has_person = ret->person = true;
    ret->has_issued_ms = ret->has_expires_ms = true;
    ret->issued_ms = context->now_ms;
    ret->expires_ms =
        (context->now_ms / 1000 + sts_own_seconds(context, (struct opt_int){0})) * 1000;
    return sts_bind_to_key(context, ret);
}

static enum errc draft(struct op_context *context, const struct in *in,
                       struct login_request *request, Redoubt__Session *session, struct out *out) {
    enum errc code = login_check_level(context);

    code = code == OK ? parse(context, in, request) : code;
    code = code == OK ? draft_session(context, session) : code;
    if (code != OK) {
        return code;
    }
    world_random(context->world, &session->login, sizeof(session->login));
    session->has_login = true;
    session->login |= 1; /* an id is never SIGN_OUT_ALL */
    out->is_remote = op_bool(request->is_remote);
    out->redirect_uri = arena_strdup(context->arena, request->redirect_uri);
    out->principal = context->caller->arn;
    out->expires = op_int(session->expires_ms);
    return session_check_size(context, session);
}

static enum errc describe(struct op_context *context, const void *in, void *out_any) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct login_request request;
    struct out *out = out_any;
    const enum errc code = draft(context, in, &request, &session, out);

    if (code == OK && !request.is_remote) {
        out->decline_uri = arena_printf(context->arena, "%s?error=access_denied&state=%s",
                                        request.redirect_uri, request.state);
    }
    return code == OK ? op_done(context) : code;
}

/* `aws login --remote` expects the query of the redirect in base64. */
static const char *text_to_paste(struct arena *arena, const char *query) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, 2 * LOGIN_TEXT_MAX);
    base64_encode(&text, query, strlen(query));
    return text.failed ? NULL : arena_strndup(arena, (const char *)text.data, text.len);
}

static enum errc hand_over(struct op_context *context, const struct login_request *request,
                           const char *code, struct out *out) {
    const char *query = arena_printf(context->arena, "code=%s&state=%s", code, request->state);

    if (query != NULL && request->is_remote) {
        out->code = text_to_paste(context->arena, query);
    } else if (query != NULL) {
        out->redirect = arena_printf(context->arena, "%s?%s", request->redirect_uri, query);
    }
    return out->code != NULL || out->redirect != NULL ? op_done(context) : op_no_memory(context);
}

static enum errc approve(struct op_context *context, const void *in, void *out) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    Redoubt__LoginGrant grant = REDOUBT__LOGIN_GRANT__INIT;
    struct login_request request;
    uint8_t redirect[DIGEST_SIZE];
    const char *text = NULL;
    enum errc code = draft(context, in, &request, &session, out);

    if (code != OK) {
        return code;
    }
    digest_sha256(request.redirect_uri, strlen(request.redirect_uri), redirect);
    grant.session = &session;
    grant.has_is_remote = grant.has_approved_ms = true;
    grant.is_remote = request.is_remote;
    grant.approved_ms = context->now_ms;
    grant.has_challenge = grant.has_redirect_digest = true;
    grant.challenge = (ProtobufCBinaryData){.len = DIGEST_SIZE, .data = request.challenge};
    grant.redirect_digest = (ProtobufCBinaryData){.len = LOGIN_REDIRECT_DIGEST, .data = redirect};
    code = login_grant_seal(context, LOGIN_CODE, &grant, &text);
    return code == OK ? hand_over(context, &request, text, out) : code;
}

const struct op op_signin_authorize_o_auth2_access = {
    OP_NAMED(signin, "AuthorizeOAuth2Access"),
    .summary = "Approve a request of `aws login`",
    .rest.route = "POST /v1/authorize",
    .class = OP_READ,
    .gives_credentials = true,
    .target = find_client,
    .in = &in_shape,
    .out = &out_shape,
    .errors = ERRS(ERR_PACKED_POLICY),
    .read = approve,
};

const struct op op_signin_describe_o_auth2_access = {
    .name = "DescribeOAuth2Access",
    .service = AWS_SIGNIN,
    .iam_action = "signin:AuthorizeOAuth2Access",
    .summary = "Describe the login that an approval would create",
    .rest.route = "POST /v1/authorize/describe",
    .class = OP_READ,
    .target = find_client,
    .in = &in_shape,
    .out = &description_shape,
    .errors = ERRS(ERR_PACKED_POLICY),
    .read = describe,
};
