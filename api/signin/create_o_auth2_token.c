/* CreateOAuth2Token: exchanges an authorization code or a refresh token for temporary credentials.
 * The request is not signed: the PKCE verifier or the DPoP key authenticates the client.
 *
 * A refresh writes nothing, so any node of any region answers it. A code is redeemed by the leader
 * of the region that issued it, which records the use. */
#include "api/access/authorize.h"
#include "api/access/lineage.h"
#include "api/access/signer.h"
#include "api/http/http_parse.h"
#include "api/signin/dpop.h"
#include "api/signin/login_grant.h"
#include "base/shifted_world.h"
#include "model/json_text.h"

#include <inttypes.h>
#include <string.h>

#define TOKEN_PATH "/v1/token"
#define BY_CODE    "authorization_code"

static const struct str_rule client_rule = {
    .values = (const char *const[]){LOGIN_CLIENT_REMOTE, LOGIN_CLIENT_LOCAL, NULL}};
static const struct str_rule grant_rule = {
    .values = (const char *const[]){BY_CODE, "refresh_token", NULL}};

#define IN(X)                                                                                      \
    X(STR, client, "clientId", F_REQ, 0, SHAPE_NO_MAX, &client_rule)                               \
    X(STR, grant_type, "grantType", F_REQ, 0, SHAPE_NO_MAX, &grant_rule)                           \
    X(SECRET, code, "code", F_NONE, 1, LOGIN_TEXT_MAX, NULL)                                       \
    X(STR, redirect_uri, "redirectUri", F_NONE, 1, 2048, NULL)                                     \
    X(SECRET, verifier, "codeVerifier", F_NONE, 43, 128, NULL)                                     \
    X(SECRET, refresh_token, "refreshToken", F_NONE, 1, LOGIN_TEXT_MAX, NULL)

#define PART(X)                                                                                    \
    OP_PLAIN(X, STR, access_key_id, "accessKeyId")                                                 \
    OP_PLAIN(X, SECRET, secret, "secretAccessKey")                                                 \
    OP_PLAIN(X, SECRET, token, "sessionToken")

#define OUT(X)                                                                                     \
    OP_OF(X, STRUCT, credentials, "accessToken", part_shape)                                       \
    OP_PLAIN(X, STR, token_type, "tokenType")                                                      \
    OP_PLAIN(X, INT, seconds, "expiresIn")                                                         \
    OP_PLAIN(X, SECRET, refresh_token, "refreshToken")                                             \
    X(STR, id_token, "idToken", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)

OP_IN(IN)
OP_PART(PART)
OP_OUT(OUT)

enum { ID_TOKEN_MAX = 4096 };

/* --- steps of both grants --- */

static enum errc check_proof(struct op_context *context, uint8_t ret_thumbprint[DIGEST_SIZE]) {
    const struct dpop_target target = {.host = login_host_of(context->http),
                                       .path = TOKEN_PATH,
                                       .now_ms = world_is_shifted(context->world)
                                                     ? world_real_ms(context->world)
                                                     : context->now_ms};
    size_t len = 0;
    const char *proof = http_header(context->http, "DPoP", &len);

    if (proof == NULL) {
        return err_set(context->err, ERR_VALIDATION, "The request needs a DPoP header.");
    }
    return dpop_verify(proof, len, &target, ret_thumbprint, context->err);
}

static bool bytes_are(const ProtobufCBinaryData *bytes, const uint8_t *expected, size_t len) {
    return bytes->len == len && digest_equal(bytes->data, expected, len);
}

static enum errc check_client(struct op_context *context, const struct in *in,
                              const Redoubt__LoginGrant *grant) {
    return (strcmp(in->client, LOGIN_CLIENT_REMOTE) == 0) == (grant->is_remote != 0)
               ? OK
               : login_refuse(context, "INVALID_REQUEST",
                              "The login was approved for another clientId.");
}

/* Sets context->proven if the login's user or role still exists. The result is that of
 * signer_resume(). */
static enum errc resume(struct op_context *context, const Redoubt__LoginGrant *grant) {
    return signer_resume(context, grant->session, &context->proven);
}

/* Turns the result of resume() into an error, and checks the login's current permissions. */
static enum errc admit(struct op_context *context, const Redoubt__LoginGrant *grant,
                       enum errc resumed) {
    if (grant->session->expires_ms - context->now_ms < 1000) {
        return login_refuse(context, "TOKEN_EXPIRED", "The login has expired. Log in again.");
    }
    if (resumed == ERR_EXPIRED_TOKEN) {
        return login_refuse(context, "TOKEN_EXPIRED", "The login was signed out. Log in again.");
    }
    if (resumed == ERR_UNRECOGNIZED_CLIENT) {
        return login_refuse(context, "USER_CREDENTIALS_CHANGED",
                            "The user, role or access key that approved the login is deleted or "
                            "inactive. Log in again.");
    }
    if (resumed != OK) {
        return err_default(context->err, resumed);
    }
    struct op_context as_login = *context;

    as_login.caller = context->proven;
    as_login.account = context->proven->account;
    context->target = login_client_arn(context, as_login.account, grant->is_remote);
    const struct access_question question = {.action = context->op->iam_action,
                                             .target.arn = context->target};
    const enum errc code =
        context->target != NULL ? authorize(&as_login, &question) : op_no_memory(context);

    context->error_detail = code == ERR_ACCESS_DENIED ? "INSUFFICIENT_PERMISSIONS" : NULL;
    return code;
}

/* The result borrows a text that lies in the arena. */
static struct secret *as_secret(struct arena *arena, const char *text) {
    struct secret *secret = arena_alloc(arena, sizeof(*secret));

    if (secret != NULL) {
        *secret = (struct secret){.data = (uint8_t *)op_lend(text), .len = strlen(text)};
    }
    return secret;
}

static enum errc issue(struct op_context *context, const Redoubt__LoginGrant *grant,
                       struct out *out) {
    const int64_t left_s = (grant->session->expires_ms - context->now_ms) / 1000;
    const int64_t seconds = left_s < LOGIN_CREDENTIALS_S ? left_s : LOGIN_CREDENTIALS_S;
    struct part *part = arena_alloc(context->arena, sizeof(*part));
    Redoubt__Session session = *grant->session;
    struct session_credentials sealed;

    session.expires_ms = context->now_ms + seconds * 1000;
    const enum errc code =
        part != NULL ? session_seal(context, &session, &sealed) : op_no_memory(context);

    if (code != OK) {
        return code;
    }
    *part = (struct part){.access_key_id = sealed.access_key_id,
                          .secret = as_secret(context->arena, session.secret),
                          .token = as_secret(context->arena, sealed.token)};
    out->credentials = part;
    out->token_type = "aws_sigv4";
    out->seconds = op_int(seconds);
    return op_done(context);
}

/* --- refresh tokens --- */

static enum errc refresh(struct op_context *context, const void *in_any, void *out_any) {
    const struct in *in = in_any;
    struct out *out = out_any;
    Redoubt__LoginGrant *grant = NULL;
    uint8_t thumbprint[DIGEST_SIZE];

    if (in->refresh_token == NULL) {
        return err_set(context->err, ERR_VALIDATION, "This grantType needs a refreshToken.");
    }
    enum errc code = login_check_level(context);

    code = code == OK ? login_grant_open(context, LOGIN_REFRESH_TOKEN, in->refresh_token, &grant)
                      : code;
    code = code == OK ? check_proof(context, thumbprint) : code;
    if (code != OK) {
        return code;
    }
    if (!bytes_are(&grant->key_thumbprint, thumbprint, DIGEST_SIZE)) {
        return login_refuse(context, "INVALID_REQUEST",
                            "The refresh token belongs to another DPoP key.");
    }
    code = check_client(context, in, grant);
    code = code == OK ? admit(context, grant, resume(context, grant)) : code;
    out->refresh_token = in->refresh_token;
    return code == OK ? issue(context, grant, out) : code;
}

/* --- authorization codes --- */

static enum errc check_code(struct op_context *context, const struct in *in,
                            const Redoubt__LoginGrant *grant) {
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(in->verifier->data, in->verifier->len, digest);
    if (!bytes_are(&grant->challenge, digest, DIGEST_SIZE)) {
        return login_refuse(context, "INVALID_REQUEST",
                            "The codeVerifier does not match the code's challenge. The code "
                            "belongs to another login request.");
    }
    digest_sha256(in->redirect_uri, strlen(in->redirect_uri), digest);
    if (!bytes_are(&grant->redirect_digest, digest, LOGIN_REDIRECT_DIGEST)) {
        return login_refuse(context, "INVALID_REQUEST",
                            "The redirectUri differs from the address that was approved.");
    }
    if (context->now_ms >= grant->approved_ms + LOGIN_CODE_MS) {
        return login_refuse(context, "AUTHCODE_EXPIRED",
                            "The authorization code is older than 5 minutes. Log in again.");
    }
    return check_client(context, in, grant);
}

/* The client only reads its principal from this token, which it gets straight from the server. The
 * token proves nothing to anybody else, so it is not signed (OpenID Connect Core, section 2). */
static const char *id_token(struct op_context *context, const struct in *in, int64_t end_ms) {
    static const char head[] = "{\"alg\":\"none\"}";
    const char *arn = context->proven->arn;
    AUTO(buf_fini) struct buf claims;
    AUTO(buf_fini) struct buf text;

    buf_init(&claims, ID_TOKEN_MAX);
    buf_init(&text, ID_TOKEN_MAX);
    json_text_behind(&claims, "{\"sub\":", arn, strlen(arn));
    buf_printf(&claims, ",\"aud\":\"%s\",\"iat\":%" PRId64 ",\"exp\":%" PRId64 "}", in->client,
               context->now_ms / 1000, end_ms / 1000);
    base64url_encode(&text, head, strlen(head));
    buf_append_u8(&text, '.');
    base64url_encode(&text, claims.data, claims.len);
    buf_append_u8(&text, '.');
    return claims.failed || text.failed
               ? NULL
               : arena_strndup(context->arena, (const char *)text.data, text.len);
}

static enum errc first_reply(struct op_context *context, const struct in *in,
                             const Redoubt__LoginGrant *code, uint8_t thumbprint[DIGEST_SIZE],
                             struct out *out) {
    Redoubt__LoginGrant grant = *code;
    const char *text = NULL;

    grant.has_challenge = grant.has_redirect_digest = false;
    grant.has_key_thumbprint = true;
    grant.key_thumbprint = (ProtobufCBinaryData){.len = DIGEST_SIZE, .data = thumbprint};
    const enum errc sealed = login_grant_seal(context, LOGIN_REFRESH_TOKEN, &grant, &text);

    if (sealed != OK) {
        return sealed;
    }
    out->refresh_token = as_secret(context->arena, text);
    out->id_token = id_token(context, in, grant.session->expires_ms);
    return out->id_token != NULL ? issue(context, &grant, out) : op_no_memory(context);
}

/* Somebody else has the code and its verifier, so the login that the code made must end (RFC 6749,
 * section 4.1.2). The pipeline commits that command, and then prepares the request again. */
static enum errc refuse_replay(struct op_context *context, const Redoubt__Session *session,
                               struct op_command *ret) {
    enum errc code = lineage_check(context->view, session, "");

    if (code == ERR_EXPIRED_TOKEN) {
        return login_refuse(context, "AUTHCODE_EXPIRED",
                            "The authorization code was used before, so its login has been ended. "
                            "Log in again.");
    }
    code = code == OK ? lineage_end(context, session, session->expires_ms, ret)
                      : err_default(context->err, code);
    ret->prerequisite = true;
    return code;
}

static enum errc propose_use(struct op_context *context, const Redoubt__LoginGrant *grant,
                             struct op_command *ret) {
    Redoubt__LoginCodeUse *command = arena_alloc(context->arena, sizeof(*command));
    uint8_t *bytes = arena_alloc(context->arena, SIGN_OUT_BYTES);
    struct sign_out record = lineage_record(grant->session, "");

    if (command == NULL || bytes == NULL) {
        return op_no_memory(context);
    }
    record.expires_ms = lineage_expiry_ms(grant->approved_ms + LOGIN_CODE_MS);
    sign_out_pack(&record, bytes);
    redoubt__login_code_use__init(command);
    command->identity = op_lend(lineage_identity(grant->session));
    command->has_record = true;
    command->record = (ProtobufCBinaryData){.len = SIGN_OUT_BYTES, .data = bytes};
    return op_propose(context, COMMAND_LOGIN_CODE_USE, &command->base, ret);
}

static enum errc use_code(struct op_context *context, const struct in *in,
                          const Redoubt__LoginGrant *grant, uint8_t thumbprint[DIGEST_SIZE],
                          struct op_command *ret) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    const struct sign_out use = lineage_record(grant->session, "");
    const enum errc resumed = resume(context, grant);
    struct out *out = arena_alloc(context->arena, sizeof(*out));
    enum errc code = view_sign_outs(context->view, lineage_identity(grant->session), &row);

    if (code != OK || out == NULL) {
        return err_default(context->err, code != OK ? code : ERR_NO_MEMORY);
    }
    if (row != NULL && sign_outs_find(&row->used_codes, use.person, use.session, NULL)) {
        return refuse_replay(context, grant->session, ret);
    }
    if (row != NULL && !sign_outs_have_room(&row->used_codes, use.person)) {
        return login_refuse(context, "SERVICE_QUOTA_EXCEEDED",
                            "There were too many logins in the last 25 minutes. A region accepts "
                            "64 of one person, and 2048 of one user or role. Log in again later.");
    }
    code = admit(context, grant, resumed);
    code = code == OK ? first_reply(context, in, grant, thumbprint, out) : code;
    code = code == OK ? propose_use(context, grant, ret) : code;
    ret->made = out;
    return code;
}

static enum errc redeem(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct in *in = in_any;
    Redoubt__LoginGrant *grant = NULL;
    uint8_t thumbprint[DIGEST_SIZE];

    if (in->code == NULL || in->verifier == NULL || in->redirect_uri == NULL) {
        return err_set(context->err, ERR_VALIDATION,
                       "This grantType needs a code, a codeVerifier and a redirectUri.");
    }
    enum errc code = login_check_level(context);

    code = code == OK ? login_grant_open(context, LOGIN_CODE, in->code, &grant) : code;
    code = code == OK ? check_code(context, in, grant) : code;
    code = code == OK ? check_proof(context, thumbprint) : code;
    return code == OK ? use_code(context, in, grant, thumbprint, ret) : code;
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out) {
    *(struct out *)out = *(const struct out *)context->made;
    return OK;
}

/* --- the operation --- */

#define CREATE_TOKEN                                                                               \
    OP_NAMED(signin, "CreateOAuth2Token"),                                                         \
        .summary = "Temporary credentials for an authorization code or a refresh token",           \
        .rest.route = "POST " TOKEN_PATH, .is_unsigned = true, .is_free = true, .in = &in_shape,   \
        .out = &out_shape, .errors = ERRS_NONE

static const struct op redemption = {
    CREATE_TOKEN, .class = OP_WRITE, .rest.skips_home = true, .prepare = redeem, .reply = reply,
};

static const struct op *dispatch(const void *in_any, char ret_region[LIMIT_REGION_NAME + 1]);

const struct op op_signin_create_o_auth2_token = {
    CREATE_TOKEN,    .class = OP_READ, .gives_credentials = true, .rest.dispatch = dispatch,
    .read = refresh,
};

static const struct op *dispatch(const void *in_any, char ret_region[LIMIT_REGION_NAME + 1]) {
    const struct in *in = in_any;

    if (strcmp(in->grant_type, BY_CODE) != 0) {
        return &op_signin_create_o_auth2_token;
    }
    if (in->code == NULL || !login_code_region(in->code, ret_region)) {
        ret_region[0] = '\0';
    }
    return &redemption;
}
